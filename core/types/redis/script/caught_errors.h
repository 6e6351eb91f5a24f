// A script can catch the error for an unsupported command, which its client's node must report
// nevertheless. The owner that runs the script therefore puts such errors in front of the replies,
// each marked like a RESP attribute, and the coordinator removes them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/types/redis/commands/resp.h"

namespace vordb::redis {

// `error` is encoded in RESP.
inline void prepend_caught_error(std::string_view error, std::string& replies) {
  replies.insert(0, std::string("|").append(error));
}

// Removes the caught errors from `replies`, and appends them to `errors`.
inline void take_caught_errors(std::string& replies, std::vector<std::string>& errors) {
  while (replies.starts_with("|-")) {
    std::string_view rest = std::string_view(replies).substr(1);
    errors.emplace_back(take_reply(rest));
    replies.erase(0, replies.size() - rest.size());
  }
}

}  // namespace vordb::redis
