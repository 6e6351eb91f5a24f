// The checkpoint methods of Shard. They instantiate the codec for all state of all actors, which is
// slow to compile, so no other source does.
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

std::optional<Shard> Shard::decode(std::string_view bytes) {
  Shard shard(0, {});
  ByteReader in(bytes);
  decode_fields(in, *shard.impl_);
  if (!in.ok() || !in.rest().empty()) return std::nullopt;
  shard.impl_->cache.rebuild_index();
  return shard;
}

void Shard::add_checkpoint_schema(Fingerprint& schema) { add_schema<Impl>(schema); }

}  // namespace vordb
