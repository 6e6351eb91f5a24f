#include "sim/scenario/fault_budget.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "sim/machine/replica_reader.h"

namespace vordb::sim {

namespace {

// One disk's replica of a placement.
struct StoredReplica {
  crdt::VnodeClock clock;
  std::map<std::string_view, crdt::Entry> entries;  // by name, without derived entries
  std::set<std::string_view> unreadable;

  StoredReplica(const SimDiskImage& disk, PlacementId id, crdt::VnodeClock stored)
      : clock(std::move(stored)) {
    for (const SimRecord* record : stored_entries(disk.records(), id)) {
      const std::string_view name = std::string_view(record->key).substr(vnode::kTablePrefixBytes);
      vnode::EntryName parsed;
      crdt::Entry entry;
      if (!vnode::parse_entry_name(name, &parsed) || crdt::is_derived(parsed.subkey)) continue;
      if (record->corruption == RecordCorruption::kNone &&
          decode_entry(record->key, record->value, &entry).ok()) {
        entries.emplace(name, std::move(entry));
      } else {
        unreadable.insert(name);
      }
    }
  }

  const crdt::Entry& entry(std::string_view name) const {
    static const crdt::Entry kAbsent;
    const auto found = entries.find(name);
    return found == entries.end() ? kAbsent : found->second;
  }
  // The entries of a snapshot arrive before its clock.
  bool is_partial_copy() const {
    return std::ranges::any_of(entries, [&](const auto& row) {
      return !row.second.live.empty() && !clock.contains(row.second.live.back().dot);
    });
  }
  bool has_seen(std::string_view name, const crdt::Dot& dot) const {
    return clock.contains(dot) || entry(name).context.covers(dot) || entry(name).find(dot);
  }
  bool has_removed(std::string_view name, const crdt::Dot& dot) const {
    return has_seen(name, dot) && !entry(name).find(dot) && !unreadable.contains(name);
  }
};

// Returns the names of the entries in which `lost` is ahead of all others.
std::set<std::string_view> find_lost_entries(const StoredReplica& lost,
                                             const std::vector<StoredReplica>& others) {
  const auto none_of_others = [&](const auto& predicate) {
    return std::none_of(others.begin(), others.end(), predicate);
  };
  std::set<std::string_view> names = lost.unreadable;
  for (const auto& row : lost.entries) {
    const std::string_view name = row.first;
    for (const crdt::LiveDot& live : row.second.live) {
      if (none_of_others([&](const auto& other) { return other.has_seen(name, live.dot); }))
        names.insert(name);
    }
    const crdt::Baseline& reset = row.second.baseline;
    if (reset != crdt::Baseline{} &&
        none_of_others([&](const auto& other) { return other.entry(name).baseline == reset; }))
      names.insert(name);
  }
  for (const StoredReplica& holder : others) {
    for (const auto& row : holder.entries) {
      const std::string_view name = row.first;
      for (const crdt::LiveDot& live : row.second.live) {
        if (lost.has_removed(name, live.dot) &&
            none_of_others([&](const auto& other) { return other.has_removed(name, live.dot); }))
          names.insert(name);
      }
    }
  }
  return names;
}

}  // namespace

Guarantees owed_guarantees(const Scenario& scenario, const FaultHistory& history, uint32_t sites) {
  Guarantees owed;
  // A site that has shrunk has fewer copies of a write than its quorum.
  owed.min_durable_quorum =
      history.lost_disks >= scenario.nodes.min_serving || history.has_stale_member
          ? UINT32_MAX
          : history.lost_disks + 1;
  owed.has_unique_members = !history.has_stale_member;
  owed.keeps_configuration = !history.has_stale_member && !history.has_forced_recovery;
  owed.has_equal_replicas = !history.has_stale_member && !history.has_damaged_record;
  if (history.max_clock_error_ms == history.min_clock_error_ms) return owed;
  // A wrong clock that is outvoted only shifts the median (C33).
  const uint64_t drift_ms = scenario.node.max_clock_drift_ms;
  owed.max_clock_lead_ms = owed.max_clock_lag_ms = 100 + drift_ms / 50;
  if (history.sites_with_wrong_time == 0) return owed;
  owed.max_clock_lag_ms += uint64_t(-history.min_clock_error_ms);
  // The tolerance (C35, S12) applies to a node's stored upper bound, which is up to 2 s ahead.
  owed.max_clock_lead_ms += 2 * drift_ms + 1000 + 2000;
  if ((history.sites_with_wrong_time & sites) != 0)
    owed.max_clock_lead_ms += uint64_t(history.max_clock_error_ms);
  return owed;
}

std::optional<StoredKey> key_of_entry(const Configuration& configuration,
                                      std::string_view record_key) {
  vnode::EntryName name;
  if (!vnode::parse_entry_name(record_key.substr(vnode::kTablePrefixBytes), &name))
    return std::nullopt;
  const Bucket* bucket = configuration.bucket(name.bucket);
  if (!bucket) return std::nullopt;
  return StoredKey{bucket->config.name, std::string(name.key)};
}

std::vector<StoredKey> find_lost_keys(const SimDiskImage& lost, const Configuration& configuration,
                                      std::span<const SimDiskImage* const> survivors) {
  std::vector<std::map<PlacementId, crdt::VnodeClock>> clocks;
  for (const SimDiskImage* disk : survivors) clocks.push_back(stored_clocks(*disk));
  std::set<StoredKey> keys;
  const auto add = [&](BucketId id, std::string_view key) {
    if (const Bucket* bucket = configuration.bucket(id))
      keys.insert({bucket->config.name, std::string(key)});
  };
  for (const auto& [id, clock] : stored_clocks(lost)) {
    const StoredReplica replica(lost, id, clock);
    const auto covers_replica = [&replica, id = id](const auto& stored) {
      return stored.contains(id) && stored.at(id).covers(replica.clock);
    };
    if (!replica.is_partial_copy() && std::ranges::any_of(clocks, covers_replica)) continue;
    std::vector<StoredReplica> others;
    for (size_t i = 0; i < survivors.size(); ++i) {
      if (clocks[i].contains(id)) others.emplace_back(*survivors[i], id, clocks[i].at(id));
    }
    for (const std::string_view entry : find_lost_entries(replica, others)) {
      vnode::EntryName name;
      vnode::parse_entry_name(entry, &name);
      add(name.bucket, name.key);
    }
    // A write and its removal leave no entry, but the write may still be in flight to a survivor.
    std::map<std::pair<BucketId, std::string>, int> lost_dots;
    for (const auto& row : logged_keys(lost, id)) {
      const auto has_dot = [&](const auto& other) { return other.clock.contains(row.first); };
      if (std::ranges::none_of(others, has_dot) && ++lost_dots[row.second] == 2)
        add(row.second.first, row.second.second);
    }
  }
  return {keys.begin(), keys.end()};
}

}  // namespace vordb::sim
