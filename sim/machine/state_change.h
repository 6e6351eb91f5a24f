// Computes human-readable differences in the state of a shard's actors before and after an event,
// for the simulation trace.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/shard/shard.h"

namespace vordb::sim {

struct StateChange {
  std::string field;
  std::string before;
  std::string after;
};

// Formats the changed fields, such as "vnode 3/5 changed: clock log".
std::string text_of(std::string_view actor, const std::vector<StateChange>& changes);

// Trims two values to the part that differs, with `context_bytes` on either side. Each is then
// truncated to `max_bytes`. Omitted text is replaced by "...".
void trim_to_difference(std::string& before, std::string& after, size_t context_bytes,
                        size_t max_bytes);

// The fields that differ between two states of a shard, by actor.
std::map<ActorId, std::vector<StateChange>> diff_shards(const Shard& before, const Shard& after);

}  // namespace vordb::sim
