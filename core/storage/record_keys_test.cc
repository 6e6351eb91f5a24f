// Checks that record keys sort like the values that they encode, and that each range contains
// exactly its own records.
#include "core/storage/record_keys.h"

#include <vector>

#include <doctest/doctest.h>

namespace record_keys_test {

using namespace vordb;
using namespace vordb::vnode;

namespace {

// Edge-case keys and subkeys: prefixes of one another, zeros, 0xff, and bytes that resemble a
// length prefix.
const std::vector<std::string> kEdgeCases = {"",
                                             std::string(1, '\0'),
                                             std::string("\0\0\0\x01", 4),
                                             "a",
                                             std::string("a\0", 2),
                                             "aa",
                                             "b",
                                             "\xff",
                                             "\xff\xff",
                                             std::string(300, 'k')};

bool within(const std::string& name, const std::string& begin, const std::string& end) {
  return begin <= name && name < end;
}

}  // namespace

TEST_CASE("prefix_end returns the smallest string above all strings with the prefix") {
  CHECK(prefix_end("a") == "b");
  CHECK(prefix_end("a\xff") == "b");
  CHECK(prefix_end("a\xff\xff") == "b");
  CHECK(prefix_end(std::string("a\0", 2)) == std::string("a\x01", 2));
  CHECK(prefix_end("\x7f") == "\x80");
  CHECK(prefix_end("\xfe") == "\xff");
  CHECK(prefix_end("\xff") == "");
  CHECK(prefix_end("\xff\xff") == "");
  CHECK(prefix_end("") == "");
}

TEST_CASE("entry names round-trip") {
  for (const BucketId bucket : {BucketId{0}, BucketId{1}, BucketId{256}, UINT64_MAX}) {
    for (const std::string& key : kEdgeCases) {
      for (const std::string& subkey : kEdgeCases) {
        const std::string name = entry_name(bucket, key, subkey);
        EntryName parsed;
        REQUIRE(parse_entry_name(name, &parsed));
        CHECK(parsed.bucket == bucket);
        CHECK(parsed.key == key);
        CHECK(parsed.subkey == subkey);
      }
    }
  }
}

TEST_CASE("malformed entry names are rejected") {
  EntryName parsed;
  const std::string name = entry_name(1, "abc", "");
  for (size_t bytes = 0; bytes < name.size(); ++bytes) {
    CHECK_FALSE(parse_entry_name(name.substr(0, bytes), &parsed));
  }
  CHECK_FALSE(parse_entry_name(std::string(12, '\xff'), &parsed));
}

TEST_CASE("a key's range holds its entries and no other key's") {
  for (const std::string& key : kEdgeCases) {
    const std::string begin = key_begin(7, key);
    const std::string end = key_end(7, key);
    for (const std::string& other : kEdgeCases) {
      for (const std::string& subkey : kEdgeCases) {
        CHECK(within(entry_name(7, other, subkey), begin, end) == (other == key));
        CHECK_FALSE(within(entry_name(8, other, subkey), begin, end));
      }
    }
  }
}

TEST_CASE("a bucket's range holds its keys and no other bucket's") {
  for (const BucketId bucket : {BucketId{1}, BucketId{255}, BucketId{256}, BucketId{0xffff}}) {
    for (const std::string& key : kEdgeCases) {
      for (const BucketId other : {bucket - 1, bucket, bucket + 1}) {
        CHECK(within(entry_name(other, key, "s"), bucket_begin(bucket), bucket_end(bucket)) ==
              (other == bucket));
      }
    }
  }
}

TEST_CASE("the entries of a key are sorted by subkey") {
  for (size_t i = 1; i < kEdgeCases.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      CHECK((entry_name(1, "k", kEdgeCases[i]) < entry_name(1, "k", kEdgeCases[j])) ==
            (kEdgeCases[i] < kEdgeCases[j]));
    }
  }
}

TEST_CASE("the key ranges of all tables and vnodes are disjoint") {
  const std::vector<PlacementId> placements = {{1, 0}, {1, 255}, {1, 256}, {3, 0xffff}, {255, 0}};
  const Table tables[] = {Table::kEntries,    Table::kDots,    Table::kEntryDots,
                          Table::kUnstripped, Table::kGcQueue, Table::kResults};
  for (const PlacementId id : placements) {
    for (const Table table : tables) {
      CHECK(table_begin(id, table).size() == kTablePrefixBytes);
      for (const PlacementId other : placements) {
        for (const Table other_table : tables) {
          const std::string key = table_begin(other, other_table) + "\xff\xff";
          CHECK(within(key, table_begin(id, table), table_end(id, table)) ==
                (id == other && table == other_table));
        }
      }
    }
  }
}

