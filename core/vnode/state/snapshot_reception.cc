#include "core/vnode/state/snapshot_reception.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>

#include "core/base/assert.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/key_update.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

NameSet::Hash NameSet::hash_of(std::string_view name) {
  const XXH128_hash_t hash = XXH3_128bits(name.data(), name.size());
  return {hash.high64, hash.low64};
}

void SnapshotReception::begin(NodeNumber from, uint64_t receiver_session) {
  wanted_ = 0;
  session_.emplace(from, receiver_session);
}

void SnapshotReception::ask(uint64_t now_us, pb::SnapshotPull* pull) {
  pull->set_session(session_->session);
  pull->set_receiver_session(session_->receiver_session);
  pull->set_part(session_->part);
  session_->asked_us = now_us;
  ++session_->asked;
}

bool SnapshotReception::must_ask(uint64_t now_us, const VnodeKnobs& knobs) const {
  if (session_->asked == 0) return session_->due_us <= now_us;
  return session_->asked_us + knobs.fetch_again_us < now_us;
}

bool SnapshotReception::is_unanswered(uint64_t now_us, const VnodeKnobs& knobs) const {
  return session_->asked >= knobs.fetch_asked_max && must_ask(now_us, knobs);
}

bool SnapshotReception::expects(const pb::SnapshotPart& part, NodeNumber from) const {
  return session_ && session_->phase == Phase::kParts && session_->from == from &&
         session_->receiver_session == part.receiver_session();
}

bool SnapshotReception::is_ended_by(const pb::SnapshotPart& part,
                                    const crdt::ReplicaId& from) const {
  const bool other =
      session_->session != 0 && (session_->session != part.session() || session_->sender != from);
  return part.session() == 0 || other || session_->lacking;
}

bool SnapshotReception::begin_part(const pb::SnapshotPart& part, const crdt::ReplicaId& from) {
  if (part.part() != session_->part) return false;
  session_->session = part.session();
  session_->sender = from;
  session_->rest.clock = clock_from_pb(part.clock());
  session_->rest.base = vector_from_pb(part.updates().base());
  return true;
}

bool SnapshotReception::take_log(const pb::SnapshotPart& part, uint64_t epoch,
                                 const crdt::VnodeClock& settled) {
  SnapshotRest& rest = session_->rest;
  for (const pb::KeyUpdate& update : part.log()) {
    if (update.bucket_id() > epoch) return false;
    CausalDelta::Key key;
    key.bucket = update.bucket_id();
    key.key = update.key();
    if (!take_dots(update, &key.dots)) return false;
    std::erase_if(key.dots, [&](const LoggedDot& logged) {
      return settled.contains(logged.dot) || !rest.clock.contains(logged.dot);
    });
    if (!key.dots.empty()) rest.log.push_back(std::move(key));
  }
  for (const pb::Dot& dot : part.voids()) {
    if (rest.clock.contains(from_pb(dot))) rest.voids.push_back(from_pb(dot));
  }
  return true;
}

void SnapshotReception::end_part(bool last, uint64_t due_us) {
  ++session_->part;
  session_->asked = 0;
  session_->due_us = due_us;
  if (last) session_->phase = Phase::kMerging;
}

SnapshotReception::Seen::Seen(const SnapshotReception& reception, const crdt::VersionVector& base)
    : session_(reception.session_ ? &*reception.session_ : nullptr), base_(base) {
  if (!session_) return;
  with_snapshot_ = base;
  with_snapshot_.join(session_->rest.base);
}

const crdt::VersionVector& SnapshotReception::Seen::by(const KeyTask& key,
                                                       std::string_view subkey) const {
  const bool merged =
      session_ && session_->merged.contains(entry_name(key.bucket, key.key, subkey));
  return merged ? with_snapshot_ : base_;
}

void SnapshotReception::shorten(const MergeTask& merge, const crdt::VersionVector& before,
                                crdt::VersionVector* after) const {
  if (!brought(merge) || !merge.dots.empty()) return;
  after->strip(session_->rest.base);
  after->join(before);
}

void SnapshotReception::note_merged(const KeyTask& task) {
  const MergeTask& merge = std::get<MergeTask>(task.what);
  if (!brought(merge)) return;
  for (const KeyEntry& entry : merge.entries) {
    const std::string name = entry_name(task.bucket, task.key, entry.subkey);
    session_->merged.insert(name);
    if (!merge.dots.empty()) session_->with_context.insert(name);
  }
}

bool SnapshotReception::can_settle(const KeyTask& key, const LoggedDot& logged) const {
  return session_->rest.clock.contains(logged.dot) &&
         std::all_of(logged.subkeys.begin(), logged.subkeys.end(), [&](const std::string& subkey) {
           return session_->with_context.contains(entry_name(key.bucket, key.key, subkey));
         });
}

void SnapshotReception::note_failed(const MergeTask& merge) {
  if (brought(merge)) session_->lacking = true;
}

bool SnapshotReception::begin_comparison() {
  return std::exchange(session_->phase, Phase::kComparison) != Phase::kComparison;
}

void SnapshotReception::add_surplus(std::string_view name, SharedEntry entry) {
  session_->rest.surplus.emplace_back(name, std::move(entry));
}

SnapshotRest SnapshotReception::end() { return std::exchange(session_, std::nullopt)->rest; }

void SnapshotReception::check() const {
  if (!session_) return;
  VORDB_ASSERT(wanted_ == 0, "no snapshot may be queued while one is being received");
  VORDB_ASSERT(session_->phase == Phase::kParts || session_->asked == 0,
               "no request may be outstanding after the last part");
  VORDB_ASSERT(session_->phase == Phase::kComparison || session_->rest.surplus.empty(),
               "local entries must not be compared before the last part");
}

}  // namespace vordb::vnode
