#include "sim/checkers/job_queue_oracle.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace vordb::sim {

size_t JobQueueOracle::add_job(size_t queue) {
  jobs_.push_back({queue});
  return jobs_.size() - 1;
}

void JobQueueOracle::record_data_write(size_t id) {
  jobs_[id].is_data_acknowledged = true;
  check_data(id);
}

void JobQueueOracle::record_data_read(size_t id, bool is_found, bool is_ordered) {
  if (!is_ordered) return findings_.record_excuse(Property::kRedisJobData);
  findings_.record_check(Property::kRedisJobData, is_found);
  jobs_[id].was_data_missing |= !is_found;
  check_data(id);
}

void JobQueueOracle::check_data(size_t id) {
  if (jobs_[id].is_data_acknowledged && jobs_[id].was_data_missing)
    findings_.record_violation(Property::kRedisJobData,
                               absl::StrCat("a worker got job ", id, " without its data"));
}

std::optional<size_t> JobQueueOracle::record_pop(size_t queue, const std::string& element,
                                                 bool is_ordered) {
  const auto report = [&](const char* problem) {
    findings_.record_violation(Property::kRedisJobDelivery,
                               absl::StrCat(kQueues[queue], " returned job ", element, problem));
    return std::nullopt;
  };
  size_t id = 0;
  if (!absl::SimpleAtoi(element, &id) || id >= jobs_.size() || jobs_[id].queue != queue)
    return report(", which was never pushed to it");
  findings_.record_check(Property::kRedisJobDelivery, is_ordered);
  if (std::exchange(jobs_[id].is_popped, true) && is_ordered) return report(" twice");
  return id;
}

void JobQueueOracle::record_disk_loss(size_t queue) {
  for (Job& job : jobs_) job.may_be_lost |= job.queue == queue;
}

void JobQueueOracle::record_increment(const std::string& key, uint64_t value, bool is_ordered) {
  if (!is_ordered) return findings_.record_excuse(Property::kRedisWatchIsolation);
  findings_.record_check(Property::kRedisWatchIsolation, value > 1);
  if (!increments_.emplace(key, value).second)
    findings_.record_violation(Property::kRedisWatchIsolation,
                               absl::StrCat("two transactions incremented ", key, " to ", value));
}

void JobQueueOracle::check_at_end() {
  std::array<uint64_t, kQueues.size()> missing{};
  for (size_t id = 0; id < jobs_.size(); ++id) {
    const Job& job = jobs_[id];
    if (job.is_popped || job.acknowledged_us == UINT64_MAX) continue;
    if (job.may_be_lost || ++missing[job.queue] <= unknown_pops_[job.queue]) {
      findings_.record_excuse(Property::kRedisJobDelivery);
      continue;
    }
    return findings_.record_violation(
        Property::kRedisJobDelivery,
        absl::StrCat(kQueues[job.queue], " has lost more acknowledged jobs than the ",
                     unknown_pops_[job.queue], " that unknown pops explain, such as job ", id));
  }
}

}  // namespace vordb::sim
