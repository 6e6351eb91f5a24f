// The last check of a run: in every site, each partition of each bucket must accept a new key. The
// workload leaves many partitions unused, so it could miss one that is permanently unavailable.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "core/api/client_api.h"
#include "sim/checkers/findings.h"
#include "sim/machine/node.h"

namespace vordb::sim {

class AvailabilityProbe {
 public:
  static constexpr uint32_t kFirstClient = 1 << 21;

  // Plans the writes. `nodes` must form a settled cluster. A write may fail for `retry_us`.
  void start(const std::vector<SimNode*>& nodes, uint64_t retry_us);
  // Sends the next writes, and repeats those that have failed.
  void step(const std::vector<SimNode*>& nodes, uint64_t now_us);
  void record_reply(uint32_t tag, const ClientReply& reply, uint64_t now_us, Findings& findings);
  bool is_done() const { return writes_.empty(); }

 private:
  struct Write {
    size_t node = 0;  // an index into `nodes`
    uint32_t partition = 0;
    ClientRequest request;
    bool is_in_flight = false;
    uint64_t first_sent_us = 0;
  };

  std::map<uint32_t, Write> writes_;  // by tag
  uint64_t retry_us_ = 0;
  uint64_t last_success_us_ = 0;
};

}  // namespace vordb::sim
