// Tests TLS between a real node and its clients: third-party clients, invalid certificates, and
// certificate renewal under load.
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <sys/resource.h>

#include <deque>
#include <fstream>

#include "io/net/socket.h"
#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_tls_test {
namespace {

struct TlsNode {
  TlsNode() {
    renew("first");
    node.set_client_options({.tls = io::TrustOptions{.ca_file = ca}});
    node.start(flags);
  }
  void renew(const std::string& name) {
    REQUIRE(node.cli({"cert", "create", dir, name, "127.0.0.1", "--yes"}).exit_status == 0);
  }
  std::string show_certificate() { return node.cli({"cert", "show", http}).out; }

  Cluster cluster{0};
  NodeProcess& node = cluster.add_node();
  const std::string dir = cluster.directory() + "/tls";
  const std::string ca = dir + "/ca.crt";
  const std::string http = fmt::format("127.0.0.1:{}", node.http_port());
  const std::vector<std::string> flags = {"--tls_cert_file",       dir + "/node.crt",
                                          "--tls_key_file",        dir + "/node.key",
                                          "--tcp_max_connections", "2000"};
};

}  // namespace

TEST_CASE(
    "tls: curl, openssl and vordb-cli can connect, and cross-site requests are still rejected") {
  TlsNode t;
  CHECK(t.node.cli({"--ca-file", t.ca, "put", "k", "v"}).exit_status == 0);
  const std::string curl =
      fmt::format("curl -s --noproxy '*' --cacert {} https://{}/kv/k ", t.ca, t.http);
  CHECK(run_command(curl).out == R"({"key":"k","value":"v"})");
  CHECK(run_command(curl + "--tls-max 1.2").out == R"({"key":"k","value":"v"})");
  CHECK(has_substring(run_command(curl + "-H 'Origin: https://evil.example'").out, "cross_site"));
  CHECK(has_substring(run_command(curl + "-H 'Host: evil.example'").out, "wrong_host"));
  const ProgramResult openssl =
      run_command(fmt::format("printf 'GET /kv/k HTTP/1.0\\r\\n\\r\\n' | openssl s_client -ign_eof "
                              "-x509_strict -verify_return_error -CAfile {} -connect {}",
                              t.ca, t.http));
  CHECK_MESSAGE(openssl.exit_status == 0, openssl.err);
  CHECK(has_substring(openssl.out, R"("value":"v")"));
  CHECK(!has_substring(openssl.out, "Session Ticket"));
}

TEST_CASE("tls: a verification error names the certificate's hosts and the requested host") {
  TlsNode t;
  NodeProcess& plain = t.cluster.add_node();
  plain.start();
  for (const char* command : {"ping", "status"}) {
    const ProgramResult wrong_name =
        t.node.cli({"--ca-file", t.ca, "--host", "localhost", command});
    CHECK(wrong_name.exit_status == 5);
    CHECK(
        has_substring(wrong_name.err,
                      "certificate for first, 127.0.0.1, which does not match the host localhost"));
    CHECK(has_substring(t.node.cli({"--tls", command}).err,
                        "cannot be verified against the system trust store"));
    CHECK(has_substring(t.node.cli({command}).err, "this port requires TLS"));
    CHECK(has_substring(plain.cli({"--tls", command}).err, "does not accept TLS"));
  }
  REQUIRE(t.node.cli({"cert", "create", t.dir, "10.0.0.2", "--yes"}).exit_status == 0);
  t.node.reload("10.0.0.2");
  CHECK(has_substring(t.node.cli({"--ca-file", t.ca, "ping"}).err,
                      "for 10.0.0.2, which does not match the host 127.0.0.1"));
}

TEST_CASE(
    "tls: a certificate is replaced under load, and a mismatched certificate and key are "
    "rejected") {
  TlsNode t;
  LoadGenerator load(t.cluster, {1}, "l", t.node.client_options());
  REQUIRE(poll_until(30000, [&] { return load.acknowledged_writes() > 10; }));
  const std::string old_key = read_file(t.dir + "/node.key");
  t.renew("second");
  const std::string new_key = read_file(t.dir + "/node.key");
  std::ofstream(t.dir + "/node.key") << old_key;
  t.node.reload(
      "the private key does not match the certificate; keeping the previously loaded version");
  CHECK(has_substring(t.show_certificate(), "names: first, "));
  std::ofstream(t.dir + "/node.key") << new_key;
  t.node.reload("certificate for second");
  CHECK(has_substring(t.show_certificate(), "names: second, "));
  const uint64_t before = load.acknowledged_writes();
  CHECK(poll_until(30000, [&] { return load.acknowledged_writes() > before + 10; }));
  load.stop();
  CHECK_MESSAGE(load.unknown_writes() == 0, "the reload interrupted a client connection");
}

TEST_CASE("tls: a node starts with an expired certificate and reports the expiry") {
  TlsNode t;
  CHECK(has_substring(t.node.http("GET", "/metrics").body,
                      "\nvordb_certificate_expires_seconds 1576"));
  t.node.kill_hard();
  const io::CertificateAndKey expired =
      io::issue_certificate({read_file(t.ca), read_file(t.dir + "/ca.key")}, {"127.0.0.1"}, -1)
          .value();
  std::ofstream(t.dir + "/node.crt") << expired.certificate;
  std::ofstream(t.dir + "/node.key") << expired.key;
  t.node.set_client_options(
      {.tls = io::TrustOptions{.fingerprint =
                                   io::parse_certificate(expired.certificate)->fingerprint}});
  t.node.start(t.flags);
  CHECK(has_substring(t.node.log(), "node.crt expired at "));
  CHECK(has_substring(t.node.http("GET", "/metrics").body,
                      "\nvordb_certificate_expires_seconds -86"));
  CHECK(
      has_substring(t.node.cli({"--ca-file", t.ca, "ping"}).err, "for 127.0.0.1 that expired at "));
  CHECK(has_substring(t.show_certificate(), "EXPIRED"));
}

TEST_CASE("tls: 1000 concurrent handshakes succeed while 100 other connections stall") {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
  TlsNode t;
  boost::asio::io_context loop;
  std::deque<io::Socket> clients;
  const auto connect = [&]() -> io::Socket& {
    clients.emplace_back(loop).transport().connect(
        {boost::asio::ip::address_v4::loopback(), t.node.tcp_port()});
    return clients.back();
  };
  for (int i = 0; i < 100; ++i) connect().transport().send(boost::asio::buffer("\x16", 1));
  const io::TlsContext context = io::new_tls_context();
  for (int i = 0; i < 1000; ++i) {
    io::Socket& client = connect();
    client.encrypt(context, io::TlsRole::kClient);
    client.handshake([](StreamResult result, size_t) { CHECK(result == StreamResult::kOk); });
    // Let pending handshakes progress periodically, as independent clients would.
    if (i % 250 == 0) loop.poll();
    loop.restart();
  }
  loop.run();
  CHECK(poll_until(10000, [&] {
    return has_substring(t.node.http("GET", "/metrics").body,
                         "vordb_connections{protocol=\"tcp\"} 1000");
  }));
}

}  // namespace vordb::server::process_tls_test
