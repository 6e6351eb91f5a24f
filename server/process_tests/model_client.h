// A test client that sends random requests and checks every response against a Ledger.
//
// It is the only writer of its registers, sets and counters, so each key has one possible state. A
// write with an unknown outcome adds a second possible state, and that key is not written again
// until verify_all().
#pragma once

#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "proto/client.pb.h"
#include "server/bench/ledger.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server {

class ModelClient {
 public:
  // Creates the bucket `name` for its registers. All `nodes` (one or three) must be running.
  // Requests use majority quorums.
  ModelClient(std::string name, std::vector<NodeProcess*> nodes, uint64_t seed);

  // Sends one request to a random node. Returns whether it succeeded.
  bool step();
  // Reads every key from all replicas, which resolves the unknown outcomes. All nodes must be
  // healthy and must have restarted since the last such outcome, so that no write is in flight.
  void verify_all();

  // Describes the first response that contradicted the expected state; empty if none did.
  const std::string& violation() const { return violation_; }

 private:
  struct Key : LedgerKey {
    bool is_undecided = false;  // it has an unknown write
    std::string context = {};
  };

  pb::Response call(const pb::Request& request);
  pb::Request make_write(const Key& key);
  bool write(Key& key);
  bool read(Key& key, bool from_all_replicas);
  bool list_registers();
  void record_violation(const std::string& violation);
  uint32_t majority() const { return uint32_t(nodes_.size() / 2 + 1); }

  std::string name_;
  std::vector<NodeProcess*> nodes_;
  std::vector<std::optional<io::FrameClient>> connections_;
  std::mt19937_64 random_;
  std::vector<Key> keys_;
  Ledger ledger_;
  std::string last_error_;
  std::string violation_;
};

}  // namespace vordb::server
