// Tests the collection of a causal delta: the dots and entries that a repair message must carry
// together. It is found through the dot log, which maps each dot to the entries that it touched.
// The clock is the set of merged dots, and its base is the gap-free prefix. A key's deadline
// (expiration time) is stored in its meta entry. A purge is a mutation that removes expired data,
// and a void dot has no effect. What a causal delta cannot carry is left to a snapshot, a full copy
// of the vnode.
#include "core/vnode/replication/causal_delta.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/crdt/set.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/testing/vnode_records.h"
#include "proto/peer.pb.h"

namespace causal_delta_test {

using vordb::BucketId;
using vordb::BucketType;
using vordb::Configuration;
using vordb::Family;
using vordb::Hlc;
using vordb::PlacementId;
using vordb::ReadRequest;
using vordb::ReadResult;
using vordb::SharedEntry;
using vordb::VnodeKnobs;
using vordb::crdt::Dot;
using vordb::crdt::element_subkey;
using vordb::crdt::Entry;
using vordb::crdt::meta_subkey;
using vordb::crdt::ReplicaId;
using vordb::crdt::VnodeClock;
using vordb::vnode::BodyLimits;
using vordb::vnode::CausalDelta;
using vordb::vnode::DotLog;
using vordb::vnode::entry_name;
using vordb::vnode::record_key;
using vordb::vnode::Table;
namespace pb = vordb::pb;

namespace {

constexpr PlacementId kId{.n = 3, .partition = 7};
const CausalDelta::Bounds kBounds{kId, /*disk_snapshot=*/1, /*max_key_bytes=*/16'000,
                                  BodyLimits::of(VnodeKnobs{})};
constexpr Family kData = 2;
constexpr BucketId kNoTtl = 20;  // a set bucket without a TTL
constexpr BucketId kExpiring = 21;
constexpr ReplicaId kSelf{.node = 1, .incarnation = 16, .generation = 1};

Dot dot(uint64_t counter) { return {kSelf, counter}; }

std::vector<std::string> elements(const std::vector<std::string>& names) {
  std::vector<std::string> subkeys;
  subkeys.reserve(names.size());
  for (const std::string& name : names) subkeys.push_back(element_subkey(name));
  return subkeys;
}

// An in-memory vnode store from which causal deltas are collected.
struct Fixture : vordb::vnode::VnodeRecords {
  Fixture() : VnodeRecords(kId, kData) {
    vordb::Bucket no_ttl;
    no_ttl.id = kNoTtl;
    no_ttl.config.type = BucketType::kOrswot;
    vordb::Bucket expiring = no_ttl;
    expiring.id = kExpiring;
    expiring.config.ttl_seconds = 60;
    configuration.buckets = {{kNoTtl, no_ttl}, {kExpiring, expiring}};
  }

