// The interface to metrics and logs. The dispatch layer calls it for every event. It never affects
// a node's behavior.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/ids.h"

namespace vordb {

enum class LogLevel : uint8_t { kDebug, kInfo, kWarning, kError };

class Telemetry {
 public:
  virtual ~Telemetry() = default;

  // Records that an actor received an event. `tag` is its index in the actor's message table.
  virtual void record_received(ActorKind actor, uint8_t tag) = 0;
  // Records that an actor sent a message.
  virtual void record_sent(ActorKind actor, uint8_t tag) = 0;
  // Records that a field of the actor's state has changed. `field` is its index in VORDB_FIELDS.
  // Called only by tools that compare states.
  virtual void record_transition(ActorKind actor, uint8_t field) = 0;
  // Records that an input violated a schema constraint, given as "Message.field rule".
  virtual void record_violation(std::string_view constraint) = 0;
  // Records that a Redis command is executed without the guarantee of a single order
  // (docs/internals/homes.md). `key_hash` is the ring_hash() of its key, or 0 for a listing.
  virtual void record_fallback(uint64_t key_hash) = 0;
  // Logs a message for the operator. `text` must not contain user data.
  virtual void log(LogLevel level, std::string_view text) = 0;
};

}  // namespace vordb
