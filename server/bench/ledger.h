// The oracle of the tests that run real nodes. A ledger records the outcomes of writes, and
// determines the legal results of a read that observes all acknowledged ones. A write is "unknown"
// if it may or may not have been applied. A rejected write must have no effect.
//
// - A register has the newest acknowledged value, or that of an unknown write.
// - A set has an element if the last acknowledged write of that element added it. A later unknown
//   write allows either result. Writes of one element must not be concurrent.
// - A counter is the sum of the acknowledged amounts and of a subset of the unknown ones.
//
// It uses only the client protocol, and none of the server's logic. Not thread-safe.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "proto/client.pb.h"

namespace vordb::server {

struct LedgerKey {
  BucketType type = BucketType::kLww;
  std::string name;
  std::string bucket = {};  // empty: the default bucket of the type
  auto operator<=>(const LedgerKey&) const = default;
};

// Returns a request that reads the whole key. An `r` of 0 selects the bucket's read quorum.
pb::Request read_request(const LedgerKey& key, uint32_t r = 0, const std::string& context = "");

class Ledger {
 public:
  // The order in which the writes to one register take effect.
  enum class Order : uint8_t {
    kAsRecorded,   // an acknowledged write supersedes all that were recorded before it
    kByTimestamp,  // writes may be concurrent, and an unknown one may take effect at any time
  };

  explicit Ledger(Order order = Order::kAsRecorded) : order_(order) {}

  // Records a put, a deletion of a register, an addition or removal of one element, or an
  // increment. The outcome is unknown unless `response` is `ok` or states a rejection.
  void record(const pb::Request& write, const pb::Response& response);
  void record_acknowledged(const pb::Request& write);
  void record_unknown(const pb::Request& write) { record(write, {}); }
  // Makes the result of a successful read the only legal state of its key.
  void resolve(const LedgerKey& key, const pb::Response& response);

  // Describes how the response to read_request() contradicts the ledger; empty if it does not.
  std::string check(const LedgerKey& key, const pb::Response& response) const;
  // Whether the register may have a value (`exists`), or may have none.
  bool allows_existence(const LedgerKey& key, bool exists) const;
  // Returns all keys that were written, with any outcome.
  std::vector<LedgerKey> keys() const;

 private:
  // Long values and elements are stored as a prefix and a hash.
  struct Register {
    using Value = std::optional<std::string>;    // nullopt: deleted or never written
    std::vector<Value> newest = {std::nullopt};  // acknowledged; several if their timestamps tie
    std::vector<Value> unknown;
    int64_t timestamp_ms = -1;  // of `newest`
    void record(Value value, const pb::Response& response, Order order);
    std::string check(const pb::Response& response) const;
  };
  struct Set {
    std::set<std::string> required, optional;
    void record(const std::string& element, bool adds, const pb::Response& response);
    std::string check(const pb::Response& response) const;
  };
  struct Counter {
    int64_t sum = 0;
    std::map<int64_t, int64_t> unknown;  // the number of increments by each amount
    void record(int64_t amount, const pb::Response& response);
    // Takes time that is exponential in the number of distinct unknown amounts.
    std::string check(const pb::Response& response) const;
  };

  Order order_;
  std::map<LedgerKey, Register> registers_;
  std::map<LedgerKey, Set> sets_;
  std::map<LedgerKey, Counter> counters_;
};

}  // namespace vordb::server
