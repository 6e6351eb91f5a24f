// The limits of a simulated node's client connections, and the clients that test them.
#pragma once

#include <cstdint>

#include "core/base/fields.h"

namespace vordb::sim {

struct ConnectionPlan {
  uint32_t max_connections = 10'000;  // per protocol
  uint64_t max_held_bytes = 256 << 20;
  uint64_t idle_timeout_ms = 60'000;
  uint64_t shutdown_delay_ms = 0;
  uint32_t attack_per_million =
      0;  // the chance that a hostile client begins, four times per second
  VORDB_FIELDS(ConnectionPlan, max_connections, max_held_bytes, idle_timeout_ms, shutdown_delay_ms,
               attack_per_million)
};

}  // namespace vordb::sim
