// A script can catch the error for an unsupported command, which its client's node must report
// nevertheless. The owner that runs the script therefore puts such errors in front of the replies,
// each marked like a RESP attribute, and the connection removes them.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace vordb::redis {

// `error` is encoded in RESP.
inline void prepend_caught_error(std::string_view error, std::string& replies) {
  replies.insert(0, std::string("|").append(error));
}

// Removes the caught errors from `replies`, and appends them to `errors`.
inline void take_caught_errors(std::string& replies, std::vector<std::string>& errors) {
  while (replies.starts_with("|-")) {
    const size_t end =
        std::min(replies.find('\n'), replies.size() - 1) + 1;  // an error is one line
    errors.push_back(replies.substr(1, end - 1));
    replies.erase(0, end);
  }
}

}  // namespace vordb::redis
