// Writes the output files of commands.
#pragma once

#include <sys/types.h>

#include <string>

namespace vordb::sim::cli {

// The mode of files that can contain the keys and values of real users.
inline constexpr mode_t kPrivateFileMode = 0600;

// Replaces a regular file atomically by renaming a temporary file, because a viewer may have it
// open. Other targets, such as pipes, are written directly. Returns an error message, or an empty
// string on success.
std::string write_file_atomically(const std::string& path, const std::string& bytes,
                                  mode_t mode = 0666);

}  // namespace vordb::sim::cli
