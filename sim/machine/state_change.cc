#include "sim/machine/state_change.h"

#include <algorithm>

namespace vordb::sim {

namespace {

// Limits per value: the bytes compared, the context around a difference, and the bytes shown.
constexpr size_t kComparedBytes = 4000;
constexpr size_t kMaxComparedBytes = 256'000;  // if the difference is beyond kComparedBytes
constexpr size_t kContextBytes = 20;
constexpr size_t kValueBytes = 160;

}  // namespace

std::string text_of(std::string_view actor, const std::vector<StateChange>& changes) {
  std::string text = std::string(actor) + " changed:";
  for (const StateChange& change : changes) text += " " + change.field;
  return text;
}

void trim_to_difference(std::string& before, std::string& after, size_t context_bytes,
                        size_t max_bytes) {
  const size_t shorter = std::min(before.size(), after.size());
  size_t front = 0, back = 0;
  while (front < shorter && before[front] == after[front]) ++front;
  while (back < shorter - front &&
         before[before.size() - 1 - back] == after[after.size() - 1 - back])
    ++back;
  for (std::string* text : {&before, &after}) {
    if (back > context_bytes)
      text->replace(text->size() - (back - context_bytes), std::string::npos, "...");
    if (front > context_bytes) text->replace(0, front - context_bytes, "...");
    if (text->size() > max_bytes) text->replace(max_bytes, std::string::npos, "...");
  }
}

std::map<ActorId, std::vector<StateChange>> diff_shards(const Shard& before, const Shard& after) {
  std::map<ActorId, std::vector<StateChange>> changed;
  bool truncated = false;
  const auto add = [&](ActorId actor, std::string_view field, const std::string& old_value,
                       const std::string& new_value) {
    truncated |= old_value == new_value;
    StateChange change{std::string(field), old_value, new_value};
    trim_to_difference(change.before, change.after, kContextBytes, kValueBytes);
    changed[actor].push_back(std::move(change));
  };
  after.diff_values(before, kComparedBytes, add);
  if (truncated) {
    changed.clear();
    after.diff_values(before, kMaxComparedBytes, add);
  }
  return changed;
}

}  // namespace vordb::sim
