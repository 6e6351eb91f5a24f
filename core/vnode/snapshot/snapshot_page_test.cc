// Tests how the entries of a vnode are divided into the parts of a snapshot (a full copy for
// another owner). The dot log maps recent dots to the entries that they touched. An entry that
// appears in it is sent as a causal delta: together with those dots and their other entries.
#include "core/vnode/snapshot/snapshot_page.h"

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

namespace snapshot_page_test {

using vordb::Batch;
using vordb::BucketId;
using vordb::BucketType;
using vordb::Configuration;
using vordb::Family;
using vordb::PlacementId;
using vordb::ReadRequest;
using vordb::ReadResult;
using vordb::VnodeKnobs;
using vordb::crdt::Dot;
using vordb::crdt::element_subkey;
using vordb::crdt::Entry;
using vordb::crdt::ReplicaId;
using vordb::crdt::VnodeClock;
using vordb::vnode::BodyLimits;
using vordb::vnode::CausalDelta;
using vordb::vnode::DotLog;
using vordb::vnode::entry_name;
using vordb::vnode::PartLimits;
using vordb::vnode::record_key;
using vordb::vnode::SnapshotPage;
using vordb::vnode::SnapshotPosition;
using vordb::vnode::Table;
namespace pb = vordb::pb;

namespace {

constexpr PlacementId kId{.n = 3, .partition = 7};
const CausalDelta::Bounds kBounds{kId, /*disk_snapshot=*/1, /*max_key_bytes=*/16'000,
                                  BodyLimits::of(VnodeKnobs{})};
constexpr Family kData = 2;
constexpr BucketId kSet = 20;
constexpr BucketId kDropped = 30;  // not in the configuration
constexpr ReplicaId kSelf{.node = 1, .incarnation = 16, .generation = 1};
const PartLimits kLimits{uint32_t(VnodeKnobs{}.part_records), VnodeKnobs{}.part_bytes};
const int kPart = int(kLimits.records);  // entries per part

Dot dot(uint64_t counter) { return {kSelf, counter}; }

// Pads the number, so that names sort numerically.
std::string numbered(const std::string& prefix, int number) {
  const std::string digits = std::to_string(number);
  return prefix + std::string(5 - digits.size(), '0') + digits;
}

// An in-memory vnode store from which snapshot parts are built.
struct Fixture : vordb::vnode::VnodeRecords {
  Fixture() : VnodeRecords(kId, kData) {
    vordb::Bucket set;
    set.id = kSet;
    set.config.type = BucketType::kOrswot;
    configuration.buckets = {{kSet, set}};
    VnodeClock clock;
    for (uint64_t counter = 1; counter <= 9; ++counter) clock.add(dot(counter));
    put_clock(clock);
  }

  void store(const std::string& key, const std::string& element, BucketId bucket = kSet) {
    put_entry(entry_name(bucket, key, element_subkey(element)), dot(1));
  }
  void log(uint64_t counter, const std::string& key, const std::vector<std::string>& elements) {
    std::vector<std::string> subkeys;
    subkeys.reserve(elements.size());
    for (const std::string& element : elements) subkeys.push_back(element_subkey(element));
    put_dot(kSet, key,
            {dot(counter), std::move(subkeys), /*stored_result=*/{}, /*is_purge=*/false});
  }

