#include "core/types/redis/testing/redis_test_support.h"

#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "core/types/redis/commands/resp.h"
#include "core/types/redis/data/summary.h"

namespace vordb::sim {

std::string encode_inline_commands(std::string_view commands) {
  std::string encoded;
  const std::vector<std::string> lines = absl::StrSplit(std::string(commands), ';');
  for (const std::string& line : lines) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ', absl::SkipEmpty());
    redis::append_command(redis::ArgumentList(words.begin(), words.end()), &encoded);
  }
  return encoded;
}

std::string describe_summary_mismatch(const KeyState& state) {
  KeyState recounted = state;
  redis::Summary::recount(state).store_in(recounted);
  const auto text = [](const KeyState& of) {
    const crdt::Entry* entry = of.find(crdt::kSummarySubkey);
    return entry ? absl::BytesToHexString(std::string(redis::encoded_summary(*entry))) : "absent";
  };
  if (text(state) == text(recounted)) return "";
  return "the summary is " + text(state) + ", but a recount gives " + text(recounted);
}

}  // namespace vordb::sim
