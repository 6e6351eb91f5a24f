// The receiver's state while it copies a snapshot (full copy) of another owner's vnode (D16): the
// progress of the transfer, and the data that is applied at its end. The receiver requests one part
// at a time and merges its entries immediately. The snapshot's clock, the set of dots that it
// contains, is applied last, because entries that have yet to arrive would otherwise appear to be
// removed. Each side has its own ID for the session, which exposes parts of an earlier attempt.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/key_state.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/vnode_knobs.h"
#include "core/vnode/replication/causal_delta.h"
#include "core/vnode/replication/snapshot_merges.h"

namespace vordb::pb {
class SnapshotPart;
class SnapshotPull;
}  // namespace vordb::pb

namespace vordb::vnode {

// The data that is applied in the final batch of a snapshot transfer.
struct SnapshotTail {
  crdt::VnodeClock clock;
  bool is_partial = false;   // the sender may be incomplete (D23)
  crdt::VersionVector base;  // the dots that every entry of the snapshot has implicitly seen
  // The snapshot's log records for dots that are not in the local clock yet. They are buffered
  // because they may only be stored together with the snapshot's clock.
  std::vector<CausalDelta::Key> log;
  std::vector<crdt::Dot> void_dots;  // logged dots without effect: their bucket was dropped
  // Local entries that are absent from the snapshot, with their entry names (bucket, key, subkey).
  std::vector<std::pair<std::string, SharedEntry>> local_only_entries;
  // The data needed to change the entries of keys with a summary in `local_only_entries`, indexed
  // by key_begin(): each key's metadata entries, and all entries of the affected set elements and
  // hash fields.
  std::map<std::string, KeyState> summarized_keys;
  VORDB_FIELDS(SnapshotTail, clock, is_partial, base, log, void_dots, local_only_entries,
               summarized_keys)
};

class IncomingSnapshot {
 public:
  bool in_progress() const { return session_.has_value(); }
  // The owner from which to request a snapshot once the shard has a free slot; 0 if none.
  NodeNumber queued_source() const { return queued_source_; }
  void set_queued_source(NodeNumber from) { queued_source_ = from; }
  void begin(NodeNumber from, uint64_t receiver_session, bool is_partial = false);
  NodeNumber source() const { return session_->from; }

  // ---- requests
  void build_request(uint64_t now_us, pb::SnapshotPull* pull);
  // Builds a keepalive if the rate limit has delayed the next request by a third of the sender's
  // idle timeout. Otherwise returns false.
  bool try_build_keepalive(uint64_t now_us, const VnodeKnobs& knobs, pb::SnapshotPull* pull);
  // When the request in flight was sent; nullopt if there is none.
  std::optional<uint64_t> requested_us() const {
    return session_->attempts == 0 ? std::nullopt : std::optional(session_->requested_us);
  }
  // Whether it is time to request the next part, or the last request has timed out.
  bool should_request(uint64_t now_us, const VnodeKnobs& knobs,
                      uint64_t extra_timeout_us = 0) const;
  // Whether the requests for one part have timed out too often, which aborts the session.
  bool is_out_of_retries(uint64_t now_us, const VnodeKnobs& knobs,
                         uint64_t extra_timeout_us = 0) const;

  // ---- parts
  bool expects(const pb::SnapshotPart& part, NodeNumber from) const;
  // Whether the session must be aborted, because the sender has restarted, the sender's session has
  // changed or ended, or a local merge failed.
  bool should_abort(const pb::SnapshotPart& part, const crdt::ReplicaId& from) const;
  // False for a duplicate, which the sender has sent in response to a repeated request.
  bool is_next_part(const pb::SnapshotPart& part) const;
  void begin_part(const pb::SnapshotPart& part, const crdt::ReplicaId& from);
  // Buffers the part's replication log records, except for dots in `local_clock`. Fails if
  // a record is malformed or belongs to a bucket created after `epoch`.
  absl::Status buffer_log(const pb::SnapshotPart& part, uint64_t epoch,
                          const crdt::VnodeClock& local_clock);
  // Completes the current part. The next part is not requested before `due_us`.
  void end_part(bool last, uint64_t due_us);

  // The record of the entries that were merged during the transfer.
  SnapshotMerges& merges() { return merges_; }

  // ---- completion
  //
  // Whether all parts have arrived. New key tasks are then paused until the parts are durable and
  // the final batch is built.
  bool has_all_parts() const { return session_ && session_->phase != Phase::kParts; }
  // Enters the phase that compares local entries with the snapshot. Returns false if already in it.
  bool begin_comparison();
  void add_local_only_entry(std::string_view name, SharedEntry entry);
  // Returns SnapshotTail::summarized_keys[key], creating it if necessary.
  KeyState& summarized_key(const std::string& key) { return session_->tail.summarized_keys[key]; }
  const crdt::ReplicaId& sender() const { return session_->sender; }
  const SnapshotTail& tail() const { return session_->tail; }
  // Ends the session, whether complete or aborted, and returns the data for the final batch.
  SnapshotTail end();

  void check_invariants() const;

 private:
  // The phases are: receiving parts, waiting for their merges to become durable, and scanning for
  // local entries that the snapshot lacks.
  enum class Phase : uint8_t { kParts, kMerging, kComparison };

  // A new session restarts the transfer from the beginning.
  struct Session {
    Session() = default;  // for decoding a checkpoint
    Session(NodeNumber source, uint64_t id) : from(source), receiver_session(id) {}

    NodeNumber from = 0;
    uint64_t receiver_session = 0;
    uint64_t session = 0;  // the sender's session ID; 0 before the first part
    crdt::ReplicaId sender;
    Phase phase = Phase::kParts;
    uint64_t part = 0;  // index of the next part
    uint64_t requested_us = 0;
    uint32_t attempts = 0;  // requests sent for this part
    uint64_t due_us = 0;    // earliest time to request the next part
    SnapshotTail tail;
    VORDB_FIELDS(Session, from, receiver_session, session, sender, phase, part, requested_us,
                 attempts, due_us, tail)
  };

  NodeNumber queued_source_ = 0;
  std::optional<Session> session_;
  SnapshotMerges merges_;
  VORDB_FIELDS(IncomingSnapshot, queued_source_, session_, merges_)
};

}  // namespace vordb::vnode
