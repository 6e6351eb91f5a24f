// Tests links to peers that are reachable, unreachable, restarted or hung, or that send invalid
// data.
#include "core/node/peer/peer_link.h"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <thread>

#include "io/net/steady_time.h"
#include "io/testing/peer_fixture.h"

namespace vordb::io::peer_link_test {

using namespace vordb::io::testing;

namespace {

PeerOptions fast_options() {
  PeerOptions options;
  options.retry_ms = 5;
  options.max_retry_ms = 20;
  options.connect_timeout_ms = 300;
  options.ping_interval_ms = 20;
  options.receive_timeout_ms = 400;
  return options;
}

// A listener that accepts a connection only when accept() is called.
class RawListener {
 public:
  RawListener() : acceptor_(loop_, {boost::asio::ip::make_address("127.0.0.1"), 0}) {}
  std::string address() const {
    return "127.0.0.1:" + std::to_string(acceptor_.local_endpoint().port());
  }
  boost::asio::ip::tcp::socket accept() { return acceptor_.accept(); }

 private:
  boost::asio::io_context loop_;
  boost::asio::ip::tcp::acceptor acceptor_;
};

void read_hello(boost::asio::ip::tcp::socket& socket) {
  std::string bytes(kPeerHeaderBytes, '\0');
  boost::asio::read(socket, boost::asio::buffer(bytes));
  bytes.resize(read_big_endian<uint32_t>(std::string_view(bytes).substr(4)));
  boost::asio::read(socket, boost::asio::buffer(bytes));
}

void write_welcome(boost::asio::ip::tcp::socket& socket, uint32_t version) {
  pb::PeerWelcome welcome;
  welcome.set_version(version);
  welcome.set_reject_reason("no");
  boost::asio::write(socket, boost::asio::buffer(single_batch(0, welcome)));
}

}  // namespace

TEST_CASE("peer link: messages arrive intact and in order, and are batched") {
  TestReceiver receiving;
  TestSender sending;
  constexpr uint32_t kMessages = 20000;
  for (uint32_t i = 0; i < kMessages; ++i)
    sending.send(receiving.address(), 2, delta_message(i, i % 300));
  REQUIRE(receiving.wait_for(kMessages));
  receiving.thread.run([&] {
    for (uint32_t i = 0; i < kMessages; ++i) {
      REQUIRE(receiving.recorded_messages[i].message.partition() == i);
      REQUIRE(receiving.recorded_messages[i].message.delta().keys(0).key().size() == i % 300);
    }
  });
  CHECK(TestReceiver::wait_until(
      [&] { return sending.shared->counters.messages_sent == kMessages; }));
  CHECK(sending.shared->counters.batches_sent < kMessages / 2);
  CHECK(sending.links->is_connected(receiving.address()));
  CHECK(sending.shared->counters.connections_opened == 1);
}

TEST_CASE("peer link: a hung peer fills a bounded queue without blocking, then is disconnected") {
  PeerOptions options = fast_options();
  options.max_queue_bytes = 1u << 20;
  TestSender sending(options);
  RawListener hanging;
  PeerLink* const link = sending.links->link(hanging.address());
  sending.send(hanging.address(), 2, delta_message(1));
  boost::asio::ip::tcp::socket socket = hanging.accept();
  read_hello(socket);
  write_welcome(socket, kMaxPeerVersion);
  REQUIRE(TestReceiver::wait_until([&] { return link->is_connected(); }));
  // The kernel's socket buffers fill first. After that, the queue fills and stays full.
  size_t sent = 0;
  for (int full = 0; full < 50;) {
    if (!link->has_capacity(100000)) {
      ++full;
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
      continue;
    }
    full = 0;
    sending.send(hanging.address(), 2, delta_message(1, 100000));
    REQUIRE(++sent < 1000);
    if (sent % 8 == 0) sending.thread.run([] {});
  }
  CHECK(TestReceiver::wait_until([&] { return !link->is_connected(); }));
  CHECK(sending.shared->counters.connections_lost == 1);
  CHECK(TestReceiver::wait_until([&] { return sending.shared->counters.dropped_unreachable > 0; }));
  CHECK(TestReceiver::wait_until([&] { return link->has_capacity(900000); }));
}

TEST_CASE("peer link: a connection times out if the peer never completes the handshake") {
  TestSender sending(fast_options());
  RawListener silent;
  sending.send(silent.address(), 2, delta_message(1));
  CHECK(
      TestReceiver::wait_until([&] { return sending.shared->counters.dropped_unreachable >= 1; }));
  CHECK(!sending.links->is_connected(silent.address()));
}

TEST_CASE("peer link: a rejection or an invalid response fails the attempt, and the link retries") {
  TestSender sending(fast_options());
  RawListener listener;
  sending.send(listener.address(), 2, delta_message(1));
  {
    boost::asio::ip::tcp::socket socket = listener.accept();
    read_hello(socket);
    write_welcome(socket, 0);
    CHECK(TestReceiver::wait_until(
        [&] { return sending.shared->counters.connections_rejected == 1; }));
  }
  sending.send(listener.address(), 2, delta_message(1));
  {
    boost::asio::ip::tcp::socket socket = listener.accept();
    read_hello(socket);
    boost::asio::write(socket, boost::asio::buffer(std::string("HTTP/1.1 400 Bad Request\r\n")));
    CHECK(TestReceiver::wait_until([&] { return sending.shared->counters.protocol_errors == 1; }));
  }
  sending.send(listener.address(), 2, delta_message(1));
  boost::asio::ip::tcp::socket socket = listener.accept();
  read_hello(socket);
  write_welcome(socket, kMaxPeerVersion);
  CHECK(TestReceiver::wait_until([&] { return sending.links->is_connected(listener.address()); }));
}

TEST_CASE("peer link: pings keep an idle connection open until the idle timeout") {
  PeerOptions options = fast_options();
  options.idle_timeout_ms = 1000;
  TestReceiver receiving(options);
  TestSender sending(options);
  sending.send(receiving.address(), 2, delta_message(1));
  REQUIRE(receiving.wait_for(1));
  // Longer than the receive timeout of either side.
  std::this_thread::sleep_for(std::chrono::milliseconds(700));
  CHECK(sending.links->is_connected(receiving.address()));
  CHECK(
      TestReceiver::wait_until([&] { return !sending.links->is_connected(receiving.address()); }));
  CHECK(sending.shared->counters.connections_lost == 0);
  sending.send(receiving.address(), 2, delta_message(2));
  CHECK(receiving.wait_for(2));
}

TEST_CASE("peer link: ensure_connected reports the peer's identity or fails immediately") {
  TestReceiver receiving;
  TestSender sending;
  const auto connect_to = [&](const std::string& address) {
    std::promise<std::string> result;
    sending.links->link(address)->ensure_connected(
        [&](const pb::PeerHello* peer, const std::string& reason) {
          result.set_value(peer ? peer->node_id() : reason);
        });
    return result.get_future().get();
  };
  for (int times = 0; times < 2; ++times) {
    CHECK(connect_to(receiving.address()) == "node2");
    CHECK(connect_to("127.0.0.1:1") == "Connection refused");
  }
}

TEST_CASE("peer link: host names are resolved, and messages to invalid addresses are dropped") {
  TestReceiver receiving;
  TestSender sending(fast_options());
  sending.send("localhost:" + std::to_string(receiving.port), 2, delta_message(1));
  CHECK(receiving.wait_for(1));
  for (const char* address : {"nowhere", ":", "no.such.host.invalid:1", "127.0.0.1:0"}) {
    const uint64_t before = sending.shared->counters.dropped_unreachable;
    sending.send(address, 2, delta_message(1));
    CHECK(TestReceiver::wait_until(
        [&] { return sending.shared->counters.dropped_unreachable > before; }));
  }
}

TEST_CASE("peer link: a peer sends its report on request") {
  TestReceiver receiving;
  receiving.shared->report_source = [](const auto& done) {
    pb::NodeReport report;
    report.set_version("current");
    done(report);
  };
  TestSender sending;
  PeerLink& link = *sending.links->link(receiving.address());
  sending.send(receiving.address(), 2, delta_message(1));
  REQUIRE(receiving.wait_for(1));
  const uint64_t start_us = steady_us();
  CHECK(!link.report_since(start_us));
  link.request_report();
  REQUIRE(TestReceiver::wait_until([&] { return link.report_since(start_us).has_value(); }));
  CHECK(link.report_since(start_us).value().version() == "current");
  CHECK(!link.report_since(steady_us() + 1));
}

}  // namespace vordb::io::peer_link_test
