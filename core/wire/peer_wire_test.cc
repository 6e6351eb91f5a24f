// Tests the short form of peer messages: its equivalence to the full form, its size, and which
// nodes receive it.
#include "core/wire/peer_wire.h"

#include <doctest/doctest.h>
#include <google/protobuf/descriptor.h>

#include <string>

#include "core/schema/constraint_checker.h"
#include "core/storage/codec.h"
#include "core/wire/peer_check.h"
#include "proto/peer.pb.h"

namespace peer_wire_test {

using namespace vordb;

namespace {

const crdt::ReplicaId kReplicas[] = {
    {1, 16, 0x00000007'0001'1234}, {2, 17, 0x00000003'0001'5678}, {3, 18, 0x00000009'0001'9abc}};

// The delta of a 16-byte put that overwrites another replica's value, with three owners.
pb::PeerMessage replicated_write() {
  pb::PeerMessage message;
  message.set_partition(77);
  message.set_replication_n(3);
  message.set_from_node(1);
  to_pb(kReplicas[0], message.mutable_from_replica());
  message.set_cluster(0x1234567890abcdef);
  message.set_epoch(19);
  message.set_partition_version(19);
  pb::Updates* updates = message.mutable_delta();
  for (const crdt::ReplicaId& replica : kReplicas) {
    pb::ReplicaClock* clock = updates->add_base();
    to_pb(replica, clock->mutable_replica());
    clock->set_base(1000);
  }
  updates->set_hlc(113'600'000'000'000'000);
  pb::KeyUpdate* key = updates->add_keys();
  key->set_bucket_id(1);
  key->set_key("user:0000000042");
  pb::KeyEntry* entry = key->add_entries();
  pb::LiveDot* live = entry->mutable_entry()->add_live();
  to_pb(crdt::Dot{kReplicas[0], 1001}, live->mutable_dot());
  live->set_hlc(113'600'000'000'000'000);
  live->set_value(std::string(16, 'v'));
  pb::ReplicaClock* seen = entry->mutable_entry()->add_context();
  to_pb(kReplicas[1], seen->mutable_replica());
  seen->set_base(1003);
  pb::LoggedDot* dot = key->add_dots();
  to_pb(crdt::Dot{kReplicas[0], 1001}, dot->mutable_dot());
  dot->add_subkeys("");
  key->add_origins()->set_op(12345);
  return message;
}

Configuration configuration() {
  std::vector<Member> members(3);
  for (NodeNumber node = 1; node <= 3; ++node) {
    members[node - 1].node = node;
    members[node - 1].node_id = "n" + std::to_string(node);
  }
  return initial_configuration(std::string(16, 'c'), 4, members, BucketConfig{});
}

}  // namespace

TEST_CASE("peer wire: the short form of a replicated write is a sixth smaller and round-trips") {
  const pb::PeerMessage full = replicated_write();
  pb::PeerMessage compact = full;
  convert_to_form(WireForm::kShort, &compact);
  MESSAGE("a replicated write: " << full.ByteSizeLong() << " bytes, " << compact.ByteSizeLong()
                                 << " in the short form");
  CHECK(compact.ByteSizeLong() * 6 <= full.ByteSizeLong() * 5);
  convert_to_form(WireForm::kShort, &compact);  // no-op: already in the short form
  pb::PeerMessage read;
  REQUIRE(read_peer_message(compact.SerializeAsString(), &read).ok());
  CHECK(read.SerializeAsString() == full.SerializeAsString());
  convert_to_form(WireForm::kFull, &compact);
  CHECK(compact.SerializeAsString() == full.SerializeAsString());
}

TEST_CASE("peer wire: validation rejects a message that is still in the short form") {
  pb::PeerMessage message = replicated_write();
  convert_to_form(WireForm::kShort, &message);
  CHECK_FALSE(check_peer_message(message).ok());
}

TEST_CASE("peer wire: a back-reference that is out of range or has other fields is rejected") {
  pb::PeerMessage message = replicated_write();
  convert_to_form(WireForm::kShort, &message);
  pb::PeerMessage read;
  pb::ReplicaId* dot =
      message.mutable_delta()->mutable_keys(0)->mutable_dots(0)->mutable_dot()->mutable_replica();
  REQUIRE(dot->back_ref() == 1);
  const auto rejected = [&] { return !read_peer_message(message.SerializeAsString(), &read).ok(); };
  CHECK_FALSE(rejected());
  dot->set_back_ref(4);
  CHECK(rejected());
  dot->set_back_ref(UINT32_MAX);
  CHECK(rejected());
  dot->set_back_ref(1);
  dot->set_generation(5);
  CHECK(rejected());
  // Without the flag, back-references are not expanded, and validation rejects them.
  message.clear_has_back_refs();
  REQUIRE_FALSE(rejected());
  CHECK_FALSE(check_peer_message(read).ok());
}

TEST_CASE("peer wire: replica IDs beyond the back-reference limit are written in full") {
  pb::PeerMessage message = replicated_write();
  for (uint32_t round = 0; round < 2; ++round) {
    for (uint64_t generation = 0; generation < 200; ++generation) {
      pb::Dot* dot = message.mutable_delta()->add_voids();
      to_pb(crdt::Dot{{7, 16, generation}, 1 + round}, dot);
    }
  }
  const std::string full = message.SerializeAsString();
  convert_to_form(WireForm::kShort, &message);
  const std::string compact = message.SerializeAsString();
  CHECK(compact.size() < full.size());
  pb::PeerMessage read;
  REQUIRE(read_peer_message(compact, &read).ok());
  CHECK(read.SerializeAsString() == full);
}

TEST_CASE("peer wire: members are sent the short form") {
  CHECK(wire_form(configuration(), 2) == WireForm::kShort);
  CHECK(wire_form(configuration(), 9) == WireForm::kFull);
}

TEST_CASE("peer wire: an unknown field is rejected at any depth") {
  const auto with_field = [](google::protobuf::Message* target) {
    target->GetReflection()->MutableUnknownFields(target)->AddVarint(1000, 1);
  };
  pb::PeerMessage message = replicated_write();
  REQUIRE(check_peer_message(message).ok());
  pb::PeerMessage outer = message;
  with_field(&outer);
  CHECK(check_peer_message(outer).message() == "PeerMessage: has an unknown field");
  pb::PeerMessage inner = message;
  with_field(inner.mutable_delta()->mutable_keys(0)->mutable_dots(0)->mutable_dot());
  CHECK(check_peer_message(inner).message() == "Dot: has an unknown field");
  CHECK_FALSE(has_unknown_fields(message));
  CHECK(has_unknown_fields(inner));
}

}  // namespace peer_wire_test
