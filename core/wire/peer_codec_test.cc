// Checks that peer messages round-trip, except that node number 0 becomes the sender, and that
// malformed input is rejected safely.
#include "core/wire/peer_codec.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "core/cluster/config/ring.h"
#include "core/crdt/key_state.h"
#include "core/storage/causal_token.h"
#include "core/wire/peer_check.h"
#include "proto/peer.pb.h"

namespace peer_codec_test {

using namespace vordb;

namespace {

constexpr NodeNumber kSender = 7;
constexpr PlacementId kPlacement{3, 200};
constexpr crdt::Dot kDot{{2, 16, 0x99}, 5};
const ActorId kVnodeActor{ActorKind::kVnode, 0, kPlacement};
const ActorId kCoordinatorActor{ActorKind::kCoordinator, 4, {}};

std::shared_ptr<const CausalToken> sample_token() {
  auto context = std::make_shared<CausalToken>();
  context->placement = kPlacement;
  context->hlc = Hlc{77};
  context->past.add(kDot);
  return context;
}

KeyMutation sample_mutation() {
  KeyMutation m;
  m.op = 1ull << 60;
  m.shard = 4;
  m.partition_version = 19;
  m.placement = kPlacement;
  m.bucket = 31;
  m.operation = Operation::kSetAdd;
  m.key = std::string("k\0", 2);
  m.key_hash = cluster::ring_hash(m.bucket, m.key);
  m.value = "v";
  m.elements = {"b", "", "a"};
  m.amount = INT64_MAX;
  m.now_ms = 12;
  m.causal_context = sample_token();
  m.request_token = "token";
  return m;
}

KeyRead sample_read() {
  KeyRead r;
  r.op = 9;
  r.from = kSender;
  r.shard = 1;
  r.partition_version = 20;
  r.placement = kPlacement;
  r.bucket = 1;
  r.key = "key";
  r.key_hash = cluster::ring_hash(r.bucket, r.key);
  r.subkeys = {crdt::meta_subkey(), crdt::element_subkey("x")};
  std::sort(r.subkeys.begin(), r.subkeys.end());
  r.after = "after";
  r.limit = 10;
  r.now_ms = 4;
  r.single_replica = true;
  r.max_bytes = 100;
  return r;
}

KeyReadReply sample_read_reply() {
  KeyReadReply r;
  r.op = 9;
  auto state = std::make_shared<KeyState>();
  crdt::Entry entry;
  entry.live.push_back({kDot, {.hlc = Hlc{9}, .value = "value"}});
  entry.context.raise(kDot);
  state->set(crdt::kRegisterSubkey, std::make_shared<crdt::Entry>(entry));
  state->set(crdt::element_subkey("e"), std::make_shared<crdt::Entry>(entry));
  r.state = state;
  r.more = true;
  r.context = "opaque";
  r.now_ms = 8;
  r.base.raise(kDot.replica, 4);
  r.required_bytes = 200;
  r.has_version_changed = true;
  return r;
}

std::vector<std::pair<Message, ActorId>> all_messages() {
  const ClientError error{ErrorCode::kTypeMismatch, Outcome::kUnknown, "m", "h", "lww"};
  KeyMutationReply rejected;
  rejected.op = 3;
  rejected.error = error;
  KeyMutationReply done;
  done.op = 3;
  done.timestamp_ms = 5;
  done.context = "c";
  done.dot = kDot;
  done.has_version_changed = true;
  KeyReadReply failed;
  failed.error = error;
  KeyList list;
  list.op = 2;
  list.shard = 4;
  list.placement = kPlacement;
  list.bucket = 40;
  list.after = "a";
  list.limit = 3;
  list.now_ms = 6;
  KeyListReply listed;
  listed.op = 2;
  listed.keys = {"", "b"};
  listed.more = true;
  KeyPush push;
  push.op = 4;
  push.partition_version = 21;
  push.placement = kPlacement;
  push.bucket = 40;
  push.key = "k";
  push.subkeys = {""};
  push.dot = kDot;
  push.targets = {1, 2, 3};
  KeyAck ack;
  ack.op = 4;
  ack.source = 3;
  ack.is_rejected = true;
  return {{sample_mutation(), kVnodeActor},
          {rejected, kCoordinatorActor},
          {done, kCoordinatorActor},
          {sample_read(), kVnodeActor},
          {sample_read_reply(), kCoordinatorActor},
          {failed, kCoordinatorActor},
          {list, kVnodeActor},
          {listed, kCoordinatorActor},
          {push, kVnodeActor},
          {ack, kCoordinatorActor}};
}

std::string encode(const Message& message, const ActorId& to) {
  pb::PeerMessage out;
  REQUIRE(to_peer(message, to, &out));
  out.set_from_node(kSender);
  return out.SerializeAsString();
}

// Decodes a message as a shard does.
absl::StatusOr<Envelope> check_and_decode(const pb::PeerMessage& message) {
  if (absl::Status status = check_peer_message(message); !status.ok()) return status;
  return from_peer(message);
}

absl::StatusOr<Envelope> decode(const std::string& bytes) {
  pb::PeerMessage message;
  if (!message.ParseFromString(bytes)) return absl::InvalidArgumentError("no protobuf");
  return check_and_decode(message);
}

Envelope round_trip(const Message& message, const ActorId& to) {
  absl::StatusOr<Envelope> decoded = decode(encode(message, to));
  REQUIRE(decoded.ok());
  return *std::move(decoded);
}

void check_same(const std::optional<ClientError>& a, const std::optional<ClientError>& b) {
  REQUIRE(a.has_value() == b.has_value());
  if (!a) return;
  CHECK(a->code == b->code);
  CHECK(a->outcome == b->outcome);
  CHECK(a->message == b->message);
  CHECK(a->hint == b->hint);
  CHECK(a->expected_type == b->expected_type);
}

}  // namespace

TEST_CASE("peer codec: decoding and re-encoding gives the same bytes") {
  for (const auto& [message, to] : all_messages()) {
    const std::string bytes = encode(message, to);
    const absl::StatusOr<Envelope> decoded = decode(bytes);
    REQUIRE(decoded.ok());
    CHECK(decoded->to == to);
    CHECK(decoded->message.index() == message.index());
    const std::string again = encode(decoded->message, decoded->to);
    // Decoding has replaced 0 in `from` with the sender's number.
    pb::PeerMessage first, second;
    REQUIRE(first.ParseFromString(bytes));
    REQUIRE(second.ParseFromString(again));
    for (pb::PeerMessage* m : {&first, &second}) {
      if (m->has_mutate()) m->mutable_mutate()->mutable_origin()->set_node(kSender);
      if (m->has_list()) m->mutable_list()->mutable_origin()->set_node(kSender);
      if (m->has_push_request()) m->mutable_push_request()->mutable_origin()->set_node(kSender);
    }
    CHECK(first.SerializeAsString() == second.SerializeAsString());
  }
}

TEST_CASE("peer codec: a mutation and its reply round-trip") {
  const KeyMutation m = sample_mutation();
  const Envelope envelope = round_trip(m, kVnodeActor);
  const KeyMutation& decoded = std::get<KeyMutation>(envelope.message);
  CHECK(envelope.node == 0);
  CHECK(decoded.op == m.op);
  CHECK(decoded.shard == m.shard);
  CHECK(decoded.partition_version == m.partition_version);
  CHECK(decoded.placement == m.placement);
  CHECK(decoded.bucket == m.bucket);
  CHECK(decoded.key_hash == m.key_hash);
  CHECK(decoded.operation == m.operation);
  CHECK(decoded.key == m.key);
  CHECK(decoded.value == m.value);
  CHECK(decoded.elements == m.elements);
  CHECK(decoded.amount == m.amount);
  CHECK(decoded.now_ms == m.now_ms);
  CHECK(decoded.request_token == m.request_token);
  REQUIRE(decoded.causal_context);
  CHECK(decoded.causal_context->placement == m.causal_context->placement);
  CHECK(decoded.causal_context->hlc == m.causal_context->hlc);
  CHECK(decoded.causal_context->past == m.causal_context->past);
  for (const auto& [message, to] : all_messages()) {
    const auto* reply = std::get_if<KeyMutationReply>(&message);
    if (!reply) continue;
    const Envelope decoded_reply = round_trip(message, to);
    const KeyMutationReply& got = std::get<KeyMutationReply>(decoded_reply.message);
    CHECK(got.op == reply->op);
    CHECK(got.timestamp_ms == reply->timestamp_ms);
    CHECK(got.context == reply->context);
    CHECK(got.dot == reply->dot);
    CHECK(got.has_version_changed == reply->has_version_changed);
    check_same(got.error, reply->error);
  }
}

TEST_CASE("peer codec: a read reply round-trips with its entries and clock base") {
  const KeyReadReply reply = sample_read_reply();
  const Envelope envelope = round_trip(reply, kCoordinatorActor);
  const KeyReadReply& decoded = std::get<KeyReadReply>(envelope.message);
  REQUIRE(decoded.state);
  REQUIRE(decoded.state->entries.size() == reply.state->entries.size());
  for (size_t i = 0; i < decoded.state->entries.size(); ++i) {
    CHECK(decoded.state->entries[i].subkey == reply.state->entries[i].subkey);
    CHECK(*decoded.state->entries[i].entry == *reply.state->entries[i].entry);
  }
  CHECK(decoded.base == reply.base);
  CHECK(decoded.more);
  CHECK(decoded.has_version_changed);
  CHECK(decoded.now_ms == 8);
  CHECK(decoded.context == "opaque");
}

TEST_CASE("peer codec: node 0 becomes the sender, and other sources and targets are kept") {
  KeyMutation local = sample_mutation();
  CHECK(std::get<KeyMutation>(round_trip(local, kVnodeActor).message).from == kSender);
  KeyMutationReply reply;
  CHECK(std::get<KeyMutationReply>(round_trip(reply, kCoordinatorActor).message).node == kSender);
  reply.node = 3;  // ignored: a reply is always attributed to its sender
  CHECK(std::get<KeyMutationReply>(round_trip(reply, kCoordinatorActor).message).node == kSender);
  KeyAck ack;
  CHECK(std::get<KeyAck>(round_trip(ack, kCoordinatorActor).message).node == kSender);
  CHECK(std::get<KeyAck>(round_trip(ack, kCoordinatorActor).message).source == kSender);
  ack.source = 3;
  CHECK(std::get<KeyAck>(round_trip(ack, kCoordinatorActor).message).source == 3);
  KeyPush push;
  push.placement = kPlacement;
  push.targets = {0, 3};
  CHECK(std::get<KeyPush>(round_trip(push, kVnodeActor).message).targets ==
        std::vector<NodeNumber>{kSender, 3});
}

TEST_CASE("peer codec: node-local messages are not encoded") {
  pb::PeerMessage out;
  CHECK_FALSE(to_peer(BucketChange{}, ActorId{}, &out));
  CHECK_FALSE(to_peer(PeerHealth{}, ActorId{}, &out));
  CHECK(out.body_case() == pb::PeerMessage::BODY_NOT_SET);
}

TEST_CASE("peer codec: every body maps to its receiving actor") {
  for (const auto& [message, to] : all_messages()) {
    pb::PeerMessage out;
    REQUIRE(to_peer(message, to, &out));
    CHECK(peer_target(out) == to.kind);
    CHECK_FALSE(is_between_vnodes(out));
  }
  pb::PeerMessage delta;
  delta.mutable_delta();
  CHECK(peer_target(delta) == ActorKind::kVnode);
  CHECK(is_between_vnodes(delta));
  CHECK_FALSE(check_and_decode(delta).ok());
  pb::PeerMessage membership;
  membership.mutable_cluster_message();
  CHECK(peer_target(membership) == ActorKind::kMembership);
  CHECK_FALSE(check_and_decode(pb::PeerMessage{}).ok());
}

TEST_CASE("peer codec: malformed messages are rejected") {
  const auto rejected = [](auto&& corrupt, const Message& message, const ActorId& to) {
    pb::PeerMessage out;
    REQUIRE(to_peer(message, to, &out));
    out.set_from_node(kSender);
    REQUIRE(check_and_decode(out).ok());
    corrupt(out);
    return !check_and_decode(out).ok();
  };
  const Message mutation = sample_mutation();
  CHECK(rejected([](auto& m) { m.mutable_mutate()->set_operation(kOperationCount); }, mutation,
                 kVnodeActor));
  CHECK(rejected([](auto& m) { m.mutable_mutate()->set_operation(int(Operation::kGet)); }, mutation,
                 kVnodeActor));
  CHECK(rejected([](auto& m) { m.mutable_mutate()->clear_key(); }, mutation, kVnodeActor));
  CHECK(rejected([](auto& m) { m.mutable_mutate()->set_context("x"); }, mutation, kVnodeActor));
  CHECK(rejected([](auto& m) { m.mutable_mutate()->mutable_origin()->set_shard(65536); }, mutation,
                 kVnodeActor));
  CHECK(rejected([](auto& m) { m.set_replication_n(10); }, mutation, kVnodeActor));
  CHECK(rejected([](auto& m) { m.set_partition(65536); }, mutation, kVnodeActor));
  // The reply would go to an unrelated operation on another node.
  CHECK(rejected([](auto& m) { m.mutable_mutate()->mutable_origin()->set_node(kSender + 1); },
                 mutation, kVnodeActor));
  const Message read = sample_read();
  CHECK(rejected([](auto& m) { m.mutable_read()->mutable_origin()->set_node(kSender + 1); }, read,
                 kVnodeActor));
  CHECK(rejected([](auto& m) { m.mutable_read()->add_subkeys("?"); }, read, kVnodeActor));
  CHECK(rejected([](auto& m) { m.mutable_read()->add_subkeys(m.read().subkeys(0)); }, read,
                 kVnodeActor));
  const Message reply = sample_read_reply();
  CHECK(rejected([](auto& m) { m.mutable_read_reply()->mutable_entries()->SwapElements(0, 1); },
                 reply, kCoordinatorActor));
  CHECK(rejected([](auto& m) { m.mutable_read_reply()->mutable_entries(0)->clear_entry(); }, reply,
                 kCoordinatorActor));
  CHECK(rejected(
      [](auto& m) {
        m.mutable_read_reply()->set_failed(true);
        m.mutable_read_reply()->mutable_error()->set_code(99);
      },
      reply, kCoordinatorActor));
}

TEST_CASE("peer codec: truncations and bit flips give a valid message or an error") {
  for (const auto& [message, to] : all_messages()) {
    const std::string bytes = encode(message, to);
    for (size_t length = 0; length < bytes.size(); ++length) {
      const absl::StatusOr<Envelope> truncated = decode(bytes.substr(0, length));
      if (truncated.ok()) CHECK(truncated->message.index() == message.index());
    }
    for (size_t bit = 0; bit < bytes.size() * 8; ++bit) {
      std::string flipped = bytes;
      flipped[bit / 8] = char(flipped[bit / 8] ^ (1 << bit % 8));
      const absl::StatusOr<Envelope> decoded = decode(flipped);
      if (!decoded.ok()) continue;
      pb::PeerMessage out;
      CHECK(to_peer(decoded->message, decoded->to, &out));
    }
  }
}

}  // namespace peer_codec_test
