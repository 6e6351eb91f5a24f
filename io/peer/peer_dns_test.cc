// Tests links to host names whose DNS lookups are slow, fail, hang or change.
//
// Additional listeners use 127.0.53.x. Other tests connect from 127.0.0.x, which leaves arbitrary
// ports of those addresses in TIME_WAIT.
#include <doctest/doctest.h>

#include <condition_variable>
#include <mutex>

#include "io/testing/memory_log.h"
#include "io/testing/peer_fixture.h"

namespace vordb::io::peer_dns_test {
namespace {

using namespace vordb::io::testing;

// A lookup blocks while its name has no record, and fails if the record has no addresses.
class FakeDns {
 public:
  using Record = std::optional<std::vector<const char*>>;

  void set(const std::string& host, Record record) {
    const std::lock_guard<std::mutex> lock(mutex_);
    records_[host] = std::move(record);
    changed_.notify_all();
  }
  absl::StatusOr<IpAddresses> resolve(const std::string& host) {
    ++lookups;
    std::unique_lock<std::mutex> lock(mutex_);
    changed_.wait(lock, [&] { return records_[host].has_value(); });
    IpAddresses found;
    for (const char* text : *records_[host]) found.push_back(boost::asio::ip::make_address(text));
    if (found.empty()) return absl::UnavailableError("DNS lookup failed");
    return found;
  }

  std::atomic<int> lookups{0};

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, Record> records_;
};

struct Fixture {
  Fixture() {
    sender->thread.loop.resolver = [dns = dns](const std::string& host) {
      return dns->resolve(host);
    };
    sender->thread.log.logger.sinks().push_back(log.sink);
  }
  bool delivers_to(TestReceiver& side) {
    return TestReceiver::wait_until([&] {
      sender->send(address, 2, heartbeat(1));
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
      return side.count() > 0;
    });
  }
  std::string connect_error(const std::string& to) {
    const auto error = std::make_shared<std::promise<std::string>>();
    auto result = error->get_future();
    sender->links->link(to)->ensure_connected(
        [error](const pb::PeerHello*, const std::string& reason) { error->set_value(reason); });
    return result.get();
  }

  std::shared_ptr<FakeDns> dns = std::make_shared<FakeDns>();
  MemoryLog log;
  std::unique_ptr<TestReceiver> receiver = std::make_unique<TestReceiver>();
  const uint16_t port = receiver->port;
  const std::string address = "peer:" + std::to_string(port);
  std::unique_ptr<TestSender> sender =
      std::make_unique<TestSender>(PeerOptions{.connect_timeout_ms = 1000,
                                               .slow_lookup_ms = 5,
                                               .lookup_timeout_ms = 20,
                                               .ping_interval_ms = 20,
                                               .retry_ms = 5,
                                               .max_retry_ms = 20});
};

}  // namespace

TEST_CASE_FIXTURE(Fixture, "peer dns: a result that arrives after the timeout is used") {
  for (int i = 0; i < 3; ++i) CHECK(connect_error(address).starts_with("DNS lookup timed out"));
  dns->set("peer", {{"127.0.0.1"}});
  CHECK(TestReceiver::wait_until([&] { return sender->links->is_connected(address); }));
  CHECK(dns->lookups == 1);
}

TEST_CASE_FIXTURE(Fixture, "peer dns: a hanging lookup delays neither other links nor shutdown") {
  CHECK(connect_error("dead:1").starts_with("DNS lookup timed out"));
  dns->set("peer", {{"127.0.0.1"}});
  CHECK(delivers_to(*receiver));
  sender.reset();
  dns->set("dead", {{"127.0.0.1"}});
  CHECK(TestReceiver::wait_until([&] { return dns.use_count() == 1; }));
}

TEST_CASE_FIXTURE(Fixture, "peer dns: the last address is used until DNS returns another") {
  dns->set("peer", {{"127.0.0.1"}});
  REQUIRE(delivers_to(*receiver));
  SUBCASE("lookups hang") { dns->set("peer", std::nullopt); }
  SUBCASE("lookups fail") { dns->set("peer", std::vector<const char*>{}); }
  receiver.reset();
  TestReceiver restarted({}, port), moved({}, port, "127.0.53.2");
  CHECK(delivers_to(restarted));
  CHECK(log.count("using the last known address") > 0);
  dns->set("peer", {{"127.0.53.2"}});
  CHECK(delivers_to(moved));
}

TEST_CASE_FIXTURE(Fixture, "peer dns: an unresponsive address does not hide the others") {
  boost::asio::io_context loop;
  const boost::asio::ip::tcp::acceptor silent(loop,
                                              {boost::asio::ip::make_address("127.0.53.2"), port});
  dns->set("peer", {{"127.0.53.2", "127.0.53.3", "127.0.0.1"}});
  CHECK(delivers_to(*receiver));
}

}  // namespace vordb::io::peer_dns_test
