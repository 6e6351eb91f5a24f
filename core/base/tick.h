// The interval at which the event loop calls Shard::tick(), which runs all periodic work.
#pragma once

#include <cstdint>

namespace vordb {

inline constexpr uint64_t kTickMs = 50;

}  // namespace vordb
