// Tests that acknowledged writes survive kill -9 under load, in both durability modes. This is a
// process crash, not a power loss: data in the page cache survives.
#include <fmt/format.h>

#include <doctest/doctest.h>
#include <csignal>
#include <deque>
#include <set>

#include "proto/client.pb.h"
#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_crash_test {
namespace {

constexpr int kRounds = 4;
constexpr uint32_t kWriters = 4;
constexpr uint32_t kPipelineDepth = 32;
constexpr uint32_t kKeysPerWriter = 20;

// The writes of all rounds.
struct History {
  Ledger ledger;
  uint64_t sent_writes = 0;
  std::set<std::string> acknowledged_registers;
  uint64_t acknowledged_increments = 0;
};

// One connection that pipelines puts, set adds and increments in rotation. Put values are sequence
// numbers that increase across rounds.
class Writer {
 public:
  Writer(NodeProcess& node, uint32_t index, History& history)
      : client_(node.client()), index_(index), history_(history) {}

  // Fills the pipeline and receives one response. Returns false if the connection has failed, which
  // leaves the outcomes of the pending writes unknown.
  bool step() {
    while (pending_.size() < kPipelineDepth) client_.queue(pending_.emplace_back(next_write()));
    pb::Response response;
    if (!client_.flush().ok() || !client_.receive(&response).ok()) {
      for (const pb::Request& write : pending_) history_.ledger.record_unknown(write);
      return false;
    }
    REQUIRE_MESSAGE(response.has_ok(), response.ShortDebugString());
    const pb::Request& write = pending_.front();
    history_.ledger.record(write, response);
    if (write.has_put()) history_.acknowledged_registers.insert(write.put().key());
    if (write.has_counter_increment()) ++history_.acknowledged_increments;
    pending_.pop_front();
    return true;
  }

 private:
  pb::Request next_write() {
    const uint64_t number = history_.sent_writes++;
    if (number % 3 == 1) return add_request("set", fmt::format("w{}-e{}", index_, number));
    if (number % 3 == 2) return increment_request("counter");
    return put_request(fmt::format("w{}-{}", index_, number % kKeysPerWriter),
                       std::to_string(number));
  }

  io::FrameClient client_;
  uint32_t index_;
  History& history_;
  std::deque<pb::Request> pending_;
};

// Sends writes until `operations` are acknowledged, kills the node with requests in flight, and
// drains the responses that it had already sent.
void load_and_kill(NodeProcess& node, History& history, uint32_t operations) {
  std::vector<Writer> writers;
  writers.reserve(kWriters);
  for (uint32_t i = 0; i < kWriters; ++i) writers.emplace_back(node, i, history);
  for (uint32_t i = 0; i < operations; ++i) REQUIRE(writers[i % kWriters].step());
  REQUIRE(kill(node.pid(), SIGKILL) == 0);
  for (Writer& writer : writers) {
    while (writer.step()) {
    }
  }
  CHECK(node.wait() == -SIGKILL);
}

void crash_rounds(const std::string& durability, const std::string& shards) {
  TempDir dir;
  NodeProcess node(dir.path() + "/data", {"--durability", durability, "--shards", shards});
  History history;
  for (int round = 0; round < kRounds; ++round) {
    CAPTURE(round);
    node.start();
    CHECK(find_violation(history.ledger, node) == "");
    load_and_kill(node, history, 300 + 700 * uint32_t(round));
  }
  node.start();
  CHECK(find_violation(history.ledger, node) == "");
  CHECK(history.acknowledged_registers.size() > kWriters * kKeysPerWriter / 2);
  CHECK(history.acknowledged_increments > 100);
}

TEST_CASE("kill -9 under load loses no acknowledged write with durability buffered") {
  crash_rounds("buffered", "1");
}

TEST_CASE("kill -9 under load loses no acknowledged write with several shards") {
  crash_rounds("fsync", "3");
}

TEST_CASE("kill -9 during or just after startup loses no acknowledged write") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  History history;
  node.start();
  load_and_kill(node, history, 500);
  for (int round = 0; round < 5; ++round) {
    node.launch();
    // Each round kills the node slightly later in its startup.
    poll_until(round * 40, [] { return false; });
    node.kill_hard();
  }
  node.start();
  CHECK(find_violation(history.ledger, node) == "");
}

}  // namespace
}  // namespace vordb::server::process_crash_test
