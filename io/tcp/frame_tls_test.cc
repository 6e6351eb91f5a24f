// Tests of the binary protocol over TLS and of the handshake limits (io/access/tls_acceptor.h).
#include <doctest/doctest.h>

#include "io/tcp/frame_client.h"
#include "io/testing/frame_fixture.h"

namespace vordb::io::frame_tls_test {
namespace {

using namespace vordb::io::testing;
using namespace std::chrono_literals;

const std::string kStartOfHello("\x16\x03\x01\x02\x00\x01", 6);

struct TlsFixture : FrameFixture {
  explicit TlsFixture(TlsAcceptorOptions tls = {}, const FrameServerOptions& options = {})
      : FrameFixture(options, tls) {
    const CertificateAndKey pair =
        issue_certificate(new_certificate_authority(), {"node1"}, 1).value();
    trust.fingerprint = parse_certificate(pair.certificate)->fingerprint;
    thread.run([&] { this->tls.set_context(server_context(pair).value()); });
  }
  absl::StatusOr<FrameClient> connect(int timeout_ms = 20000) {
    return FrameClient::connect("127.0.0.1", port, timeout_ms, {.tls = trust});
  }
  TrustOptions trust;
};

}  // namespace

TEST_CASE("tls: pipelined small and large frames arrive intact in both directions") {
  TlsFixture f;
  FrameClient client = f.connect().value();
  const auto value = [](uint32_t i) {
    return std::string(i % 100 == 0 ? 2'000'000 + i : i * 31, char('a' + i % 26));
  };
  pb::Request put, get;
  put.mutable_put()->set_key("k");
  get.mutable_get()->set_key("k");
  for (uint32_t i = 0; i < 600; ++i) {
    put.mutable_put()->set_value(value(i));
    client.queue(put);
    client.queue(get);
  }
  REQUIRE(client.flush().ok());
  for (uint32_t i = 0; i < 600; ++i) {
    pb::Response response;
    REQUIRE((client.receive(&response).ok() && response.has_ok()));
    REQUIRE((client.receive(&response).ok() && response.value().value() == value(i)));
  }
}

TEST_CASE("tls: a stopping server completes the requests in flight") {
  TlsFixture f;
  f.thread.run([&] { f.backend.hold_requests = true; });
  FrameClient client = f.connect().value();
  pb::Request get;
  get.mutable_get()->set_key("k");
  client.queue(get);
  REQUIRE(client.flush().ok());
  f.wait_for_requests(1);
  f.thread.run([&] { f.server->stop(); });
  pb::Response response;
  CHECK(!f.connect().value().call(get, &response).ok());
  f.thread.run([&] { f.backend.respond_to_held(0); });
  CHECK((client.receive(&response).ok() && response.has_not_found()));
  CHECK(absl::IsUnavailable(client.receive(&response)));
}

TEST_CASE(
    "tls: a plaintext client is rejected, or is served and counted if plaintext is accepted") {
  for (const bool accept_plaintext : {false, true}) {
    TlsFixture f({.accept_plaintext = accept_plaintext});
    const FrameClient encrypted = f.connect().value();
    RawClient plain(f.port);
    plain.send(get_frame(1, "k"));
    CHECK(read_response(plain).error().message() ==
          (accept_plaintext ? "" : "this port requires TLS"));
    f.thread.run(
        [&] { CHECK(f.metrics.connections(Protocol::kTcp).plaintext_open == accept_plaintext); });
  }
}

TEST_CASE("tls: a client that sends nothing or stalls in its handshake is disconnected") {
  TlsFixture f({.first_byte_timeout = 500ms, .handshake_timeout = 50ms});
  RawClient silent(f.port), stalled(f.port);
  stalled.send(kStartOfHello);
  CHECK(stalled.read_to_end() == "");
  CHECK(silent.read_to_end() == "");
  CHECK(f.log.count("handshake timed out") == 1);
}

TEST_CASE("tls: a client waits for a handshake slot and preempts a stalled handshake") {
  for (const bool preempts : {false, true}) {
    TlsFixture f(
        {.max_handshakes = 1, .handshake_timeout = 1h, .slow_threshold = preempts ? 50ms : 1h});
    RawClient stalled(f.port);
    stalled.send(kStartOfHello);
    CHECK(f.connect(preempts ? 20000 : 200).ok() == preempts);
    stalled.close();
    CHECK(f.connect().ok());
  }
}

TEST_CASE("tls: at the connection limit, a client without a completed handshake is evicted") {
  TlsFixture f({.first_byte_timeout = 1h, .handshake_timeout = 1h}, {.max_connections = 1});
  RawClient attacker(f.port);
  SUBCASE("silent") {}
  SUBCASE("stalled") { attacker.send(kStartOfHello); }
  const absl::StatusOr<FrameClient> client = f.connect();
  REQUIRE(client.ok());
  CHECK(attacker.read_to_end() == "");
  f.wait_for([&] { return f.server->connection_count() == 1; });
  CHECK(absl::IsUnavailable(f.connect().status()));
}

TEST_CASE("tls: the next handshake goes to the address with the fewest connections") {
  TlsFixture f({.max_handshakes = 1, .handshake_timeout = 1h, .slow_threshold = 1h});
  const auto send_and_sync = [&](RawClient& client, const std::string& bytes) {
    client.send(bytes);
    RawClient plain(f.port);
    plain.send(get_frame(1, "k"));
    read_response(plain);
  };
  RawClient running(f.port), other(f.port, "127.0.0.2"), newer(f.port), newest(f.port);
  send_and_sync(running, kStartOfHello);
  // An invalid record: the server closes the connection as soon as it starts the handshake.
  send_and_sync(other, "\x16garbage");
  send_and_sync(newer, kStartOfHello);
  send_and_sync(newest, kStartOfHello);
  running.close();
  CHECK_NOTHROW(other.read_to_end());
}

TEST_CASE("tls: a client with a pinned fingerprint rejects any other certificate") {
  TlsFixture f;
  f.trust.fingerprint = "00";
  CHECK(absl::IsFailedPrecondition(f.connect().status()));
}

}  // namespace vordb::io::frame_tls_test
