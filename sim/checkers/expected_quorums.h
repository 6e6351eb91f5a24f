// The quorums that the documentation promises for a bucket in a site of a given size.
#pragma once

#include <algorithm>
#include <cstddef>

#include "core/api/client_api.h"

namespace vordb::sim {

struct ExpectedQuorums {
  size_t write = 0;
  size_t read = 0;
  size_t highest() const { return std::max(write, read); }
};

inline ExpectedQuorums expected_quorums(const BucketConfig& config, size_t nodes) {
  const size_t owners = std::clamp<size_t>(nodes, 1, config.replication_n);
  const auto size = [&](size_t number, Share share) {
    return share == Share::kNone ? number : owners - (share == Share::kAll ? 0 : (owners - 1) / 2);
  };
  return {size(config.write_quorum, config.write_share),
          size(config.read_quorum, config.read_share)};
}

}  // namespace vordb::sim
