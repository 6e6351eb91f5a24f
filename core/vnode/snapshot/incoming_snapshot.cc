#include "core/vnode/snapshot/incoming_snapshot.h"

#include <utility>

#include "core/base/assert.h"
#include "core/vnode/replication/key_update.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

void IncomingSnapshot::begin(NodeNumber from, uint64_t receiver_session, bool is_partial) {
  queued_source_ = 0;
  session_.emplace(from, receiver_session);
  session_->tail.is_partial = is_partial;
  merges_ = SnapshotMerges(receiver_session);
}

void IncomingSnapshot::build_request(uint64_t now_us, pb::SnapshotPull* pull) {
  pull->set_session(session_->session);
  pull->set_receiver_session(session_->receiver_session);
  pull->set_part(session_->part);
  pull->set_partial(session_->tail.is_partial);
  session_->requested_us = now_us;
  ++session_->attempts;
}

bool IncomingSnapshot::try_build_keepalive(uint64_t now_us, const VnodeKnobs& knobs,
                                           pb::SnapshotPull* pull) {
  if (session_->attempts != 0 || session_->part == 0 ||
      now_us < session_->requested_us + knobs.snapshot_idle_timeout_us / 3)
    return false;
  build_request(now_us, pull);
  pull->set_keepalive(true);
  session_->attempts = 0;
  return true;
}

bool IncomingSnapshot::should_request(uint64_t now_us, const VnodeKnobs& knobs,
                                      uint64_t extra_timeout_us) const {
  if (session_->attempts == 0) return session_->due_us <= now_us;
  return session_->requested_us + knobs.fetch_retry_us + extra_timeout_us < now_us;
}

bool IncomingSnapshot::is_out_of_retries(uint64_t now_us, const VnodeKnobs& knobs,
                                         uint64_t extra_timeout_us) const {
  return session_->attempts >= knobs.max_fetch_attempts &&
         should_request(now_us, knobs, extra_timeout_us);
}

bool IncomingSnapshot::expects(const pb::SnapshotPart& part, NodeNumber from) const {
  return session_ && session_->phase == Phase::kParts && session_->from == from &&
         session_->receiver_session == part.receiver_session();
}

bool IncomingSnapshot::should_abort(const pb::SnapshotPart& part,
                                    const crdt::ReplicaId& from) const {
  const bool mismatch =
      session_->session != 0 && (session_->session != part.session() || session_->sender != from);
  const bool is_rejection = part.session() == 0;
  return is_rejection || mismatch || merges_.has_failed();
}

bool IncomingSnapshot::is_next_part(const pb::SnapshotPart& part) const {
  return part.part() == session_->part;
}

void IncomingSnapshot::begin_part(const pb::SnapshotPart& part, const crdt::ReplicaId& from) {
  session_->session = part.session();
  session_->sender = from;
  session_->tail.clock = clock_from_pb(part.clock());
  session_->tail.base = vector_from_pb(part.updates().base());
  merges_.set_base(session_->tail.base);
}

absl::Status IncomingSnapshot::buffer_log(const pb::SnapshotPart& part, uint64_t epoch,
                                          const crdt::VnodeClock& local_clock) {
  SnapshotTail& tail = session_->tail;
  for (const pb::KeyUpdate& update : part.log()) {
    // A bucket's ID is the epoch (sequence number) of the configuration that created it.
    if (update.bucket_id() > epoch) return absl::UnavailableError("the bucket is not known yet");
    CausalDelta::Key key;
    key.bucket = update.bucket_id();
    key.key = update.key();
    if (absl::Status status = decode_dots(update, &key.dots); !status.ok()) return status;
    std::erase_if(key.dots, [&](const LoggedDot& logged_dot) {
      return local_clock.contains(logged_dot.dot) || !tail.clock.contains(logged_dot.dot);
    });
    if (!key.dots.empty()) tail.log.push_back(std::move(key));
  }
  for (const pb::Dot& dot : part.voids()) {
    if (tail.clock.contains(from_pb(dot))) tail.void_dots.push_back(from_pb(dot));
  }
  return absl::OkStatus();
}

void IncomingSnapshot::end_part(bool last, uint64_t due_us) {
  ++session_->part;
  session_->attempts = 0;
  session_->due_us = due_us;
  if (last) session_->phase = Phase::kMerging;
}

bool IncomingSnapshot::begin_comparison() {
  return std::exchange(session_->phase, Phase::kComparison) != Phase::kComparison;
}

void IncomingSnapshot::add_local_only_entry(std::string_view name, SharedEntry entry) {
  session_->tail.local_only_entries.emplace_back(name, std::move(entry));
}

SnapshotTail IncomingSnapshot::end() {
  merges_ = {};
  return std::exchange(session_, std::nullopt)->tail;
}

void IncomingSnapshot::check_invariants() const {
  if (!session_) return;
  VORDB_ASSERT(queued_source_ == 0, "no snapshot may be queued while one is being received");
  VORDB_ASSERT(session_->phase == Phase::kParts || session_->attempts == 0,
               "no request may be outstanding after the last part");
  VORDB_ASSERT(session_->phase == Phase::kComparison || session_->tail.local_only_entries.empty(),
               "local entries must not be compared before the last part");
}

}  // namespace vordb::vnode
