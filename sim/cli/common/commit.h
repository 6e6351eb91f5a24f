// Derives simulation seeds from the current Git commit, so that each commit tests different seeds.
#pragma once

#include <cstdint>
#include <string>

namespace vordb::sim::cli {

// Returns the full hash of HEAD in `source`, or an empty string if git fails. The output of git is
// written to files in `dir`, which is created if needed.
std::string head_commit(const std::string& source, const std::string& dir);

// Returns the value of the first eight hex digits of `hash`, or 1 if it is not a hash.
uint64_t seed_from_commit(const std::string& hash);

}  // namespace vordb::sim::cli
