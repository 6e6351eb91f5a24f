// Brute-force tests of assign_owners(): clusters of 3 to 100 members, with and without zones, that
// grow and shrink one member at a time.
#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "core/cluster/config/ring.h"

namespace ring_assignment_test {

using namespace vordb;
using namespace vordb::cluster;

namespace {

constexpr size_t kPartitions = 256;

// Counts the replicas assigned to members that did not hold the partition before.
size_t moved(const OwnerLists& before, const OwnerLists& after) {
  size_t count = 0;
  for (size_t p = 0; p < before.size(); ++p) {
    for (const NodeNumber node : after[p]) {
      count += !std::ranges::contains(before[p], node);
    }
  }
  return count;
}

size_t load(const OwnerLists& lists, NodeNumber node) {
  size_t count = 0;
  for (const auto& list : lists) count += size_t(std::count(list.begin(), list.end(), node));
  return count;
}

size_t load_at(const OwnerLists& lists, NodeNumber node, size_t position) {
  size_t count = 0;
  for (const auto& list : lists) count += position < list.size() && list[position] == node;
  return count;
}

size_t floor_085(size_t total, size_t members) { return total * 85 / (members * 100); }
size_t ceil_115(size_t total, size_t members) {
  return (total * 115 + members * 100 - 1) / (members * 100);
}

struct Bounds {
  bool loads = true;      // check that loads are within 85% to 115% of the mean
  bool positions = true;  // also check the load of the first position
};

void check(const OwnerLists& lists, const std::vector<RingMember>& members, size_t replication,
           Bounds bounds = {}) {
  const size_t width = std::min(replication, members.size());
  std::map<NodeNumber, std::string> zones;
  std::set<std::string> all_zones;
  for (const RingMember& m : members) {
    zones[m.node] = m.zone;
    all_zones.insert(m.zone);
  }
  for (const auto& list : lists) {
    REQUIRE(list.size() == width);
    std::set<NodeNumber> nodes;
    std::set<std::string> seen;
    for (size_t k = 0; k < list.size(); ++k) {
      REQUIRE(zones.contains(list[k]));
      nodes.insert(list[k]);
      seen.insert(zones[list[k]]);
      REQUIRE(seen.size() == std::min(k + 1, all_zones.size()));
    }
    REQUIRE(nodes.size() == width);
  }
  const size_t total = lists.size() * width;
  for (const RingMember& m : members) {
    INFO("member " << m.node << " of " << members.size());
    if (bounds.loads) {
      const size_t own = load(lists, m.node);
      REQUIRE(own >= floor_085(total, members.size()));
      REQUIRE(own <= ceil_115(total, members.size()));
    }
    if (bounds.positions) {
      const size_t first = load_at(lists, m.node, 0);
      REQUIRE(first + 1 >= floor_085(lists.size(), members.size()) * 85 / 100);
      REQUIRE(first <= ceil_115(ceil_115(lists.size(), members.size()), 1));
    }
  }
}

OwnerLists single_owner() { return OwnerLists(kPartitions, std::vector<NodeNumber>{1}); }

std::string zone_of(NodeNumber node, size_t zones) {
  return zones == 0 ? "" : "z" + std::to_string(node % zones);
}

}  // namespace

TEST_CASE(
    "ring assignment: growing to 100 members moves little more than each new member's share") {
  for (const size_t replication : {1, 2, 3, 5}) {
    CAPTURE(replication);
    std::vector<RingMember> members{{1, ""}};
    OwnerLists lists = single_owner();
    for (NodeNumber node = 2; node <= 100; ++node) {
      members.push_back({node, ""});
      const OwnerLists next = assign_owners(lists, members, replication);
      check(next, members, replication);
      CHECK(moved(lists, next) * 10 <= load(next, node) * 12);
      CHECK(assign_owners(next, members, replication) == next);
      lists = next;
    }
  }
}

TEST_CASE("ring assignment: shrinking moves little more than each leaving member's share") {
  for (const size_t replication : {1, 2, 3, 5}) {
    CAPTURE(replication);
    std::vector<RingMember> members;
    for (NodeNumber node = 1; node <= 100; ++node) members.push_back({node, ""});
    OwnerLists lists = assign_owners(single_owner(), members, replication);
    check(lists, members, replication);
    uint64_t random = 17;
    while (members.size() > 3) {
      random = random * 6364136223846793005u + 1442695040888963407u;
      const size_t leaver = size_t(random >> 33) % members.size();
      const size_t given_up = load(lists, members[leaver].node);
      members.erase(members.begin() + long(leaver));
      const OwnerLists next = assign_owners(lists, members, replication);
      check(next, members, replication);
      CHECK(moved(lists, next) * 10 <= given_up * 12);
      lists = next;
    }
  }
}

TEST_CASE("ring assignment: owners span as many zones as possible") {
  for (const size_t zones : {2, 3, 4, 7}) {
    CAPTURE(zones);
    std::vector<RingMember> members{{1, zone_of(1, zones)}};
    OwnerLists lists = single_owner();
    for (NodeNumber node = 2; node <= 60; ++node) {
      members.push_back({node, zone_of(node, zones)});
      const OwnerLists next = assign_owners(lists, members, 3);
      // All bounds can be met if the zones have equal sizes.
      const bool even = members.size() % zones == 0;
      check(next, members, 3, {.loads = even, .positions = false});
      CHECK(moved(lists, next) * 10 <= std::max(load(next, node), size_t{1}) * 12);
      CHECK(assign_owners(next, members, 3) == next);
      lists = next;
    }
    uint64_t random = 5;
    while (members.size() > 3) {
      random = random * 6364136223846793005u + 1442695040888963407u;
      const size_t leaver = size_t(random >> 33) % members.size();
      members.erase(members.begin() + long(leaver));
      const OwnerLists next = assign_owners(lists, members, 3);
      check(next, members, 3, {.loads = false, .positions = false});
      lists = next;
    }
  }
}

TEST_CASE("ring assignment: random joins and leaves keep all bounds") {
  uint64_t random = 99;
  const auto below = [&](size_t n) {
    random = random * 6364136223846793005u + 1442695040888963407u;
    return size_t(random >> 33) % n;
  };
  for (const size_t zones : {0, 3}) {
    CAPTURE(zones);
    std::vector<RingMember> members;
    for (NodeNumber node = 1; node <= 9; ++node) members.push_back({node, zone_of(node, zones)});
    OwnerLists lists = assign_owners(single_owner(), members, 3);
    NodeNumber last = 9;
    for (int change = 0; change < 300; ++change) {
      const bool grow = members.size() < 5 || (members.size() < 40 && below(2) == 0);
      size_t min_moved = 0;
      if (grow) {
        ++last;
        members.push_back({last, zone_of(last, zones)});
      } else {
        const size_t leaver = below(members.size());
        min_moved = load(lists, members[leaver].node);
        members.erase(members.begin() + long(leaver));
      }
      const OwnerLists next = assign_owners(lists, members, 3);
      if (grow) min_moved = load(next, last);
      check(next, members, 3, {.loads = zones == 0, .positions = zones == 0});
      CHECK(moved(lists, next) * 10 <= min_moved * 12 + 10);
      lists = next;
    }
  }
}

TEST_CASE("ring assignment: replacing a member moves only that member's replicas") {
  const std::vector<RingMember> before{{1, ""}, {2, ""}, {3, ""}};
  const std::vector<RingMember> after{{1, ""}, {3, ""}, {4, ""}};
  const OwnerLists lists = assign_owners(single_owner(), before, 3);
  const OwnerLists next = assign_owners(lists, after, 3);
  check(next, after, 3);
  CHECK(moved(lists, next) == kPartitions);
}

TEST_CASE("ring assignment: handles too few members, odd ring sizes and unequal zones") {
  CHECK(assign_owners({{1}}, {{1, ""}, {2, ""}}, 3)[0].size() == 2);
  const std::vector<RingMember> lopsided{{1, "a"}, {2, "b"}, {3, "b"}, {4, "b"}, {5, "b"}};
  const OwnerLists lists = assign_owners(single_owner(), lopsided, 2);
  check(lists, lopsided, 2, {.loads = false, .positions = false});
  CHECK(load(lists, 1) == kPartitions);
  const OwnerLists three = assign_owners(lists, lopsided, 3);
  check(three, lopsided, 3, {.loads = false, .positions = false});
  const OwnerLists small = assign_owners(OwnerLists(7, {1}), {{1, ""}, {2, ""}, {3, ""}}, 2);
  check(small, {{1, ""}, {2, ""}, {3, ""}}, 2, {.loads = true, .positions = false});
}

}  // namespace ring_assignment_test
