#include "core/vnode/snapshot/snapshot_sender.h"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/replication/key_update.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

using crdt::Dot;

void SnapshotSender::handle_request(const pb::SnapshotPull& pull, NodeNumber from) {
  using Action = SnapshotSessionTable::Action;
  const ReplicaStatus& status = vnode.durable.status;
  // Only an active vnode with a full copy of the partition may serve as a source, unless
  // there is none (D23).
  if (!vnode.durable.has_batch || !status.is_activated || !(status.is_complete || pull.partial()))
    return;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  SnapshotSessionTable& sessions = state_.sessions_;
  if (sessions.is_outdated(from, pull) ||
      (sessions.is_idle(from) && turn.env.buggify(VnodeFaultPoint::kDropSenderSession)))
    end_session(from);
  const Action action = sessions.handle_request(from, pull, now_us);
  if (action == Action::kNone) return;
  if (action == Action::kReject) return reject(pull, from);
  if (action == Action::kResend) return resend(from);
  if (action == Action::kNewSession) {
    VORDB_ASSERT(vnode.journaled.are_rows_complete(), "a snapshot must include the log (D20)");
    const uint64_t id = new_session_id();
    sessions.begin(from, pull, id, turn.env.disk.open_snapshot(), now_us);
  }
  read_part(SnapshotSendTask{from, /*page=*/std::nullopt, pull.large()}, /*read_result=*/nullptr);
}

void SnapshotSender::reject(const pb::SnapshotPull& pull, NodeNumber from) {
  pb::PeerMessage message;
  // A part without the sender's session ID is a rejection.
  message.mutable_snapshot_part()->set_receiver_session(pull.receiver_session());
  send(from, message);
}

void SnapshotSender::resend(NodeNumber to) {
  const std::string& part = state_.sessions_.get(to).encoded_part;
  pb::PeerMessage message;
  const bool parsed = message.mutable_snapshot_part()->ParseFromString(part);
  VORDB_ASSERT(parsed, "a stored snapshot part must parse");
  turn.metrics.replication.snapshot_bytes_sent += part.size();
  send(to, message);
}

// Reads the session's clock once, and then one part: entries, or rows of the log or the results.
void SnapshotSender::read_part(SnapshotSendTask task, ReadResult* read_result) {
  for (;;) {
    const SnapshotSession& session = state_.sessions_.get(task.to);
    std::optional<ReadRequest> request;
    if (!read_result) {
      request = next_read(session, task);
      if (!request) return send_part(task, /*rows=*/{});
    }
    // Takes `read_result` and clears it, or else issues the read. If that has to wait for the
    // disk, the task is parked and resumes here with the result.
    const std::optional<ReadResult> result =
        next_result(state_.sends_, task, read_result, [&] { return *std::move(request); });
    if (!result) return;
    absl::Status status = result->status;
    if (status.ok() && !session.has_clock) {
      status = consume_clock(task.to, *result);
    } else if (status.ok() && task.page) {
      status = task.page->consume(*result, turn.configuration);
    } else if (status.ok()) {
      return send_part(task, *result);
    }
    check_corruption(status);
    if (!status.ok()) return end_session(task.to);
  }
}

PartLimits SnapshotSender::part_limits(const SnapshotSendTask& task) const {
  if (turn.env.buggify(VnodeFaultPoint::kSingleRecordSnapshotPart))
    return {.records = 1, .bytes = 1, .key_bytes = 0};
  const uint64_t factor = task.is_large ? 4 : 1;
  return {uint32_t(factor * turn.env.knobs.vnode.part_records), turn.env.knobs.vnode.part_bytes};
}

std::optional<ReadRequest> SnapshotSender::next_read(const SnapshotSession& session,
                                                     SnapshotSendTask& task) {
  if (!session.has_clock) {
    ReadRequest clock = stored_vnode_request(vnode.id);
    clock.snapshot = session.disk_snapshot;
    return clock;
  }
  if (session.begin.table == Table::kEntries) {
    if (!task.page) {
      const CausalDelta::Bounds bounds{vnode.id, session.disk_snapshot, turn.max_key_delta_bytes(),
                                       BodyLimits::of(turn.env.knobs.vnode),
                                       crdt::VnodeClock(vnode.log.trimmed_through())};
      task.page = SnapshotPage(bounds, part_limits(task), session.begin);
    }
    return task.page->next_read(column_family(), turn.configuration);
  }
  ReadRequest rows = table_read(session.begin.table);
  rows.begin.append(session.begin.name);
  const PartLimits limits = part_limits(task);
  rows.limit_records = limits.records;
  rows.limit_bytes = limits.bytes;
  rows.snapshot = session.disk_snapshot;
  return rows;
}

