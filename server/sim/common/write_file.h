// Writes the output files of commands.
#pragma once

#include <string>

namespace vordb::server {

// Replaces a regular file atomically by renaming a temporary file, because a viewer may have it
// open. Other targets, such as pipes, are written directly. Returns an error message, or an empty
// string on success.
std::string write_file_atomically(const std::string& path, const std::string& bytes);

}  // namespace vordb::server
