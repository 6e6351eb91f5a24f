// The interval at which drivers call Shard::tick(), which drives the periodic work of all actors.
#pragma once

#include <cstdint>

namespace vordb {

inline constexpr uint64_t kTickMs = 50;

}  // namespace vordb
