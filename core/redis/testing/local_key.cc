#include "core/redis/testing/local_key.h"

#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "core/base/assert.h"
#include "core/redis/commands/program.h"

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

std::string LocalKey::execute(std::string_view encoded, uint64_t now_ms) {
  const redis::Program program(encoded);
  VORDB_ASSERT(program.is_valid(), "the model runs only valid single-key commands");
  const Instant now{now_ms, 0};
  const crdt::Dot dot{{}, clock_.highest_of({}) + 1};
  const Hlc hlc = hlc_.tick(now);
  redis::KeyEditor editor(state_);
  redis::KeyWriter writer(editor, clock_, dot, hlc);
  const std::optional<std::string> replies = program.run(state_, &writer, {hlc.ms()});
  editor.finish();
  clock_.add(dot);
  hlc_.observe(writer.hlc(), now);
  return replies.value_or("");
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
