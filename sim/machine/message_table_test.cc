#include "sim/machine/message_table.h"

#include <doctest/doctest.h>

#include <google/protobuf/descriptor.h>
#include <set>
#include <string>
#include <utility>

#include "core/cluster/config/configuration.h"
#include "core/shard/testing/shard_harness.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb::sim::message_table_test {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

namespace {

// Returns an empty message with the row's body.
pb::PeerMessage with_body(const MessageSpec& row) {
  pb::PeerMessage message;
  google::protobuf::Message* parent = &message;
  if (row.is_cluster) parent = message.mutable_cluster_message();
  parent->GetReflection()->MutableMessage(parent,
                                          parent->GetDescriptor()->FindFieldByNumber(row.body));
  return message;
}

const Descriptor* body_type(const MessageSpec& row) {
  const Descriptor* parent =
      row.is_cluster ? pb::ClusterMessage::descriptor() : pb::PeerMessage::descriptor();
  return parent->FindFieldByNumber(row.body)->message_type();
}

// These are dispatched like requests, because they need no fence.
bool is_home_message(const MessageSpec& row) {
  const pb::PeerMessage message = with_body(row);
  return message.has_home_probe() || message.has_home_status();
}

}  // namespace

TEST_CASE("message table: every body of the schema has one row") {
  std::set<std::pair<bool, int>> rows;
  for (const MessageSpec& row : message_table()) {
    CHECK_MESSAGE(rows.insert({row.is_cluster, row.body}).second, row.name() << " has two rows");
  }
  for (const Descriptor* type : {pb::PeerMessage::descriptor(), pb::ClusterMessage::descriptor()}) {
    const bool is_cluster = type == pb::ClusterMessage::descriptor();
    const auto* bodies = type->FindOneofByName("body");
    for (int i = 0; i < bodies->field_count(); ++i) {
      const FieldDescriptor* body = bodies->field(i);
      if (body->message_type() == pb::ClusterMessage::descriptor()) continue;
      CHECK_MESSAGE(rows.erase({is_cluster, body->number()}) == 1, body->name() << " has no row");
    }
  }
  CHECK_MESSAGE(rows.empty(), "a row matches no body in the schema");
  for (size_t row = 0; row < kMessageTypeCount; ++row) {
    CHECK(message_type_index(with_body(message_table()[row])) == row);
  }
}

TEST_CASE("message table: the receiver matches the dispatch target") {
  for (const MessageSpec& row : message_table()) {
    const pb::PeerMessage message = with_body(row);
    // A digest is for all vnodes of a shard, and is dispatched separately.
    if (message.has_digest()) continue;
    CHECK_MESSAGE(row.to == peer_target(message), row.name());
    const bool between_vnodes = row.from == ActorKind::kVnode && row.to == ActorKind::kVnode;
    CHECK_MESSAGE(between_vnodes == (is_between_vnodes(message) || is_home_message(row)),
                  row.name());
  }
}

TEST_CASE("message table: the sender and receiver match the fields of the body") {
  for (const MessageSpec& row : message_table()) {
    if (row.from == ActorKind::kCoordinator && row.to == row.from) continue;  // a broadcast
    const Descriptor* type = body_type(row);
    const bool is_request = !row.is_cluster && type->FindFieldByName("origin") != nullptr;
    const bool is_reply = !row.is_cluster && type->FindFieldByName("op") != nullptr;
    CHECK_MESSAGE(is_request == (row.from == ActorKind::kCoordinator), row.name());
    CHECK_MESSAGE(is_reply == (row.to == ActorKind::kCoordinator), row.name());
    CHECK_MESSAGE(row.is_cluster == (row.from == ActorKind::kMembership), row.name());
    CHECK_MESSAGE(row.is_cluster == (row.to == ActorKind::kMembership), row.name());
  }
}

TEST_CASE("message table: a row lists only states of its receiving actor") {
  const auto kind_of = [](ReceiverState state) {
    return state >= ReceiverState::kRequestingJoin ? ActorKind::kMembership
           : state >= ReceiverState::kNoOperation  ? ActorKind::kCoordinator
                                                   : ActorKind::kVnode;
  };
  for (const MessageSpec& row : message_table()) {
    bool handled = false;
    for (size_t s = 0; s < kReceiverStateCount; ++s) {
      const ReceiverState state{uint8_t(s)};
      handled = handled || row.handling(state) == Handling::kHandled;
      if (state < ReceiverState::kAbsent || kind_of(state) == row.to) continue;
      CHECK_MESSAGE(!row.is_possible(state), row.name() << " in " << to_string(state));
    }
    CHECK_MESSAGE(handled, row.name() << " is never handled");
    for (const ReceiverState never : {ReceiverState::kIllFormed, ReceiverState::kInvalidTarget}) {
      CHECK_MESSAGE(!row.is_possible(never), row.name() << " in " << to_string(never));
    }
    // A process running on a clone of this node's disk sends messages under this member's number.
    const bool between_members = row.is_cluster && row.is_possible(ReceiverState::kWrongMember);
    CHECK(row.is_possible(ReceiverState::kFromSelf) ==
          (row.from == ActorKind::kCoordinator || between_members || is_home_message(row)));
  }
}

TEST_CASE("message table: only requests can be rejected") {
  for (const MessageSpec& row : message_table()) {
    bool rejected = false;
    for (const Handling effect : row.handling_by_state)
      rejected = rejected || effect == Handling::kRejected;
    const pb::PeerMessage message = with_body(row);
    const pb::ClusterMessage& inner = message.cluster_message();
    const bool is_request = (row.from == ActorKind::kCoordinator && row.to != row.from) ||
                            message.has_scrub_request() || message.has_snapshot_pull() ||
                            inner.has_join();
    CHECK_MESSAGE(is_request == rejected, row.name());
  }
}

// Any node with the cluster secret can connect. Messages not listed here require membership.
TEST_CASE("message table: a non-member can send only messages that establish membership") {
  using Names = std::set<std::string>;
  ShardHarness harness;
  const auto allowed_from_non_member = [&](uint64_t cluster) {
    Names names;
    for (const MessageSpec& row : message_table()) {
      pb::PeerMessage message = with_body(row);
      message.set_cluster(cluster);
      message.set_from_node(harness.shard().node() + 1);
      const ReceiverState state =
          harness.shard().receiver_state({harness.shard().node(), 0}, message);
      const bool dropped =
          state < ReceiverState::kAbsent && row.handling(state) == Handling::kIgnored;
      if (!dropped) names.insert(row.name());
    }
    return names;
  };
  const uint64_t own = harness.shard().configuration()->cluster_hash();
  // The sender of a handshake may be a member that this node does not know yet, or has removed by
  // force. The messages of a forced recovery have an effect only with the nonce of a member.
  Names expected = {"join",
                    "join_reply",
                    "bootstrap_hello",
                    "bootstrap_entry",
                    "bootstrap_stored",
                    "bootstrap_rejection",
                    "discovery_probe",
                    "config_update",
                    "handshake",
                    "force_request",
                    "force_report",
                    "force_notice"};
  // Another cluster may regard this node as its member (C37).
  Names foreign = expected;
  foreign.insert("heartbeat");
  CHECK(allowed_from_non_member(own + 1) == foreign);
  CHECK(allowed_from_non_member(own) == expected);
}

TEST_CASE("message table: state names are unique") {
  std::set<std::string> names;
  for (size_t s = 0; s < kReceiverStateCount; ++s) names.insert(to_string(ReceiverState(s)));
  CHECK(names.size() == kReceiverStateCount);
}

}  // namespace vordb::sim::message_table_test
