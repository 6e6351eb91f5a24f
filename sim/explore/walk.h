// A seeded random walk through a model. The seed decides which node receives which configuration,
// which messages are delivered, when disk writes complete and when clients send requests. The
// network is partitioned temporarily, and some nodes stop receiving configurations after a chosen
// epoch, so that they fall far behind. In the final state, every move must have completed and every
// node must return all acknowledged writes.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/explore/situation.h"
#include "sim/explore/walk_report.h"
#include "sim/random/chooser.h"

namespace vordb::sim::explore {

struct WalkResult : WalkReport {
  size_t acknowledged = 0;
  size_t shown = 0;   // reads that succeeded
  size_t behind = 0;  // of those, reads via a node with a stale configuration
};

class Walk {
 public:
  Walk(Situation beginning, uint64_t seed);
  WalkResult run();

 private:
  void part();
  bool parted_from(size_t from, size_t to) const;
  template <typename Lost>
  void lose_letters(Lost lost);
  void step();
  void deliver();
  void make_durable();
  void tell();
  void next_entry();
  void write();
  void read();
  void finish();
  void take(Step::Kind kind, size_t node = 0, uint64_t what = 0) {
    now_.take({kind, node, what}, result_);
  }
  size_t any_node();

  Situation now_;
  Chooser chooser_;
  WalkResult result_;
  std::vector<size_t> group_;  // per node: its side of the network partition
  bool one_way_ = false;       // only messages from group 0 are blocked
  std::vector<bool> slow_disk_;
  std::vector<uint64_t> last_heard_;  // per node: the last epoch that it may receive
};

}  // namespace vordb::sim::explore