absl::Status SnapshotSender::consume_clock(NodeNumber to, const ReadResult& result) {
  StoredVnode stored;
  absl::Status decoded = decode_stored_vnode(vnode.id, result.records, &stored);
  if (!decoded.ok()) return decoded;
  if (!stored.exists) return absl::DataLossError("vnode state record is missing");
  // Voids are dots that were lost with a disk. The base (the clock's gap-free prefix) includes
  // them, but the transferred clock does not, so that no owner waits for them (D9).
  state_.sessions_.set_clock(to, decode_status(stored.record).seals.without_voids(stored.clock),
                             stored.clock.base());
  return absl::OkStatus();
}

void SnapshotSender::send_part(const SnapshotSendTask& task, const ReadResult& rows) {
  const SnapshotSession& session = state_.sessions_.get(task.to);
  pb::PeerMessage message;
  pb::SnapshotPart* part = message.mutable_snapshot_part();
  part->set_session(session.id);
  part->set_receiver_session(session.receiver_session);
  part->set_part(session.part);
  to_pb(session.clock, part->mutable_clock());
  to_pb(session.base, part->mutable_updates()->mutable_base());
  part->mutable_updates()->set_hlc(vnode.durable.hlc.word);
  std::optional<SnapshotPosition> next;
  if (task.page) {
    task.page->add_to(part->mutable_updates());
    next = task.page->next_position();
  } else {
    const Table table = session.begin.table;
    const absl::Status added =
        table == Table::kDots ? add_log(rows.records, part) : add_results(rows.records, part);
    check_corruption(added);
    if (!added.ok()) return end_session(task.to);
    next = position_after(table, rows);
  }
  part->set_last(!next);
  std::string bytes = part->SerializeAsString();
  turn.metrics.replication.snapshot_bytes_sent += bytes.size();
  state_.sessions_.store_part(task.to, std::move(bytes), std::move(next));
  send(task.to, message);
}

// Adds all records, including those already sent with entries. The receiver skips dots that it has.
absl::Status SnapshotSender::add_log(const std::vector<Record>& records, pb::SnapshotPart* part) {
  for (const Record& row : records) {
    Dot dot;
    pb::DotRecord record;
    absl::Status opened = decode_record(row.key, row.value, &record);
    if (!opened.ok()) return opened;
    if (!parse_dot_name(std::string_view(row.key).substr(kTablePrefixBytes), &dot)) {
      return absl::DataLossError("corrupt dot log record: invalid key");
    }
    // A dot of a dropped bucket has no effect, and is sent without data.
    if (record.is_void() || !turn.configuration.bucket(record.bucket_id())) {
      to_pb(dot, part->add_voids());
      continue;
    }
    pb::KeyUpdate* key = part->add_log();
    key->set_bucket_id(record.bucket_id());
    key->set_key(record.key());
    add_dot(decode_logged_dot(dot, record), key);
  }
  return absl::OkStatus();
}

absl::Status SnapshotSender::add_results(const std::vector<Record>& records,
                                         pb::SnapshotPart* part) {
  for (const Record& record : records) {
    pb::KeyedResult* result = part->add_results();
    result->set_token(record.key.substr(kTablePrefixBytes));
    absl::Status opened = decode_record(record.key, record.value, result->mutable_result());
    if (!opened.ok()) return opened;
  }
  return absl::OkStatus();
}

void SnapshotSender::end_session(NodeNumber to) {
  turn.env.disk.close_snapshot(state_.sessions_.end(to));
}

void SnapshotSender::end_idle_sessions() {
  const SnapshotSessionTable& sessions = state_.sessions_;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  for (const NodeNumber to : sessions.receivers()) {
    // `peers` includes former owners, which fetch a snapshot if they need a full copy to hand off.
    const bool receiver_left = !contains(vnode.roles.peers, to);
    const bool timed_out =
        sessions.has_timed_out(to, now_us, turn.env.knobs.vnode.snapshot_idle_timeout_us) ||
        turn.env.buggify(VnodeFaultPoint::kTimeOutSenderSession);
    const PeerView* view = vnode.peers.find_current(to, vnode.peer_context(turn.configuration));
    const bool delivered = view && sessions.is_delivered(to, *view);
    if (sessions.is_idle(to) && (receiver_left || timed_out || delivered)) end_session(to);
  }
}

}  // namespace vordb::vnode
