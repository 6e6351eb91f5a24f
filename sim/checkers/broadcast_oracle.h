// Checks pub/sub between nodes (P1 in docs/internals/scripts.md): a node receives the messages of
// one connection at most once and in order, and is notified of each one that it misses.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/functional/function_ref.h"
#include "sim/checkers/findings.h"

namespace vordb::sim {

class BroadcastOracle {
 public:
  struct Process {
    uint32_t machine = 0;
    uint32_t start_id = 0;
    uint32_t member = 0;  // its node number
    auto operator<=>(const Process&) const = default;
  };
  struct Publication {
    Process sender;
    uint32_t client = 0;
    uint64_t time_us = 0;  // of its submission
  };

  // Returns the message's number, which is its content.
  uint64_t begin(const Publication& publication);
  // Records that the message was acknowledged while `receiver` was a running member.
  void expect(uint64_t number, const Process& receiver);
  void record_delivery(uint64_t number, const Process& receiver, Findings& findings);
  // Records a loss report at `receiver`, which covers the messages up to `time_us`.
  void record_loss(const Process& receiver, uint64_t time_us);
  // Call once the cluster has converged.
  void check_at_end(absl::FunctionRef<bool(const Process&)> is_running_member, Findings& findings);

 private:
  std::map<uint64_t, Publication> publications_;
  std::set<std::pair<Process, uint64_t>> missing_;  // by receiver and number
  // The last number that was delivered, by receiver, sender and client.
  std::map<std::tuple<Process, Process, uint32_t>, uint64_t> delivered_;
  std::map<Process, uint64_t> reported_until_us_;  // the time that its loss reports cover
};

}  // namespace vordb::sim
