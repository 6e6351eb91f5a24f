// Runs one random execution of a model (a small cluster with a workload). The seed decides which
// node receives which configuration, which messages are delivered, when disk writes complete and
// when clients send requests. The network is partitioned temporarily, and some nodes stop receiving
// configurations after a chosen epoch. In the final state, every partition move must have completed
// and every node must return all acknowledged writes.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/explore/path_report.h"
#include "sim/explore/system_state.h"
#include "sim/random/chooser.h"

namespace vordb::sim::explore {

struct RandomWalkResult : PathReport {
  size_t acknowledged_writes = 0;
  size_t completed_reads = 0;     // reads that succeeded
  size_t stale_config_reads = 0;  // successful reads via a node with a stale configuration
};

class RandomWalk {
 public:
  RandomWalk(SystemState initial, uint64_t seed);
  RandomWalkResult run();

 private:
  void choose_faults();
  bool is_blocked(size_t from, size_t to) const;
  template <typename Predicate>
  void lose_packets(Predicate should_drop);
  void step();
  void deliver();
  void make_durable();
  void send_config();
  void next_entry();
  void write();
  void read();
  void finish();
  void take(Step::Kind kind, size_t node = 0, uint64_t arg = 0) {
    state_.take({kind, node, arg}, result_);
  }
  size_t any_node();

  SystemState state_;
  Chooser chooser_;
  RandomWalkResult result_;
  std::vector<size_t> group_;  // per node: its side of the network partition
  bool is_one_way_ = false;    // only messages from group 0 are blocked
  std::vector<bool> has_slow_disk_;
  std::vector<uint64_t> max_epoch_;  // per node: the last epoch that it may receive
};

}  // namespace vordb::sim::explore
