// Serves a client's read of one key. read() has all steps. A read sees only durable data, so a
// response never exposes state that a crash could roll back. The vnode returns entries, and the
// coordinator builds the client's response from them.
//
// A reply that reports a key as expired may have to wait for a commit. A restart can move the
// hybrid logical clock (HLC) back to its last persisted bound, so the key could reappear unless
// that bound has passed the expiration time (D14).
//
// A reply includes a *causal token*, which lists the writes that the client has seen and which it
// may send with later requests. A Redis key consists of *members* (set elements or hash fields) and
// a *header* (all other entries). Only the header is cached.
// Labels such as D14 refer to rules in docs/internals/replication.md.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/api/cached_read.h"
#include "core/vnode/common/component.h"
#include "core/vnode/home/home_barrier.h"
#include "core/vnode/read/read_state.h"

namespace vordb::vnode {

class Reader : Component {
 public:
  // `is_stale` means that this owner may lack many writes (D18).
  Reader(const Component& component, ReadState& state, const HomeBarrier& home, bool is_stale)
      : Component(component), state_(state), home_(home), is_stale_(is_stale) {}

  void begin(KeyRead&& key_read) { read({std::move(key_read)}, {.may_wait = true}); }
  // Restarts a read that had to wait until the writes in its causal token were durable.
  void begin_deferred(KeyRead&& key_read) { read({std::move(key_read)}, {}); }
  // Continues the read that has waited for the disk operation `op`.
  void resume(OpId op, ReadResult& result) {
    read(state_.reads_.unpark(op), {.read_result = &result});
  }
  // Fast path. Returns nullopt if the key is not cached or this vnode cannot serve the read alone
  // and immediately.
  std::optional<CachedKey> find_cached(const CachedRead& read);
  // Sends a reply that reports a key as expired, after the commit that it waited for.
  void send_delayed_reply(DelayedReply delayed_reply);

 private:
  struct Input {
    ReadResult* read_result = nullptr;  // the disk read that the task has waited for
    // The durable state of the whole key, if another read has just loaded it.
    std::shared_ptr<const KeyState> current = nullptr;
    bool may_wait = false;  // the read may wait for a commit or for another read of the key
  };
  // The outcome of loading ReadTask::state.
  struct Loaded {
    std::optional<ClientError> error;
    // If nonzero, the result exceeds KeyRead::max_bytes. The reply then has only this size or
    // estimate, and the coordinator retries once it has reserved that much memory.
    uint64_t required_bytes = 0;
    bool has_more = false;      // the key continues after this page
    bool is_current = false;    // the entries are the durable state of the whole key, or its header
    bool may_be_newer = false;  // they may include commits that followed ReadTask::token
  };

  void read(ReadTask&& task, Input input);

  // Returns whether the read proceeds. Otherwise it has been rejected or deferred.
  bool try_admit(KeyRead& read, bool may_wait);
  // Returns whether a read of a whole key needs no disk read of its own.
  bool try_serve_from_memory(KeyRead& read, Input& input);

  void begin_load(ReadTask& task);
  // load_selection() is for keys with a header and members, and load_entries() for all others. Both
  // return nullopt if they have parked the task.
  std::optional<Loaded> load_selection(ReadTask& task, ReadResult* read_result);
  std::optional<Loaded> load_entries(ReadTask& task, ReadResult* read_result);
  ReadRequest next_read(const ReadTask& task) const;
  Loaded consume_last_read(ReadTask& task, const ReadResult& result);

  void send_entries(const KeyRead& read, std::shared_ptr<const KeyState> state, bool has_more,
                    const ReadToken& token, crdt::VersionVector base, bool may_be_newer = false);
  void send_required_size(const KeyRead& read, uint64_t bytes);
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

  ReadState& state_;
  HomeBarrier home_;
  bool is_stale_;
};

}  // namespace vordb::vnode
