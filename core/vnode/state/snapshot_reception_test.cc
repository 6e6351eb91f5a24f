// Tests the receiver's state of a snapshot transfer: sessions, request timing and entry contexts.
#include "core/vnode/state/snapshot_reception.h"

#include <doctest/doctest.h>

#include <utility>

#include "core/storage/record_keys.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb::vnode::snapshot_reception_test {
namespace {

constexpr crdt::ReplicaId kSender{1, 1, 1};
constexpr crdt::ReplicaId kWriter{2, 1, 1};
constexpr uint64_t kReceiverSession = 5;
constexpr uint64_t kSession = 70;
constexpr VnodeKnobs kKnobs;

crdt::VersionVector up_to(uint64_t counter) {
  crdt::VersionVector vector;
  vector.raise(kWriter, counter);
  return vector;
}

// The snapshot's clock has the first 20 dots.
pb::SnapshotPart part(uint64_t number) {
  pb::SnapshotPart part;
  part.set_session(kSession);
  part.set_receiver_session(kReceiverSession);
  part.set_part(number);
  crdt::VnodeClock clock;
  clock.raise_base(kWriter, 20);
  to_pb(clock, part.mutable_clock());
  to_pb(up_to(20), part.mutable_updates()->mutable_base());
  return part;
}

SnapshotReception begun() {
  SnapshotReception reception;
  reception.want(kSender.node);
  reception.begin(kSender.node, kReceiverSession);
  reception.check();
  return reception;
}

SnapshotReception with_first_part() {
  SnapshotReception reception = begun();
  REQUIRE(reception.begin_part(part(0), kSender));
  reception.end_part(false, 0);
  reception.check();
  return reception;
}

pb::SnapshotPull ask(SnapshotReception& reception, uint64_t now_us) {
  pb::SnapshotPull pull;
  reception.ask(now_us, &pull);
  return pull;
}

// A merge of one key, from a snapshot session or, if `fetch` is 0, from gossip.
KeyTask merge_of(const std::string& key, uint64_t fetch) {
  KeyTask task = KeyTask::of(20, key);
  MergeTask merge;
  merge.fetch = fetch;
  merge.entries.push_back({"e", nullptr});
  task.what = std::move(merge);
  return task;
}

void add_log(pb::SnapshotPart* part, BucketId bucket, uint64_t counter) {
  pb::KeyUpdate* update = part->add_log();
  update->set_bucket_id(bucket);
  update->set_key("k");
  to_pb(crdt::Dot{kWriter, counter}, update->add_dots()->mutable_dot());
}

TEST_CASE("incoming snapshot: a request is retried after a timeout, up to a limit") {
  SnapshotReception reception = begun();
  CHECK(reception.must_ask(0, kKnobs));
  uint64_t now_us = 1000;
  for (uint64_t request = 1; request <= kKnobs.fetch_asked_max; ++request) {
    CHECK(ask(reception, now_us).receiver_session() == kReceiverSession);
    now_us += kKnobs.fetch_again_us;
    CHECK_FALSE(reception.must_ask(now_us, kKnobs));
    CHECK(reception.must_ask(++now_us, kKnobs));
    CHECK(reception.is_unanswered(now_us, kKnobs) == (request == kKnobs.fetch_asked_max));
  }
}

TEST_CASE("incoming snapshot: the next part is requested when it is due") {
  SnapshotReception reception = begun();
  ask(reception, 1000);
  REQUIRE(reception.begin_part(part(0), kSender));
  reception.end_part(false, 5000);
  CHECK_FALSE(reception.must_ask(4999, kKnobs));
  CHECK(reception.must_ask(5000, kKnobs));
  const pb::SnapshotPull pull = ask(reception, 5000);
  CHECK(pull.part() == 1);
  CHECK(pull.session() == kSession);
}

TEST_CASE("incoming snapshot: parts of another session are ignored or abort the transfer (D16)") {
  SnapshotReception reception = with_first_part();
  CHECK(reception.expects(part(1), kSender.node));
  CHECK_FALSE(reception.expects(part(1), kSender.node + 1));
  pb::SnapshotPart other = part(1);
  other.set_receiver_session(kReceiverSession + 1);
  CHECK_FALSE(reception.expects(other, kSender.node));

  CHECK_FALSE(reception.is_ended_by(part(1), kSender));
  CHECK_MESSAGE(reception.is_ended_by(part(1), {1, 1, 2}), "the sender has restarted");
  for (const uint64_t session : {kSession + 1, uint64_t{0}}) {
    other = part(1);
    other.set_session(session);
    CHECK(reception.is_ended_by(other, kSender));
  }
  CHECK_MESSAGE(begun().is_ended_by(other, kSender), "the sender rejected the request");
  CHECK_FALSE(reception.begin_part(part(0), kSender));
  CHECK(reception.begin_part(part(1), kSender));
  reception.end_part(true, 0);
  CHECK(reception.is_ending());
  CHECK_FALSE(reception.expects(part(1), kSender.node));
}

TEST_CASE("incoming snapshot: a failed merge aborts it only if the data was from the snapshot") {
  SnapshotReception reception = with_first_part();
  reception.note_failed(std::get<MergeTask>(merge_of("k", 0).what));
  CHECK(reception.is_whole());
  reception.note_failed(std::get<MergeTask>(merge_of("k", kReceiverSession).what));
  CHECK_FALSE(reception.is_whole());
  CHECK(reception.is_ended_by(part(1), kSender));
}

TEST_CASE("incoming snapshot: only merged entries have implicitly seen the snapshot's base") {
  SnapshotReception reception = with_first_part();
  const KeyTask task = merge_of("k", kReceiverSession);
  reception.note_merged(task);
  reception.note_merged(merge_of("gossip", 0));
  const crdt::VersionVector base = up_to(3);
  const SnapshotReception::Seen seen(reception, base);
  CHECK(seen.by(task, "e") == up_to(20));
  CHECK(seen.by(task, "f") == up_to(3));
  CHECK(seen.by(merge_of("gossip", 0), "e") == up_to(3));
  CHECK(SnapshotReception::Seen(SnapshotReception(), base).by(task, "e") == up_to(3));
}

TEST_CASE("incoming snapshot: contexts omit the snapshot's base but keep their earlier dots") {
  const SnapshotReception reception = with_first_part();
  MergeTask merge = std::get<MergeTask>(merge_of("k", kReceiverSession).what);
  crdt::VersionVector context = up_to(20);
  reception.shorten(merge, up_to(7), &context);
  CHECK(context == up_to(7));
  context = up_to(20);
  merge.dots.push_back({});
  reception.shorten(merge, {}, &context);
  CHECK_MESSAGE(context == up_to(20), "the entry arrived with a dot, which is never sent again");
  merge.dots.clear();
  merge.fetch = 0;
  reception.shorten(merge, {}, &context);
  CHECK(context == up_to(20));
}

TEST_CASE("incoming snapshot: the tail has the dots of its clock that are missing locally") {
  SnapshotReception reception = begun();
  pb::SnapshotPart last = part(0);
  for (const uint64_t counter : {3, 4, 21}) add_log(&last, 20, counter);
  for (const uint64_t counter : {5, 21}) to_pb(crdt::Dot{kWriter, counter}, last.add_voids());
  REQUIRE(reception.begin_part(last, kSender));
  crdt::VnodeClock settled;
  settled.raise_base(kWriter, 3);
  CHECK(reception.take_log(last, 20, settled));
  CHECK_MESSAGE(!reception.take_log(last, 19, settled), "the bucket is from a later epoch");
  reception.end_part(true, 0);
  CHECK(reception.begin_comparison());
  CHECK_FALSE(reception.begin_comparison());
  reception.add_surplus("name", nullptr);
  reception.check();
  const SnapshotRest rest = reception.end();
  CHECK_FALSE(reception.under_way());
  REQUIRE(rest.log.size() == 1);
  CHECK(rest.log[0].dots[0].dot.counter == 4);
  REQUIRE(rest.voids.size() == 1);
  CHECK(rest.voids[0].counter == 5);
  CHECK(rest.surplus.size() == 1);
}

}  // namespace
}  // namespace vordb::vnode::snapshot_reception_test