  // Sets the clock to this vnode's dots up to `counter`. Missing entries then count as removed.
  void set_clock(uint64_t counter) {
    VnodeClock clock;
    for (uint64_t c = 1; c <= counter; ++c) clock.add(dot(c));
    put_clock(clock);
  }
  void log(uint64_t counter, BucketId bucket, const std::string& key,
           std::vector<std::string> subkeys, bool purge = false) {
    put_dot(bucket, key, {dot(counter), std::move(subkeys), /*stored_result=*/{}, purge});
  }
  void store(BucketId bucket, const std::string& key, const std::string& subkey, uint64_t counter) {
    put_entry(entry_name(bucket, key, subkey), dot(counter));
  }
  absl::Status collect(CausalDelta& causal_delta) {
    while (const std::optional<ReadRequest> request = causal_delta.next_read(kData)) {
      const ReadResult result = read(*request);
      range_reads += !request->is_point();
      rows += result.records.size();
      absl::Status status = causal_delta.consume(result, configuration);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }
  CausalDelta collect_dots(const std::vector<uint64_t>& counters) {
    std::vector<Dot> wanted;
    wanted.reserve(counters.size());
    for (const uint64_t counter : counters) wanted.push_back(dot(counter));
    CausalDelta causal_delta = CausalDelta::from_dots(kBounds, std::move(wanted));
    CHECK(collect(causal_delta).ok());
    return causal_delta;
  }

  Configuration configuration;
  size_t range_reads = 0;
  size_t rows = 0;  // returned by all reads
};

std::vector<uint64_t> counters_of(const CausalDelta::Key& key) {
  std::vector<uint64_t> counters;
  counters.reserve(key.dots.size());
  for (const auto& logged : key.dots) counters.push_back(logged.dot.counter);
  std::sort(counters.begin(), counters.end());
  return counters;
}

std::vector<std::string> subkeys_of(const CausalDelta::Key& key) {
  std::vector<std::string> subkeys;
  subkeys.reserve(key.entries.size());
  for (const auto& entry : key.entries) subkeys.push_back(entry.subkey);
  return subkeys;
}

}  // namespace

TEST_CASE("causal delta: is the transitive closure of dots and the entries they touched (D3)") {
  Fixture c;
  c.set_clock(4);
  c.log(1, kNoTtl, "k", elements({"a", "b"}));
  c.log(2, kNoTtl, "k", elements({"b", "c"}));
  c.log(3, kNoTtl, "k", elements({"d"}));
  c.log(4, kNoTtl, "other", elements({"a"}));
  for (const char* name : {"a", "b", "c", "d"}) c.store(kNoTtl, "k", element_subkey(name), 1);
  const CausalDelta causal_delta = c.collect_dots({1});
  REQUIRE(causal_delta.keys().size() == 1);
  CHECK(counters_of(causal_delta.keys()[0]) == std::vector<uint64_t>{1, 2});
  CHECK(subkeys_of(causal_delta.keys()[0]) == elements({"a", "b", "c"}));
  CHECK_FALSE(causal_delta.first_unlogged_dot());
}

TEST_CASE("causal delta: a removed entry is sent as an absent entry with the clock base") {
  Fixture c;
  c.set_clock(2);
  c.log(1, kNoTtl, "k", elements({"a"}));
  c.log(2, kNoTtl, "k", elements({"a"}));  // the removal, which left no entry
  const CausalDelta causal_delta = c.collect_dots({2});
  REQUIRE(causal_delta.keys().size() == 1);
  REQUIRE(causal_delta.keys()[0].entries.size() == 1);
  CHECK(causal_delta.keys()[0].entries[0].entry->is_empty());
  pb::Updates updates;
  causal_delta.add_to(&updates);
  CHECK(vordb::vector_from_pb(updates.base()).get(kSelf) == 2);
  CHECK(updates.keys(0).dots_size() == 2);
}

TEST_CASE("causal delta: an element is always sent with its key's deadline (D3)") {
  Fixture c;
  c.set_clock(3);
  c.log(1, kExpiring, "k", {meta_subkey(), element_subkey("a")});
  c.log(2, kExpiring, "k", elements({"b"}));
  c.log(3, kExpiring, "k", {meta_subkey()});
  const CausalDelta causal_delta = c.collect_dots({2});
  REQUIRE(causal_delta.keys().size() == 1);
  // The deadline pulls in its dots, and those pull in the other entries that they touched.
  CHECK(counters_of(causal_delta.keys()[0]) == std::vector<uint64_t>{1, 2, 3});
  CHECK(causal_delta.keys()[0].entries.size() == 3);
}

TEST_CASE("causal delta: a logged purge is sent with a later write of its key (D12)") {
  Fixture c;
  c.set_clock(2);
  c.log(1, kExpiring, "k", {meta_subkey(), element_subkey("old")}, /*purge=*/true);
  c.log(2, kExpiring, "k", {meta_subkey(), element_subkey("new")});
  const CausalDelta causal_delta = c.collect_dots({2});
  REQUIRE(causal_delta.keys().size() == 1);
  const auto& logged = causal_delta.keys()[0].dots;
  REQUIRE(logged.size() == 2);
  CHECK(std::count_if(logged.begin(), logged.end(), [](const auto& d) { return d.is_purge; }) == 1);
}

TEST_CASE("causal delta: void dots and dots of dropped buckets are sent as void (D15)") {
  Fixture c;
  c.set_clock(3);
  vordb::Batch batch;
  c.dot_log.write_void(dot(1), kData, batch);
  c.apply(batch);
  c.log(2, kNoTtl, "k", elements({"a"}));
  c.configuration.buckets.erase(kNoTtl);
  const CausalDelta causal_delta = c.collect_dots({1, 2});
  CHECK(causal_delta.keys().empty());
  CHECK_FALSE(causal_delta.first_unlogged_dot());
  CHECK_FALSE(causal_delta.included_dots().empty());
  pb::Updates updates;
  causal_delta.add_to(&updates);
  CHECK(updates.voids_size() == 2);
}

TEST_CASE("causal delta: unlogged dots are reported and do not block later dots") {
  Fixture c;
  c.set_clock(3);
  c.log(3, kNoTtl, "k", elements({"a"}));
  const CausalDelta causal_delta = c.collect_dots({1, 2, 3});
  CHECK(causal_delta.first_unlogged_dot());
  CHECK(causal_delta.keys().size() == 1);
  const CausalDelta nothing = c.collect_dots({1, 2});
  CHECK(nothing.included_dots().empty());
  CHECK_FALSE(nothing.empty());  // the peer must still be told that it needs a snapshot
}

TEST_CASE("causal delta: can start from entries named by a coordinator") {
  Fixture c;
  c.set_clock(2);
  c.log(1, kNoTtl, "k", elements({"a", "b"}));
  c.store(kNoTtl, "k", element_subkey("a"), 1);
  CausalDelta causal_delta = CausalDelta::from_entries(kBounds, kNoTtl, "k", elements({"a"}));
  REQUIRE(c.collect(causal_delta).ok());
  REQUIRE(causal_delta.keys().size() == 1);
  CHECK(subkeys_of(causal_delta.keys()[0]) == elements({"a", "b"}));
}

TEST_CASE(
    "causal delta: a hot entry includes only its oldest dots, its newest and the purges (D3)") {
  // The oldest 16 dots are always included. The newest is placed just after them, in the middle,
  // and at the end of the clock.
  for (const uint64_t newest : {17, 18, 500, 999, 1000}) {
    Fixture c;
    c.set_clock(1000);
    std::vector<uint64_t> expected;
    for (uint64_t counter = 1; counter <= newest; ++counter) {
      const bool purge = counter == 300;
      c.log(counter, kNoTtl, "k", elements({"a"}), purge);
      if (counter <= kBounds.body.max_entry_dots || counter == newest || purge)
        expected.push_back(counter);
    }
    const CausalDelta causal_delta = c.collect_dots({1});
    REQUIRE(causal_delta.keys().size() == 1);
    CHECK(counters_of(causal_delta.keys()[0]) == expected);
  }
}

TEST_CASE("causal delta: omits dots that the receivers already have") {
  Fixture c;
  c.set_clock(4);
  for (uint64_t counter = 1; counter <= 4; ++counter) c.log(counter, kNoTtl, "k", elements({"a"}));
  CausalDelta::Bounds bounds = kBounds;
  bounds.receiver_dots.raise_base(kSelf, 2);
  CausalDelta causal_delta = CausalDelta::from_dots(bounds, {dot(4)});
  REQUIRE(c.collect(causal_delta).ok());
  CHECK(counters_of(causal_delta.keys().at(0)) == std::vector<uint64_t>{3, 4});
}

TEST_CASE("causal delta: dots with many entries are sent a few at a time") {
  for (const BucketId bucket : {kNoTtl, kExpiring}) {
    Fixture c;
    c.set_clock(50);
    std::vector<Dot> all;
    for (uint64_t counter = 1; counter <= 50; ++counter) {
      std::vector<std::string> names(600);
      for (size_t i = 0; i < names.size(); ++i) names[i] = std::to_string(counter * 1000 + i);
      std::vector<std::string> subkeys = elements(names);
      if (bucket == kExpiring) subkeys.push_back(vordb::crdt::meta_subkey());
      c.log(counter, bucket, "k", subkeys);
      all.push_back(dot(counter));
    }
    CausalDelta::Bounds bounds = kBounds;
    bounds.max_key_bytes = SIZE_MAX;
    CausalDelta causal_delta = CausalDelta::from_dots(bounds, all);
    REQUIRE(c.collect(causal_delta).ok());
    // Two dots with 600 entries each reach the limit of 1000 entries per message.
    std::vector<uint64_t> expected{1, 2};
    if (bucket == kExpiring) expected.push_back(50);  // the newest dot of the expiry entry
    CHECK(counters_of(causal_delta.keys().at(0)) == expected);
  }
}

TEST_CASE("causal delta: adjacent entries share the reads of the index, and others add few rows") {
  constexpr uint64_t kEntries = 200;
  for (const uint64_t spacing : {1, 100}) {
    Fixture c;
    c.set_clock(1 + kEntries * spacing);
    // Every element has a dot of its own. Dot 1 touches some of them, and so requires their dots.
    std::vector<std::string> touched;
    std::vector<uint64_t> expected{1};
    for (uint64_t i = 0; i < kEntries * spacing; ++i) {
      c.log(2 + i, kNoTtl, "k", elements({std::to_string(i)}));
      if (i % spacing != 0) continue;
      touched.push_back(std::to_string(i));
      expected.push_back(2 + i);
    }
    c.log(1, kNoTtl, "k", elements(touched));
    CHECK(counters_of(c.collect_dots({1}).keys().at(0)) == expected);
    CHECK(c.rows < 25 * kEntries);
    if (spacing == 1) CHECK(c.range_reads < kEntries / 10);
  }
}

TEST_CASE("causal delta: a body limits the requested dots and contains each key once") {
  Fixture c;
  c.set_clock(600);
  std::vector<uint64_t> all;
  for (uint64_t counter = 1; counter <= 600; ++counter) {
    c.log(counter, kNoTtl, counter % 2 ? "odd" : "even", elements({"a"}));
    all.push_back(counter);
  }
  const CausalDelta causal_delta = c.collect_dots(all);
  CHECK(causal_delta.keys().size() == 2);
  // The newest dot of each of the two keys is added to the requested dots.
  CHECK(causal_delta.included_dots().size() == kBounds.body.max_requested + 2);
}

TEST_CASE("causal delta: an oversized key is left to a snapshot and does not block other keys") {
  Fixture c;
  c.set_clock(501);
  // Each dot shares an element with the next, so all form one closure that exceeds max_key_bytes.
  for (uint64_t counter = 1; counter <= 500; ++counter) {
    c.log(counter, kNoTtl, "large",
          elements({std::to_string(counter), std::to_string(counter + 1)}));
  }
  c.log(501, kNoTtl, "small", elements({"a"}));
  const CausalDelta causal_delta = c.collect_dots({1, 501});
  CHECK(causal_delta.first_unlogged_dot());
  REQUIRE(causal_delta.keys().size() == 1);
  CHECK(causal_delta.keys()[0].key == "small");
  CHECK(c.collect_dots({1}).included_dots().empty());
}

TEST_CASE("causal delta: a missing state record is NotFound and a corrupt one is DataLoss") {
  Fixture c;
  CausalDelta none = CausalDelta::from_dots(kBounds, {dot(1)});
  CHECK(absl::IsNotFound(c.collect(none)));
  c.set_clock(1);
  c.records.begin()->second[0] ^= 1;
  CausalDelta corrupt = CausalDelta::from_dots(kBounds, {dot(1)});
  CHECK(absl::IsDataLoss(c.collect(corrupt)));
}

}  // namespace causal_delta_test
