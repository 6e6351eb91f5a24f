// Constants shared by vordb-request-cost and its test.
#pragma once

#include <cstdint>

namespace vordb {

inline constexpr uint32_t kMeasuredRequests = 10000;

}  // namespace vordb
