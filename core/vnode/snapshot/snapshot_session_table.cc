#include "core/vnode/snapshot/snapshot_session_table.h"

#include <utility>

#include "core/base/assert.h"
#include "core/storage/record_keys.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

std::vector<NodeNumber> SnapshotSessionTable::receivers() const {
  std::vector<NodeNumber> all;
  all.reserve(sessions_.size());
  for (const auto& [receiver, session] : sessions_) all.push_back(receiver);
  return all;
}

bool SnapshotSessionTable::is_idle(NodeNumber receiver) const {
  const auto it = sessions_.find(receiver);
  return it != sessions_.end() && !it->second.encoded_part.empty();
}

bool SnapshotSessionTable::is_outdated(NodeNumber receiver, const pb::SnapshotPull& pull) const {
  return is_idle(receiver) && sessions_.at(receiver).receiver_session != pull.receiver_session();
}

SnapshotSessionTable::Action SnapshotSessionTable::handle_request(NodeNumber receiver,
                                                                  const pb::SnapshotPull& pull,
                                                                  uint64_t now_us) {
  const auto it = sessions_.find(receiver);
  if (it == sessions_.end()) return pull.part() == 0 ? Action::kNewSession : Action::kReject;
  SnapshotSession& session = it->second;
  // The receiver began a new session while a part was being read. It will retry.
  if (session.receiver_session != pull.receiver_session()) return Action::kNone;
  // The receiver learns the sender's session ID only from part 0.
  if (pull.part() != 0 && pull.session() != session.id) return Action::kReject;
  session.requested_us = now_us;
  if (pull.keepalive()) return Action::kNone;
  if (session.encoded_part.empty()) return Action::kNone;  // the part is still being read
  if (pull.part() == session.part) return Action::kResend;
  if (pull.part() != session.part + 1 || !session.next) return Action::kNone;
  session.part = pull.part();
  session.begin = *std::exchange(session.next, std::nullopt);
  session.encoded_part.clear();
  return Action::kNextPart;
}

void SnapshotSessionTable::begin(NodeNumber receiver, const pb::SnapshotPull& pull, uint64_t id,
                                 SnapshotId disk_snapshot, uint64_t now_us) {
  SnapshotSession session;
  session.id = id;
  session.receiver_session = pull.receiver_session();
  session.disk_snapshot = disk_snapshot;
  session.requested_us = now_us;
  sessions_.insert_or_assign(receiver, std::move(session));
}

void SnapshotSessionTable::set_clock(NodeNumber receiver, crdt::VnodeClock transfer_clock,
                                     crdt::VersionVector base) {
  SnapshotSession& session = sessions_.at(receiver);
  session.has_clock = true;
  session.clock = std::move(transfer_clock);
  session.base = std::move(base);
}

void SnapshotSessionTable::store_part(NodeNumber receiver, std::string part,
                                      std::optional<SnapshotPosition> next) {
  SnapshotSession& session = sessions_.at(receiver);
  session.encoded_part = std::move(part);
  session.next = std::move(next);
}

bool SnapshotSessionTable::has_timed_out(NodeNumber receiver, uint64_t now_us,
                                         uint64_t timeout_us) const {
  return sessions_.at(receiver).requested_us + timeout_us < now_us;
}

bool SnapshotSessionTable::is_delivered(NodeNumber receiver, const PeerView& receiver_view) const {
  const SnapshotSession& session = sessions_.at(receiver);
  return (!session.next || receiver_view.is_complete) &&
         receiver_view.covered_dots().covers(session.clock);
}

SnapshotId SnapshotSessionTable::end(NodeNumber receiver) {
  return sessions_.extract(receiver).mapped().disk_snapshot;
}

void SnapshotSessionTable::check_invariants() const {
  for (const auto& [receiver, session] : sessions_) {
    VORDB_ASSERT(session.has_clock || session.encoded_part.empty(),
                 "the clock must be read before a part is sent");
    VORDB_ASSERT(!session.next || !session.encoded_part.empty(),
                 "the next position must not be set before the current part is sent");
  }
}

std::optional<SnapshotPosition> position_after(Table table, const ReadResult& rows) {
  if (table == Table::kResults && !rows.more) return std::nullopt;
  SnapshotPosition position;
  position.table = rows.more ? table : Table::kResults;
  // Appending a zero byte yields the smallest name after the last row.
  if (rows.more) position.name = rows.records.back().key.substr(kTablePrefixBytes) + '\0';
  return position;
}

}  // namespace vordb::vnode
