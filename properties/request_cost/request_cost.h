// The number of requests over which vordb-request-cost and its test measure the cost per request.
#pragma once

#include <cstdint>

namespace vordb {

inline constexpr uint32_t kMeasuredRequests = 10000;

}  // namespace vordb
