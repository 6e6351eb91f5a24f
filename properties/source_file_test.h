// Reads files from the source tree that the tests were built from.
#pragma once

#include <string>

#include "io/testing/files.h"

namespace vordb::properties {

// `path` is relative to the repository root. Returns an empty string if the file does not exist.
inline std::string read_source_file(const std::string& path) {
  return io::read_file(std::string(VORDB_SOURCE_DIR) + "/" + path);
}

}  // namespace vordb::properties
