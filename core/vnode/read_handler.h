// Serves client reads of a key, an element, a page of a set, or a bucket's key list. Reads see only
// durable data, so a response never exposes state that a crash could roll back.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/api/cached_read.h"
#include "core/cluster/config/configuration.h"
#include "core/vnode/component.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

class ReadHandler : Component {
 public:
  explicit ReadHandler(const Component& component) : Component(component) {}

  void begin(KeyRead&& read) { begin(std::move(read), nullptr, true); }
  // Begins a read that has waited for a commit.
  void begin_deferred(KeyRead&& read) { begin(std::move(read), nullptr, false); }
  // Fast path. Returns nullopt if the key is not cached or this vnode cannot serve the read alone
  // and immediately.
  std::optional<CachedKey> find_cached(const CachedRead& read);
  // Continues a read. `read_result` is the disk read that it waited for, or null.
  void resume(ReadTask task, ReadResult* read_result);
  void begin_listing(KeyList list);
  void resume_listing(ListTask task, ReadResult* read_result);
  // Sends a reply that was delayed until its timestamp became durable (see HeldReply).
  void send_held_reply(HeldReply held_reply);

 private:
  // `current` is the durable state of the whole key, or null if it is not known. If `may_wait` is
  // set, the read may wait for a commit or for the result of another read of the key.
  void begin(KeyRead&& read, std::shared_ptr<const KeyState> current, bool may_wait);
  bool is_redis_bucket(BucketId id) const;
  void begin_redis_load(ReadTask& task);
  void finish_redis(ReadTask& task);
  // Serves the reads that waited for `task`. They reuse `state` if `is_current` is set, which means
  // that it is still the durable state of the whole key. Otherwise they read the key again.
  void serve_coalesced_reads(ReadTask& task, const std::shared_ptr<KeyState>& state,
                             bool is_current);
  void list_entry(ListTask& task, const EntryName& name, const crdt::Entry& entry) const;
  void list_redis_entry(ListTask& task, const EntryName& name, SharedEntry entry) const;
  void end_redis_key(ListTask& task) const;
  void send_error(const KeyRead& read, ClientError error);
  void send_size(const KeyRead& read, uint64_t bytes);
  // Advances the HLC, so that later requests evaluate expiry at `now_ms` or later.
  void observe_time(uint64_t now_ms);
  void deliver(Envelope reply, uint64_t partition_version, bool needs_durable_hlc);
  bool is_size_probe(const KeyRead& read) const;
  ReadRequest next_read(const ReadTask& task) const;
  void finish(ReadTask& task, const ReadResult& result);
  // Returns the gap-free prefix of the durable vnode clock for a reply. It is empty if there are no
  // other replicas.
  crdt::VersionVector durable_base() const;
  // Returns the causal token of a reply. `now_ms` is the time at which expiry was evaluated, or 0.
  // `may_be_newer` means that `state` may include commits that `token` does not cover.
  std::string causal_token_of(const KeyState& state, uint64_t now_ms, const ReadToken& token,
                              bool may_be_newer = false);
  // Whether the key has expired at `now_ms`, but could reappear after a restart because its
  // expiration time is later than the durable upper bound on the HLC.
  bool needs_durable_hlc(const KeyState& state, uint64_t now_ms) const;
  void send_reply(const KeyRead& read, std::shared_ptr<const KeyState> state, bool has_more,
                  const ReadToken& token, crdt::VersionVector base, bool may_be_newer = false);
};

}  // namespace vordb::vnode
