// An owner whose disk has lost or reverted a record must not delete the intact copies through
// garbage collection (D24).
#include <doctest/doctest.h>

#include <string>
#include <string_view>

#include "core/storage/record_keys.h"
#include "core/vnode/testing/redis_owners_test.h"

namespace vordb::sim::lost_expiry_test {

namespace {

// The records of node 1 for the entries with this subkey.
MemoryDisk::Records records_of(VnodeHarness& harness, std::string_view subkey) {
  const std::string table = vnode::table_begin(harness.vnode(1).id(), vnode::Table::kEntries);
  MemoryDisk::Records found;
  for (const auto& [key, value] : harness.disk(1).records()) {
    vnode::EntryName name;
    if (key.second.starts_with(table) &&
        vnode::parse_entry_name(std::string_view(key.second).substr(table.size()), &name) &&
        name.subkey == subkey)
      found.emplace(key, value);
  }
  REQUIRE(found.size() == 1);
  return found;
}

// Replaces those records without the node's knowledge.
void tamper(VnodeHarness& harness, std::string_view subkey, const MemoryDisk::Records& old = {}) {
  harness.disk(1).records().erase(records_of(harness, subkey).begin()->first);
  harness.disk(1).records().insert(old.begin(), old.end());
  harness.restart(1);
  harness.quiesce();
}

void scrub(VnodeHarness& harness) {
  harness.scrub(2);
  for (int round = 0; round < 20; ++round) {
    harness.quiesce(4);
    harness.sweep_all();
  }
}

}  // namespace

TEST_CASE("D24: a key survives the loss of the record that has extended its TTL") {
  for (const std::string creation : {"SET k 5 EX 25", "SET k 4 EX 25;INCR k"}) {
    for (const std::string renewal : {"EXPIRE k 3600", "PERSIST k"}) {
      for (const bool is_read : {false, true}) {
        INFO(creation, "; ", renewal, "; read: ", is_read);
        RedisOwners owners;
        owners.run_everywhere(2, creation);
        owners.run_everywhere(2, renewal);
        const std::string expected = owners.shown(2);
        tamper(owners.harness, crdt::kExpirySubkey);
        owners.settle(/*rounds=*/12);
        for (const std::string_view subkey : {crdt::kStringSubkey, crdt::kExpirySubkey}) {
          if (!is_read) break;
          owners.harness.begin_push(1, 2, "k", owners.bucket, std::string(subkey));
          owners.harness.run_until_idle(1);
          owners.harness.deliver_all();
        }
        CHECK(owners.shown(2) == expected);
        scrub(owners.harness);
        CHECK(owners.outcome() == expected);
      }
    }
  }
}

TEST_CASE("D24: a key survives the return of an earlier TTL") {
  for (const std::string creation : {"SET k 5", "INCR k", "HSET k f 1", "SADD k x"}) {
    for (const std::string renewal : {"EXPIRE k 3600", "PERSIST k"}) {
      INFO(creation, "; ", renewal);
      RedisOwners owners;
      owners.run_everywhere(2, creation + ";EXPIRE k 25");
      const MemoryDisk::Records old = records_of(owners.harness, crdt::kExpirySubkey);
      owners.run_everywhere(2, renewal);
      const std::string expected = owners.shown(2);
      tamper(owners.harness, crdt::kExpirySubkey, old);
      owners.settle(/*rounds=*/12);
      CHECK(owners.shown(2) == expected);
      scrub(owners.harness);
      CHECK(owners.outcome() == expected);
    }
  }
}

TEST_CASE("D24: a set survives the return of an earlier TTL") {
  VnodeHarness harness(3);
  harness.quiesce();
  const auto add = [&](const std::string& element) {
    harness.add(2, "s", {element}, VnodeHarness::kTtlSet);
    harness.run_until_idle(2);
    harness.quiesce();
  };
  add("x");
  const MemoryDisk::Records old = records_of(harness, crdt::meta_subkey());
  harness.advance_time(VnodeHarness::kTtlMs - 10'000);
  add("y");
  tamper(harness, crdt::meta_subkey(), old);
  for (int round = 0; round < 10; ++round) {
    harness.sweep_all();
    harness.quiesce(4);
  }
  CHECK(harness.members(2, "s", VnodeHarness::kTtlSet).size() == 2);
  CHECK(harness.divergence() == "");
}

TEST_CASE("D24: a new TTL does not delete a string that one owner has lost") {
  RedisOwners owners;
  owners.run_everywhere(2, "SET k 5");
  tamper(owners.harness, crdt::kStringSubkey);
  owners.run_everywhere(2, "EXPIRE k 1000");
  owners.settle();
  CHECK(owners.shown(2) == "5 expiring");
  scrub(owners.harness);
  CHECK(owners.outcome() == "5 expiring");
}

}  // namespace vordb::sim::lost_expiry_test
