// Divides the process's file descriptor limit between the store and the network connections.
// Clients can open many connections, and the node exits if the store cannot open a table file, so
// each consumer gets a fixed budget.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"

namespace vordb {

// The available descriptors, and the configured connection limit of each client protocol.
struct DescriptorRequest {
  uint64_t limit = 0;  // the process's open file limit
  uint16_t shards = 1;
  uint32_t tcp_connections = 0;
  uint32_t http_connections = 0;
  uint32_t redis_connections = 0;
};

// The number of descriptors that each consumer may use.
struct DescriptorBudget {
  uint32_t store_files = 0;       // files that the store keeps open
  uint32_t peer_connections = 0;  // inbound only; outbound connections use a fixed reserve
  uint32_t tcp_connections = 0;
  uint32_t http_connections = 0;
  uint32_t redis_connections = 0;
  uint64_t recommended_limit = 0;        // the lowest limit at which no budget is reduced
  uint64_t limit = 0;                    // as in the request
  bool has_reduced_connections = false;  // a client protocol got fewer connections than requested
};

// Returns FailedPrecondition, with the required limit in the message, if the limit is too low to
// run a node.
absl::StatusOr<DescriptorBudget> allocate_descriptors(const DescriptorRequest& request);

}  // namespace vordb
