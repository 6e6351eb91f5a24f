// Tests how a snapshot sender handles requests for parts, and when a session ends.
#include "core/vnode/state/snapshot_sessions.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>

#include "core/storage/record_keys.h"
#include "proto/peer.pb.h"

namespace vordb::vnode::snapshot_sessions_test {
namespace {

using Answer = SnapshotSessions::Answer;

constexpr NodeNumber kReceiver = 3;
constexpr uint64_t kId = 70;
constexpr uint64_t kReceiverSession = 5;
constexpr SnapshotId kView = 9;

pb::SnapshotPull pull(uint64_t part, uint64_t id = kId,
                      uint64_t receiver_session = kReceiverSession) {
  pb::SnapshotPull pull;
  pull.set_session(part == 0 ? 0 : id);
  pull.set_receiver_session(receiver_session);
  pull.set_part(part);
  return pull;
}

SnapshotPlace place(const std::string& name) {
  SnapshotPlace place;
  place.name = name;
  return place;
}

crdt::VnodeClock clock(uint64_t base) {
  crdt::VnodeClock clock;
  clock.raise_base({1, 1, 1}, base);
  return clock;
}

// A session whose first part is being read.
SnapshotSessions begun() {
  SnapshotSessions sessions;
  REQUIRE(sessions.take(kReceiver, pull(0), 1000) == Answer::kSession);
  sessions.begin(kReceiver, pull(0), kId, kView, 1000);
  sessions.take_clock(kReceiver, clock(20), {});
  sessions.check();
  return sessions;
}

SnapshotSessions with_part(std::optional<SnapshotPlace> next) {
  SnapshotSessions sessions = begun();
  sessions.keep(kReceiver, "the first", std::move(next));
  sessions.check();
  return sessions;
}

TEST_CASE("snapshot sessions: each part is read once and resent unchanged") {
  SnapshotSessions sessions = begun();
  CHECK_MESSAGE(sessions.take(kReceiver, pull(0), 1001) == Answer::kNone, "the part is being read");
  sessions.keep(kReceiver, "the first", place("m"));
  CHECK(sessions.take(kReceiver, pull(0), 1002) == Answer::kSamePart);
  CHECK(sessions.of(kReceiver).sent == "the first");
  CHECK_MESSAGE(sessions.take(kReceiver, pull(2), 1003) == Answer::kNone,
                "parts must be requested in order");

  CHECK(sessions.take(kReceiver, pull(1), 1004) == Answer::kNextPart);
  CHECK(sessions.of(kReceiver).part == 1);
  CHECK(sessions.of(kReceiver).begin.name == "m");
  CHECK(sessions.take(kReceiver, pull(1), 1005) == Answer::kNone);
  sessions.keep(kReceiver, "the last", std::nullopt);
  CHECK_MESSAGE(sessions.take(kReceiver, pull(0), 1006) == Answer::kNone,
                "the part was already received");
  CHECK(sessions.take(kReceiver, pull(1), 1007) == Answer::kSamePart);
  CHECK_MESSAGE(sessions.take(kReceiver, pull(2), 1008) == Answer::kNone, "there is no third part");
}

TEST_CASE("snapshot sessions: a request for an unknown session is rejected") {
  SnapshotSessions sessions;
  CHECK(sessions.take(kReceiver, pull(1), 1000) == Answer::kRefusal);
  sessions = with_part(place("m"));
  CHECK(sessions.take(kReceiver, pull(1, kId + 1), 1000) == Answer::kRefusal);
  CHECK(sessions.of(kReceiver).part == 0);
  CHECK(sessions.take(kReceiver + 1, pull(0), 1000) == Answer::kSession);
}

TEST_CASE("snapshot sessions: a restarted transfer gets a new session once the pending read ends") {
  const pb::SnapshotPull anew = pull(0, kId, kReceiverSession + 1);
  SnapshotSessions sessions = begun();
  CHECK_FALSE(sessions.is_outdated(kReceiver, anew));
  CHECK(sessions.take(kReceiver, anew, 1001) == Answer::kNone);
  const pb::SnapshotPull later = pull(1, kId + 1, kReceiverSession + 1);
  CHECK(sessions.take(kReceiver, later, 1001) == Answer::kNone);
  sessions.keep(kReceiver, "the first", place("m"));
  CHECK(sessions.is_outdated(kReceiver, anew));
  CHECK_FALSE(sessions.is_outdated(kReceiver, pull(0)));
  CHECK(sessions.end(kReceiver) == kView);
  CHECK(sessions.empty());
  CHECK(sessions.take(kReceiver, anew, 1002) == Answer::kSession);
}

TEST_CASE("snapshot sessions: the timeout counts from the receiver's last request") {
  SnapshotSessions sessions = with_part(place("m"));
  CHECK_FALSE(sessions.is_quiet(kReceiver, 1500, 500));
  CHECK(sessions.is_quiet(kReceiver, 1501, 500));
  sessions.take(kReceiver, pull(0), 1400);
  CHECK_FALSE(sessions.is_quiet(kReceiver, 1900, 500));
}

TEST_CASE("snapshot sessions: a snapshot is delivered once the receiver announces its clock") {
  PeerView announced;
  announced.clock = clock(20);
  CHECK_MESSAGE(!with_part(place("m")).has_arrived(kReceiver, announced),
                "parts remain to be sent");
  CHECK(with_part(std::nullopt).has_arrived(kReceiver, announced));
  announced.complete = true;
  CHECK_MESSAGE(with_part(place("m")).has_arrived(kReceiver, announced),
                "received from another owner");
  announced.clock = clock(19);
  CHECK_FALSE(with_part(std::nullopt).has_arrived(kReceiver, announced));
}

TEST_CASE("snapshot sessions: the entries are followed by the dot log and the stored results") {
  ReadResult rows;
  CHECK(place_after(Table::kDots, rows)->table == Table::kAnswers);
  CHECK(place_after(Table::kAnswers, rows) == std::nullopt);
  rows.more = true;
  rows.records.push_back({record_key({3, 0}, Table::kDots, "d"), ""});
  for (const Table table : {Table::kDots, Table::kAnswers}) {
    const std::optional<SnapshotPlace> next = place_after(table, rows);
    REQUIRE(next);
    CHECK(next->table == table);
    CHECK(next->name == std::string("d\0", 2));
  }
}

}  // namespace
}  // namespace vordb::vnode::snapshot_sessions_test
