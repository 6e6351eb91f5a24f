// A randomized test of three replicas (owners) of one partition. A history is a seeded sequence of
// mutations and faults, weighted by a profile, followed by a fault-free period. At the end, all
// owners must be byte-identical, all garbage must be collected, acknowledged writes must be present
// unless a disk was lost, and no value may appear that was never written.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/vnode/testing/vnode_harness.h"
#include "sim/histories/history_checker.h"
#include "sim/histories/peer_message_fuzzer.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

// One step of a history.
enum class HistoryAction : uint8_t {
  kMutate,
  kSettle,             // completes one owner's disk operations
  kFlush,              // submits a batch; may make one durable
  kNetworkStep,        // delivers, duplicates or drops a message
  kDropEntry,          // removes one CRDT entry, such as a set element, from an in-flight message
  kAdvance,            // advances time briefly and ticks one owner
  kAdvancePastTtl,     // advances time past the TTL
  kStepClock,          // steps one owner's clock by seconds
  kStepClockFar,       // steps one owner's clock by up to an hour
  kRestart,            // restarts one owner, which may lose pending batches
  kRepair,             // sends one key from one owner to another
  kSync,               // all owners synchronize and collect garbage
  kSyncWithSlowOwner,  // like kSync, but one owner misses messages or has a slow disk
  kSweep,              // one owner collects garbage (tombstones and expired data)
  kPurge,              // one owner removes expired keys once its writes are durable
  kPurgeAlone,         // like kPurge, repeatedly, while the other owners do not purge
  kSlowReads,          // makes one owner's disk reads asynchronous, or synchronous again
  kFailReads,          // makes one owner's next few disk reads fail
  kWipe,               // erases one disk, if both other owners are healthy
  kWipeTwo,            // erases two disks, if the third owner is healthy
  kCloneDisk,          // saves a copy of one owner's disk
  kRestoreDisk,        // replaces a disk with a saved copy
  kCreateBucket,
  kDropBucket,
  kApplyConfig,    // an owner receives the newest configuration
  kSaveMessage,    // saves a message for late delivery
  kDeliverSaved,   // delivers a saved message
  kDeliverFuzzed,  // delivers a fuzzed saved message from an obsolete replica ID
};

// The kind of key that a kMutate step changes.
enum class HistoryTarget : uint8_t {
  kRegister,         // never deleted
  kDeletedRegister,  // written and deleted
  kSet,              // each element is added once and may be removed
  kContendedSet,     // a few elements are added and removed repeatedly; the set may be deleted
  kCounter,          // never reset
  kResetCounter,
  kTtlRegister,
  kTtlSet,
  kRenewedSet,  // in a bucket with a TTL; each element is added once
  kTtlCounter,
  kTransientBucket,  // sets in buckets that are created and dropped
};

// The relative frequencies of the actions and targets in a history.
struct HistoryProfile {
  template <typename Item>
  using Weights = std::vector<std::pair<Item, uint32_t>>;

  const char* name = "";
  Weights<HistoryAction> actions;
  Weights<HistoryTarget> targets;

  template <typename Item>
  static Item pick(const Weights<Item>& weights, Chooser& chooser) {
    uint64_t sum = 0;
    for (const auto& [item, weight] : weights) sum += weight;
    uint64_t remainder = chooser.below(sum);
    size_t at = 0;
    for (; remainder >= weights[at].second; ++at) remainder -= weights[at].second;
    return weights[at].first;
  }

  bool has(HistoryAction action) const;
  bool loses_disks() const;
};

const std::vector<HistoryProfile>& history_profiles();

// Coverage counters of a history, which reveal a profile that exercises nothing.
struct HistoryStats {
  uint64_t additions = 0;
  uint64_t lost_packets = 0;
  uint64_t restarts = 0;
  uint64_t lost_disks = 0;
  uint64_t snapshots = 0;
  uint64_t dropped_buckets = 0;
  uint64_t late_messages = 0;    // saved messages that were delivered
  uint64_t fuzzed_messages = 0;  // late messages that were also fuzzed
  uint64_t renewals = 0;         // writes to expired sets
};

class VnodeHistory {
 public:
  VnodeHistory(const HistoryProfile& profile, uint64_t seed);
  ~VnodeHistory();

