// Checks the timestamps returned for writes. Each timestamp must be within the range of the nodes'
// clocks during the call. Timestamps must also never decrease, despite crashes and clock steps.
// This order is checked per key if writes read the key first, and otherwise per key and node.
#pragma once

#include <vector>

#include "sim/checkers/oracle.h"
#include "sim/checkers/running_max.h"

namespace vordb::sim {

class TimestampOracle {
 public:
  explicit TimestampOracle(OracleContext& context);

  void on_response(const Call& call, const ClientReply& reply);

 private:
  struct Key {
    RunningMax<uint64_t> timestamps;
    std::vector<RunningMax<uint64_t>> by_node;
    Step last_end = 0;
  };

  void check_monotonic(const Call& call, const ClientReply& reply,
                       RunningMax<uint64_t>& timestamps);

  OracleContext& context_;
  std::vector<std::vector<Key>> keys_;
};

}  // namespace vordb::sim
