// Addressing information for messages between nodes: the member that a message is intended for, and
// the process start that sent it (C24, C27).
#pragma once

#include <cstdint>
#include <string>

#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb {

// The addressing of a message received from another node.
struct Delivery {
  NodeNumber to = 0;  // the intended member; 0: any node at the address
  uint64_t life = 0;  // the sender's start ID; 0: its version does not send one
  VORDB_FIELDS(Delivery, to, life)
};

// The start ID and address of another member, as accepted by this node.
struct FoundMember {
  uint64_t life = 0;
  std::string address;
  VORDB_FIELDS(FoundMember, life, address)
};

}  // namespace vordb
