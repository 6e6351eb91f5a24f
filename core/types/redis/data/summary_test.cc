// Tests member_digest(), the hash with which an owner compares its members (set elements or hash
// fields) of a Redis key with those of a read quorum. A live dot identifies a write that is still
// in effect, so a hash that ignored part of one could hide a stale member.
#include "core/types/redis/data/summary.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

namespace vordb::redis {

TEST_CASE("member digest: depends on every part of a live dot") {
  const std::vector<std::string> members = {"m"};
  const auto digest_of = [&](const crdt::Dot& dot) {
    auto entry = std::make_shared<crdt::Entry>();
    entry->live.emplace_back().dot = dot;
    KeyState state;
    state.set(members[0], std::move(entry));
    return member_digest(Summary{}, state, members, /*digest_covers_all_members=*/false);
  };
  // A dot is {{node, incarnation, generation}, counter}.
  const uint64_t digest = digest_of({{1, 2, 3}, 4});
  CHECK(digest_of({{1, 2, 3}, 4}) == digest);
  CHECK(digest_of({{9, 2, 3}, 4}) != digest);
  CHECK(digest_of({{1, 9, 3}, 4}) != digest);
  CHECK(digest_of({{1, 2, 9}, 4}) != digest);
  CHECK(digest_of({{1, 2, 3}, 9}) != digest);
}

}  // namespace vordb::redis
