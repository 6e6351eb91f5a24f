// Checks that every field of a peer message has constraints, and that violations are rejected with
// the field's name.
#include "core/wire/peer_check.h"

#include <doctest/doctest.h>
#include <google/protobuf/descriptor.h>

#include <set>
#include <string>

#include "core/api/client_api.h"
#include "core/cluster/config/configuration.h"
#include "core/storage/codec.h"
#include "proto/options.pb.h"
#include "proto/peer.pb.h"

namespace peer_check_test {

using namespace vordb;
using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

namespace {

// Returns the constraint that the field lacks, or an empty string if its options are complete.
std::string missing_constraint(const FieldDescriptor* field) {
  const auto& options = field->options();
  const bool any = options.GetExtension(pb::any);
  if (field->is_repeated() && !any && !options.HasExtension(pb::max_items)) return "no count limit";
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
    case FieldDescriptor::CPPTYPE_BOOL:
      return "";
    case FieldDescriptor::CPPTYPE_STRING:
      return any || options.HasExtension(pb::max_bytes) ? "" : "no length limit";
    default:
      return any || options.HasExtension(pb::max) || options.HasExtension(pb::bound) ? ""
                                                                                     : "no maximum";
  }
}

// Appends to `report` the fields of `type` and of its nested types that lack constraints.
void find_unconstrained(const Descriptor* type, std::set<const Descriptor*>& seen,
                        std::string& report) {
  if (!seen.insert(type).second) return;
  for (int i = 0; i < type->field_count(); ++i) {
    const FieldDescriptor* field = type->field(i);
    const std::string missing = missing_constraint(field);
    if (!missing.empty()) report += field->full_name() + ": " + missing + "; ";
    if (field->message_type()) find_unconstrained(field->message_type(), seen, report);
  }
}

int64_t max_of(const Descriptor* type, const char* field) {
  return type->FindFieldByName(field)->options().GetExtension(pb::max);
}

std::string error_of(const pb::PeerMessage& message) {
  return std::string(check_peer_message(message).message());
}

pb::PeerMessage between_vnodes() {
  pb::PeerMessage message;
  message.set_replication_n(3);
  message.set_from_node(7);
  to_pb(crdt::ReplicaId{7, 16, 1}, message.mutable_from_replica());
  return message;
}

pb::PeerMessage sample_delta() {
  pb::PeerMessage message = between_vnodes();
  pb::Updates* updates = message.mutable_delta();
  pb::ReplicaClock* base = updates->add_base();
  to_pb(crdt::ReplicaId{7, 16, 1}, base->mutable_replica());
  base->set_base(4);
  pb::KeyUpdate* key = updates->add_keys();
  key->set_bucket_id(1);
  key->set_key("k");
  pb::KeyEntry* entry = key->add_entries();
  for (const uint64_t counter : {4, 5}) {
    to_pb(crdt::Dot{{7, 16, 1}, counter}, entry->mutable_entry()->add_live()->mutable_dot());
  }
  to_pb(crdt::Dot{{7, 16, 1}, 4}, key->add_dots()->mutable_dot());
  return message;
}

}  // namespace

TEST_CASE("peer check: a dot with the counter 0 is rejected") {
  pb::PeerMessage message = sample_delta();
  REQUIRE(error_of(message) == "");
  to_pb(crdt::Dot{{9, 16, 1}, 0}, message.mutable_delta()->add_voids());
  CHECK(error_of(message).starts_with("Dot.counter"));
}

TEST_CASE("peer check: every field of a peer message has constraints") {
  std::string report;
  std::set<const Descriptor*> seen;
  find_unconstrained(pb::PeerMessage::descriptor(), seen, report);
  CHECK(report == "");
  CHECK(seen.size() > 30);
  CHECK(seen.contains(pb::Configuration::descriptor()));
  // Verify that the search detects unconstrained fields.
  report.clear();
  find_unconstrained(pb::NodeRecord::descriptor(), seen, report);
  CHECK(report.contains("vordb.pb.NodeRecord.node_id: no length limit"));
  CHECK(report.contains("vordb.pb.NodeRecord.boot: no maximum"));
}

TEST_CASE("peer check: ranges in the schema match the constants in the code") {
  CHECK(max_of(pb::PeerError::descriptor(), "code") == int64_t(ErrorCode::kUndecodable));
  CHECK(max_of(pb::PeerError::descriptor(), "outcome") == int64_t(Outcome::kUnknown));
  CHECK(max_of(pb::MemberRecord::descriptor(), "status") == int64_t(MemberStatus::kRemoved));
  CHECK(max_of(pb::MemberRecord::descriptor(), "node") == kMaxNodeNumber);
  CHECK(max_of(pb::Configuration::descriptor(), "last_node") == kMaxNodeNumber);
  CHECK(max_of(pb::PeerMessage::descriptor(), "replication_n") == kMaxReplication);
  CHECK(max_of(pb::AnnouncementDigest::descriptor(), "replication_n") == kMaxReplication);
  CHECK(max_of(pb::CausalToken::descriptor(), "replication_n") == kMaxReplication);
}

