// The fault points of shards (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class ShardSite : uint8_t {
  kResendsDigest,
  kReportsAgain,  // an unchanged report is sent to membership
  kReportsLater,
};

}  // namespace vordb
