// Tracks the expected state of the soak test's keys. Given the outcomes of all writes, it
// determines the legal values of a key after convergence. A write is "unknown" if it may or may not
// have been applied. Any number of writes to one key may be in flight. Not thread-safe.
//
// - A register has the acknowledged value with the highest timestamp, or that of an unknown write.
// - A counter is the sum of the acknowledged amounts and of a subset of the unknown ones. Amounts
//   are random, so an applied unknown write cannot hide a lost one.
// - A set element is added once and removed once. The removal carries the causal context (version)
//   that the addition returned. The element must be present between the two writes. At other times
//   it may be present only if one of the two outcomes is unknown.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "proto/client.pb.h"
#include "server/bench/bench_random.h"

namespace vordb::server {

struct SoakKey {
  BucketType type = BucketType::kLww;
  uint64_t number = 0;
  auto operator<=>(const SoakKey&) const = default;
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

  static pb::Request read_request(SoakKey key);
  // Returns nullopt if one more in-flight or unknown write to a counter would make check() too
  // slow. Every returned write must be passed to end_write().
  std::optional<SoakWrite> begin_write(SoakKey key);
  // An error response that does not state its outcome counts as unknown.
  void end_write(const SoakWrite& write, const pb::Response& response);

  // Describes how the response to read_request() contradicts the model; empty if it does not. No
  // write may be in flight.
  std::string check(SoakKey key, const pb::Response& response);

 private:
  struct AckedWrite {
    uint64_t id = 0;
    std::string context;  // for a set: the causal context that the addition returned
  };
  struct KeyState {
    // For a register, the writes with the highest timestamp. For a set, the additions of its
    // current elements, oldest first.
    std::vector<AckedWrite> acked_writes;
    std::vector<uint64_t> unknown_ids;
    int64_t timestamp_ms = 0;     // for a register: the highest acknowledged timestamp
    int64_t sum = 0;              // for a counter: the sum of the acknowledged amounts
    size_t writes_in_flight = 0;  // all writes except removals
  };

  BenchRandom ids_;
  std::map<SoakKey, KeyState> keys_;
};

}  // namespace vordb::server
