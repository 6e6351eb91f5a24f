// Generation, hashing and file storage of secrets. Secrets are 256 random bits rather than
// passwords, so a fast hash protects them as well as a slow one.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace vordb::io {

// Returns a random secret of 64 hex digits.
std::string new_secret();

// Returns the raw 32-byte digest.
std::string sha256(std::string_view bytes);

// Whether `hash` is the digest of an empty string or an empty line, which a script produces from an
// unset variable.
bool is_blank_secret_hash(std::string_view hash);

// Compares in time that depends only on the lengths of the inputs.
bool equal_in_constant_time(std::string_view a, std::string_view b);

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
