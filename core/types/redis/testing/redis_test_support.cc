#include "core/types/redis/testing/redis_test_support.h"

#include <map>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "core/base/big_endian.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/types/redis/commands/program.h"
#include "core/types/redis/commands/resp.h"
#include "core/types/redis/data/summary.h"

namespace vordb::sim {

namespace {

// These checks decode the stored formats themselves, so that they do not depend on KeyEditor.
std::string describe_index_mismatch(const KeyState& state) {
  std::map<std::string, const crdt::Entry*> implied;
  // The members sort before the index.
  for (const KeyEntry& e : state.entries) {
    if (e.subkey.starts_with(crdt::kScoreIndexTag)) {
      const auto row = implied.extract(e.subkey);
      if (!row || *row.mapped() != *e.entry)
        return "no member equals the index row " + absl::BytesToHexString(e.subkey);
    }
    if (!e.subkey.starts_with(crdt::kScoredMemberTag)) continue;
    for (const crdt::LiveDot& live : e.entry->live) {
      std::string row(1, crdt::kScoreIndexTag);
      append_big_endian(row, live.payload.instance.word);
      implied[row + live.payload.value.substr(0, 8) + e.subkey.substr(crdt::kMemberPrefixBytes)] =
          e.entry.get();
    }
  }
  if (implied.empty()) return "";
  return "the index lacks the row " + absl::BytesToHexString(implied.begin()->first);
}

std::string describe_row_in_gap(const KeyState& state) {
  const crdt::Entry* summary = state.find(crdt::kSummarySubkey);
  if (!summary || summary->live.size() < 2) return "";
  // A gap has two bounds, each after its length, and a weight of 8 bytes.
  for (std::string_view rest = summary->live[1].payload.value; !rest.empty();
       rest = rest.substr(8)) {
    std::string_view bounds[2];
    for (std::string_view& bound : bounds) {
      bound = rest.substr(1, uint8_t(rest.at(0)));
      rest = rest.substr(1 + bound.size());
    }
    for (const KeyEntry& e : state.entries) {
      if (!e.entry->live.empty() && bounds[0] <= e.subkey && e.subkey < bounds[1])
        return "a gap contains the row " + absl::BytesToHexString(e.subkey);
    }
  }
  return "";
}

}  // namespace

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
  for (const std::string& problem : {describe_index_mismatch(state), describe_row_in_gap(state)}) {
    if (!problem.empty()) return problem;
  }
  KeyState recounted = state;
  redis::Summary::recount(state).store_in(recounted);
  const auto text = [](const KeyState& of) {
    const crdt::Entry* entry = of.find(crdt::kSummarySubkey);
    return entry ? absl::BytesToHexString(std::string(redis::encoded_summary(*entry))) : "absent";
  };
  if (text(state) == text(recounted)) return "";
  return "the summary is " + text(state) + ", but a recount gives " + text(recounted);
}

bool are_replicas_equal(std::string_view key, std::string_view one, std::string_view other) {
  if (one == other) return true;
  vnode::EntryName name;
  crdt::Entry a, b;
  return vnode::parse_entry_name(key.substr(vnode::kTablePrefixBytes), &name) &&
         name.subkey == crdt::kSummarySubkey && decode_entry(key, one, &a).ok() &&
         decode_entry(key, other, &b).ok() &&
         redis::encoded_summary(a) == redis::encoded_summary(b);
}

std::string describe_ordered(KeyState state, uint64_t now_ms) {
  const redis::Type type = redis::KeyView(state, now_ms).type();
  if (type != redis::Type::kList && type != redis::Type::kSortedSet) return "";
  state.has_all_members = true;
  const std::string command = encode_inline_commands(
      type == redis::Type::kList ? "LRANGE k 0 -1" : "ZRANGE k 0 -1 WITHSCORES");
  redis::RangeContext ranges;
  std::string reply = redis::Program(command)
                          .run(state, /*writer=*/nullptr, {.now_ms = now_ms, .ranges = &ranges})
                          .value();
  redis::ArgumentList words;
  std::string_view rest = reply;
  if (!redis::take_command(rest, &words)) return reply;
  std::string text;
  for (const std::string_view word : words) text.append(text.empty() ? "[" : " ").append(word);
  return text + "]";
}

}  // namespace vordb::sim
