// The glob-style patterns of KEYS, SCAN and CONFIG GET. Unlike fnmatch(), they match any bytes.
#pragma once

#include <string_view>

namespace vordb::redis {

// Supports `*`, `?`, `[a-z]`, `[^a]` and `\` as an escape. Takes O(pattern x text) time at worst.
bool matches_glob(std::string_view pattern, std::string_view text);

}  // namespace vordb::redis
