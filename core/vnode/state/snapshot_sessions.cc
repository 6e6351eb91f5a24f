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

bool SnapshotSessions::rests(NodeNumber receiver) const {
  const auto at = sessions_.find(receiver);
  return at != sessions_.end() && !at->second.sent.empty();
}

bool SnapshotSessions::is_outdated(NodeNumber receiver, const pb::SnapshotPull& pull) const {
  return rests(receiver) && sessions_.at(receiver).receiver_session != pull.receiver_session();
}

SnapshotSessions::Answer SnapshotSessions::take(NodeNumber receiver, const pb::SnapshotPull& pull,
                                                uint64_t now_us) {
  const auto at = sessions_.find(receiver);
  if (at == sessions_.end()) return pull.part() == 0 ? Answer::kSession : Answer::kRefusal;
  SnapshotSession& session = at->second;
  // The receiver began a new session while a part was being read. It will retry.
  if (session.receiver_session != pull.receiver_session()) return Answer::kNone;
  if (pull.part() != 0 && pull.session() != session.id) return Answer::kRefusal;
  session.asked_us = now_us;
  if (session.sent.empty()) return Answer::kNone;
  if (pull.part() == session.part) return Answer::kSamePart;
  if (pull.part() != session.part + 1 || !session.next) return Answer::kNone;
  session.part = pull.part();
  session.begin = *std::exchange(session.next, std::nullopt);
  session.sent.clear();
  return Answer::kNextPart;
}

void SnapshotSessions::begin(NodeNumber receiver, const pb::SnapshotPull& pull, uint64_t id,
                             SnapshotId view, uint64_t now_us) {
  SnapshotSession session;
  session.id = id;
  session.receiver_session = pull.receiver_session();
  session.view = view;
  session.asked_us = now_us;
  sessions_.insert_or_assign(receiver, std::move(session));
}

void SnapshotSessions::take_clock(NodeNumber receiver, crdt::VnodeClock known,
                                  crdt::VersionVector base) {
  SnapshotSession& session = sessions_.at(receiver);
  session.clock_known = true;
  session.clock = std::move(known);
  session.base = std::move(base);
}

void SnapshotSessions::keep(NodeNumber receiver, std::string part,
                            std::optional<SnapshotPlace> next) {
  SnapshotSession& session = sessions_.at(receiver);
  session.sent = std::move(part);
  session.next = std::move(next);
}

bool SnapshotSessions::is_quiet(NodeNumber receiver, uint64_t now_us, uint64_t patience_us) const {
  return sessions_.at(receiver).asked_us + patience_us < now_us;
}

bool SnapshotSessions::has_arrived(NodeNumber receiver, const PeerView& announced) const {
  const SnapshotSession& session = sessions_.at(receiver);
  return (!session.next || announced.complete) && announced.seen().covers(session.clock);
}

SnapshotId SnapshotSessions::end(NodeNumber receiver) {
  return sessions_.extract(receiver).mapped().view;
}

void SnapshotSessions::check() const {
  for (const auto& [receiver, session] : sessions_) {
    VORDB_ASSERT(session.clock_known || session.sent.empty(),
                 "the clock must be read before a part is sent");
    VORDB_ASSERT(!session.next || !session.sent.empty(),
                 "the next position must not be set before the current part is sent");
  }
}

std::optional<SnapshotPlace> place_after(Table table, const ReadResult& rows) {
  if (table == Table::kAnswers && !rows.more) return std::nullopt;
  SnapshotPlace place;
  place.table = rows.more ? table : Table::kAnswers;
  if (rows.more) place.name = rows.records.back().key.substr(kTablePrefixBytes) + '\0';
  return place;
}

}  // namespace vordb::vnode
