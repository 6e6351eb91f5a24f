#include "sim/world/convergence.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "core/storage/codec.h"
#include "core/storage/hlc_upper_bounds.h"
#include "core/storage/record_keys.h"
#include "core/types/redis/testing/redis_test_support.h"
#include "sim/machine/replica_reader.h"

namespace vordb::sim {

namespace {

std::string label_of(PlacementId id) {
  return "placement " + std::to_string(id.n) + "/" + std::to_string(id.partition);
}

std::string label_of(const SimNode& node) { return "n" + std::to_string(node.number()); }

std::string text_of(const crdt::VnodeClock& clock) {
  std::string text;
  for (const crdt::VnodeClock::Replica& replica : clock.replicas()) {
    text += (text.empty() ? "" : " ") + std::to_string(replica.id.node) + "." +
            std::to_string(replica.id.incarnation) + "." +
            std::to_string(replica.id.generation >> 16) + ":" + std::to_string(replica.base);
    for (const auto& [first, last] : replica.ranges)
      text += "+" + std::to_string(first) + (first == last ? "" : ".." + std::to_string(last));
  }
  return text.empty() ? "(empty)" : text;
}

struct EntryRecord {
  std::string_view key;
  std::string_view value;
  bool operator==(const EntryRecord& other) const {
    return key == other.key && are_replicas_equal(key, value, other.value);
  }
};
using Entries = std::vector<EntryRecord>;

// Views into the disk's records.
Entries entries_of(const SimDiskImage& disk, PlacementId id, const Configuration& configuration,
                   const std::set<StoredKey>& excused) {
  Entries entries;
  for (const SimRecord* record : stored_entries(disk.records(), id)) {
    if (excused.empty() ||
        !excused.contains(key_of_entry(configuration, record->key).value_or(StoredKey{})))
      entries.push_back({record->key, record->value});
  }
  return entries;
}

// Describes the first entry that differs or is missing on one side.
std::string first_difference(const Entries& one, const Entries& other) {
  size_t at = 0;
  while (at < one.size() && at < other.size() && one[at] == other[at]) ++at;
  const bool first = at < one.size() && (at == other.size() || one[at].key <= other[at].key);
  const auto& [key, value] = first ? one[at] : other[at];
  vnode::EntryName name;
  if (!vnode::parse_entry_name(key.substr(vnode::kTablePrefixBytes), &name))
    return "an entry has a malformed key";
  const bool both = at < one.size() && at < other.size() && one[at].key == other[at].key;
  return "bucket " + std::to_string(name.bucket) + " key " + std::string(name.key) + " (" +
         std::to_string(name.subkey.size()) + "-byte subkey) " +
         (both    ? "differs"
          : first ? "is missing on the second node"
                  : "is missing on the first node") +
         " (" + std::to_string(one.size()) + " and " + std::to_string(other.size()) + " entries)";
}

}  // namespace

std::string why_not_settled(const std::vector<const SimNode*>& nodes) {
  std::shared_ptr<const Configuration> first;
  for (const SimNode* node : nodes) {
    if (!node->is_up()) return label_of(*node) + " is down";
    for (size_t shard = 0; shard < node->shards().size(); ++shard) {
      const auto configuration = node->shards()[shard].configuration();
      const std::string label = label_of(*node) + " shard " + std::to_string(shard);
      if (configuration->epoch == 0) return label + " has not joined a cluster";
      if (node->shards()[shard].service() != ServiceLevel::kNormal)
        return label + " is not fully serving yet";
      if (!first) first = configuration;
      if (configuration->cluster_hash() != first->cluster_hash())
        return label + " is in a different cluster from " + label_of(*nodes[0]);
      if (configuration->epoch != first->epoch)
        return label + " is at epoch " + std::to_string(configuration->epoch) + ", " +
               label_of(*nodes[0]) + " at " + std::to_string(first->epoch);
    }
  }
  if (!first) return "no node is in service";
  size_t members = 0;
  for (const Member& member : first->members) {
    if (member.status == MemberStatus::kRemoved) continue;
    ++members;
    const std::string label = member.node_id + " (" + std::to_string(member.node) + ")";
    if (member.status != MemberStatus::kUp) return label + " is " + to_string(member.status);
    const auto node = std::find_if(nodes.begin(), nodes.end(), [&](const SimNode* one) {
      return one->options().node_id == member.node_id;
    });
    if (node == nodes.end()) return label + " is a member, but its machine is out of service";
    if ((*node)->options().address != member.address)
      return label + " listens at " + (*node)->options().address + ", not at " + member.address;
    if ((*node)->options().features != member.features)
      return label + " supports different features than its member entry lists";
  }
  if (members != nodes.size())
    return "member count " + std::to_string(members) + " differs from node count " +
           std::to_string(nodes.size());
  if (!features_to_enable(*first).empty()) return "a feature is not enabled yet";
  for (size_t p = 0; p < first->partitions.size(); ++p) {
    const Partition& partition = first->partitions[p];
    if (partition.is_moving()) return "partition " + std::to_string(p) + " is moving";
    if (!partition.draining_owners.empty())
      return "partition " + std::to_string(p) + " is draining from node " +
             std::to_string(partition.draining_owners[0]);
  }
  return "";
}

std::string why_not_connected(const std::vector<const SimNode*>& nodes) {
  for (const SimNode* node : nodes) {
    for (const Shard& shard : node->shards()) {
      const std::vector<NodeNumber> suspected = shard.stats(0).suspected_members;
      if (!suspected.empty())
        return label_of(*node) + " suspects member " + std::to_string(suspected[0]);
    }
  }
  return "";
}

std::string why_not_converged(const std::vector<const SimNode*>& nodes,
                              const Configuration& configuration,
                              const std::set<StoredKey>& excused) {
  std::map<std::string, const SimNode*> by_name;
  std::map<uint32_t, std::map<PlacementId, crdt::VnodeClock>> clocks;
  for (const SimNode* node : nodes) {
    by_name[node->options().node_id] = node;
    clocks[node->number()] = stored_clocks(node->disk());
  }
  for (uint8_t n = 1; n <= kMaxReplication; ++n) {
    if (configuration.replication_since[n - 1] == 0) continue;
    for (size_t p = 0; p < configuration.partitions.size(); ++p) {
      const PlacementId id{n, uint16_t(p)};
      std::map<const SimNode*, bool> owns;
      std::vector<NodeNumber> owners;
      for (SiteId site = 0; site < SiteId(configuration.sites.size()); ++site) {
        for (const NodeNumber owner : configuration.owners(id, site)) owners.push_back(owner);
      }
      for (const NodeNumber owner : owners) {
        const Member* member = configuration.member(owner);
        if (member == nullptr || !by_name.contains(member->node_id))
          return label_of(id) + " is owned by node " + std::to_string(owner) +
                 ", which is out of service";
        owns[by_name[member->node_id]] = true;
      }
      const SimNode* first = nullptr;
      for (const SimNode* node : nodes) {
        const Entries entries = entries_of(node->disk(), id, configuration, excused);
        if (!owns.contains(node)) {
          if (entries.empty()) continue;
          return label_of(id) + ": " + label_of(*node) + " is not an owner but holds " +
                 std::to_string(entries.size()) + " entries";
        }
        if (first == nullptr) {
          first = node;
          continue;
        }
        const crdt::VnodeClock& clock = clocks[node->number()][id];
        const crdt::VnodeClock& theirs = clocks[first->number()][id];
        const std::string between =
            label_of(id) + ": " + label_of(*first) + " and " + label_of(*node);
        if (clock != theirs)
          return between + " have different vnode clocks: " + text_of(theirs) + " and " +
                 text_of(clock);
        const Entries others = entries_of(first->disk(), id, configuration, excused);
        if (entries != others) return between + ": " + first_difference(others, entries);
      }
    }
  }
  return "";
}

uint64_t max_hlc_upper_bound_ms(const SimDiskImage& disk) {
  const SimRecordStore::RecordSet& records = disk.records().family(kMetaFamily);
  Hlc highest;
  for (auto at = records.lower_bound(vnode::hlc_upper_bounds_begin());
       at != records.end() && (*at)->key < vnode::hlc_upper_bounds_end(); ++at) {
    // Skip corrupt records.
    if ((*at)->corruption == RecordCorruption::kNone)
      (void)vnode::decode_hlc_upper_bounds({{(*at)->key, (*at)->value}}, &highest);
  }
  return highest.ms();
}

}  // namespace vordb::sim
