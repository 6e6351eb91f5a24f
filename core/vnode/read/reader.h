// Serves a client's read of one key. read() has all steps. A read sees only durable data, so a
// response never exposes state that a crash could roll back. If the read is a program, such as
// Redis commands, the vnode runs it and returns the result. Otherwise it returns entries, and the
// coordinator builds the client's response from them.
//
// A reply that reports a key as expired may have to wait for a commit. A restart can move the
// hybrid logical clock (HLC) back to its last persisted bound, so the key could reappear unless
// that bound has passed the expiration time (D14).
//
// A reply includes a *causal token*, which lists the writes that the client has seen and which it
// may send with later requests.  A key consists of a *header* and *members* (core/types/layout.h).
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/api/cached_read.h"
#include "core/vnode/common/component.h"
#include "core/vnode/home/home_barrier.h"
#include "core/vnode/home/quorum_gate.h"
#include "core/vnode/read/read_state.h"

namespace vordb::vnode {

class Reader : Component {
 public:
  // `is_stale` means that this owner may lack many writes (D18).
  Reader(const Component& component, ReadState& state, const HomeBarrier& home,
         const QuorumGate& gate, bool is_stale)
      : Component(component), state_(state), home_(home), gate_(gate), is_stale_(is_stale) {}

  void begin(KeyRead&& key_read) { read({std::move(key_read)}, {.may_wait = true}); }
  // Restarts a read that had to wait until writes that it must see were durable.
  void begin_deferred(KeyRead&& key_read) { read({std::move(key_read)}, {}); }
  // Continues the read that has waited for the disk operation `op`.
  void resume(OpId op, ReadResult& result) {
    read(state_.reads_.unpark(op), {.read_result = &result});
  }
  // Fast path. Returns nullopt if the key is not cached or this vnode cannot serve the read alone
  // and immediately.
  std::optional<CachedKey> find_cached(const CachedRead& read);
  // Sends a reply after the commit that it waited for.
  void send_delayed_reply(DelayedReply delayed_reply);

 private:
  struct Input {
    ReadResult* read_result = nullptr;  // the disk read that the task has waited for
    // The durable state of the whole key, or for a program its header, if another read has just
    // loaded it.
    std::shared_ptr<const KeyState> current = nullptr;
    bool may_wait = false;  // the read may wait for a commit or for another read of the key
  };
  void read(ReadTask&& task, Input input);

  // Returns whether the read proceeds. Otherwise it has been rejected or deferred.
  bool try_admit(KeyRead& read, bool may_wait);
  const types::DataType& type_for(const KeyRead& read) const;
  void plan(ReadTask& task);
  // Registers the read's KeyInterest, once. Returns false if the read must then wait for a commit.
  bool try_register_interest(ReadTask& task);
  // Returns whether a read of a whole key needs no disk read of its own.
  bool try_serve_from_memory(ReadTask& task, Input& input);
  // Returns false if it has parked the task. A program on ordered rows runs as a part of its load,
  // and sets `result`.
  bool load(ReadTask& task, ReadResult* read_result, std::optional<ClientReply>& result);
  // Runs the program of the read. `missing_ranges` is as in types::ReadQuery.
  ClientReply run_program(const ReadTask& task, const KeyState& state,
                          std::vector<types::Fetch>* missing_ranges) const;
  // Returns false if the load has succeeded.
  bool try_send_failure(const ReadTask& task);

  // `may_be_newer` means that `state` may include commits that followed ReadTask::token.
  // `result` is that of the program, if it has already run.
  void send_reply(ReadTask& task, const std::shared_ptr<const KeyState>& state, bool may_be_newer,
                  std::optional<ClientReply> result = std::nullopt);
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
  QuorumGate gate_;
  bool is_stale_;
};

}  // namespace vordb::vnode
