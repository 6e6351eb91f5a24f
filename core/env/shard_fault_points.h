// Rare but legal behaviors of shards that the simulator can force (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class ShardFaultPoint : uint8_t {
  kResendDigest,       // an unchanged anti-entropy digest is sent early
  kRepeatShardReport,  // an unchanged report is sent to membership
  kDelayShardReport,   // a report to membership is skipped, even if it is due or has changed
};

}  // namespace vordb
