// Tests the writes of a vnode that are not durable yet. They are collected in the open group
// (batch). close_group(op) submits it as the disk operation `op`, and take_durable(op) completes
// it. A stored result is the outcome of a request, kept under its idempotency key for retries.
#include "core/vnode/state/uncommitted_writes.h"

#include <doctest/doctest.h>

#include "core/storage/record_keys.h"

namespace uncommitted_writes_test {

using vordb::BucketId;
using vordb::Hlc;
using vordb::SharedEntry;
using vordb::StoredResult;
using vordb::crdt::Dot;
using vordb::crdt::Entry;
using vordb::vnode::Change;
using vordb::vnode::entry_name;
using vordb::vnode::UncommittedWrites;

namespace {

constexpr BucketId kBucket = 20;

// A non-empty entry, distinguished by `counter`.
SharedEntry entry(uint64_t counter) {
  Entry result;
  result.context.raise({1, 16, 1}, counter);
  return std::make_shared<const Entry>(result);
}

void change(UncommittedWrites& uncommitted, const std::string& key, const std::string& subkey,
            const SharedEntry& to) {
  uncommitted.open_group().changes.push_back(Change{kBucket, /*hash=*/0, key, subkey, to});
  uncommitted.write(entry_name(kBucket, key, subkey), to);
}

}  // namespace

TEST_CASE("uncommitted writes: the newest change is visible until its batch is durable") {
  UncommittedWrites uncommitted;
  const std::string name = entry_name(kBucket, "k", "s");
  CHECK(uncommitted.find(name) == nullptr);
  CHECK(uncommitted.empty());
  change(uncommitted, "k", "s", entry(1));
  CHECK(*uncommitted.find(name) != nullptr);
  uncommitted.close_group(10);
  const SharedEntry second = entry(2);
  change(uncommitted, "k", "s", second);
  uncommitted.close_group(11);
  CHECK(uncommitted.group_count() == 2);
  uncommitted.take_durable(10);
  REQUIRE(uncommitted.find(name) != nullptr);
  CHECK(*uncommitted.find(name) == second);
  uncommitted.take_durable(11);
  CHECK(uncommitted.find(name) == nullptr);
  CHECK(uncommitted.empty());
}

TEST_CASE("uncommitted writes: entries_in() returns only that key's entries, including removals") {
  UncommittedWrites uncommitted;
  change(uncommitted, "k", "a", entry(1));
  change(uncommitted, "k", "b", std::make_shared<const Entry>());
  change(uncommitted, "kk", "a", entry(1));
  const auto found = uncommitted.entries_in(kBucket, "k", "", "\xff");
  REQUIRE(found.size() == 2);
  CHECK(found[0].subkey == "a");
  CHECK(found[1].entry->is_empty());
  CHECK(uncommitted.entries_in(kBucket, "none", "", "\xff").empty());
  uncommitted.erase(vordb::vnode::key_begin(kBucket, "k"), vordb::vnode::key_end(kBucket, "k"));
  CHECK(uncommitted.entries_in(kBucket, "k", "", "\xff").empty());
  CHECK(uncommitted.entries_in(kBucket, "kk", "", "\xff").size() == 1);
}

TEST_CASE("uncommitted writes: a stored result is visible until it is durable") {
  UncommittedWrites uncommitted;
  const StoredResult first{Dot{{1, 16, 1}, 1}, Hlc{5}, "f"};
  uncommitted.open_group();
  uncommitted.add_result({"token", first});
  CHECK(*uncommitted.find_result("token") == first);
  uncommitted.close_group(1);
  const StoredResult second{Dot{{1, 16, 1}, 2}, Hlc{6}, "f"};
  uncommitted.open_group();
  uncommitted.add_result({"token", second});
  uncommitted.close_group(2);
  uncommitted.take_durable(1);
  CHECK(*uncommitted.find_result("token") == second);
  uncommitted.take_durable(2);
  CHECK(uncommitted.find_result("token") == nullptr);
}

TEST_CASE("uncommitted writes: tracks the newest pending group and the lowest pending timestamp") {
  UncommittedWrites uncommitted;
  CHECK(uncommitted.newest_group() == nullptr);
  CHECK(uncommitted.lowest_hlc() == Hlc{UINT64_MAX});
  uncommitted.open_group().lowest_hlc = Hlc{7};
  CHECK(uncommitted.newest_group() == &uncommitted.open_group());
  uncommitted.close_group(1);
  CHECK(uncommitted.newest_group()->op == 1);
  uncommitted.open_group().lowest_hlc = Hlc{9};
  CHECK(uncommitted.lowest_hlc() == Hlc{7});
  CHECK(uncommitted.any_group([](const auto& group) { return group.lowest_hlc == Hlc{9}; }));
  uncommitted.take_durable(1);
  CHECK(uncommitted.lowest_hlc() == Hlc{9});
  CHECK(!uncommitted.any_group([](const auto& group) { return group.lowest_hlc == Hlc{7}; }));
}

}  // namespace uncommitted_writes_test
