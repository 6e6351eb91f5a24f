// Secrets, and the files that hold them. A machine makes each secret of 256 random bits, so a fast
// hash protects it as well as a slow one would.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace vordb::io {

// 64 hex digits.
std::string new_secret();

// 32 bytes.
std::string sha256(std::string_view bytes);

// Takes as long wherever two texts of one length differ.
bool equal_in_constant_time(std::string_view a, std::string_view b);

// The bytes of a file of at most 1 MiB. Errors name the file.
absl::StatusOr<std::string> read_small_file(const std::string& path);
// The same, but refused if every user of the machine may read or write the file. Its group may:
// Kubernetes hands secrets to a container that way.
absl::StatusOr<std::string> read_private_file(const std::string& path);

// The 1 to 4 secrets of a private file: one a line, 32 to 1,024 characters without a space. Lines
// that begin with # are comments. An error never says what a line holds.
absl::StatusOr<std::vector<std::string>> read_secrets(const std::string& path);

// Writes and syncs a new file. AlreadyExists: there is one, and it is left as it is.
absl::Status create_file(const std::string& path, std::string_view bytes, mode_t mode);

}  // namespace vordb::io
