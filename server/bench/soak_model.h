// Chooses the writes of the soak test, and records their outcomes in a Ledger. Any number of writes
// to one key may be in flight. Not thread-safe.
//
// - The amounts added to a counter are random, so an applied unknown write cannot hide a lost one.
// - A set element is added once and removed once. The removal carries the causal context (version)
//   that the addition returned.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "proto/client.pb.h"
#include "server/bench/bench_random.h"
#include "server/bench/ledger.h"

namespace vordb::server {

struct SoakKey {
  BucketType type = BucketType::kLww;
  uint64_t number = 0;
  LedgerKey ledger_key() const;
};

struct SoakWrite {
  SoakKey key;
  uint64_t id = 0;  // determines the register value, the set element or the amount
  pb::Request request;
};

class SoakModel {
 public:
  static constexpr size_t kValueBytes = 1000;
  // A write adds an element to a set with fewer than this many, and otherwise removes the oldest.
  static constexpr size_t kSetSize = 4;

  explicit SoakModel(uint64_t seed) : ids_(seed) {}

  // Returns nullopt if one more in-flight or unknown write to a counter would make its check too
  // slow. Every returned write must be passed to end_write().
  std::optional<SoakWrite> begin_write(SoakKey key);
  void end_write(const SoakWrite& write, const pb::Response& response);

  // Valid for reads after convergence, while no write is in flight.
  const Ledger& ledger() const { return ledger_; }

 private:
  struct Element {
    uint64_t id = 0;
    std::string context;  // the causal context that the addition returned
  };
  struct SetState {
    std::vector<Element> elements;  // acknowledged, oldest first
    size_t additions_in_flight = 0;
  };

  BenchRandom ids_;
  Ledger ledger_{Ledger::Order::kByTimestamp};
  std::map<uint64_t, SetState> sets_;
  std::map<uint64_t, size_t> undecided_increments_;  // in flight or unknown, per counter
};

}  // namespace vordb::server
