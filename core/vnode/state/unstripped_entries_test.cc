// Tests the index of the entries that still store a causal context, the dots that they have seen.
// The base is the gap-free prefix of the dots that the vnode has merged. A context dot within the
// base is redundant, and can be stripped (removed). Both are given as one counter per replica.
#include "core/vnode/state/unstripped_entries.h"

#include <doctest/doctest.h>

namespace unstripped_entries_test {

using vordb::crdt::Dot;
using vordb::crdt::ReplicaId;
using vordb::crdt::VersionVector;
using vordb::vnode::UnstrippedEntries;

namespace {

constexpr ReplicaId kA{.node = 1, .incarnation = 16, .generation = 1};
constexpr ReplicaId kB{2, 16, 1};

VersionVector vector(std::initializer_list<Dot> dots) {
  VersionVector result;
  for (const Dot& dot : dots) result.raise(dot);
  return result;
}

using Names = std::vector<std::string>;

}  // namespace

TEST_CASE("unstripped entries: an entry is returned once the base covers one dot of its context") {
  UnstrippedEntries unstripped;
  unstripped.update("x", vector({{kA, 3}, {kB, 5}}));
  unstripped.update("y", vector({{kA, 4}}));
  CHECK(unstripped.find_strippable(vector({{kA, 2}, {kB, 4}}), /*limit=*/10).empty());
  CHECK(unstripped.find_strippable(vector({{kA, 3}}), 10) == Names{"x"});
  CHECK(unstripped.find_strippable(vector({{kB, 9}}), 10) == Names{"x"});
  CHECK(unstripped.find_strippable(vector({{kA, 9}, {kB, 9}}), 10) == Names{"x", "y"});
}

TEST_CASE("unstripped entries: a covered entry is returned by every query until it is updated") {
  UnstrippedEntries unstripped;
  unstripped.update("x", vector({{kA, 3}}));
  const VersionVector base = vector({{kA, 3}});
  CHECK(unstripped.find_strippable(base, 10) == Names{"x"});
  CHECK(unstripped.find_strippable(base, 10) == Names{"x"});
  unstripped.update("x", {});
  CHECK(unstripped.find_strippable(base, 10).empty());
  CHECK(unstripped.empty());
}

TEST_CASE("unstripped entries: a query respects its limit, and later queries return the rest") {
  UnstrippedEntries unstripped;
  for (int i = 0; i < 300; ++i)
    unstripped.update("e" + std::to_string(i), vector({{kA, 1}, {kB, 7}}));
  const VersionVector base = vector({{kA, 1}, {kB, 7}});
  size_t turns = 0;
  for (; !unstripped.empty(); ++turns) {
    const Names names = unstripped.find_strippable(base, 256);
    REQUIRE(!names.empty());
    CHECK(names.size() <= 256);
    for (const std::string& name : names) unstripped.update(name, {});
  }
  CHECK(turns == 2);
}

TEST_CASE(
    "unstripped entries: highest_counters() returns each replica's maximum over all contexts") {
  UnstrippedEntries unstripped;
  CHECK(unstripped.highest_counters().empty());
  unstripped.update("x", vector({{kA, 3}, {kB, 5}}));
  unstripped.update("y", vector({{kA, 9}}));
  CHECK(unstripped.highest_counters() == vector({{kA, 9}, {kB, 5}}));
  unstripped.update("y", vector({{kA, 1}}));
  CHECK(unstripped.highest_counters() == vector({{kA, 3}, {kB, 5}}));
  unstripped.erase(/*begin=*/"x", /*end=*/"y");  // erases only x
  CHECK(unstripped.highest_counters() == vector({{kA, 1}}));
  CHECK(unstripped.size() == 1);
  unstripped.clear();
  CHECK(unstripped == UnstrippedEntries{});
}

}  // namespace unstripped_entries_test
