// Tests the key cache: bounded size, CLOCK eviction, and isolation of readers from later updates.
// The first argument of each cache call is the hash of the key. A state with one entry under the
// subkey "" is a register.
#include "core/vnode/state/key_cache.h"

#include <doctest/doctest.h>

#include <vector>

namespace key_cache_test {

using namespace vordb;

namespace {

constexpr BucketId kBucket = 1;

SharedEntry entry(std::string value) {
  auto result = std::make_shared<crdt::Entry>();
  result->live.push_back(
      {{{.node = 1, .incarnation = 16, .generation = 1}, 1}, {.value = std::move(value)}});
  return result;
}

std::shared_ptr<KeyState> state(std::string value) {
  auto result = std::make_shared<KeyState>();
  result->set("", entry(std::move(value)));
  return result;
}

std::string name(uint64_t n) { return "key" + std::to_string(n); }

void put(KeyCache& cache, uint64_t n, size_t bytes = 1000) {
  cache.put(n, kBucket, name(n), state(std::string(bytes, 'v')));
}

bool is_cached(KeyCache& cache, uint64_t n) { return cache.find(n, kBucket, name(n)) != nullptr; }

std::string value_of(const KeyState& key_state) {
  return key_state.find("")->live[0].payload.value;
}

}  // namespace

TEST_CASE("key cache: returns cached states, including the empty state of an absent key") {
  KeyCache cache(1 << 20);
  CHECK_FALSE(is_cached(cache, 1));
  put(cache, 1);
  CHECK(is_cached(cache, 1));
  cache.put(2, kBucket, name(2), std::make_shared<KeyState>());
  const auto absent = cache.find(2, kBucket, name(2));
  REQUIRE(absent);
  CHECK(absent->entries.empty());
  CHECK(cache.hits() == 2);
  CHECK(cache.misses() == 1);
}

TEST_CASE("key cache: on a hash collision only the newer key is cached and found") {
  KeyCache cache(1 << 20);
  cache.put(7, kBucket, "a", state("of a"));
  CHECK_FALSE(cache.find(7, kBucket, "b"));
  CHECK_FALSE(cache.find(7, kBucket + 1, "a"));
  cache.put(7, kBucket, "b", state("of b"));
  CHECK_FALSE(cache.find(7, kBucket, "a"));
  REQUIRE(cache.find(7, kBucket, "b"));
  CHECK(value_of(*cache.find(7, kBucket, "b")) == "of b");
  // Updating the uncached key does not affect the cached one.
  cache.update(7, kBucket, "a", "", entry("newer of a"));
  CHECK(value_of(*cache.find(7, kBucket, "b")) == "of b");
}

TEST_CASE("key cache: never holds more than its capacity") {
  constexpr uint64_t kCapacity = 50'000;
  KeyCache cache(kCapacity);
  uint64_t held = 0;
  for (uint64_t n = 0; n < 500; ++n) {
    put(cache, n, 100 + n % 7 * 700);
    CHECK(cache.bytes() <= kCapacity);
    CHECK(is_cached(cache, n));
  }
  for (uint64_t n = 0; n < 500; ++n) held += is_cached(cache, n);
  // Values have 100 to 4300 bytes, 2200 on average, so about 20 keys fit.
  CHECK(held >= 8);
  CHECK(held < 100);
  for (uint64_t n = 0; n < 500; ++n) cache.erase(n);
  CHECK(cache.bytes() == 0);
}

TEST_CASE("key cache: a growing state evicts keys to stay within capacity") {
  KeyCache cache(20'000);
  for (uint64_t n = 0; n < 8; ++n) put(cache, n);
  for (int round = 1; round <= 12; ++round) {
    cache.update(3, kBucket, name(3), "sub" + std::to_string(round), entry(std::string(1000, 'w')));
    CHECK(cache.bytes() <= 20'000);
  }
}

TEST_CASE("key cache: recently hit keys survive eviction") {
  KeyCache cache(20'000);
  for (uint64_t n = 0; n < 8; ++n) put(cache, n);
  REQUIRE(is_cached(cache, 0));
  for (uint64_t n = 100; n < 140; ++n) {
    put(cache, n);
    CHECK(is_cached(cache, 0));  // hit in every round, so never evicted
  }
  for (uint64_t n = 1; n < 8; ++n) CHECK_FALSE(is_cached(cache, n));
}

TEST_CASE("key cache: caches nothing at zero capacity and skips large states") {
  KeyCache none(0);
  put(none, 1);
  CHECK_FALSE(is_cached(none, 1));
  CHECK(none.bytes() == 0);
  KeyCache cache(1 << 20);
  put(cache, 1);
  put(cache, 1, KeyCache::kMaxStateBytes);
  CHECK_FALSE(is_cached(cache, 1));  // the previous state was removed too
  CHECK(cache.bytes() == 0);
}

TEST_CASE("key cache: a reader's state is unaffected by later updates") {
  KeyCache cache(1 << 20);
  cache.put(1, kBucket, "k", state("old"));
  const auto reader = cache.find(1, kBucket, "k");
  cache.update(1, kBucket, "k", "", entry("new"));
  CHECK(value_of(*reader) == "old");
  CHECK(value_of(*cache.find(1, kBucket, "k")) == "new");
  cache.erase(1);
  CHECK(value_of(*reader) == "old");
}

TEST_CASE("key cache: updates add and remove entries of cached keys only") {
  KeyCache cache(1 << 20);
  const std::string element = crdt::element_subkey("e");
  cache.update(1, kBucket, "k", element, entry("v"));
  CHECK_FALSE(cache.find(1, kBucket, "k"));
  cache.put(1, kBucket, "k", std::make_shared<KeyState>());
  cache.update(1, kBucket, "k", element, entry("v"));
  CHECK_MESSAGE(!cache.find(1, kBucket, "k")->find(element), "only the header is cached");
  const auto whole = std::make_shared<KeyState>();
  whole->has_all_members = true;
  cache.put(1, kBucket, "k", whole);
  cache.update(1, kBucket, "k", element, entry("v"));
  CHECK(cache.find(1, kBucket, "k")->find(element));
  cache.update(1, kBucket, "k", element, nullptr);
  CHECK(cache.find(1, kBucket, "k")->entries.empty());
}

TEST_CASE("key cache: a copy is independent of the original") {
  KeyCache cache(1 << 20);
  for (uint64_t n = 0; n < 600; ++n) put(cache, n, 10);
  KeyCache copy = cache;
  copy.update(1, kBucket, name(1), "", entry("of the copy"));
  cache.update(2, kBucket, name(2), "", entry("of the original"));
  copy.erase(3);
  put(cache, 1000);
  const auto value = [](KeyCache& of, uint64_t n) {
    return value_of(*of.find(n, kBucket, name(n)));
  };
  CHECK(value(cache, 1) == "vvvvvvvvvv");
  CHECK(value(copy, 1) == "of the copy");
  CHECK(value(cache, 2) == "of the original");
  CHECK(value(copy, 2) == "vvvvvvvvvv");
  CHECK(is_cached(cache, 3));
  CHECK_FALSE(is_cached(copy, 3));
  CHECK_FALSE(is_cached(copy, 1000));
  CHECK(value(copy, 599) == "vvvvvvvvvv");
}

TEST_CASE("key cache: a copy evicts the same keys as the original") {
  KeyCache cache(20'000);
  for (uint64_t n = 0; n < 30; ++n) put(cache, n);
  for (uint64_t n = 20; n < 25; ++n) is_cached(cache, n);  // marks them as recently hit
  KeyCache copy = cache;
  for (uint64_t n = 100; n < 110; ++n) put(cache, n);
  for (uint64_t n = 100; n < 110; ++n) put(copy, n);
  CHECK(copy.bytes() == cache.bytes());
  for (uint64_t n = 0; n < 110; ++n) CHECK(is_cached(copy, n) == is_cached(cache, n));
  CHECK(copy.hits() == cache.hits());
  CHECK(copy.misses() == cache.misses());
}

TEST_CASE("key cache: packed and unpacked states round-trip") {
  const crdt::LiveDot one = {{{3, 17, 5}, 9},
                             {.hlc = {1234}, .expires_at_ms = 99, .value = std::string("a\0b", 3)}};
  const crdt::LiveDot removed = {{{4, 18, 6}, 10}, {.hlc = {1235}, .is_tombstone = true}};
  // The cache packs an entry with one write (live dot) and no causal context into a flat buffer.
  // Only the first two entries qualify.
  std::vector<crdt::Entry> entries(5);
  entries[0].live = {one};
  entries[1].live = {removed};
  entries[2].live = {one, removed};
  entries[3].live = {one};
  entries[3].context.raise(removed.dot);
  entries[4].context.raise(removed.dot);
  KeyCache cache(1 << 20);
  const std::string key(100, 'k');
  for (const crdt::Entry& entry : entries) {
    KeyState put;
    put.set("", std::make_shared<crdt::Entry>(entry));
    cache.put(1, kBucket, key, std::make_shared<KeyState>(put));
    CHECK(same_fields(*cache.find(1, kBucket, key), put));
    CHECK(same_fields(*cache.peek(1, kBucket, key), put));
    cache.erase(1);
    CHECK(cache.peek(1, kBucket, key) == nullptr);
  }
}

TEST_CASE("key cache: a key with a value of 100 bytes takes at most 300 bytes") {
  KeyCache cache(1 << 20);
  put(cache, 1'000'000, 100);
  CHECK(cache.bytes() <= 300);
}

TEST_CASE("key cache: keys that no longer exist do not accumulate") {
  KeyCache cache(1 << 20);
  cache.put(0, kBucket, name(0), std::make_shared<KeyState>());
  cache.update(0, kBucket, name(0), "", entry("created later"));
  for (uint64_t n = 1; n <= 2000; ++n) {
    put(cache, n);
    cache.update(n, kBucket, name(n), "", nullptr);
  }
  CHECK(cache.bytes() < 20'000);
  CHECK(is_cached(cache, 0));
  CHECK(is_cached(cache, 2000));
}

}  // namespace key_cache_test
