// Tests inbound peer connections: the handshake, message routing, limits and invalid input.
#include "core/node/peer/peer_receiver.h"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <thread>

#include "io/testing/peer_fixture.h"

namespace vordb::io::peer_receiver_test {

using namespace vordb::io::testing;

namespace {

std::string batch(NodeNumber to, const pb::PeerMessage& message) {
  return single_batch(to, message);
}

void complete_handshake(RawClient& client) {
  client.send(hello_batch());
  read_single<pb::PeerWelcome>(client);
}

pb::PeerMessage for_coordinator(uint32_t shard) {
  pb::PeerMessage message;
  message.set_shard(shard);
  message.mutable_ack()->set_op(1);
  return message;
}

}  // namespace

TEST_CASE("peer receiver: a handshake and messages are accepted byte by byte") {
  PeerOptions options;
  options.features = {"new"};
  TestReceiver side(options);
  RawClient client(side.port);
  for (const char byte : hello_batch()) client.send(std::string(1, byte));
  const auto welcome = read_single<pb::PeerWelcome>(client);
  CHECK(welcome.version() == kMaxPeerVersion);
  CHECK(welcome.responder().node_id() == "node2");
  CHECK(welcome.responder().node() == 2);
  REQUIRE(welcome.responder().features_size() == 1);
  CHECK(welcome.responder().features(0) == "new");
  for (const char byte : batch(2, delta_message(5, 100))) client.send(std::string(1, byte));
  REQUIRE(side.wait_for(1));
  side.thread.run([&] {
    CHECK(side.recorded_messages[0].message.SerializeAsString() ==
          delta_message(5, 100).SerializeAsString());
  });
  client.send(empty_batch());
  CHECK(client.read(kPeerHeaderBytes) == empty_batch());
}

TEST_CASE("peer receiver: each message is routed to its destination shard or dropped") {
  TestReceiver side;
  RawClient client(side.port);
  complete_handshake(client);
  pb::PeerMessage unknown_type;
  unknown_type.set_partition(1);
  client.send(batch(2, heartbeat(1)) + batch(2, delta_message(5)) + batch(2, for_coordinator(1)) +
              batch(2, for_coordinator(3)) + batch(2, unknown_type) +
              // Addressed to another member number. The shard checks that.
              batch(9, heartbeat(2)) + batch(0, delta_message(4)));
  REQUIRE(side.wait_for(5));
  side.thread.run([&] {
    REQUIRE(side.recorded_messages.size() == 5);
    CHECK(side.recorded_messages[0].shard == 0);
    CHECK(side.recorded_messages[1].shard == 2);
    CHECK(side.recorded_messages[2].shard == 1);
    CHECK(side.recorded_messages[2].to == 2);
    CHECK(side.recorded_messages[3].to == 9);
    CHECK(side.recorded_messages[3].message.cluster_message().heartbeat().wall_ms() == 2);
    CHECK(side.recorded_messages[4].shard == 1);
    CHECK(side.recorded_messages[4].to == 0);
  });
  CHECK(side.shared->counters.dropped_inbound == 2);
  CHECK(side.shared->counters.messages_received == 7);
}

TEST_CASE("peer receiver: invalid input closes only its own connection") {
  TestReceiver side;
  RawClient good(side.port);
  complete_handshake(good);
  std::string corrupt = batch(2, delta_message(1, 50));
  corrupt[kPeerHeaderBytes + 10] ^= 1;
  pb::PeerHello hello;
  std::string truncated = batch_header(2, {"\x05"}) + "\x05";
  std::string unparsable = batch_header(2, {"\x02\xff\xff"}) + "\x02\xff\xff";
  for (const std::string& bytes :
       {std::string("GET / HTTP/1.1\r\n\r\n"), std::string(100, '\0'), hello_batch() + corrupt,
        hello_batch() + truncated, hello_batch() + unparsable, hello_batch() + "garbage",
        empty_batch()}) {
    RawClient bad(side.port);
    bad.try_send(bytes);
    bad.read_to_end();  // returns once the connection is closed
  }
  CHECK(side.shared->counters.protocol_errors == 7);
  good.send(batch(2, delta_message(3)));
  CHECK(side.wait_for(1));
  CHECK(side.count() == 1);
}

TEST_CASE("peer receiver: an oversized batch is rejected from its header alone") {
  PeerOptions options;
  options.max_message_bytes = 100000;
  TestReceiver side(options);
  RawClient client(side.port);
  complete_handshake(client);
  std::string header = batch(2, delta_message(1));
  header.resize(kPeerHeaderBytes);
  header[4] = 0x10;  // 256 MiB
  client.send(header);
  CHECK(client.read_to_end() == "");
}

TEST_CASE("peer receiver: an unsupported version is rejected with the supported range") {
  TestReceiver side;
  RawClient client(side.port);
  client.send(hello_batch(kMaxPeerVersion + 1, kMaxPeerVersion + 2));
  const auto welcome = read_single<pb::PeerWelcome>(client);
  CHECK(welcome.version() == 0);
  CHECK(welcome.reject_reason() ==
        std::string("supported protocol versions are 10 to 10; ") + kPeerVersionRemedy);
  CHECK(client.read_to_end() == "");
  CHECK(side.shared->counters.connections_rejected == 1);
  // A newer node that still supports this version is accepted.
  RawClient newer(side.port);
  newer.send(hello_batch(1, kMaxPeerVersion + 1));
  CHECK(read_single<pb::PeerWelcome>(newer).version() == kMaxPeerVersion);
}

TEST_CASE("peer receiver: a silent connection is closed") {
  PeerOptions options;
  options.receive_timeout_ms = 200;
  TestReceiver side(options);
  RawClient silent(side.port);
  CHECK(silent.read_to_end() == "");
  CHECK(side.thread.evaluate<size_t>([&] { return side.receiver->connection_count(); }) == 0);
}

TEST_CASE("peer receiver: a batch that arrives slowly is answered like pings") {
  PeerOptions options;
  options.ping_interval_ms = 20;
  TestReceiver side(options);
  RawClient client(side.port);
  complete_handshake(client);
  for (const char byte : batch(2, delta_message(5, 100)).substr(0, 3)) {
    std::this_thread::sleep_for(std::chrono::milliseconds(2 * options.ping_interval_ms));
    client.send(std::string(1, byte));
    REQUIRE(client.read(kPeerHeaderBytes) == empty_batch());
  }
}

TEST_CASE("peer receiver: replies to pings do not pile up") {
  TestReceiver side;
  RawClient client(side.port);
  std::string pings = hello_batch();
  for (int i = 0; i < 10000; ++i) pings += empty_batch();
  client.send(pings);
  client.shutdown_write();
  CHECK(client.read_to_end().size() < pings.size() / 10);
}

TEST_CASE("peer receiver: a flood from one address does not evict a connecting member") {
  TestReceiver side({.max_connections = 3});
  RawClient member(side.port, "127.0.0.2");
  RawClient first(side.port), second(side.port), third(side.port), fourth(side.port);
  CHECK(first.read_to_end() == "");
  member.send(hello_batch());
  CHECK(read_single<pb::PeerWelcome>(member).version() == kMaxPeerVersion);
}

}  // namespace vordb::io::peer_receiver_test
