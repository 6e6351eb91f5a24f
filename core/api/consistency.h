// Read and write quorums, and the consistency levels that name pairs of them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"

namespace vordb {

// A proportion of a partition's owners, in ascending order. These values are stored and sent.
enum class Share : uint8_t { kNone, kMajority, kAll };

// The number of owners that a request needs: at least `count`, and at least `share` of them. A
// share follows the size of an owner set, so it stays attainable while a site has fewer than N
// members. Only a completed move changes that size; a failure does not (C13).
struct Quorum {
  uint8_t count;  // 0: no quorum
  Share share;

  // NOLINTNEXTLINE(google-explicit-constructor): a plain number is a fixed quorum
  constexpr Quorum(uint8_t min_count = 0, Share min_share = Share::kNone)
      : count(min_count), share(min_share) {}

  constexpr size_t of(size_t owners) const {
    if (share == Share::kNone) return count;
    return std::max<size_t>(count, share == Share::kAll ? owners : owners / 2 + 1);
  }
  // Whether it needs a second owner in a set that has one.
  constexpr bool exceeds_one() const { return count > 1 || share != Share::kNone; }
  // Whether it is larger than `other` for any set of up to `max_owners` owners.
  constexpr bool exceeds(Quorum other, size_t max_owners) const {
    for (size_t owners = 1; owners <= max_owners; ++owners) {
      if (of(owners) > other.of(owners)) return true;
    }
    return false;
  }
  bool operator==(const Quorum&) const = default;
  VORDB_FIELDS(Quorum, count, share)
};

inline constexpr Quorum kMajority{1, Share::kMajority};
inline constexpr Quorum kAllOwners{1, Share::kAll};

// The smallest quorum that satisfies both.
constexpr Quorum joint(Quorum a, Quorum b) {
  return {std::max(a.count, b.count), std::max(a.share, b.share)};
}

struct BucketQuorums {
  Quorum write = 1;
  Quorum read = 1;
  bool operator==(const BucketQuorums&) const = default;
  VORDB_FIELDS(BucketQuorums, write, read)
};

struct Consistency {
  const char* name;
  BucketQuorums quorums;
};

inline constexpr Consistency kConsistencyLevels[] = {{"eventual", {1, 1}},
                                                     {"session", {kMajority, 1}},
                                                     {"consistent", {kMajority, kMajority}},
                                                     {"paranoid", {kAllOwners, kAllOwners}}};
inline constexpr const Consistency& kDefaultConsistency = kConsistencyLevels[2];

// Return null if there is no such level.
const Consistency* find_consistency(std::string_view name);
const Consistency* find_consistency(BucketQuorums quorums);
std::vector<std::string> consistency_names();

// Returns a number, "majority" or "all".
std::string to_string(Quorum quorum);
// Returns the name of the level, or else a text such as "W=3, R=majority".
std::string to_string(BucketQuorums quorums);

// Applies a level to a BucketConfig or BucketUpdate, whose numbers are 0 unless the request states
// them. Returns false if one contradicts a fixed quorum of the level. Whether it matches a share
// depends on N, and is left to check_bucket_config().
template <typename Settings>
bool try_apply_level(const Consistency& level, Settings& settings) {
  const auto apply = [](Quorum quorum, uint8_t& number, Share& share) {
    share = quorum.share;
    if (share == Share::kNone && number == 0) number = quorum.count;
    return share != Share::kNone || number == quorum.count;
  };
  return apply(level.quorums.write, settings.write_quorum, settings.write_share) &&
         apply(level.quorums.read, settings.read_quorum, settings.read_share);
}

}  // namespace vordb
