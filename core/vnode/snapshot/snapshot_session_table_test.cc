// Tests how the sender of a snapshot (a full copy of a vnode) handles requests (pulls) for its
// numbered parts, and when a session ends. Sender and receiver each have an ID for the session. The
// last argument of handle_request() is the time in microseconds.
#include "core/vnode/snapshot/snapshot_session_table.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>

#include "core/storage/record_keys.h"
#include "proto/peer.pb.h"

namespace vordb::vnode::snapshot_session_table_test {
namespace {

using Action = SnapshotSessionTable::Action;

constexpr NodeNumber kReceiver = 3;
constexpr uint64_t kId = 70;  // the sender's session ID
constexpr uint64_t kReceiverSession = 5;
constexpr SnapshotId kDiskSnapshot = 9;

pb::SnapshotPull pull(uint64_t part, uint64_t id = kId,
                      uint64_t receiver_session = kReceiverSession) {
  pb::SnapshotPull pull;
  pull.set_session(part == 0 ? 0 : id);
  pull.set_receiver_session(receiver_session);
  pull.set_part(part);
  return pull;
}

SnapshotPosition position(const std::string& name) {
  SnapshotPosition position;
  position.name = name;
  return position;
}

// A clock (set of merged dots) with the first `base` dots of one replica.
crdt::VnodeClock clock(uint64_t base) {
  crdt::VnodeClock clock;
  clock.raise_base({1, 1, 1}, base);
  return clock;
}

// A session whose first part is being read.
SnapshotSessionTable started() {
  SnapshotSessionTable sessions;
  REQUIRE(sessions.handle_request(kReceiver, pull(0), 1000) == Action::kNewSession);
  sessions.begin(kReceiver, pull(0), kId, kDiskSnapshot, 1000);
  sessions.set_clock(kReceiver, clock(20), {});
  sessions.check_invariants();
  return sessions;
}

// A session that has sent its first part. `next` is nullopt if that part is also the last.
SnapshotSessionTable with_part(std::optional<SnapshotPosition> next) {
  SnapshotSessionTable sessions = started();
  sessions.store_part(kReceiver, "the first", std::move(next));
  sessions.check_invariants();
  return sessions;
}

TEST_CASE("snapshot sessions: each part is read once and resent unchanged") {
  SnapshotSessionTable sessions = started();
  CHECK_MESSAGE(sessions.handle_request(kReceiver, pull(0), 1001) == Action::kNone,
                "the part is being read");
  sessions.store_part(kReceiver, "the first", position("m"));
  CHECK(sessions.handle_request(kReceiver, pull(0), 1002) == Action::kResend);
  CHECK(sessions.get(kReceiver).encoded_part == "the first");
  CHECK_MESSAGE(sessions.handle_request(kReceiver, pull(2), 1003) == Action::kNone,
                "parts must be requested in order");

  CHECK(sessions.handle_request(kReceiver, pull(1), 1004) == Action::kNextPart);
  CHECK(sessions.get(kReceiver).part == 1);
  CHECK(sessions.get(kReceiver).begin.name == "m");
  CHECK(sessions.handle_request(kReceiver, pull(1), 1005) == Action::kNone);
  sessions.store_part(kReceiver, "the last", std::nullopt);
  CHECK_MESSAGE(sessions.handle_request(kReceiver, pull(0), 1006) == Action::kNone,
                "the part was already received");
  CHECK(sessions.handle_request(kReceiver, pull(1), 1007) == Action::kResend);
  CHECK_MESSAGE(sessions.handle_request(kReceiver, pull(2), 1008) == Action::kNone,
                "there is no third part");
}

TEST_CASE("snapshot sessions: a request for an unknown session is rejected") {
  SnapshotSessionTable sessions;
  CHECK(sessions.handle_request(kReceiver, pull(1), 1000) == Action::kReject);
  sessions = with_part(position("m"));
  CHECK(sessions.handle_request(kReceiver, pull(1, kId + 1), 1000) == Action::kReject);
  CHECK(sessions.get(kReceiver).part == 0);
  CHECK(sessions.handle_request(kReceiver + 1, pull(0), 1000) == Action::kNewSession);
}

TEST_CASE("snapshot sessions: a restarted transfer gets a new session once the pending read ends") {
  const pb::SnapshotPull restarted = pull(0, kId, kReceiverSession + 1);
  SnapshotSessionTable sessions = started();
  CHECK_FALSE(sessions.is_outdated(kReceiver, restarted));
  CHECK(sessions.handle_request(kReceiver, restarted, 1001) == Action::kNone);
  const pb::SnapshotPull later = pull(1, kId + 1, kReceiverSession + 1);
  CHECK(sessions.handle_request(kReceiver, later, 1001) == Action::kNone);
  sessions.store_part(kReceiver, "the first", position("m"));
  CHECK(sessions.is_outdated(kReceiver, restarted));
  CHECK_FALSE(sessions.is_outdated(kReceiver, pull(0)));
  CHECK(sessions.end(kReceiver) == kDiskSnapshot);
  CHECK(sessions.empty());
  CHECK(sessions.handle_request(kReceiver, restarted, 1002) == Action::kNewSession);
}

TEST_CASE("snapshot sessions: the timeout counts from the receiver's last request") {
  SnapshotSessionTable sessions = with_part(position("m"));
  CHECK_FALSE(sessions.has_timed_out(kReceiver, 1500, /*timeout_us=*/500));
  CHECK(sessions.has_timed_out(kReceiver, 1501, 500));
  sessions.handle_request(kReceiver, pull(0), 1400);
  CHECK_FALSE(sessions.has_timed_out(kReceiver, 1900, 500));
}

TEST_CASE("snapshot sessions: a snapshot is delivered once the receiver announces its clock") {
  PeerView announced;
  announced.clock = clock(20);
  CHECK_MESSAGE(!with_part(position("m")).is_delivered(kReceiver, announced),
                "parts remain to be sent");
  CHECK(with_part(std::nullopt).is_delivered(kReceiver, announced));
  announced.is_complete = true;  // the receiver reports a full copy of the partition
  CHECK_MESSAGE(with_part(position("m")).is_delivered(kReceiver, announced),
                "received from another owner");
  announced.clock = clock(19);
  CHECK_FALSE(with_part(std::nullopt).is_delivered(kReceiver, announced));
}

TEST_CASE("snapshot sessions: the entries are followed by the dot log and the stored results") {
  ReadResult rows;
  CHECK(position_after(Table::kDots, rows)->table == Table::kResults);
  CHECK(position_after(Table::kResults, rows) == std::nullopt);
  rows.more = true;
  rows.records.push_back({record_key({.n = 3, .partition = 0}, Table::kDots, "d"), ""});
  for (const Table table : {Table::kDots, Table::kResults}) {
    const std::optional<SnapshotPosition> next = position_after(table, rows);
    REQUIRE(next);
    CHECK(next->table == table);
    CHECK(next->name == std::string("d\0", 2));  // the smallest name after "d"
  }
}

}  // namespace
}  // namespace vordb::vnode::snapshot_session_table_test
