// Tests encrypted peer connections: authentication, error messages, and secret rotation.
#include "io/peer/peer_security.h"

#include <doctest/doctest.h>

#include "absl/strings/escaping.h"
#include "io/access/secret_file.h"
#include "io/testing/peer_fixture.h"

namespace vordb::io::peer_security_test {

using namespace vordb::io::testing;

namespace {

PeerOptions fast_options(bool accept_plaintext = false) {
  PeerOptions options;
  options.retry_ms = 5;
  options.max_retry_ms = 20;
  options.accept_plaintext = accept_plaintext;
  return options;
}

std::string connect_to(TestSender& sending, const std::string& address) {
  std::promise<std::string> result;
  sending.links->link(address)->ensure_connected(
      [&](const pb::PeerHello* peer, const std::string& reason) {
        result.set_value(peer ? peer->node_id() : reason);
      });
  return result.get_future().get();
}

bool is_encrypted(TestSender& sending, const TestReceiver& receiving) {
  return sending.links->stats(receiving.address()).is_encrypted;
}

const std::string kOld = new_secret();
const std::string kNew = new_secret();

}  // namespace

TEST_CASE("peer security: with a shared secret, messages of any size arrive in order") {
  TestReceiver receiving(fast_options());
  TestSender sending(fast_options());
  receiving.security.set_secrets({kOld});
  sending.security.set_secrets({kOld});
  constexpr uint32_t kMessages = 3000;
  for (uint32_t i = 0; i < kMessages; ++i)
    sending.send(receiving.address(), 2, delta_message(i, i % 100 == 0 ? 100000 + i : i % 300));
  REQUIRE(receiving.wait_for(kMessages));
  receiving.thread.run([&] {
    for (uint32_t i = 0; i < kMessages; ++i)
      REQUIRE(receiving.recorded_messages[i].message.partition() == i);
  });
  CHECK(is_encrypted(sending, receiving));
}

TEST_CASE("peer security: a wrong or missing secret is rejected with the reason") {
  TestReceiver receiving(fast_options());
  receiving.security.set_secrets({kOld});
  TestSender other(fast_options(true));
  other.security.set_secrets({kNew});
  for (int times = 0; times < 3; ++times) {
    const std::string reason = connect_to(other, receiving.address());
    CHECK_MESSAGE(reason.contains(cluster_key(kNew).name), reason);
  }
  TestSender plain(fast_options());
  CHECK(connect_to(plain, receiving.address()) ==
        "the peer rejected the connection: encryption is required; set cluster_secret_file");
  CHECK(receiving.shared->counters.messages_received == 0);

  TestReceiver open(fast_options());
  TestSender strict(fast_options());
  strict.security.set_secrets({kOld});
  CHECK(connect_to(strict, open.address()) ==
        "no response to the TLS handshake; check that cluster_secret_file is set on the peer");
}

TEST_CASE("peer security: during a migration, a link is encrypted once the peer has a secret") {
  TestSender sending(fast_options(true));
  sending.security.set_secrets({kOld});
  uint16_t port = 0;
  {
    TestReceiver before(fast_options());
    port = before.port;
    sending.send(before.address(), 2, delta_message(1));
    CHECK(TestReceiver::wait_until([&] {
      sending.send(before.address(), 2, delta_message(1));
      return before.count() > 0;
    }));
    CHECK(!is_encrypted(sending, before));
  }
  TestReceiver after(fast_options(true), port);
  after.security.set_secrets({kOld});
  CHECK(TestReceiver::wait_until([&] {
    sending.send(after.address(), 2, delta_message(1));
    return is_encrypted(sending, after);
  }));
  TestSender plain(fast_options());
  plain.send(after.address(), 2, delta_message(7));
  CHECK(
      TestReceiver::wait_until([&] { return after.shared->counters.plaintext_connections == 1; }));
}

TEST_CASE("peer security: revoking a secret on either side closes the connections that use it") {
  TestReceiver receiving(fast_options());
  TestSender sending(fast_options());
  receiving.security.set_secrets({kOld});
  sending.security.set_secrets({kOld});
  sending.send(receiving.address(), 2, delta_message(1));
  REQUIRE(receiving.wait_for(1));

  // Adding a second secret does not affect open connections.
  receiving.security.set_secrets({kOld, kNew});
  receiving.thread.run([&] { receiving.receiver->close_revoked(); });
  CHECK(receiving.thread.evaluate<size_t>([&] { return receiving.receiver->connection_count(); }) ==
        1);

  receiving.security.set_secrets({kNew});
  receiving.thread.run([&] { receiving.receiver->close_revoked(); });
  CHECK(receiving.thread.evaluate<size_t>([&] { return receiving.receiver->connection_count(); }) ==
        0);
  REQUIRE(TestReceiver::wait_until([&] { return !is_encrypted(sending, receiving); }));
  CHECK(connect_to(sending, receiving.address()).contains(cluster_key(kOld).name));

  receiving.security.set_secrets({kNew, kOld});
  CHECK(connect_to(sending, receiving.address()) == "node2");
  sending.security.set_secrets({kNew});
  sending.links->reconnect_revoked();
  CHECK(TestReceiver::wait_until([&] {
    return sending.shared->counters.connections_opened == 3 && is_encrypted(sending, receiving);
  }));
}

TEST_CASE("peer security: a link reflected to its own node carries no messages for members") {
  TestSender sending(fast_options());
  sending.security.set_secrets({kOld});
  TestReceiver mirror(fast_options());
  mirror.security.set_secrets({kOld});
  mirror.shared->set_identity(sending.shared->identity());
  sending.send(mirror.address(), 2, delta_message(1));
  sending.send(mirror.address(), 0, delta_message(7));
  REQUIRE(mirror.wait_for(1));
  mirror.thread.run([&] { CHECK(mirror.recorded_messages[0].message.partition() == 7); });
}

TEST_CASE(
    "peer security: a wrong secret does not fall back to plaintext, even if both sides allow it") {
  TestReceiver receiving(fast_options(true));
  TestSender sending(fast_options(true));
  receiving.security.set_secrets({kOld});
  sending.security.set_secrets({kNew});
  for (int times = 0; times < 3; ++times)
    CHECK(connect_to(sending, receiving.address())
              .starts_with("the peer does not accept cluster secret"));
}

TEST_CASE("peer security: idle unauthenticated connections do not lock out a member") {
  PeerOptions options = fast_options();
  options.max_connections = 2;
  TestReceiver receiving(options);
  RawClient first(receiving.port), second(receiving.port);
  TestSender sending(fast_options());
  CHECK(connect_to(sending, receiving.address()) == "node2");
}

// Computed with:
//   printf %s "vordb cluster v1" | openssl dgst -sha256 -hmac ssssssssssssssssssssssssssssssss
TEST_CASE("peer security: every version derives the same key and name from a secret") {
  const ClusterKey key = cluster_key(std::string(32, 's'));
  CHECK(absl::BytesToHexString(key.bytes) ==
        "ec89e02ff7df20490f09a25eb71923f87ac7a71aae3253cd2c13e99966f4a89e");
  CHECK(key.name == "vordb1:cc2495794dc50ec6");
}

}  // namespace vordb::io::peer_security_test
