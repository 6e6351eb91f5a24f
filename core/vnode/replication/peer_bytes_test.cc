// Tests messages from a faulty peer: a vnode never merges a dot of its own that it has not issued
// (I7), and no timestamp makes its hybrid logical clock (HLC) wrap around. Each test alters a real
// message from node 2 to node 1, either a delta or an announcement (a report of the merged dots).
// violations() counts the messages that a node has rejected as invalid.
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <vector>

#include "core/storage/codec.h"
#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"

namespace vnode_peer_bytes_test {

using namespace vordb;
using vordb::sim::VnodeHarness;

namespace {

constexpr uint64_t kUnissuedCounter = 1000;

// The index of the first packet from node 2 to node 1 with this body type.
size_t find(const VnodeHarness& harness, pb::PeerMessage::BodyCase body) {
  for (size_t i = 0; i < harness.packets.size(); ++i) {
    pb::PeerMessage message = parse_packet(harness.packets[i]);
    if (harness.packets[i].from == 2 && harness.packets[i].to == 1 && message.body_case() == body)
      return i;
  }
  FAIL("no such packet");
  return 0;
}

using Change = std::function<void(pb::PeerMessage&, const crdt::Dot&)>;

// Applies `change` to node 2's message of this body type and delivers it to node 1. `change`
// receives a dot that node 1 has not issued yet.
void deliver_changed(VnodeHarness& harness, pb::PeerMessage::BodyCase body, const Change& change) {
  const size_t index = find(harness, body);
  pb::PeerMessage message = parse_packet(harness.packets[index]);
  change(message, crdt::Dot{harness.vnode(1).self(), kUnissuedCounter});
  harness.packets[index].bytes = message.SerializeAsString();
  harness.deliver(index);
  harness.run_until_idle(1);
}

// Node 1 issues its dot 1, and node 2 writes a key whose delta stays undelivered.
void put_at_both(VnodeHarness& harness) {
  harness.quiesce(2);
  harness.put(1, "mine", "a");
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.put(2, "theirs", "b");
  harness.run_until_idle(2);
}

// Makes a row of a clock or causal context claim all dots of `dot.replica` up to `dot`.
void claim(pb::ReplicaClock* clock, const crdt::Dot& dot) {
  to_pb(dot.replica, clock->mutable_replica());
  clock->set_base(dot.counter);
}

// Returns the row of node 1, appending an empty one if there is none.
pb::ReplicaClock* own_row(google::protobuf::RepeatedPtrField<pb::ReplicaClock>* rows) {
  for (pb::ReplicaClock& row : *rows) {
    if (row.replica().node() == 1) return &row;
  }
  return rows->Add();
}

// Each forgery puts the dot in another field: the mutation's ID, an entry's live dot, the entry's
// context (the dots that it has seen), the sender's gap-free prefix of dots (base), its dots above
// that prefix, and the stored result of an idempotent request.
const std::vector<Change>& delta_forgeries() {
  static const std::vector<Change> kForgeries = {
      [](pb::PeerMessage& m, const crdt::Dot& dot) {
        to_pb(dot, m.mutable_delta()->mutable_keys(0)->mutable_dots(0)->mutable_dot());
      },
      [](pb::PeerMessage& m, const crdt::Dot& dot) {
        to_pb(dot, m.mutable_delta()
                       ->mutable_keys(0)
                       ->mutable_entries(0)
                       ->mutable_entry()
                       ->mutable_live(0)
                       ->mutable_dot());
      },
      [](pb::PeerMessage& m, const crdt::Dot& dot) {
        claim(
            m.mutable_delta()->mutable_keys(0)->mutable_entries(0)->mutable_entry()->add_context(),
            dot);
      },
      [](pb::PeerMessage& m, const crdt::Dot& dot) {
        claim(own_row(m.mutable_delta()->mutable_base()), dot);
      },
      [](pb::PeerMessage& m, const crdt::Dot& dot) {
        pb::ReplicaClock* row = own_row(m.mutable_delta()->mutable_base());
        to_pb(dot.replica, row->mutable_replica());
        row->add_above(dot.counter);
      },
      [](pb::PeerMessage& m, const crdt::Dot& dot) {
        pb::KeyedResult* result = m.mutable_delta()->mutable_keys(0)->add_results();
        result->set_token("token");
        to_pb(dot, result->mutable_result()->mutable_dot());
      },
  };
  return kForgeries;
}

}  // namespace

TEST_CASE("peer bytes: a delta with dots that its receiver has not issued is rejected") {
  REQUIRE_FALSE(delta_forgeries().empty());
  for (size_t i = 0; i < delta_forgeries().size(); ++i) {
    CAPTURE(i);
    VnodeHarness harness(2);
    put_at_both(harness);
    const crdt::VnodeClock before = harness.vnode(1).durable_clock();
    const uint64_t violations = harness.violations(1);
    deliver_changed(harness, pb::PeerMessage::kDelta, delta_forgeries()[i]);
    CHECK(harness.violations(1) == violations + 1);
    CHECK(harness.vnode(1).durable_clock() == before);
    CHECK_FALSE(harness.value(1, "theirs"));
    // Node 1's dot sequence has no gap, and gossip repairs the rejected write.
    harness.put(1, "mine", "c");
    harness.run_until_idle(1);
    CHECK(harness.vnode(1).durable_clock().highest_of(harness.vnode(1).self()) == 2);
    harness.quiesce();
    CHECK(harness.value(1, "theirs") == "b");
    CHECK(harness.value(2, "mine") == "c");
    CHECK(harness.divergence() == "");
  }
}

TEST_CASE("peer bytes: an announcement with dots that its receiver has not issued is rejected") {
  for (const bool contexts : {false, true}) {
    VnodeHarness harness(2);
    put_at_both(harness);
    harness.deliver_all();
    harness.tick(2);
    const uint64_t violations = harness.violations(1);
    deliver_changed(
        harness, pb::PeerMessage::kAnnouncement, [&](pb::PeerMessage& m, const crdt::Dot& dot) {
          pb::Announcement* announcement = m.mutable_announcement();
          claim(
              own_row(contexts ? announcement->mutable_contexts() : announcement->mutable_clock()),
              dot);
        });
    CHECK(harness.violations(1) == violations + 1);
    harness.quiesce();
    CHECK(harness.divergence() == "");
  }
}

TEST_CASE("peer bytes: a delta may reference dots that its receiver has issued") {
  VnodeHarness harness(2);
  put_at_both(harness);
  const uint64_t violations = harness.violations(1);
  deliver_changed(harness, pb::PeerMessage::kDelta, [](pb::PeerMessage& m, const crdt::Dot& dot) {
    own_row(m.mutable_delta()->mutable_base())->set_base(1);
    CHECK(dot.replica ==
          crdt::ReplicaId{1, kFirstEpoch, dot.replica.generation});  // the row is node 1's
  });
  CHECK(harness.violations(1) == violations);
  CHECK(harness.value(1, "theirs") == "b");
}

TEST_CASE("peer bytes: a vnode keeps working after receiving the maximum timestamp") {
  VnodeHarness harness(2);
  put_at_both(harness);
  deliver_changed(harness, pb::PeerMessage::kDelta, [](pb::PeerMessage& m, const crdt::Dot&) {
    m.mutable_delta()->set_hlc(UINT64_MAX);
  });
  CHECK(harness.vnode(1).highest_hlc() == Hlc{Hlc::kMaxWord});
  for (const char* value : {"x", "y", "z"}) {
    const OpId put = harness.put(1, "mine", value);
    harness.run_until_idle(1);
    CHECK(harness.ack_timestamp(put));
    CHECK(harness.value(1, "mine") == value);
  }
  CHECK(harness.vnode(1).highest_hlc() == Hlc{Hlc::kMaxWord});
  harness.restart(1);
  harness.quiesce();
  CHECK(harness.value(2, "mine") == "z");
  CHECK(harness.divergence() == "");
}

}  // namespace vnode_peer_bytes_test
