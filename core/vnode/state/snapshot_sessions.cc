#include "core/vnode/state/snapshot_sessions.h"

#include <utility>

#include "core/base/assert.h"
#include "core/storage/record_keys.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

std::vector<NodeNumber> SnapshotSessions::receivers() const {
  std::vector<NodeNumber> all;
  for (const auto& [receiver, session] : sessions_) all.push_back(receiver);
  return all;
}

bool SnapshotSessions::is_idle(NodeNumber receiver) const {
  const auto it = sessions_.find(receiver);
  return it != sessions_.end() && !it->second.sent.empty();
}

bool SnapshotSessions::is_outdated(NodeNumber receiver, const pb::SnapshotPull& pull) const {
  return is_idle(receiver) && sessions_.at(receiver).receiver_session != pull.receiver_session();
}

SnapshotSessions::Action SnapshotSessions::handle_request(NodeNumber receiver,
                                                          const pb::SnapshotPull& pull,
                                                          uint64_t now_us) {
  const auto it = sessions_.find(receiver);
  if (it == sessions_.end()) return pull.part() == 0 ? Action::kNewSession : Action::kReject;
  SnapshotSession& session = it->second;
  // The receiver began a new session while a part was being read. It will retry.
  if (session.receiver_session != pull.receiver_session()) return Action::kNone;
  if (pull.part() != 0 && pull.session() != session.id) return Action::kReject;
  session.requested_us = now_us;
  if (session.sent.empty()) return Action::kNone;
  if (pull.part() == session.part) return Action::kResend;
  if (pull.part() != session.part + 1 || !session.next) return Action::kNone;
  session.part = pull.part();
  session.begin = *std::exchange(session.next, std::nullopt);
  session.sent.clear();
  return Action::kNextPart;
}

void SnapshotSessions::begin(NodeNumber receiver, const pb::SnapshotPull& pull, uint64_t id,
                             SnapshotId disk_snapshot, uint64_t now_us) {
  SnapshotSession session;
  session.id = id;
  session.receiver_session = pull.receiver_session();
  session.disk_snapshot = disk_snapshot;
  session.requested_us = now_us;
  sessions_.insert_or_assign(receiver, std::move(session));
}

void SnapshotSessions::set_clock(NodeNumber receiver, crdt::VnodeClock known,
                                 crdt::VersionVector base) {
  SnapshotSession& session = sessions_.at(receiver);
  session.clock_known = true;
  session.clock = std::move(known);
  session.base = std::move(base);
}

void SnapshotSessions::store_part(NodeNumber receiver, std::string part,
                                  std::optional<SnapshotPosition> next) {
  SnapshotSession& session = sessions_.at(receiver);
  session.sent = std::move(part);
  session.next = std::move(next);
}

bool SnapshotSessions::has_timed_out(NodeNumber receiver, uint64_t now_us,
                                     uint64_t timeout_us) const {
  return sessions_.at(receiver).requested_us + timeout_us < now_us;
}

bool SnapshotSessions::is_delivered(NodeNumber receiver, const PeerView& announced) const {
  const SnapshotSession& session = sessions_.at(receiver);
  return (!session.next || announced.complete) && announced.seen().covers(session.clock);
}

SnapshotId SnapshotSessions::end(NodeNumber receiver) {
  return sessions_.extract(receiver).mapped().disk_snapshot;
}

void SnapshotSessions::check() const {
  for (const auto& [receiver, session] : sessions_) {
    VORDB_ASSERT(session.clock_known || session.sent.empty(),
                 "the clock must be read before a part is sent");
    VORDB_ASSERT(!session.next || !session.sent.empty(),
                 "the next position must not be set before the current part is sent");
  }
}

std::optional<SnapshotPosition> position_after(Table table, const ReadResult& rows) {
  if (table == Table::kResults && !rows.more) return std::nullopt;
  SnapshotPosition position;
  position.table = rows.more ? table : Table::kResults;
  if (rows.more) position.name = rows.records.back().key.substr(kTablePrefixBytes) + '\0';
  return position;
}

}  // namespace vordb::vnode