  absl::Status collect(SnapshotPage& page) {
    while (const auto request = page.next_read(kData, configuration)) {
      ++reads;
      absl::Status status = page.consume(read(*request), configuration);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }
  // All parts, in order. The limit of 20 only guards against an endless loop.
  std::vector<pb::Updates> parts() {
    std::vector<pb::Updates> all;
    for (SnapshotPosition position; position.table == Table::kEntries && all.size() < 20;) {
      SnapshotPage page(kBounds, kLimits, position);
      REQUIRE(collect(page).ok());
      page.add_to(&all.emplace_back());
      position = page.next_position();
    }
    return all;
  }

  Configuration configuration;
  int reads = 0;
};

size_t dots_of(const pb::Updates& part) {
  size_t dots = 0;
  for (const pb::KeyUpdate& key : part.keys()) dots += size_t(key.dots_size());
  return dots;
}

// Counts how often each entry was sent, by entry name.
std::map<std::string, int> entries_of(const std::vector<pb::Updates>& parts) {
  std::map<std::string, int> entries;
  for (const pb::Updates& part : parts) {
    for (const pb::KeyUpdate& key : part.keys()) {
      for (const pb::KeyEntry& entry : key.entries()) {
        ++entries[entry_name(key.bucket_id(), key.key(), entry.subkey())];
      }
    }
  }
  return entries;
}

bool each_once(const std::vector<pb::Updates>& parts, size_t entries) {
  const std::map<std::string, int> sent = entries_of(parts);
  return sent.size() == entries &&
         std::all_of(sent.begin(), sent.end(), [](const auto& entry) { return entry.second == 1; });
}

}  // namespace

TEST_CASE("snapshot page: an empty vnode has one part of entries, followed by the dot log") {
  Fixture c;
  SnapshotPage page(kBounds, kLimits, {});
  REQUIRE(c.collect(page).ok());
  pb::Updates updates;
  page.add_to(&updates);
  CHECK(updates.keys().empty());
  CHECK(page.next_position().table == Table::kDots);
}

TEST_CASE("snapshot page: keys absent from the dot log cost one index read in total") {
  Fixture c;
  for (int i = 0; i < 50; ++i) c.store(numbered("k", i), "e");
  const std::vector<pb::Updates> parts = c.parts();
  CHECK(parts.size() == 1);
  CHECK(each_once(parts, 50));
  CHECK(c.reads == 2);  // the page of entries, and the log's index
}

TEST_CASE("snapshot page: an entry is sent with its logged dots and their other entries") {
  Fixture c;
  for (const char* element : {"a", "b", "c"}) c.store("k", element);
  c.store("other", "a");
  c.log(2, "k", {"a", "b"});
  const std::vector<pb::Updates> parts = c.parts();
  REQUIRE(parts.size() == 1);
  CHECK(each_once(parts, 4));
  CHECK(dots_of(parts[0]) == 1);
  for (const pb::KeyUpdate& key : parts[0].keys()) {
    if (key.dots_size() == 0) continue;
    CHECK(key.key() == "k");
    CHECK(key.entries_size() == 2);  // c is sent separately: no logged dot touched it
  }
}

TEST_CASE("snapshot page: an entry sent early in a causal delta is not sent again") {
  Fixture c;
  for (int i = 0; i < kPart + 10; ++i) c.store("k", numbered("e", i));
  // One mutation touched an entry of the first part and one of the second.
  const std::string later = numbered("e", kPart + 5);
  c.log(2, "k", {numbered("e", 3), later});
  const std::vector<pb::Updates> parts = c.parts();
  REQUIRE(parts.size() == 2);
  CHECK(each_once(parts, size_t(kPart + 10)));
  CHECK(dots_of(parts[0]) == 1);
  CHECK(dots_of(parts[1]) == 0);
  CHECK(entries_of({parts[0]}).contains(entry_name(kSet, "k", element_subkey(later))));
}

TEST_CASE("snapshot page: parts respect the size limit and leave no gaps") {
  Fixture c;
  const int many = kPart * 2 + 10;
  for (int i = 0; i < many; ++i) c.store(numbered("k", i), "e");
  const std::vector<pb::Updates> parts = c.parts();
  CHECK(parts.size() == 3);
  CHECK(each_once(parts, size_t(many)));
}

TEST_CASE("snapshot page: entries of a dropped bucket are still sent") {
  Fixture c;
  c.store("k", "a", kDropped);
  c.store("k", "a");
  c.log(2, "k", {"a"});
  const std::vector<pb::Updates> parts = c.parts();
  REQUIRE(parts.size() == 1);
  CHECK(each_once(parts, 2));
}

TEST_CASE("snapshot page: a key with an oversized causal delta is sent in parts without dots") {
  Fixture c;
  std::vector<std::string> elements;
  for (int i = 0; i < 1500; ++i) {
    elements.push_back(numbered("element-", i));
    c.store("k", elements.back());
  }
  c.log(2, "k", elements);  // exceeds the per-key limit of kBounds
  SnapshotPage first(kBounds, kLimits, {});
  REQUIRE(c.collect(first).ok());
  CHECK(first.next_position().oversized_key == vordb::vnode::key_begin(kSet, "k"));  // not retried
  const std::vector<pb::Updates> parts = c.parts();
  CHECK(parts.size() == size_t((1500 + kPart - 1) / kPart));
  CHECK(each_once(parts, 1500));
  for (const pb::Updates& part : parts) CHECK(dots_of(part) == 0);
}

TEST_CASE("snapshot page: corruption and read errors are reported") {
  Fixture c;
  c.store("k", "a");
  for (auto& [key, value] : c.records) {
    if (key.first == kData) value.back() ^= 1;
  }
  SnapshotPage corrupt(kBounds, kLimits, {});
  CHECK(c.collect(corrupt).code() == absl::StatusCode::kDataLoss);
  SnapshotPage failed(kBounds, kLimits, {});
  REQUIRE(failed.next_read(kData, c.configuration).has_value());
  const ReadResult error{absl::UnavailableError("stalled"), {}, false};
  CHECK(failed.consume(error, c.configuration).code() == absl::StatusCode::kUnavailable);
}

}  // namespace snapshot_page_test
