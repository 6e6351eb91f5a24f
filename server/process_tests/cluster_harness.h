// Test harness for a cluster of real node processes, with a load generator that records which
// writes were acknowledged.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "server/bench/ledger.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server {

class Cluster {
 public:
  // Starts node1 to node<count> and joins all of them to the first.
  explicit Cluster(size_t count, std::vector<std::string> flags = {});

  NodeProcess& node(size_t number) { return *nodes_[number - 1]; }  // 1-based
  size_t size() const { return nodes_.size(); }

  // Adds a node with the next number, without starting it.
  NodeProcess& add_node();
  // Starts the node with the cluster's flags and its own node ID.
  void start(size_t number);
  // Joins node `number` to the cluster through node `seed`. Fails the test if the join is rejected.
  void join(size_t number, size_t seed);
  // Deletes the node's data directory.
  void wipe(size_t number);

  // Waits until each of these nodes reports exactly these members, all of them up, and no partition
  // is moving. Fails the test after 60 s.
  void wait_until_stable(const std::vector<size_t>& numbers);
  bool is_stable(const std::vector<size_t>& numbers);

  const std::string& directory() const { return dir_.path(); }

 private:
  TempDir dir_;
  std::vector<std::string> flags_;
  std::vector<std::unique_ptr<NodeProcess>> nodes_;
};

// Writes to the default buckets. A `w` of 0 selects the bucket's write quorum.
pb::Request put_request(const std::string& key, const std::string& value, uint32_t w = 0);
pb::Request add_request(const std::string& key, const std::string& element, uint32_t w = 0);
pb::Request increment_request(const std::string& key, uint32_t w = 0);

// A background thread that sends writes to the given nodes round-robin, alternating between write
// quorums of 1 and 2, until it is stopped.
class LoadGenerator {
 public:
  // `name` is the key prefix, which separates this generator's keys from those of others.
  LoadGenerator(Cluster& cluster, std::vector<size_t> targets, std::string name,
                io::ClientOptions options = {});
  ~LoadGenerator() { stop(); }

  void stop();
  uint64_t acknowledged_writes() const { return acknowledged_writes_; }
  // These two are valid only after stop().
  const Ledger& ledger() const { return ledger_; }
  uint64_t unknown_writes() const { return unknown_writes_; }

 private:
  void run();
  void send_write(size_t number, uint64_t op);

  Cluster& cluster_;
  std::vector<size_t> targets_;
  std::string name_;
  const io::ClientOptions options_;
  std::map<size_t, std::optional<io::FrameClient>> clients_;
  Ledger ledger_;
  uint64_t unknown_writes_ = 0;
  std::atomic<bool> stopping_{false};
  std::atomic<uint64_t> acknowledged_writes_{0};
  std::thread thread_;
};

// Reads the ledger's keys through `node` and describes the first result that contradicts it.
// Returns an empty string if there is none.
std::string find_violation(const Ledger& ledger, NodeProcess& node);

// Fails the test unless each of these nodes serves data that matches the ledger within 30 s. Also
// checks that none has logged malformed peer traffic, since no test corrupts data in transit.
void check_ledger(Cluster& cluster, const std::vector<size_t>& numbers, const Ledger& ledger);

bool has_substring(const std::string& text, const std::string& part);

}  // namespace vordb::server
