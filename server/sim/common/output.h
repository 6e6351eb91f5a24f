// Helpers that print the final output or error of a vordb-sim command and return its exit code.
#pragma once

#include <iostream>
#include <string>

#include "server/sim/common/exit_code.h"

namespace vordb::server {

inline int usage_error(const std::string& message) {
  std::cerr << "vordb-sim: " << message << "\n";
  return kExitUsage;
}

inline int not_run_error(const std::string& message) {
  std::cerr << "vordb-sim: " << message << "\n";
  return kExitNotRun;
}

// Returns `code`, or kExitNotRun if writing to standard output fails.
inline int print(const std::string& text, int code) {
  std::cout << text << std::flush;
  return std::cout ? code : not_run_error("the result could not be written to standard output");
}

}  // namespace vordb::server
