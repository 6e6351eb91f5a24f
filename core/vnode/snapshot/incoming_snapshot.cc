#include "core/vnode/snapshot/incoming_snapshot.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>

#include "core/base/assert.h"
#include "core/storage/record_keys.h"
#include "core/vnode/replication/key_update.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

NameSet::Hash NameSet::hash_of(std::string_view name) {
  const XXH128_hash_t hash = XXH3_128bits(name.data(), name.size());
  return {hash.high64, hash.low64};
}

void IncomingSnapshot::begin(NodeNumber from, uint64_t receiver_session) {
  queued_source_ = 0;
  session_.emplace(from, receiver_session);
}

void IncomingSnapshot::build_request(uint64_t now_us, pb::SnapshotPull* pull) {
  pull->set_session(session_->session);
  pull->set_receiver_session(session_->receiver_session);
  pull->set_part(session_->part);
  session_->requested_us = now_us;
  ++session_->attempts;
}

bool IncomingSnapshot::should_request(uint64_t now_us, const VnodeKnobs& knobs) const {
  if (session_->attempts == 0) return session_->due_us <= now_us;
  return session_->requested_us + knobs.fetch_retry_us < now_us;
}

bool IncomingSnapshot::is_out_of_retries(uint64_t now_us, const VnodeKnobs& knobs) const {
  return session_->attempts >= knobs.max_fetch_attempts && should_request(now_us, knobs);
}

bool IncomingSnapshot::expects(const pb::SnapshotPart& part, NodeNumber from) const {
  return session_ && session_->phase == Phase::kParts && session_->from == from &&
         session_->receiver_session == part.receiver_session();
}

bool IncomingSnapshot::should_abort(const pb::SnapshotPart& part,
                                    const crdt::ReplicaId& from) const {
  const bool mismatch =
      session_->session != 0 && (session_->session != part.session() || session_->sender != from);
  return part.session() == 0 || mismatch || session_->merge_failed;
}

bool IncomingSnapshot::begin_part(const pb::SnapshotPart& part, const crdt::ReplicaId& from) {
  if (part.part() != session_->part) return false;
  session_->session = part.session();
  session_->sender = from;
  session_->tail.clock = clock_from_pb(part.clock());
  session_->tail.base = vector_from_pb(part.updates().base());
  return true;
}

bool IncomingSnapshot::buffer_log(const pb::SnapshotPart& part, uint64_t epoch,
                                  const crdt::VnodeClock& local_clock) {
  SnapshotTail& tail = session_->tail;
  for (const pb::KeyUpdate& update : part.log()) {
    if (update.bucket_id() > epoch) return false;
    CausalDelta::Key key;
    key.bucket = update.bucket_id();
    key.key = update.key();
    if (!decode_dots(update, &key.dots)) return false;
    std::erase_if(key.dots, [&](const LoggedDot& logged_dot) {
      return local_clock.contains(logged_dot.dot) || !tail.clock.contains(logged_dot.dot);
    });
    if (!key.dots.empty()) tail.log.push_back(std::move(key));
  }
  for (const pb::Dot& dot : part.voids()) {
    if (tail.clock.contains(from_pb(dot))) tail.void_dots.push_back(from_pb(dot));
  }
  return true;
}

void IncomingSnapshot::end_part(bool last, uint64_t due_us) {
  ++session_->part;
  session_->attempts = 0;
  session_->due_us = due_us;
  if (last) session_->phase = Phase::kMerging;
}

IncomingSnapshot::ImplicitContext::ImplicitContext(const IncomingSnapshot& snapshot,
                                                   const crdt::VersionVector& base)
    : session_(snapshot.session_ ? &*snapshot.session_ : nullptr), base_(base) {
  if (!session_) return;
  base_with_snapshot_ = base;
  base_with_snapshot_.join(session_->tail.base);
}

const crdt::VersionVector& IncomingSnapshot::ImplicitContext::for_entry(
    const KeyTask& key, std::string_view subkey) const {
  const bool merged =
      session_ && session_->merged_names.contains(entry_name(key.bucket, key.key, subkey));
  return merged ? base_with_snapshot_ : base_;
}

void IncomingSnapshot::shorten_context(const MergeTask& merge,
                                       const crdt::VersionVector& old_context,
                                       crdt::VersionVector* merged_context) const {
  if (!is_from_snapshot(merge) || !merge.dots.empty()) return;
  merged_context->remove_covered(session_->tail.base);
  merged_context->join(old_context);
}

void IncomingSnapshot::record_merge(const KeyTask& task) {
  const MergeTask& merge = std::get<MergeTask>(task.action);
  if (!is_from_snapshot(merge)) return;
  for (const KeyEntry& entry : merge.entries) {
    const std::string name = entry_name(task.bucket, task.key, entry.subkey);
    session_->merged_names.insert(name);
    if (!merge.dots.empty()) session_->names_with_context.insert(name);
  }
}

bool IncomingSnapshot::can_add_to_clock(const KeyTask& key, const LoggedDot& logged_dot) const {
  return session_->tail.clock.contains(logged_dot.dot) &&
         std::all_of(logged_dot.subkeys.begin(), logged_dot.subkeys.end(),
                     [&](const std::string& subkey) {
                       return session_->names_with_context.contains(
                           entry_name(key.bucket, key.key, subkey));
                     });
}

void IncomingSnapshot::record_merge_failure(const MergeTask& merge) {
  if (is_from_snapshot(merge)) session_->merge_failed = true;
}

bool IncomingSnapshot::begin_comparison() {
  return std::exchange(session_->phase, Phase::kComparison) != Phase::kComparison;
}

void IncomingSnapshot::add_local_only_entry(std::string_view name, SharedEntry entry) {
  session_->tail.local_only_entries.emplace_back(name, std::move(entry));
}

SnapshotTail IncomingSnapshot::end() { return std::exchange(session_, std::nullopt)->tail; }

void IncomingSnapshot::check_invariants() const {
  if (!session_) return;
  VORDB_ASSERT(queued_source_ == 0, "no snapshot may be queued while one is being received");
  VORDB_ASSERT(session_->phase == Phase::kParts || session_->attempts == 0,
               "no request may be outstanding after the last part");
  VORDB_ASSERT(session_->phase == Phase::kComparison || session_->tail.local_only_entries.empty(),
               "local entries must not be compared before the last part");
}

}  // namespace vordb::vnode
