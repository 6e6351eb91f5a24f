// Reads a whole file into memory.
#pragma once

#include <cstddef>
#include <string>

namespace vordb::server {

// Appends the contents of `file` to `bytes`. Returns 0 or an errno value, such as EISDIR for a
// directory, or EFBIG after more than `max` bytes (a device may never reach end of file).
int read_bytes(const std::string& file, size_t max, std::string* bytes);

}  // namespace vordb::server
