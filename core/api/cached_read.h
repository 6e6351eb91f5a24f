// The fast path for reads of a whole key that need neither the disk nor another replica. The
// coordinator calls this node's replica (vnode) directly, without a message. Most reads take this
// path.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/ids.h"

namespace vordb {

struct KeyState;

struct CachedRead {
  PlacementId placement;  // partition and replication factor
  uint64_t partition_version = 0;
  BucketId bucket = 0;
  uint64_t key_hash = 0;  // ring_hash(bucket, key)
  std::string_view key;
  uint64_t now_ms = 0;  // for keys with a TTL: the vnode advances its HLC to at least this time
  bool wants_context = true;   // whether to fill in CachedKey::context
  bool needs_members = false;  // the key's header is not enough
  bool needs_home = false;     // the vnode must be the ready home of the placement (H2)
};

// The fields are as in KeyReadReply. `state` is valid until the next call to the vnode.
struct CachedKey {
  const KeyState* state = nullptr;
  std::string context;
  uint64_t now_ms = 0;
};

// The coordinator's synchronous interface to the vnodes of its shard.
class LocalVnodes {
 public:
  // Returns nullopt if the read cannot be served from the cache. The caller then sends a KeyRead.
  virtual std::optional<CachedKey> find_cached(const CachedRead& read) = 0;

 protected:
  ~LocalVnodes() = default;
};

}  // namespace vordb
