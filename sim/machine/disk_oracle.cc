#include "sim/machine/disk_oracle.h"

#include <algorithm>
#include <utility>

#include "core/base/big_endian.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/types/redis/data/key_view.h"
#include "core/types/redis/testing/redis_test_support.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"
#include "sim/machine/replica_reader.h"
#include "sim/machine/trace.h"

namespace vordb::sim {

namespace {

std::string label_of(uint32_t node, PlacementId id) {
  return "placement " + std::to_string(id.n) + "/" + std::to_string(id.partition) + " on node " +
         std::to_string(node);
}

// Parses the placement and table from the key of a record outside the meta family.
bool parse_prefix(std::string_view key, PlacementId* id, vnode::Table* table) {
  if (key.size() < vnode::kTablePrefixBytes) return false;
  id->n = uint8_t(key[0]);
  id->partition = uint16_t(uint8_t(key[1]) << 8 | uint8_t(key[2]));
  *table = vnode::Table(key[3]);
  return true;
}

// Returns the earliest time in the garbage collection queue, by the record key of the entry.
std::map<std::string, Hlc> earliest_queue_rows(const SimDiskImage& disk, Family family) {
  std::map<std::string, Hlc> rows;
  for (const SimRecordStore::RecordPtr& record : disk.records().family(family)) {
    PlacementId id;
    vnode::Table table;
    if (!parse_prefix(record->key, &id, &table) || table != vnode::Table::kGcQueue) continue;
    const std::string_view name = std::string_view(record->key).substr(vnode::kTablePrefixBytes);
    rows.try_emplace(
        vnode::record_key(id, vnode::Table::kEntries, name.substr(vnode::kDueTimeBytes)),
        Hlc{read_big_endian<uint64_t>(name)});
  }
  return rows;
}

}  // namespace

void DiskOracle::inspect(uint32_t node, const SimDiskImage& disk) {
  check_states(node, disk);
  check_entries(node, disk);
  check_redis_keys(node, disk);
}

void DiskOracle::reset_node(uint32_t node) {
  vnodes_.erase(vnodes_.lower_bound({node, {}}), vnodes_.lower_bound({node + 1, {}}));
}

void DiskOracle::on_configuration(uint32_t node, const Configuration& configuration) {
  for (auto at = vnodes_.lower_bound({node, {}}); at != vnodes_.end() && at->first.first == node;
       ++at) {
    VnodeSummary& vnode = at->second;
    if (configuration.epoch == 0) continue;
    const PlacementId id = at->first.second;
    const auto is_other = [&](NodeNumber owner) {
      return owner != vnode.member && configuration.is_member(owner);
    };
    bool has_other_owners = false;
    bool has_other_next_owners = false;
    for (SiteId site = 0; site < SiteId(configuration.sites.size()); ++site) {
      has_other_owners |= std::ranges::any_of(configuration.owners(id, site), is_other);
      has_other_next_owners |= std::ranges::any_of(configuration.next_owners(id, site), is_other);
    }
    const bool is_sole_owner = !has_other_owners && !has_other_next_owners;
    // A forced recovery and a join can both occur between two calls.
    vnode.has_preallocated |= !has_other_owners && has_other_next_owners;
    // The draining owners of a partition need not store this placement.
    vnode.has_preallocated |= is_sole_owner && !configuration.partition(id).draining_owners.empty();
    vnode.has_preallocated |= std::exchange(vnode.is_sole_owner, is_sole_owner) && !is_sole_owner;
  }
}

void DiskOracle::check_states(uint32_t node, const SimDiskImage& disk) {
  std::map<PlacementId, vnode::StoredVnode> found;
  for (const SimRecordStore::RecordPtr& record : disk.records().family(kMetaFamily)) {
    PlacementId id;
    if (!vnode::parse_vnode_key(record->key, &id)) continue;
    if (record->corruption != RecordCorruption::kNone) {
      // The simulator corrupted this record, so the clock cannot be read.
      found.erase(id);
      vnodes_[{node, id}].is_clock_stale = true;
      continue;
    }
    if (record->key == vnode::vnode_state_key(id)) found.emplace(id, vnode::StoredVnode{});
    const auto at = found.find(id);
    if (at == found.end()) continue;
    findings_.record_check(Property::kRecordsIntact, true);
    if (const absl::Status parsed = at->second.add_record(id, {record->key, record->value});
        !parsed.ok()) {
      findings_.record_violation(
          Property::kRecordsIntact,
          "corrupt stored state of " + label_of(node, id) + ": " + std::string(parsed.message()));
      found.erase(at);
    }
  }
  auto journaled = journaled_dots(disk);
  for (auto& [id, stored] : found) {
    if (!journaled) {
      vnodes_[{node, id}].is_clock_stale = true;
      continue;
    }
    stored.clock.join((*journaled)[id]);
    check_clock(node, id, std::move(stored));
  }
}

void DiskOracle::check_clock(uint32_t node, PlacementId id, vnode::StoredVnode stored) {
  VnodeSummary& before = vnodes_[{node, id}];
  VnodeSummary now{std::move(stored.clock), stored.record.self().node(),
                   stored.record.self().generation(), stored.record.synced(),
                   stored.record.dropped()};
  // A handoff erases the vnode. If it is created again, it starts with an empty clock and a new
  // generation.
  const bool recreated = now.is_dropped || before.is_dropped || now.member != before.member ||
                         (now.generation != before.generation && !now.is_synced);
  findings_.record_check(Property::kVnodeClockMonotonic, !recreated && !before.clock.empty());
  crdt::VnodeClock tolerated = now.clock;
  now.is_sole_owner = before.is_sole_owner;
  now.has_preallocated = before.has_preallocated && now.clock.covers(before.clock);
  for (const crdt::VnodeClock::Replica& replica : before.clock.replicas()) {
    if (before.has_preallocated && replica.id.node == now.member) tolerated.join(replica);
  }
  if (!recreated && !tolerated.covers(before.clock))
    findings_.record_violation(Property::kVnodeClockMonotonic,
                               "the vnode clock of " + label_of(node, id) + " shrank");
  before = std::move(now);
}

void DiskOracle::check_entries(uint32_t node, const SimDiskImage& disk) {
  for (Family family = kMetaFamily + 1; family < disk.records().family_count(); ++family) {
    for (const SimRecordStore::RecordPtr& record : disk.records().family(family)) {
      const std::string_view key = record->key;
      PlacementId id;
      vnode::Table table;
      if (record->corruption != RecordCorruption::kNone || !parse_prefix(key, &id, &table) ||
          table != vnode::Table::kEntries)
        continue;
      vnode::EntryName name;
      crdt::Entry entry;
      findings_.record_check(Property::kRecordsIntact, true);
      if (!vnode::parse_entry_name(key.substr(vnode::kTablePrefixBytes), &name) ||
          !decode_entry(key, record->value, &entry).ok()) {
        findings_.record_violation(Property::kRecordsIntact,
                                   "corrupt entry in " + label_of(node, id));
        continue;
      }
      if (crdt::is_derived(name.subkey)) continue;
      for (const crdt::LiveDot& live : entry.live)
        check_dot(live.dot, node, id, name.bucket, name.key);
    }
  }
}

void DiskOracle::check_redis_keys(uint32_t node, const SimDiskImage& disk) {
  for (Family family = kMetaFamily + 1; family < disk.records().family_count(); ++family) {
    // By the prefix of their record keys. Null if a record of the key is corrupt.
    std::map<std::string_view, std::optional<KeyState>> keys;
    const std::map<std::string, Hlc> queued = earliest_queue_rows(disk, family);
    for (const SimRecordStore::RecordPtr& record : disk.records().family(family)) {
      const std::string_view key = record->key;
      vnode::EntryName name;
      if (vnode::Table(key[vnode::kTablePrefixBytes - 1]) != vnode::Table::kEntries ||
          !vnode::parse_entry_name(key.substr(vnode::kTablePrefixBytes), &name) ||
          (name.subkey != crdt::kSummarySubkey && name.subkey < crdt::kStringSubkey))
        continue;
      auto& state = keys.try_emplace(key.substr(0, key.size() - name.subkey.size()), KeyState{})
                        .first->second;
      auto entry = std::make_shared<crdt::Entry>();
      if (state && damaged_keys_.contains(name.key))
        findings_.record_excuse(Property::kRedisSummaries);
      if (record->corruption != RecordCorruption::kNone || damaged_keys_.contains(name.key) ||
          !decode_entry(key, record->value, entry.get()).ok())
        state.reset();
      if (state) state->set(name.subkey, std::move(entry));
    }
    for (const auto& [prefix, state] : keys) {
      if (!state) continue;
      findings_.record_check(Property::kRedisSummaries, state->entries.size() > 1);
      std::string problem = describe_summary_mismatch(*state);
      PlacementId id;
      vnode::Table table;
      parse_prefix(prefix, &id, &table);
      const std::string name(prefix.substr(vnode::kTablePrefixBytes));
      if (const std::optional<Hlc> due = redis::KeyView(*state, 0).due_time(); due) {
        const auto row = queued.find(std::string(prefix) + std::string(crdt::kSummarySubkey));
        if (row == queued.end() || row->second > *due)
          problem = "it has garbage, but no timely row in the GC queue";
      }
      if (problem.empty()) continue;
      findings_.record_violation(Property::kRedisSummaries,
                                 "key " + name.substr(12 + redis::kKeyPrefixBytes) + " of " +
                                     label_of(node, id) + ": " + problem);
    }
  }
}

void DiskOracle::check_dot(const crdt::Dot& dot, uint32_t node, PlacementId placement,
                           BucketId bucket, std::string_view key) {
  const auto vnode = vnodes_.find({node, placement});
  const std::string text = "dot " + std::to_string(dot.replica.node) + ":" +
                           std::to_string(dot.replica.generation) + ":" +
                           std::to_string(dot.counter) + " of " + label_of(node, placement);
  // A dot from another replica may be in an entry before all of its entries have arrived, and thus
  // before it is in the clock. So may a dot of this member's earlier generations, which returns in
  // snapshot parts. Only dots issued in the current generation must be in the clock.
  const bool own = vnode != vnodes_.end() && vnode->second.member == dot.replica.node &&
                   vnode->second.generation == dot.replica.generation;
  if (vnode == vnodes_.end() ||
      (own && !vnode->second.is_clock_stale && !vnode->second.clock.contains(dot)))
    findings_.record_violation(Property::kVnodeClockMonotonic,
                               text + " is in a stored entry, but not in the vnode clock");
  const uint64_t key_hash = digest_of(key) ^ bucket * 0x9e3779b97f4a7c15u;
  const auto [known, is_new] = dot_keys_.try_emplace({placement, dot}, key_hash);
  findings_.record_check(Property::kDotsUnique, !is_new);
  if (known->second != key_hash)
    findings_.record_violation(Property::kDotsUnique, text + " belongs to two keys");
}

std::string DiskOracle::register_record_key(const SimDiskImage& disk, BucketId bucket,
                                            const std::string& key) {
  const std::string node_key = vnode::configuration_record_key();
  const SimRecord* stored = disk.records().find(kMetaFamily, node_key);
  pb::Configuration configuration;
  if (stored == nullptr || stored->corruption != RecordCorruption::kNone ||
      !decode_record(node_key, stored->value, &configuration).ok())
    return "";
  const absl::StatusOr<Configuration> parsed = from_pb(configuration);
  const Bucket* config = parsed.ok() ? parsed->bucket(bucket) : nullptr;
  if (config == nullptr) return "";
  const PlacementId id{config->config.replication_n,
                       cluster::partition_of(cluster::ring_hash(bucket, key), parsed->ring_size)};
  return vnode::table_begin(id, vnode::Table::kEntries) +
         vnode::entry_name(bucket, key, crdt::kRegisterSubkey);
}

DiskOracle::ValueStatus DiskOracle::find_value(const SimDiskImage& disk, BucketId bucket,
                                               const std::string& key, const std::string& value,
                                               uint64_t timestamp_ms) {
  const std::string record_key = register_record_key(disk, bucket, key);
  if (record_key.empty()) return ValueStatus::kUnreadable;
  const SimRecordStore& records = disk.records();
  for (Family family = kMetaFamily + 1; family < records.family_count(); ++family) {
    const SimRecord* record = records.find(family, record_key);
    if (record == nullptr) continue;
    crdt::Entry entry;
    if (record->corruption != RecordCorruption::kNone ||
        !decode_entry(record_key, record->value, &entry).ok())
      return ValueStatus::kUnreadable;
    for (const crdt::LiveDot& live : entry.live) {
      if (live.payload.value == value || live.payload.hlc.ms() >= timestamp_ms)
        return ValueStatus::kPresent;
    }
  }
  return ValueStatus::kAbsent;
}

void DiskOracle::check_durable(std::span<const SimDiskImage* const> disks, uint32_t min_replicas,
                               BucketId bucket, const std::string& key, const std::string& value,
                               uint64_t timestamp_ms) {
  uint32_t held = 0, unreadable = 0;
  for (const SimDiskImage* disk : disks) {
    const ValueStatus presence = find_value(*disk, bucket, key, value, timestamp_ms);
    held += presence == ValueStatus::kPresent;
    unreadable += presence == ValueStatus::kUnreadable;
  }
  if (unreadable == disks.size()) return;
  findings_.record_check(Property::kWriteDurability, true);
  if (held + unreadable >= min_replicas) return;
  findings_.record_violation(
      Property::kWriteDurability,
      "key " + key + " was acknowledged with W=" + std::to_string(min_replicas) +
          ", but the number of disks that store it is " + std::to_string(held));
}

}  // namespace vordb::sim
