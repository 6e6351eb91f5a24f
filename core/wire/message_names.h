// The names of shard events in metrics and traces, indexed by the tags of core/shard/shard.cc:
// first the events of the event loop, then the alternatives of Message in order.
#pragma once

#include <array>
#include <cstddef>
#include <iterator>
#include <variant>

#include "core/api/messages.h"

namespace vordb {

inline constexpr size_t kLoopEventCount = 5;
inline constexpr std::array<const char*, kLoopEventCount + std::variant_size_v<Message>>
    kEventNames = {"request",
                   "committed",
                   "read",
                   "peer",
                   "tick",
                   "key_mutation",
                   "key_mutation_reply",
                   "key_read",
                   "key_read_reply",
                   "key_list",
                   "key_list_reply",
                   "key_push",
                   "key_ack",
                   "bucket_change",
                   "bucket_change_reply",
                   "configuration_chosen",
                   "configuration_in_use",
                   "peers_suspected",
                   "member_endpoints",
                   "clock_checked",
                   "node_rejoined",
                   "service_changed",
                   "shard_report",
                   "observation",
                   "home_probe",
                   "home_status",
                   "node_stopping",
                   "link_changed",
                   "broadcast",
                   "broadcast_reply",
                   "scrub_command",
                   "key_wake"};
static_assert(kEventNames.back() != nullptr, "kEventNames must have an entry for every message");

inline constexpr const char* kActorNames[] = {"membership", "coordinator", "vnode"};
static_assert(std::size(kActorNames) == kActorKindCount);

}  // namespace vordb
