// Chooses loopback ports for the nodes that benchmarks and tests start.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"

namespace vordb::server {

// Returns an unused port from 10000 to 23999, or ResourceExhausted. Until this process exits, no
// other call on this machine returns the port, although it looks free whenever its node is down.
// server/system_tests/harness.py uses the same range and the same locks.
//
// The range avoids the default ports of a node, and the ephemeral ports (32768 and up), which an
// outgoing connection could take while the node restarts.
absl::StatusOr<uint16_t> reserve_free_port();

}  // namespace vordb::server