TEST_CASE("peer check: a timestamp of 2^47 milliseconds or more is rejected with its field name") {
  constexpr uint64_t kEnd = uint64_t{1} << 63;
  pb::PeerMessage message = sample_delta();
  REQUIRE(error_of(message) == "");
  message.mutable_delta()->set_hlc(kEnd - 1);
  CHECK(error_of(message) == "");
  for (const uint64_t word : {kEnd, UINT64_MAX - 1, UINT64_MAX}) {
    message.mutable_delta()->set_hlc(word);
    CHECK(error_of(message) == "Updates.hlc: must be at most 9223372036854775807");
  }
  message = sample_delta();
  message.mutable_delta()
      ->mutable_keys(0)
      ->mutable_entries(0)
      ->mutable_entry()
      ->mutable_live(1)
      ->set_hlc(kEnd);
  CHECK(error_of(message) == "LiveDot.hlc: must be at most 9223372036854775807");
  pb::PeerMessage read;
  read.mutable_read()->mutable_origin();
  read.mutable_read()->set_bucket_id(1);
  read.mutable_read()->set_key("k");
  read.mutable_read()->set_now_ms((uint64_t{1} << 47) - 1);
  CHECK(error_of(read) == "");
  read.mutable_read()->set_now_ms(uint64_t{1} << 47);
  CHECK(error_of(read) == "ReadRequest.now_ms: must be at most 140737488355327");
}

TEST_CASE("peer check: missing, duplicate and unsorted values are rejected with their field name") {
  CHECK(error_of(pb::PeerMessage{}) == "PeerMessage.body: is required");
  pb::PeerMessage message;
  message.mutable_cluster_message();
  CHECK(error_of(message) == "ClusterMessage.body: is required");
  message.mutable_cluster_message()->mutable_prepare();
  CHECK(error_of(message) == "Prepare.ballot: is required");

  message = sample_delta();
  pb::Entry* entry = message.mutable_delta()->mutable_keys(0)->mutable_entries(0)->mutable_entry();
  entry->mutable_live()->SwapElements(0, 1);
  CHECK(error_of(message) == "Entry.live: must be in strictly ascending order");
  *entry->mutable_live(1) = entry->live(0);
  CHECK(error_of(message) == "Entry.live: must be in strictly ascending order");

  message = sample_delta();
  *message.mutable_delta()->add_base() = message.delta().base(0);
  CHECK(error_of(message) == "Updates.base: must be in strictly ascending order");
  message = sample_delta();
  message.mutable_delta()->mutable_keys(0)->mutable_entries(0)->set_subkey("?");
  CHECK(error_of(message) == "KeyEntry.subkey: must be a valid subkey");
  message = sample_delta();
  message.mutable_delta()->mutable_keys(0)->mutable_dots(0)->mutable_dot()->set_counter(
      crdt::kMaxDotCounter + 1);
  CHECK(error_of(message) == "Dot.counter: must be 1..4611686018427387904");
  message = sample_delta();
  message.mutable_delta()->mutable_base(0)->add_above(0);
  CHECK(error_of(message) == "ReplicaClock.above: must be 1..4611686018427387904");
}

TEST_CASE("peer check: validates the sender, error replies and join requests") {
  pb::PeerMessage message = sample_delta();
  message.clear_from_replica();
  CHECK(error_of(message) == "PeerMessage.from_replica: is required");
  message = sample_delta();
  message.set_from_node(8);
  CHECK(error_of(message) == "PeerMessage.from_replica: must belong to the sending node");

  pb::PeerMessage reply;
  reply.mutable_read_reply()->set_failed(true);
  CHECK(error_of(reply) == "ReadReply.error: is required");
  reply.mutable_read_reply()->mutable_error();
  CHECK(error_of(reply) == "PeerError.outcome: must be 1..2");

  pb::PeerMessage join;
  pb::JoinRequest* request = join.mutable_cluster_message()->mutable_join();
  request->set_node_id("n1");
  request->set_address("host:7001");
  request->set_reply_address("host:7001");
  request->set_site("default");
  request->set_ring_size(8);
  CHECK(error_of(join) == "");
  request->set_node_id("n 1");
  CHECK(error_of(join) == "JoinRequest.node_id: must be a valid node ID");
  request->set_node_id("n1");
  request->set_address("host");
  CHECK(error_of(join) == "JoinRequest.address: must be host:port");
}

}  // namespace peer_check_test
