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
    return member_digest({}, state, members, false);
  };
  const uint64_t digest = digest_of({{1, 2, 3}, 4});
  CHECK(digest_of({{1, 2, 3}, 4}) == digest);
  CHECK(digest_of({{9, 2, 3}, 4}) != digest);
  CHECK(digest_of({{1, 9, 3}, 4}) != digest);
  CHECK(digest_of({{1, 2, 9}, 4}) != digest);
  CHECK(digest_of({{1, 2, 3}, 9}) != digest);
}

}  // namespace vordb::redis
