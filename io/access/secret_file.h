// Generation and file storage of secrets.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/node/access/secret_hash.h"

namespace vordb::io {

// Returns a random secret of 64 hex digits.
std::string new_secret();

// Reads a file of at most 1 MiB. Returns NotFound, with the path and the cause, on any failure.
absl::StatusOr<std::string> read_small_file(const std::string& path);
// Like read_small_file(), but returns PermissionDenied if the file is world-readable or
// world-writable. Group access is allowed because Kubernetes mounts secrets that way.
absl::StatusOr<std::string> read_private_file(const std::string& path);

// Reads 1 to 4 secrets from a private file, one per line. Each has 32 to 1,024 characters and no
// white space. Lines that begin with # are comments. Returns InvalidArgument for malformed
// contents; errors never quote the contents.
absl::StatusOr<std::vector<std::string>> read_secrets(const std::string& path);

// Creates, writes and syncs a file. Returns AlreadyExists, leaving the file untouched, if `path`
// exists, and Internal on any other failure.
absl::Status create_file(const std::string& path, std::string_view bytes, mode_t mode);

}  // namespace vordb::io
