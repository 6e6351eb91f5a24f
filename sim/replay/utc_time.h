// Converts the wall times of flight recordings to and from text.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace vordb::sim {

// Formats a Unix time as 2026-12-26T10:15:00.250Z.
std::string format_utc(uint64_t wall_ms);
// Parses an RFC 3339 time. Returns nullopt if it is malformed or before 1970.
std::optional<uint64_t> parse_utc(const std::string& text);

}  // namespace vordb::sim
