// Checks the job queues and the WATCH counters of sim/workload/loads/job_queue_load.h.
//
// A key is *ordered* until a node counts a fallback for it, or a disk with one of its writes is
// lost (H6). Only such a loss, or a pop with an unknown outcome, excuses a job that disappears.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/findings.h"

namespace vordb::sim {

class JobQueueOracle {
 public:
  // The last queue is a sorted set, and the others are lists.
  static constexpr std::array<const char*, 3> kQueues = {"jobs:a", "jobs:b", "jobs:sorted"};

  struct Job {
    size_t queue = 0;
    uint64_t acknowledged_us = UINT64_MAX;  // of its push
    bool is_data_acknowledged = false;
    bool was_data_missing = false;
    bool is_popped = false;
    bool may_be_lost = false;
  };

  explicit JobQueueOracle(Findings& findings) : findings_(findings) {}

  // The ID of a job is its index.
  const std::vector<Job>& jobs() const { return jobs_; }
  size_t add_job(size_t queue);
  void record_push(size_t id, uint64_t now_us) { jobs_[id].acknowledged_us = now_us; }
  // The acknowledgement of a job's data and the reply to its worker can arrive in either order.
  void record_data_write(size_t id);
  void record_data_read(size_t id, bool is_found, bool is_ordered);
  // Takes an element that was popped, or that remains at the end. Returns the ID of its job.
  std::optional<size_t> record_pop(size_t queue, const std::string& element, bool is_ordered);
  void record_unknown_pop(size_t queue, uint64_t count) { unknown_pops_[queue] += count; }
  void record_disk_loss(size_t queue);
  // Takes a transaction that has read `value` - 1, and stored `value`.
  void record_increment(const std::string& key, uint64_t value, bool is_ordered);
  void check_at_end();

 private:
  void check_data(size_t id);

  Findings& findings_;
  std::vector<Job> jobs_;
  std::array<uint64_t, kQueues.size()> unknown_pops_{};
  std::set<std::pair<std::string, uint64_t>> increments_;
};

}  // namespace vordb::sim
