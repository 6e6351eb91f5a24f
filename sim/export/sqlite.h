// Exports the timeline of a simulation run as an SQLite database file, for ad hoc queries. The
// output is deterministic. See kSchema in sqlite.cc for the tables and docs/testing/simulation.md
// for a sample query.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace vordb::sim {

struct Timeline;

// Returns ResourceExhausted if the database does not fit in memory or exceeds SQLite's 2 GB
// allocation limit.
absl::StatusOr<std::string> to_sqlite(const Timeline& timeline);

}  // namespace vordb::sim
