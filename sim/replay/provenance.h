// The build and the command that produce this process's recordings, reports and exports. They do
// not affect any run.
#pragma once

#include <string>

namespace vordb::sim {

struct Provenance {
  std::string version;  // with the commit
  std::string command;  // quoted for a shell

  // Both in one line, or an empty string if they are not set.
  std::string text() const {
    return version.empty() ? "" : "vordb-sim " + version + "; reproduce with: " + command;
  }
};

// Set once at startup. Empty in programs other than vordb-sim.
inline Provenance& provenance() {
  static Provenance current;
  return current;
}

}  // namespace vordb::sim
