// Tests for the storage guarantees of one node: writes are acknowledged and visible only once
// durable, a restart recovers all durable data, corruption is reported and never served, and a full
// disk rejects writes.
#include <doctest/doctest.h>

#include <algorithm>
#include <memory>

#include "core/shard/testing/shard_harness.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"

namespace shard_restart_test {

using namespace vordb;
using vordb::sim::is_rejected;
using vordb::sim::ShardHarness;
using Kind = ClientReply::Kind;
using Names = std::vector<std::string>;

namespace {

ClientRequest put_request(const std::string& key, const std::string& value) {
  ClientRequest request;
  request.operation = Operation::kPut;
  request.key = key;
  request.value = value;
  return request;
}

ClientRequest increment_request(const std::string& token, uint64_t amount = 1) {
  ClientRequest request;
  request.operation = Operation::kCounterIncrement;
  request.key = "c";
  request.amount = amount;
  request.request_token = token;
  return request;
}

// The highest dot counter of the latest generation in any partition, as a restart would read it.
uint64_t highest_stored_dot(ShardHarness& harness) {
  uint64_t highest = 0;
  const auto configuration = harness.shard().configuration();
  for (uint16_t partition = 0; partition < uint16_t(configuration->ring_size); ++partition) {
    const PlacementId id{NodeOptions().replication_n, partition};
    vnode::StoredVnode stored;
    const auto records = harness.disk().read_at_start(vnode::stored_vnode_request(id)).records;
    CHECK(vnode::decode_stored_vnode(id, records, &stored).ok());
    if (!stored.clock.empty()) highest = std::max(highest, stored.clock.replicas().back().base);
  }
  return highest;
}

// Adds a second node as an owner of every partition.
void add_owner(ShardHarness& harness) {
  Configuration next = successor(*harness.shard().configuration());
  Member other = next.members[0];
  other.node = ++next.last_node;
  other.node_id = "other";
  next.members.push_back(other);
  for (Partition& partition : next.partitions) {
    partition.sites[0].owners.push_back(other.node);
    partition.partition_version = next.epoch;
  }
  // This bypasses the membership actor, which asserts that no shard is ahead of it.
  --next.epoch;
  harness.shard().on_message({ActorId{ActorKind::kVnode, 0, {}},
                              ConfigurationChosen{std::make_shared<const Configuration>(next)}},
                             harness.env());
}

}  // namespace

TEST_CASE("durability: a write is acknowledged and visible only once it is durable") {
  ShardHarness harness;
  harness.put("k", "old");
  const ClientId put = harness.submit(put_request("k", "new"));
  harness.flush();
  REQUIRE(harness.disk().pending_batches() > 0);
  ClientRequest get;
  get.operation = Operation::kGet;
  get.key = "k";
  const ClientId early = harness.submit(get);
  CHECK_FALSE(harness.has_reply(put));
  REQUIRE(harness.has_reply(early));
  CHECK(harness.reply(early).value == "old");
  CHECK_FALSE(harness.shard().is_idle());
  harness.run_until_idle();
  CHECK(harness.has_reply(put));
  CHECK(harness.get("k").value == "new");
  CHECK(harness.shard().is_idle());
}

TEST_CASE("durability: a crash loses only pending writes") {
  ShardHarness harness;
  harness.put("k", "durable");
  harness.add("s", {"a"});
  const ClientId put = harness.submit(put_request("k", "pending"));
  harness.flush();
  harness.restart();
  CHECK_FALSE(harness.has_reply(put));
  CHECK(harness.get("k").value == "durable");
  CHECK(harness.members("s").items == Names{"a"});
  harness.put("k", "after");
  CHECK(harness.get("k").value == "after");
}

TEST_CASE("durability: a durable but unacknowledged write survives a crash") {
  ShardHarness harness;
  harness.put("k", "old");
  const ClientId put = harness.submit(put_request("k", "new"));
  harness.flush();
  while (harness.disk().pending_batches() > 0) harness.disk().make_durable();
  harness.restart();
  CHECK_FALSE(harness.has_reply(put));
  CHECK(harness.get("k").value == "new");
}

TEST_CASE("durability: writes in one turn take effect in order") {
  ShardHarness harness;
  for (const char* value : {"one", "two", "three"}) harness.submit(put_request("k", value));
  ClientRequest deletion;
  deletion.operation = Operation::kDelete;
  deletion.key = "d";
  harness.submit(put_request("d", "x"));
  harness.submit(deletion);
  harness.run_until_idle();
  CHECK(harness.get("k").value == "three");
  CHECK(harness.get("d").kind == Kind::kNotFound);
}

TEST_CASE("durability: asynchronous disk reads return the durable data") {
  ShardHarness harness;
  harness.put("k", "v");
  harness.add("s", {"a", "b"});
  harness.restart();  // empties the cache
  harness.disk().async_reads = true;
  CHECK(harness.get("k").value == "v");
  CHECK(harness.members("s").items == Names{"a", "b"});
  harness.increment("c", 2);
  harness.increment("c", 3);
  CHECK(harness.counter_value("c").counter == 5);
  harness.remove("s", {"a"});
  CHECK(harness.members("s").items == Names{"b"});
}

TEST_CASE(
    "durability: a sole owner rarely writes its clock, but writes it exactly when an owner is "
    "added") {
  ShardHarness harness;
  harness.put("k", "1");
  CHECK(highest_stored_dot(harness) > 3);
  harness.submit(put_request("k", "2"));
  harness.flush();
  CHECK(harness.disk().newest_batch_writes() == 1);
  harness.run_until_idle();
  harness.restart();
  CHECK(harness.get("k").value == "2");
  harness.put("k", "3");
  harness.put("k", "4");
  CHECK(highest_stored_dot(harness) > 2);
  add_owner(harness);
  harness.flush();
  while (harness.disk().pending_batches() > 0) harness.disk().make_durable();
  CHECK(highest_stored_dot(harness) == 2);
}

TEST_CASE("low disk: additions are rejected, while reads and deletions continue") {
  ShardHarness harness;
  harness.create_bucket("b", BucketType::kLww);
  harness.create_bucket("dies", BucketType::kOrswot, 2);
  harness.put("k", "v");
  harness.put("d", "v");
  harness.add("s", {"a", "b"});
  harness.add("expires", {"a"}, "dies");
  harness.disk().space = FreeSpace::kLow;
  CHECK(is_rejected(harness.put("k", "w"), ErrorCode::kDiskFull));
  CHECK(is_rejected(harness.add("s", {"c"}), ErrorCode::kDiskFull));
  CHECK(is_rejected(harness.increment("c", 1), ErrorCode::kDiskFull));
  CHECK(is_rejected(harness.create_bucket("other", BucketType::kLww), ErrorCode::kDiskFull));
  CHECK(harness.get("k").value == "v");
  CHECK(harness.erase("d").kind == Kind::kOk);
  CHECK(harness.get("d").kind == Kind::kNotFound);
  CHECK(harness.remove("s", {"a"}).kind == Kind::kOk);
  CHECK(harness.members("s").items == Names{"b"});
  CHECK(harness.drop_bucket("b").kind == Kind::kOk);
  // Expired sets are still purged.
  const uint64_t purged = harness.shard().stats(0).keys_purged;
  harness.run_for(2 * ShardHarness::small_node_options().ttl_sweep_interval_ms + 5'000);
  CHECK(harness.shard().stats(0).keys_purged > purged);
}

TEST_CASE("full disk: writes are rejected until space is available, while reads continue") {
  ShardHarness harness;
  harness.create_bucket("b", BucketType::kLww);
  harness.put("k", "v");
  harness.add("s", {"a"});
  harness.disk().space = FreeSpace::kCritical;
  CHECK(is_rejected(harness.put("k", "w"), ErrorCode::kDiskFull));
  CHECK(is_rejected(harness.increment("c", 1), ErrorCode::kDiskFull));
  CHECK(is_rejected(harness.erase("k"), ErrorCode::kDiskFull));
  CHECK(is_rejected(harness.remove("s", {"a"}), ErrorCode::kDiskFull));
  CHECK(is_rejected(harness.create_bucket("other", BucketType::kLww), ErrorCode::kDiskFull));
  CHECK(harness.get("k").value == "v");
  CHECK(harness.drop_bucket("b").kind == Kind::kOk);
  harness.disk().space = FreeSpace::kEnough;
  CHECK(harness.get("k").value == "v");
  CHECK(harness.put("k", "w").kind == Kind::kOk);
  CHECK(harness.get("k").value == "w");
  CHECK(harness.counter_value("c").kind == Kind::kNotFound);
}

TEST_CASE("idempotency keys: a retry has no effect and returns the same result") {
  ShardHarness harness;
  const ClientReply first = harness.execute(increment_request("token"));
  const ClientReply again = harness.execute(increment_request("token"));
  CHECK(again.kind == Kind::kOk);
  CHECK(again.timestamp_ms == first.timestamp_ms);
  CHECK(harness.counter_value("c").counter == 1);
  CHECK(is_rejected(harness.execute(increment_request("token", 2)),
                    ErrorCode::kIdempotencyKeyReused));
  harness.execute(increment_request("other"));
  CHECK(harness.counter_value("c").counter == 2);
}

TEST_CASE(
    "idempotency keys: a retry is detected while the original is pending and after a restart") {
  ShardHarness harness;
  const ClientId first = harness.submit(increment_request("token"));
  const ClientId retry = harness.submit(increment_request("token"));
  harness.flush();
  CHECK_FALSE(harness.has_reply(retry));
  harness.run_until_idle();
  CHECK(harness.reply(first).kind == Kind::kOk);
  CHECK(harness.reply(retry).kind == Kind::kOk);
  CHECK(harness.counter_value("c").counter == 1);
  harness.restart();
  CHECK(harness.execute(increment_request("token")).kind == Kind::kOk);
  CHECK(harness.counter_value("c").counter == 1);
  CHECK(is_rejected(harness.execute(increment_request("token", 2)),
                    ErrorCode::kIdempotencyKeyReused));
}

TEST_CASE("idempotency keys: a request lost in a crash is executed on retry") {
  ShardHarness harness;
  harness.increment("c", 1);
  harness.submit(increment_request("token"));
  harness.flush();
  harness.restart();
  CHECK(harness.execute(increment_request("token")).kind == Kind::kOk);
  CHECK(harness.counter_value("c").counter == 2);
}

TEST_CASE("idempotency keys: a removal that had no effect also has none on retry") {
  ShardHarness harness;
  ClientRequest remove;
  remove.operation = Operation::kSetRemove;
  remove.key = "s";
  remove.elements = {"a"};
  remove.request_token = "token";
  CHECK(harness.execute(remove).kind == Kind::kOk);
  harness.add("s", {"a"});
  CHECK(harness.execute(remove).kind == Kind::kOk);
  CHECK(harness.members("s").items == Names{"a"});
}

TEST_CASE("idempotency keys: are kept for ten minutes and then deleted from disk") {
  ShardHarness harness;
  harness.execute(increment_request("token"));
  const auto stored_results = [&] {
    int kept = 0;
    for (const auto& [key, value] : harness.disk().records()) {
      kept += key.first != kMetaFamily && key.second[3] == char(vnode::Table::kResults);
    }
    return kept;
  };
  CHECK(stored_results() == 1);
  harness.advance(9 * 60'000);
  harness.run_for(3000);
  CHECK(harness.execute(increment_request("token")).kind == Kind::kOk);
  CHECK(harness.counter_value("c").counter == 1);
  harness.advance(60'000);
  harness.run_for(20'000);
  CHECK(stored_results() == 0);
  harness.execute(increment_request("token"));
  CHECK(harness.counter_value("c").counter == 2);
}

TEST_CASE("corruption: a flipped bit in any data record is reported and never served") {
  uint64_t reported = 0;
  for (const uint64_t flip : {0, 1, 2, 3, 4, 5}) {
    CAPTURE(flip);
    ShardHarness harness;
    harness.put("k", "value");
    harness.add("s", {"a", "b"});
    harness.increment("c", 3);
    uint64_t data = 0;
    for (auto& [key, value] : harness.disk().records()) {
      if (key.first == kMetaFamily || value.empty() || data++ != flip) continue;
      value[value.size() / 2] = char(value[value.size() / 2] ^ 0x10);
    }
    harness.restart();
    const ClientReply replies[] = {harness.get("k"), harness.members("s"),
                                   harness.counter_value("c")};
    for (const ClientReply& reply : replies) {
      if (reply.kind != Kind::kError) continue;
      CHECK(is_rejected(reply, ErrorCode::kCorrupt));
      ++reported;
    }
    if (replies[0].kind != Kind::kError) CHECK(replies[0].value == "value");
    if (replies[1].kind != Kind::kError) CHECK(replies[1].items == Names{"a", "b"});
    if (replies[2].kind != Kind::kError) CHECK(replies[2].counter == 3);
    CHECK(harness.shard().stats(0).corrupt_vnodes == (flip < data ? 1 : 0));
  }
  CHECK(reported == 4);
}

TEST_CASE("corruption: a partition with a corrupt record also rejects writes") {
  ShardHarness harness;
  harness.put("k", "value");
  for (auto& [key, value] : harness.disk().records()) {
    if (key.first != kMetaFamily && !value.empty()) value[0] = char(value[0] ^ 1);
  }
  harness.restart();
  CHECK(is_rejected(harness.get("k"), ErrorCode::kCorrupt));
  CHECK(is_rejected(harness.put("k", "new"), ErrorCode::kCorrupt));
  CHECK(is_rejected(harness.erase("k"), ErrorCode::kCorrupt));
}

TEST_CASE("corruption: a node does not start if one of its metadata records is corrupt") {
  for (const char prefix : {'n', 'c', 's'}) {
    CAPTURE(prefix);
    ShardHarness harness;
    harness.put("k", "v");
    for (auto& [key, value] : harness.disk().records()) {
      if (key.first == kMetaFamily && key.second[0] == prefix) value[0] = char(value[0] ^ 1);
    }
    CHECK(absl::IsDataLoss(harness.try_restart()));
  }
}

TEST_CASE("corruption: a node does not start with the vnode record of another process") {
  for (const bool is_later : {false, true}) {
    ShardHarness harness;
    harness.put("k", "v");
    for (auto& [key, value] : harness.disk().records()) {
      PlacementId id;
      if (key.first != kMetaFamily || !vnode::parse_vnode_key(key.second, &id) ||
          key.second != vnode::vnode_state_key(id))
        continue;
      pb::VnodeState record;
      REQUIRE(decode_record(key.second, value, &record).ok());
      if (is_later) record.mutable_self()->set_generation(crdt::make_generation(100, 0, 0));
      if (!is_later) record.mutable_self()->set_incarnation(record.self().incarnation() + 1);
      value = encode_record(key.second, record);
    }
    CHECK(absl::IsDataLoss(harness.try_restart()));
  }
}

TEST_CASE("corruption: a value from beyond the stored HLC bound can be overwritten") {
  ShardHarness harness;
  REQUIRE(harness.create_bucket("b", BucketType::kLww, 1'000'000).kind == Kind::kOk);
  harness.put("k", "old", "b");
  int changed = 0;
  for (auto& [key, value] : harness.disk().records()) {
    crdt::Entry entry;
    if (!value.contains("old") || !decode_entry(key.second, value, &entry).ok()) continue;
    entry.live[0].payload.hlc = Hlc::from_ms(entry.live[0].payload.hlc.ms() + 3'600'000);
    value = encode_entry(key.second, entry);
    ++changed;
  }
  REQUIRE(changed == 1);
  harness.restart();
  CHECK(harness.put("k", "new", "b").kind == Kind::kOk);
  CHECK(harness.get("k", "b").value == "new");
}

TEST_CASE("shard fingerprints are equal for equal histories and differ otherwise") {
  ShardHarness one;
  ShardHarness two;
  CHECK(one.shard().fingerprint() == two.shard().fingerprint());
  one.put("k", "v");
  CHECK(one.shard().fingerprint() != two.shard().fingerprint());
  two.put("k", "v");
  CHECK(one.shard().fingerprint() == two.shard().fingerprint());
  one.submit(put_request("k", "w"));
  two.submit(put_request("k", "x"));
  CHECK(one.shard().fingerprint() != two.shard().fingerprint());
}

}  // namespace shard_restart_test
