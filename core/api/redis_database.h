// The mapping between Redis database numbers and buckets.
#pragma once

#include <string>
#include <string_view>

namespace vordb::redis {

// Databases 0 to 15 are created on first use.
inline constexpr int kDatabaseCount = 16;

inline std::string database_name(int number) { return "redis-" + std::to_string(number); }

// Returns the database number (0 to 15) of a bucket, or -1 if it is not a numbered database.
inline int database_number(std::string_view bucket) {
  for (int number = 0; number < kDatabaseCount; ++number) {
    if (bucket == database_name(number)) return number;
  }
  return -1;
}

}  // namespace vordb::redis