  // Runs `steps` steps, then further steps with the same faults but no mutations, so that pending
  // updates propagate under faults. Finally heals the cluster and checks it. Returns the first
  // violation, or an empty string.
  std::string run(uint32_t steps);

  const HistoryStats& stats() const { return stats_; }

 private:
  static constexpr NodeNumber kOwners = 3;
  static constexpr size_t kMaxDeliveries = 500;  // per all-to-all round
  static constexpr int64_t kHourMs = 3'600'000;

  // What the slow owner receives. Announcements report which mutations a peer has, but carry no
  // data.
  enum class ReceivedMessages : uint8_t { kNothing, kAnnouncements, kAll };
  struct SyncRound {
    NodeNumber slow_owner;
    ReceivedMessages received_messages;
    bool stall_writes = false;
    bool stall_reads = false;
  };

  NodeNumber any_node() { return NodeNumber(1 + chooser_.below(kOwners)); }
  bool is_healthy(NodeNumber node);
  bool are_others_healthy(NodeNumber node);

  // In the following methods, `at` is the owner on which the action runs.
  void step(bool allow_mutations);
  void perform(HistoryAction action, NodeNumber at);
  void advance_and_tick(NodeNumber at);
  void wipe_others(NodeNumber at);
  void restore_disk();
  void save_message();
  void network_step();
  void drop_entry();
  void wipe(NodeNumber node);
  void restart(NodeNumber node);
  void repair(NodeNumber from);
  void deliver_saved(bool should_fuzz);
  void create_bucket();
  void drop_bucket();

  void sync_with_slow_owner(NodeNumber slow_owner);
  void run_sync(const SyncRound& round);
  void rebuild_from(NodeNumber node, NodeNumber source);
  void announce();
  void purge_alone(NodeNumber at);

  // Client operations.
  void mutate(NodeNumber at);
  void change_transient_bucket(NodeNumber at);
  void put(NodeNumber at, const std::string& key, BucketId bucket);
  std::set<std::string> observed_puts(NodeNumber at);
  void add_new_element(NodeNumber at, const std::string& key, BucketId bucket);
  void change_contended_set(NodeNumber at, const std::string& key, BucketId bucket);
  void remove_observed(NodeNumber at, const std::string& key, BucketId bucket);
  void erase_collection(NodeNumber at, const std::string& key, BucketId bucket);
  void renew(NodeNumber at);
  void purge(NodeNumber at);
  void save_context(NodeNumber at, const std::string& key, BucketId bucket);

  // Healing and final checks.
  std::string heal();
  std::string remove_other_owners(NodeNumber at);
  std::string converge();
  void mutate_after_convergence();
  void deliver_all_saved();
  std::string check_final_state();
  std::string find_garbage(NodeNumber node);

  const HistoryProfile& profile_;
  Chooser chooser_;
  const std::shared_ptr<const Knobs> knobs_;
  VnodeHarness harness_;
  std::unique_ptr<PeerMessageFuzzer> fuzzer_;
  HistoryChecker checker_;
  HistoryStats stats_;
  std::vector<VnodeHarness::Packet> saved_packets_;
  struct DiskClone {
    NodeNumber node;
    MemoryDisk::Records records;
  };
  std::vector<DiskClone> clones_;
  // The causal context of an earlier read, for use in a later removal.
  struct SavedContext {
    std::string key;
    BucketId bucket;
    VnodeHarness::TokenPtr causal_context;
    uint64_t time;
  };
  std::vector<SavedContext> contexts_;
  // Per element: the register value that the client had observed when it added the element.
  std::map<std::string, std::string> observed_values_;
  // Per node: the expired kRenewedSet elements that the node's current process has removed.
  std::map<NodeNumber, std::set<std::string>> purged_elements_;
  std::vector<BucketId> buckets_;  // created and not dropped
  std::vector<BucketId> dropped_buckets_;
  uint64_t last_value_id_ = 0;
  uint32_t used_bits_ = 0;  // each increment of kResetCounter uses its own bit
  std::string error_;
};

// Runs one history. Returns an empty string on success; otherwise describes the violation in the
// shortest failing prefix.
std::string run_history(const HistoryProfile& profile, uint64_t seed, HistoryStats* stats);

inline constexpr uint32_t kHistorySteps = 250;

}  // namespace vordb::sim
