// The layout of record keys. The key of a vnode's data record consists of the placement
// (a partition combined with a replication factor), a table byte, and a name within the table. An
// entry's name consists of the bucket ID, the length-prefixed key and the subkey. The entries of a
// key, the keys of a bucket within a vnode, and the records of a vnode therefore each form one
// contiguous range. Integers are big-endian.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/ids.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"
#include "core/env/batch.h"

namespace vordb::vnode {

// The tables of a vnode, each described as name -> value. A dot is a mutation ID. The dot log
// (kDots, indexed by kEntryDots and kPurges) holds the mutations that another owner may still lack.
enum class Table : char {
  kEntries = 'e',     // bucket, key, subkey -> Entry
  kDots = 'd',        // dot -> DotRecord
  kEntryDots = 't',   // bucket, key, subkey, dot -> empty: logged dots that touched an entry (D3)
  kPurges = 'p',      // bucket, key, dot -> empty: logged dots that removed expired data (D12)
  kUnstripped = 'x',  // bucket, key, subkey -> empty: entries with a stored causal context (D6)
  kGcQueue = 'g',     // time, bucket, key, subkey -> empty: garbage collection queue
  kResults = 'a',     // idempotency key -> StoredResult
};

// Keys of the records in the metadata column family.
std::string node_record_key();
std::string configuration_record_key();
std::string acceptor_record_key();
std::string corruption_record_key();
std::string start_history_key();  // the node's earlier starts, to detect cloned disks
std::string vnode_state_key(PlacementId id);
// The key of the record ("row") that holds one replica's part of a vnode clock. These records
// directly follow the vnode's state record.
std::string clock_row_key(PlacementId id, const crdt::ReplicaId& replica);
// Extracts the placement from a vnode state key or a clock row key. Returns false for other keys.
bool parse_vnode_key(std::string_view key, PlacementId* id);
std::string vnode_states_begin();
std::string vnode_states_end();
std::string hlc_upper_bound_key(uint16_t shard);
std::string hlc_upper_bounds_begin();
std::string hlc_upper_bounds_end();
std::string journal_key(uint16_t shard, uint64_t sequence);
bool parse_journal_key(std::string_view key, uint16_t* shard, uint64_t* sequence);
std::string journals_begin();
std::string journals_end();

// The column family of a vnode's tables. Family 0 holds metadata, and the partitions are spread
// over the others.
inline Family data_family(PlacementId id, uint16_t column_families) {
  return Family(1 + id.partition % column_families);
}

// The bounds of the half-open key range of one table of a vnode. table_begin() is also the prefix
// of its keys.
std::string table_begin(PlacementId id, Table table);
std::string table_end(PlacementId id, Table table);
// The key of the record `name` in a table.
std::string record_key(PlacementId id, Table table, std::string_view name);

// Returns the name of an entry: its record key without the placement and table.
std::string entry_name(BucketId bucket, std::string_view key, std::string_view subkey);
// A hash of an entry_name(), which is the same on all nodes.
uint64_t entry_name_hash(std::string_view name);
// The half-open ranges of the entry names of one key and of one bucket.
std::string key_begin(BucketId bucket, std::string_view key);
std::string key_end(BucketId bucket, std::string_view key);
std::string bucket_begin(BucketId bucket);
std::string bucket_end(BucketId bucket);

// Returns the smallest string greater than all strings that start with `prefix`, or an empty string
// if there is none.
std::string prefix_end(std::string prefix);

struct EntryName {
  BucketId bucket = 0;
  std::string_view key;
  std::string_view subkey;
};
// Returns false if `name` is malformed. `parsed` points into `name`.
bool parse_entry_name(std::string_view name, EntryName* parsed);

// Encodes a dot as its name in Table::kDots.
std::string dot_name(const crdt::Dot& dot);
bool parse_dot_name(std::string_view name, crdt::Dot* dot);
inline constexpr size_t kDotNameBytes = 4 + 8 + 8 + 8;

// Returns the common prefix of an entry's records in Table::kEntryDots. A dot_name() follows it.
std::string entry_dots_prefix(BucketId bucket, std::string_view key, std::string_view subkey);
// Returns the part of that prefix that follows key_begin().
std::string indexed_subkey(std::string_view subkey);

// Returns the name in Table::kGcQueue that schedules `entry`, an entry_name(), for `due_time`.
std::string gc_queue_name(Hlc due_time, std::string_view entry);
inline constexpr size_t kDueTimeBytes = 8;              // size of the time in a gc_queue_name()
inline constexpr size_t kTablePrefixBytes = 1 + 2 + 1;  // size of the placement and table

}  // namespace vordb::vnode