TEST_CASE("records of the meta family have distinct keys") {
  const PlacementId id{3, 0x1234};
  PlacementId parsed;
  REQUIRE(parse_vnode_key(vnode_state_key(id), &parsed));
  CHECK(parsed == id);
  CHECK(within(vnode_state_key({0, 0}), vnode_states_begin(), vnode_states_end()));
  CHECK(within(vnode_state_key({255, 0xffff}), vnode_states_begin(), vnode_states_end()));
  for (const std::string& other : {node_record_key(), configuration_record_key(),
                                   acceptor_record_key(), hlc_upper_bound_key(3)}) {
    CHECK_FALSE(within(other, vnode_states_begin(), vnode_states_end()));
    CHECK_FALSE(parse_vnode_key(other, &parsed));
  }
  CHECK_FALSE(parse_vnode_key(vnode_state_key(id) + "x", &parsed));
  CHECK(within(hlc_upper_bound_key(0), hlc_upper_bounds_begin(), hlc_upper_bounds_end()));
  CHECK(within(hlc_upper_bound_key(0xffff), hlc_upper_bounds_begin(), hlc_upper_bounds_end()));
  CHECK_FALSE(within(vnode_state_key(id), hlc_upper_bounds_begin(), hlc_upper_bounds_end()));
}

TEST_CASE("clock rows directly follow their vnode's state record") {
  const crdt::ReplicaId low{0, 0, 0};
  const crdt::ReplicaId high{UINT32_MAX, UINT64_MAX, UINT64_MAX};
  for (const PlacementId id : {PlacementId{1, 0}, PlacementId{1, 0xffff}, PlacementId{255, 7}}) {
    const std::string begin = vnode_state_key(id);
    for (const crdt::ReplicaId& replica : {low, high}) {
      const std::string row = clock_row_key(id, replica);
      CHECK(begin < row);
      CHECK(row < prefix_end(begin));
      PlacementId parsed;
      REQUIRE(parse_vnode_key(row, &parsed));
      CHECK(parsed == id);
      CHECK_FALSE(parse_vnode_key(row + "x", &parsed));
    }
    CHECK_FALSE(within(clock_row_key({2, 1}, low), begin, prefix_end(begin)));
  }
}

TEST_CASE("dot names round-trip and sort like dots") {
  const std::vector<crdt::Dot> dots = {{{1, 16, 1}, 1},         {{1, 16, 1}, 255},
                                       {{1, 16, 1}, 256},       {{1, 16, UINT64_MAX}, 1},
                                       {{1, 17, 0}, 1},         {{2, 0, 0}, 1},
                                       {{UINT32_MAX, 0, 0}, 1}, {{UINT32_MAX, 0, 0}, UINT64_MAX}};
  for (size_t i = 0; i < dots.size(); ++i) {
    const std::string name = dot_name(dots[i]);
    CHECK(name.size() == kDotNameBytes);
    crdt::Dot parsed;
    REQUIRE(parse_dot_name(name, &parsed));
    CHECK(parsed == dots[i]);
    CHECK_FALSE(parse_dot_name(name + "x", &parsed));
    CHECK_FALSE(parse_dot_name(name.substr(1), &parsed));
    if (i > 0) CHECK(dot_name(dots[i - 1]) < name);
  }
}

TEST_CASE("an entry's touched prefix covers its own dots and no others") {
  const std::string dot = dot_name({{1, 16, 1}, 1});
  for (const std::string& subkey : kEdgeCases) {
    const std::string prefix = entry_dots_prefix(1, "k", subkey);
    for (const std::string& other : kEdgeCases) {
      const std::string row = entry_dots_prefix(1, "k", other) + dot;
      CHECK(within(row, prefix, prefix_end(prefix)) == (other == subkey));
    }
  }
}

TEST_CASE("the index rows of a long subkey are short") {
  const std::string member(10'000, 'm');
  CHECK(entry_dots_prefix(1, "k", member).size() < 64);
  CHECK(entry_dots_prefix(1, "k", member + "a") != entry_dots_prefix(1, "k", member + "b"));
}

TEST_CASE("due names sort by time first") {
  CHECK(gc_queue_name(Hlc{255}, "z") < gc_queue_name(Hlc{256}, "a"));
  CHECK(gc_queue_name(Hlc{256}, "a") < gc_queue_name(Hlc{256}, "b"));
  CHECK(gc_queue_name(Hlc{1}, "entry").substr(kDueTimeBytes) == "entry");
}

}  // namespace record_keys_test
