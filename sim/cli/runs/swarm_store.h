// Stores the results of swarms (one simulation scenario run with many seeds) in an SQLite file, so
// that an interrupted swarm can resume. A stored run is reused only with the same scenario,
// settings and binary; other runs remain in the file. The file stays consistent after a crash.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "sim/cli/runs/seed_plan.h"
#include "sim/cli/runs/swarm_result.h"
#include "sim/scenario/scenario.h"

struct sqlite3;

namespace vordb::sim::cli {

class SwarmStore {
 public:
  // Opens `file`, creating it if needed. Returns InvalidArgument if the database has another
  // format, and Unavailable, like all methods, for SQLite errors. Messages include the file name.
  static absl::StatusOr<SwarmStore> open(const std::string& file);
  SwarmStore(SwarmStore&&) noexcept;
  SwarmStore& operator=(SwarmStore&&) noexcept;
  ~SwarmStore();

  // Selects the swarm of `scenario` for the following calls. Sets `warning` if the file has runs of
  // a scenario with this name that cannot be reused, and clears it otherwise.
  absl::Status begin_swarm(const Scenario& scenario, std::string& warning);
  // Adds the stored runs of `seeds` to `swarm`.
  absl::Status load(const SeedPlan& seeds, SwarmResult& swarm);
  // Stores one run, in the format that add_run() accepts.
  absl::Status store(std::string_view line);
  // Stores the total real time of the swarm.
  absl::Status end_swarm(uint64_t real_ms);

 private:
  struct DatabaseCloser {
    void operator()(sqlite3* database) const;
  };
  explicit SwarmStore(std::string file) : file_(std::move(file)) {}
  absl::Status sqlite_error() const;

  std::string file_;
  std::string binary_digest_;
  std::unique_ptr<sqlite3, DatabaseCloser> database_;
  uint64_t swarm_id_ = 0;
};

}  // namespace vordb::sim::cli
