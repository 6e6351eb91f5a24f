// Tests the receiver's state of a snapshot transfer, which copies a whole vnode in numbered parts:
// sessions, request timing and entry contexts.
//
// An entry's context is the set of dots that it has seen. A clock is a set of merged dots, and its
// base is the gap-free prefix. The tail is the data that is applied after the last part: the
// snapshot's clock, its log of recent dots, and its void dots (those without effect).
#include "core/vnode/snapshot/incoming_snapshot.h"

#include <doctest/doctest.h>

#include <utility>

#include "core/storage/record_keys.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb::vnode::incoming_snapshot_test {
namespace {

constexpr crdt::ReplicaId kSender{.node = 1, .incarnation = 1, .generation = 1};
constexpr crdt::ReplicaId kWriter{2, 1, 1};
constexpr uint64_t kReceiverSession = 5;
constexpr uint64_t kSession = 70;  // the sender's ID for the session
constexpr BucketId kBucket = 20;   // also the configuration epoch at which it was created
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

IncomingSnapshot started() {
  IncomingSnapshot snapshot;
  snapshot.set_queued_source(kSender.node);
  snapshot.begin(kSender.node, kReceiverSession);
  snapshot.check_invariants();
  return snapshot;
}

IncomingSnapshot with_first_part() {
  IncomingSnapshot snapshot = started();
  snapshot.begin_part(part(0), kSender);
  snapshot.end_part(/*last=*/false, /*due_us=*/0);
  snapshot.check_invariants();
  return snapshot;
}

pb::SnapshotPull build_pull(IncomingSnapshot& snapshot, uint64_t now_us) {
  pb::SnapshotPull pull;
  snapshot.build_request(now_us, &pull);
  return pull;
}

// A merge of one key, from a snapshot session or, if `session_id` is 0, from anti-entropy (gossip).
KeyTask merge_of(const std::string& key, uint64_t session_id) {
  KeyTask task = KeyTask::of(kBucket, key);
  MergeTask merge;
  merge.snapshot_session_id = session_id;
  merge.entries.push_back({"e", nullptr});
  task.action = std::move(merge);
  return task;
}

void add_log(pb::SnapshotPart* part, BucketId bucket, uint64_t counter) {
  pb::KeyUpdate* update = part->add_log();
  update->set_bucket_id(bucket);
  update->set_key("k");
  to_pb(crdt::Dot{kWriter, counter}, update->add_dots()->mutable_dot());
}

TEST_CASE("incoming snapshot: a request is retried after a timeout, up to a limit") {
  IncomingSnapshot snapshot = started();
  CHECK(snapshot.should_request(0, kKnobs));
  uint64_t now_us = 1000;
  for (uint64_t request = 1; request <= kKnobs.max_fetch_attempts; ++request) {
    CHECK(build_pull(snapshot, now_us).receiver_session() == kReceiverSession);
    now_us += kKnobs.fetch_retry_us;
    CHECK_FALSE(snapshot.should_request(now_us, kKnobs));
    CHECK(snapshot.should_request(++now_us, kKnobs));
    CHECK(snapshot.is_out_of_retries(now_us, kKnobs) == (request == kKnobs.max_fetch_attempts));
  }
}

TEST_CASE("incoming snapshot: the next part is requested when it is due") {
  IncomingSnapshot snapshot = started();
  build_pull(snapshot, 1000);
  snapshot.begin_part(part(0), kSender);
  snapshot.end_part(/*last=*/false, /*due_us=*/5000);
  CHECK_FALSE(snapshot.should_request(4999, kKnobs));
  CHECK(snapshot.should_request(5000, kKnobs));
  const pb::SnapshotPull pull = build_pull(snapshot, 5000);
  CHECK(pull.part() == 1);
  CHECK(pull.session() == kSession);
}

TEST_CASE("incoming snapshot: parts of another session are ignored or abort the transfer (D16)") {
  IncomingSnapshot snapshot = with_first_part();
  CHECK(snapshot.expects(part(1), kSender.node));
  CHECK_FALSE(snapshot.expects(part(1), kSender.node + 1));
  pb::SnapshotPart other = part(1);
  other.set_receiver_session(kReceiverSession + 1);
  CHECK_FALSE(snapshot.expects(other, kSender.node));

  CHECK_FALSE(snapshot.should_abort(part(1), kSender));
  CHECK_MESSAGE(snapshot.should_abort(part(1), {1, 1, 2}), "the sender has restarted");
  // The sender rejects a request with a part of session 0.
  for (const uint64_t session : {kSession + 1, uint64_t{0}}) {
    other = part(1);
    other.set_session(session);
    CHECK(snapshot.should_abort(other, kSender));
  }
  CHECK_MESSAGE(started().should_abort(other, kSender), "the sender rejected the request");
  CHECK_FALSE(snapshot.is_next_part(part(0)));
  CHECK(snapshot.is_next_part(part(1)));
  snapshot.begin_part(part(1), kSender);
  snapshot.end_part(/*last=*/true, /*due_us=*/0);
  CHECK(snapshot.has_all_parts());
  CHECK_FALSE(snapshot.expects(part(1), kSender.node));
}

TEST_CASE("incoming snapshot: a failed merge aborts it only if the data was from the snapshot") {
  IncomingSnapshot snapshot = with_first_part();
  snapshot.merges().record_failure(std::get<MergeTask>(merge_of("k", 0).action));
  CHECK_FALSE(snapshot.merges().has_failed());
  snapshot.merges().record_failure(std::get<MergeTask>(merge_of("k", kReceiverSession).action));
  CHECK(snapshot.merges().has_failed());
  CHECK(snapshot.should_abort(part(1), kSender));
}

// During a transfer, the merged entries are assumed to have seen the snapshot's base, so that they
// need not store it in their causal contexts.
TEST_CASE("incoming snapshot: only merged entries have implicitly seen the snapshot's base") {
  IncomingSnapshot snapshot = with_first_part();
  const KeyTask task = merge_of("k", kReceiverSession);
  snapshot.merges().record_merge(task);
  snapshot.merges().record_merge(merge_of("gossip", 0));
  const crdt::VersionVector base = up_to(3);
  const SnapshotMerges::ImplicitContext seen(snapshot.merges(), base);
  CHECK(seen.for_entry(task, "e") == up_to(20));
  CHECK(seen.for_entry(task, "f") == up_to(3));
  CHECK(seen.for_entry(merge_of("gossip", 0), "e") == up_to(3));
  CHECK(SnapshotMerges::ImplicitContext(SnapshotMerges(), base).for_entry(task, "e") == up_to(3));
}

TEST_CASE("incoming snapshot: contexts omit the snapshot's base but keep their earlier dots") {
  IncomingSnapshot snapshot = with_first_part();
  MergeTask merge = std::get<MergeTask>(merge_of("k", kReceiverSession).action);
  crdt::VersionVector context = up_to(20);
  snapshot.merges().shorten_context(merge, up_to(7), &context);
  CHECK(context == up_to(7));
  context = up_to(20);
  merge.dots.push_back({});
  snapshot.merges().shorten_context(merge, {}, &context);
  CHECK_MESSAGE(context == up_to(20), "the entry arrived with a dot, which is never sent again");
  merge.dots.clear();
  merge.snapshot_session_id = 0;
  snapshot.merges().shorten_context(merge, {}, &context);
  CHECK(context == up_to(20));
}

TEST_CASE("incoming snapshot: the tail has the dots of its clock that are missing locally") {
  IncomingSnapshot snapshot = started();
  pb::SnapshotPart last = part(0);
  // Dot 3 is already in the local clock, and dot 21 is outside the snapshot's clock.
  for (const uint64_t counter : {3, 4, 21}) add_log(&last, kBucket, counter);
  for (const uint64_t counter : {5, 21}) to_pb(crdt::Dot{kWriter, counter}, last.add_voids());
  snapshot.begin_part(last, kSender);
  crdt::VnodeClock local_clock;
  local_clock.raise_base(kWriter, 3);
  CHECK(snapshot.buffer_log(last, /*epoch=*/kBucket, local_clock).ok());
  CHECK_MESSAGE(!snapshot.buffer_log(last, /*epoch=*/kBucket - 1, local_clock).ok(),
                "the bucket is from a later epoch");
  snapshot.end_part(/*last=*/true, /*due_us=*/0);
  // After the last part, the receiver looks for local entries that the snapshot lacks.
  CHECK(snapshot.begin_comparison());
  CHECK_FALSE(snapshot.begin_comparison());
  snapshot.add_local_only_entry("name", nullptr);
  snapshot.check_invariants();
  const SnapshotTail tail = snapshot.end();
  CHECK_FALSE(snapshot.in_progress());
  REQUIRE(tail.log.size() == 1);
  CHECK(tail.log[0].dots[0].dot.counter == 4);
  REQUIRE(tail.void_dots.size() == 1);
  CHECK(tail.void_dots[0].counter == 5);
  CHECK(tail.local_only_entries.size() == 1);
}

}  // namespace
}  // namespace vordb::vnode::incoming_snapshot_test
