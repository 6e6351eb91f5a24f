#include "io/keyspace/key_walker.h"

#include <rocksdb/db.h>

#include <memory>
#include <utility>

#include "core/crdt/key_state.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/types/collection.h"
#include "core/types/data_type.h"
#include "core/types/redis/data/key_layout.h"
#include "core/types/redis/data/key_view.h"
#include "io/net/steady_time.h"
#include "io/rocks/rocks_store.h"
#include "io/rocks/untracked_call.h"

namespace vordb::io {
namespace {

constexpr uint64_t kMaxWalkedKeyBytes = 256 << 20;

// Decides from the entries of a key, in storage order, whether it exists.
class KeyPresence {
 public:
  KeyPresence(const Bucket& bucket, uint64_t now_ms) : bucket_(bucket), now_ms_(now_ms) {}

  void add(std::string_view subkey, std::string_view record_key, std::string_view value) {
    if (bucket_.is_redis() ? !redis::is_header(subkey) : is_visible_) return;
    auto entry = std::make_shared<crdt::Entry>();
    if (!decode_entry(record_key, value, entry.get()).ok()) return;
    if (bucket_.is_redis() || subkey == crdt::meta_subkey()) {
      header_.set(subkey, std::move(entry));
    } else {
      is_visible_ = types::data_type(bucket_).is_visible(
          {{KeyEntry{std::string(subkey), std::move(entry)}}}, now_ms_);
    }
  }

  void describe(KeySize& key) const {
    if (bucket_.is_redis()) {
      const redis::KeyView view(header_, now_ms_);
      key.exists = view.exists();
      key.expires = view.expires_at_ms() != 0;
    } else {
      key.exists = is_visible_ && !types::expired_meta(header_, now_ms_);
      key.expires = key.exists && bucket_.config.ttl_seconds != 0;
    }
  }

 private:
  const Bucket& bucket_;
  uint64_t now_ms_;
  KeyState header_;
  bool is_visible_ = false;
};

}  // namespace

KeyWalker::KeyWalker(RocksStore& store, PlacementId placement, const Bucket& bucket)
    : store_(store),
      placement_(placement),
      bucket_(bucket),
      begin_(vnode::record_key(placement, vnode::Table::kEntries, vnode::bucket_begin(bucket.id))),
      end_(vnode::record_key(placement, vnode::Table::kEntries, vnode::bucket_end(bucket.id))),
      position_(begin_) {}

uint64_t KeyWalker::approximate(std::string_view begin, std::string_view end) const {
  rocksdb::SizeApproximationOptions options;
  options.include_memtables = true;
  const rocksdb::Range range({begin.data(), begin.size()}, {end.data(), end.size()});
  uint64_t bytes = 0;
  const Family family = vnode::data_family(placement_, store_.column_families());
  return store_.db().GetApproximateSizes(options, store_.family(family), &range, 1, &bytes).ok()
             ? bytes
             : 0;
}

void KeyWalker::walk(uint64_t max_key_entries, absl::FunctionRef<bool(const KeySize&)> visit) {
  const uint64_t now_ms = unix_us() / 1000;
  const rocksdb::Slice upper_bound(end_);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &upper_bound;
  options.fill_cache = false;
  auto* const family = store_.family(vnode::data_family(placement_, store_.column_families()));
  const std::unique_ptr<rocksdb::Iterator> it(
      call_untracked([&] { return store_.db().NewIterator(options, family); }));
  vnode::EntryName name;
  const auto has_entry = [&] {
    return it->Valid() && vnode::parse_entry_name(
                              it->key().ToStringView().substr(vnode::kTablePrefixBytes), &name);
  };
  for (it->Seek(position_); has_entry();) {
    KeySize key{.key = std::string(name.key)};
    KeyPresence presence(bucket_, now_ms);
    position_ =
        vnode::record_key(placement_, vnode::Table::kEntries, vnode::key_end(bucket_.id, key.key));
    for (uint64_t records = 0; has_entry() && name.key == key.key; it->Next()) {
      if (records++ == max_key_entries || key.bytes >= kMaxWalkedKeyBytes) {
        key.is_exact = false;
        key.bytes += approximate(it->key().ToStringView(), position_);
        it->Seek(position_);
        break;
      }
      key.entries += !name.subkey.starts_with(crdt::kScoreIndexTag);
      key.bytes += it->key().size() + it->value().size();
      presence.add(name.subkey, it->key().ToStringView(), it->value().ToStringView());
    }
    presence.describe(key);
    if (!visit(key)) return;
  }
  is_done_ = true;
}

}  // namespace vordb::io
