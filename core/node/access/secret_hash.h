// Hashing and comparison of secrets. Secrets are 256 random bits rather than passwords, so a fast
// hash protects them as well as a slow one.
#pragma once

#include <string>
#include <string_view>

namespace vordb {

// Returns the raw 32-byte digest.
std::string sha256(std::string_view bytes);

// Whether `hash` is the digest of an empty string or an empty line, which a script produces from an
// unset variable.
bool is_blank_secret_hash(std::string_view hash);

// Compares in time that depends only on the lengths of the inputs.
bool equal_in_constant_time(std::string_view a, std::string_view b);

}  // namespace vordb
