// Takes and encodes the checkpoints of a shard.
#include "core/base/field_codec.h"
#include "core/shard/shard.h"
#include "core/shard/shard_impl.h"
#include "proto/peer.pb.h"

namespace vordb {

Shard Shard::checkpoint() const {
  Shard copy(*this);
  copy.impl_->cache.drop_index();
  return copy;
}

bool Shard::release_cache_pages() { return impl_->cache.release_pages(); }

void Shard::encode(ByteWriter& out) const { encode_fields(*impl_, out); }

uint64_t Shard::checkpoint_schema_hash() { return kSchemaHash<Impl>; }

}  // namespace vordb
