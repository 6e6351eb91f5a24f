// The order-preserving encoding of a ReplicaId in record keys.
#pragma once

#include <string>
#include <string_view>

#include "core/base/big_endian.h"
#include "core/crdt/dot.h"

namespace vordb::crdt {

inline constexpr size_t kReplicaKeyBytes = 4 + 8 + 8;

inline void append_replica(std::string& out, const ReplicaId& replica) {
  append_big_endian(out, replica.node);
  append_big_endian(out, replica.incarnation);
  append_big_endian(out, replica.generation);
}

// Decodes the first kReplicaKeyBytes of `in`, which must be at least that long.
inline ReplicaId read_replica(std::string_view in) {
  VORDB_ASSERT(in.size() >= kReplicaKeyBytes, "too few bytes for a replica ID");
  return {read_big_endian<uint32_t>(in), read_big_endian<uint64_t>(in.substr(4)),
          read_big_endian<uint64_t>(in.substr(12))};
}

}  // namespace vordb::crdt
