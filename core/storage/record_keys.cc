#include "core/storage/record_keys.h"

#include "core/base/big_endian.h"
#include "core/base/fingerprint.h"
#include "core/crdt/replica_key.h"

namespace vordb::vnode {

namespace {

constexpr char kStatePrefix = 's';
constexpr size_t kStateBytes = 1 + 1 + 2;
constexpr char kHlcUpperBoundPrefix = 'h';
constexpr char kJournalPrefix = 'j';

std::string state_prefix() { return std::string(1, kStatePrefix); }

void append_placement(std::string& out, PlacementId id) {
  append_big_endian(out, id.n);
  append_big_endian(out, id.partition);
}

}  // namespace

std::string node_record_key() { return "n"; }
std::string configuration_record_key() { return "c"; }
std::string acceptor_record_key() { return "a"; }
std::string corruption_record_key() { return "d"; }
std::string start_history_key() { return "l"; }

std::string vnode_state_key(PlacementId id) {
  std::string key = state_prefix();
  append_placement(key, id);
  return key;
}

std::string clock_row_key(PlacementId id, const crdt::ReplicaId& replica) {
  std::string key = vnode_state_key(id);
  append_replica(key, replica);
  return key;
}

bool parse_vnode_key(std::string_view key, PlacementId* id) {
  const bool valid_size =
      key.size() == kStateBytes || key.size() == kStateBytes + crdt::kReplicaKeyBytes;
  if (!valid_size || key[0] != kStatePrefix) return false;
  id->n = uint8_t(key[1]);
  id->partition = read_big_endian<uint16_t>(key.substr(2));
  return true;
}

std::string vnode_states_begin() { return state_prefix(); }
std::string vnode_states_end() { return prefix_end(state_prefix()); }

std::string hlc_upper_bounds_begin() { return std::string(1, kHlcUpperBoundPrefix); }
std::string hlc_upper_bounds_end() { return prefix_end(hlc_upper_bounds_begin()); }
std::string hlc_upper_bound_key(uint16_t shard) {
  std::string key = hlc_upper_bounds_begin();
  append_big_endian(key, shard);
  return key;
}

std::string journals_begin() { return std::string(1, kJournalPrefix); }
std::string journals_end() { return prefix_end(journals_begin()); }
std::string journal_key(uint16_t shard, uint64_t sequence) {
  std::string key = journals_begin();
  append_big_endian(key, shard);
  append_big_endian(key, sequence);
  return key;
}

bool parse_journal_key(std::string_view key, uint16_t* shard, uint64_t* sequence) {
  if (key.size() != 1 + sizeof *shard + sizeof *sequence || key[0] != kJournalPrefix) return false;
  *shard = read_big_endian<uint16_t>(key.substr(1));
  *sequence = read_big_endian<uint64_t>(key.substr(1 + sizeof *shard));
  return true;
}

std::string table_begin(PlacementId id, Table table) {
  std::string key;
  key.reserve(64);
  append_placement(key, id);
  key.push_back(char(table));
  return key;
}

std::string table_end(PlacementId id, Table table) { return prefix_end(table_begin(id, table)); }

std::string record_key(PlacementId id, Table table, std::string_view name) {
  std::string key = table_begin(id, table);
  key.append(name);
  return key;
}

std::string entry_name(BucketId bucket, std::string_view key, std::string_view subkey) {
  std::string name = key_begin(bucket, key);
  name.append(subkey);
  return name;
}

uint64_t entry_name_hash(std::string_view name) {
  Fingerprint fingerprint;
  fingerprint.add(name);
  return fingerprint.digest().first;
}

std::string key_begin(BucketId bucket, std::string_view key) {
  std::string name;
  name.reserve(8 + 4 + key.size() + 24);
  append_big_endian(name, bucket);
  append_big_endian(name, uint32_t(key.size()));
  name.append(key);
  return name;
}

std::string key_end(BucketId bucket, std::string_view key) {
  return prefix_end(key_begin(bucket, key));
}

std::string bucket_begin(BucketId bucket) {
  std::string name;
  append_big_endian(name, bucket);
  return name;
}

std::string bucket_end(BucketId bucket) { return prefix_end(bucket_begin(bucket)); }

std::string prefix_end(std::string prefix) {
  while (!prefix.empty() && uint8_t(prefix.back()) == 0xff) prefix.pop_back();
  if (!prefix.empty()) prefix.back() = char(uint8_t(prefix.back()) + 1);
  return prefix;
}

bool parse_entry_name(std::string_view name, EntryName* parsed) {
  if (name.size() < 12) return false;
  parsed->bucket = read_big_endian<uint64_t>(name);
  const size_t key_bytes = read_big_endian<uint32_t>(name.substr(8));
  if (name.size() - 12 < key_bytes) return false;
  parsed->key = name.substr(12, key_bytes);
  parsed->subkey = name.substr(12 + key_bytes);
  return true;
}

std::string dot_name(const crdt::Dot& dot) {
  std::string name;
  name.reserve(kDotNameBytes);
  append_replica(name, dot.replica);
  append_big_endian(name, dot.counter);
  return name;
}

bool parse_dot_name(std::string_view name, crdt::Dot* dot) {
  if (name.size() != kDotNameBytes) return false;
  dot->replica = crdt::read_replica(name);
  dot->counter = read_big_endian<uint64_t>(name.substr(crdt::kReplicaKeyBytes));
  return true;
}

// A long subkey is hashed, because deleting a row takes as much space as its name. A collision only
// adds other mutations of the key to a repair.
std::string indexed_subkey(std::string_view subkey) {
  constexpr size_t kMaxLiteralBytes = 32;
  std::string name;
  append_big_endian(name, uint32_t(subkey.size()));
  if (subkey.size() <= kMaxLiteralBytes) return name.append(subkey);
  Fingerprint hash;
  hash.add(subkey);
  append_big_endian(name, hash.digest().first);
  append_big_endian(name, hash.digest().second);
  return name;
}

std::string entry_dots_prefix(BucketId bucket, std::string_view key, std::string_view subkey) {
  return key_begin(bucket, key) + indexed_subkey(subkey);
}

std::string gc_queue_name(Hlc due_time, std::string_view entry) {
  std::string name;
  name.reserve(kDueTimeBytes + entry.size());
  append_big_endian(name, due_time.word);
  name.append(entry);
  return name;
}

}  // namespace vordb::vnode
