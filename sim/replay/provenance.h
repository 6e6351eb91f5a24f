// Identifies the vordb-sim build and command line that produced a recording, report or export, so
// that a reader can reproduce it. This information never influences a simulation.
#pragma once

#include <string>

namespace vordb::sim {

struct Provenance {
  std::string version;  // the program version, including the Git commit
  std::string command;  // the command line, with its arguments quoted for a shell

  // Returns the version and the command as one line, or an empty string if the version is not set.
  std::string text() const {
    return version.empty() ? "" : "vordb-sim " + version + "; reproduce with: " + command;
  }
};

// Returns the process-wide instance. vordb-sim fills it in at startup; other programs leave it
// empty.
inline Provenance& provenance() {
  static Provenance current;
  return current;
}

}  // namespace vordb::sim
