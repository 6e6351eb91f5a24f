// Helpers that print the final output or error of a vordb-sim command and return its exit code.
#pragma once

#include <iostream>
#include <string>

#include "server/common/printable.h"
#include "server/common/version.h"
#include "sim/cli/common/exit_code.h"

namespace vordb::sim::cli {

inline int usage_error(const std::string& message) {
  std::cerr << "vordb-sim: " << message << "\n";
  return kExitUsage;
}

inline int not_run_error(const std::string& message) {
  std::cerr << "vordb-sim: " << message << "\n";
  return kExitNotRun;
}

// Warns if a recording is from another build. `recorded_version` is empty if that is unknown.
inline void warn_about_version(const std::string& path, const std::string& recorded_version) {
  if (recorded_version.empty() || recorded_version == server::version()) return;
  std::cerr << "vordb-sim: warning: " << path << " was recorded by version "
            << server::printable(recorded_version) << ", but this is " << server::version()
            << "; the replay may diverge\n";
}

// Returns `code`, or kExitNotRun if writing to standard output fails.
inline int print(const std::string& text, int code) {
  std::cout << text << std::flush;
  return std::cout ? code : not_run_error("the result could not be written to standard output");
}

}  // namespace vordb::sim::cli
