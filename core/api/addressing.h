// Addressing information for messages between nodes: the member that a message is intended for, and
// the process that sent it (C24, C27).
#pragma once

#include <cstdint>
#include <string>

#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb {

// The addressing of a message received from another node.
struct Addressing {
  NodeNumber to = 0;      // the intended member; 0: any node at the address
  uint64_t start_id = 0;  // random ID of the sender's process; 0: not sent
  VORDB_FIELDS(Addressing, to, start_id)
};

// The start ID and address of another member, as accepted by this node.
struct MemberEndpoint {
  uint64_t start_id = 0;
  std::string address;
  uint64_t predecessor_id = 0;  // of the process that served before it; 0: none, or not known yet
  VORDB_FIELDS(MemberEndpoint, start_id, address, predecessor_id)
};

}  // namespace vordb
