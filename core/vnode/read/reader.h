// Serves client reads of a key, of set elements, or of a bucket's key list. Reads see only durable
// data, so a response never exposes state that a crash could roll back.
//
// A reply that reports a key as expired may have to wait for a commit. A restart can move the
// hybrid logical clock (HLC) back to its last persisted bound, so the key could reappear unless
// that bound has passed the expiration time (D14).
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/api/cached_read.h"
#include "core/cluster/config/configuration.h"
#include "core/vnode/common/component.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class ReadHandler : Component {
 public:
  explicit ReadHandler(const Component& component) : Component(component) {}

  void begin(KeyRead&& read) { begin(std::move(read), nullptr, true); }
  // Restarts a read that had to wait until the writes in its causal token were durable.
  void begin_deferred(KeyRead&& read) { begin(std::move(read), nullptr, false); }
  // Fast path. Returns nullopt if the key is not cached or this vnode cannot serve the read alone
  // and immediately.
  std::optional<CachedKey> find_cached(const CachedRead& read);
  // Continues a read. `read_result` is the disk read that it waited for, or null.
  void resume(ReadTask task, ReadResult* read_result);
  // Like begin() and resume(), for a request to list the keys of a bucket.
  void begin_listing(KeyList list);
  void resume_listing(ListTask task, ReadResult* read_result);
  // Sends a reply that reports a key as expired, after the commit that it waited for.
  void send_delayed_reply(DelayedReply delayed_reply);

 private:
  // `current` is the durable state of the whole key, or null if it is not known. If `may_wait` is
  // set, the read may wait for a commit or for the result of another read of the key.
  void begin(KeyRead&& read, std::shared_ptr<const KeyState> current, bool may_wait);
  bool is_redis_bucket(BucketId id) const;
  void begin_redis_load(ReadTask& task);
  void reply_to_redis_read(ReadTask& task);
  // Serves the reads that waited for `task`. They reuse `state` if `is_current` is set, which means
  // that it is still the durable state of the whole key. Otherwise they read the key again.
  void serve_coalesced_reads(ReadTask& task, const std::shared_ptr<KeyState>& state,
                             bool is_current);
  // These two functions process one scanned entry of a listing, and advance the scan past the key
  // once its remaining entries cannot affect the result.
  void list_entry(ListTask& task, const EntryName& name, const crdt::Entry& entry) const;
  void list_redis_entry(ListTask& task, const EntryName& name, SharedEntry entry) const;
  void list_redis_key_if_exists(ListTask& task) const;
  void send_error(const KeyRead& read, ClientError error);
  // Replies that the result exceeds `read.max_bytes`, and that a retry should allow for `bytes`.
  void send_required_size(const KeyRead& read, uint64_t bytes);
  // Advances the HLC, so that later requests evaluate expiry at `now_ms` or later.
  void observe_time(uint64_t now_ms);
  // Sends `reply` now, or after the next commit if `needs_durable_hlc` is set.
  void deliver(Envelope reply, uint64_t partition_version, bool needs_durable_hlc);
  // Whether an unpaginated read is limited by `read.max_bytes` rather than by the node's own limit.
  bool stops_at_max_bytes(const KeyRead& read) const;
  ReadRequest next_read(const ReadTask& task) const;
  // Decodes the last disk read, caches the key if possible, and replies.
  void finish(ReadTask& task, const ReadResult& result);
  // Returns, per replica, the counter up to which all its mutations are durable here. Coordinators
  // need this to merge the replies of several replicas, so it is empty if there are no others.
  crdt::VersionVector durable_version_vector() const;
  // Returns the encoded causal token for a reply: `token`, extended to cover all writes in `state`.
  // `now_ms` is the time at which expiry was evaluated, or 0. `may_be_newer` means that `state` may
  // include commits that completed after `token` was taken.
  std::string make_causal_token(const KeyState& state, uint64_t now_ms, const ReadToken& token,
                                bool may_be_newer = false);
  // Whether the key has expired at `now_ms`, but the persisted HLC bound has not reached its
  // expiration time yet (see the file comment).
  bool needs_durable_hlc(const KeyState& state, uint64_t now_ms) const;
  void send_reply(const KeyRead& read, std::shared_ptr<const KeyState> state, bool has_more,
                  const ReadToken& token, crdt::VersionVector base, bool may_be_newer = false);
};

}  // namespace vordb::vnode
