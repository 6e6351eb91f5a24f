// A test harness for the replicas of one partition, with one vnode per node. The test controls when
// batches become durable, which messages are delivered, dropped, duplicated or delayed, and which
// nodes restart or lose their disk. Messages pass through the real encoder. It is used to test the
// replication rules and the counterexamples to simpler rules.
//
// A *vnode clock* is the set of dots that a vnode has merged, and an *announcement* reports it to
// the other owners, who then resend what is missing. A *causal token* lists the writes that a
// client has seen. HLC stands for hybrid logical clock.
// Rules such as D1 are in docs/internals/replication.md, and those such as C23 in membership.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/storage/causal_token.h"
#include "core/vnode/testing/memory_disk.h"
#include "core/vnode/vnode.h"

namespace vordb::sim {

class VnodeHarness {
 public:
  // Predefined buckets with a TTL of kTtlMs.
  static constexpr BucketId kTtlRegister = kFirstEpoch + 4;
  static constexpr BucketId kTtlSet = kTtlRegister + 1;
  static constexpr BucketId kTtlCounter = kTtlRegister + 2;
  static constexpr uint64_t kTtlMs = 60'000;

  struct Packet {
    NodeNumber from = 0;
    NodeNumber to = 0;
    std::string bytes;
  };

  // A causal token from an earlier read; null if the client sends none.
  using TokenPtr = std::shared_ptr<const CausalToken>;

  static constexpr size_t kCacheBytes = 1 << 20;

  // Nodes are numbered from 1 to `nodes`. `knobs` must outlive the harness.
  explicit VnodeHarness(NodeNumber nodes, size_t cache_bytes = kCacheBytes,
                        const Knobs& knobs = kDefaultKnobs);
  ~VnodeHarness();
  VnodeHarness(const VnodeHarness&) = delete;
  VnodeHarness& operator=(const VnodeHarness&) = delete;

  // ---- clients. A mutation returns its operation ID and is acknowledged once it is durable.
  OpId put(NodeNumber node, const std::string& key, const std::string& value,
           BucketId bucket = kDefaultLww);
  OpId erase(NodeNumber node, const std::string& key, BucketId bucket,
             TokenPtr causal_token = nullptr);
  OpId add(NodeNumber node, const std::string& key, std::vector<std::string> elements,
           BucketId bucket = kDefaultSet);
  OpId remove(NodeNumber node, const std::string& key, std::vector<std::string> elements,
              BucketId bucket = kDefaultSet, TokenPtr causal_token = nullptr);
  OpId increment(NodeNumber node, const std::string& key, int64_t amount,
                 BucketId bucket = kDefaultCounter);
  // Adds 1, unless the mutation waits longer than `timeout_ms`.
  OpId increment_with_timeout(NodeNumber node, const std::string& key, uint32_t timeout_ms);
  // Adds 1 with the idempotency key `token`.
  OpId increment_idempotent(NodeNumber node, const std::string& key, const std::string& token);
  // Like increment_idempotent(), but from the coordinator on node 2, which always uses the same
  // operation ID. Calls after the first are therefore resends.
  void resend_increment(NodeNumber node, const std::string& key, const std::string& token);
  // Runs Redis commands, given as for encode_inline_commands(), on `key`.
  OpId redis_write(NodeNumber node, BucketId bucket, std::string_view commands,
                   std::string_view key = "k");
  // Returns all durable entries of the Redis key "k".
  KeyState redis_entries(NodeNumber node, BucketId bucket);
  // The timestamp of the mutation's successful reply; 0 if it has not replied or has failed.
  uint64_t ack_timestamp(OpId op) const;
  KeyMutationReply last_mutation_reply;
  uint32_t mutation_timeout_ms = 0;  // of later mutations that have none of their own; 0: none
  size_t progress_reports = 0;       // the number of replies that only reported progress
  // Whether the replica on `node` has acknowledged the mutation to the coordinator.
  bool is_acked_by(OpId op, NodeNumber node) const { return replica_acks_.contains({op, node}); }

  std::optional<std::string> value(NodeNumber node, const std::string& key,
                                   BucketId bucket = kDefaultLww);
  std::vector<std::string> members(NodeNumber node, const std::string& key,
                                   BucketId bucket = kDefaultSet);
  int64_t counter_value(NodeNumber node, const std::string& key, BucketId bucket = kDefaultCounter);
  // The keys of a bucket; nullopt if the listing was rejected.
  std::optional<std::vector<std::string>> keys(NodeNumber node, BucketId bucket = kDefaultLww);
  // Starts a listing that may have to wait for the disk.
  OpId begin_listing(NodeNumber node, uint32_t limit, BucketId bucket = kDefaultLww);
  KeyListReply last_listing;
  // The causal token that a read of the key returns; null if the read was rejected.
  TokenPtr causal_token(NodeNumber node, const std::string& key, BucketId bucket);
  // The live elements on this node, regardless of whether the key has expired.
  std::vector<std::string> live_elements(NodeNumber node, const std::string& key, BucketId bucket);
  bool is_expired(NodeNumber node, const std::string& key, BucketId bucket);
  // Starts a read that may have to wait for the disk. Its result is ignored.
  OpId begin_read(NodeNumber node, const std::string& key, BucketId bucket);

  // Starts a push (read repair) of one entry from `from` to `to`, as a coordinator would request
  // it. The default entry is the expiration time of a set with a TTL.
  void begin_push(NodeNumber from, NodeNumber to, const std::string& key, BucketId bucket = kTtlSet,
                  const std::string& subkey = crdt::meta_subkey());

  // ---- disk
  // Ends the turn (event loop iteration), then completes reads and commits until the vnode is idle.
  void run_until_idle(NodeNumber node);
  // Ends the turn. The resulting batch stays pending.
  void flush(NodeNumber node);
  // Begins a new segment of the journal, erases the previous one, and flushes.
  void checkpoint(NodeNumber node);
  // Makes the oldest pending batch durable, if there is one.
  void make_one_durable(NodeNumber node);
  // Completes the pending reads. Follow-up reads may be left pending.
  void complete_reads(NodeNumber node);
  void deliver_disk_event(NodeNumber node, DiskEvent event);
  MemoryDisk& disk(NodeNumber node);
  // Crashes the process and restarts it from the durable state.
  void restart(NodeNumber node);
  // Restarts the node on an empty disk as a new incarnation. The node applies the configuration
  // that admits it, and so do all others if `notify_others` is set.
  void wipe(NodeNumber node, bool notify_others = true);
  // Restores the disk from a backup. The node announces (reports to its peers) the stale state
  // without receiving anything, and is then wiped, as if clone detection had found the stale disk
  // (C23, C24).
  void restore(NodeNumber node, const MemoryDisk::Records& backup);

  // ---- configuration. A change takes effect on a node only after apply_configuration().
  BucketId create_bucket(BucketType type, uint64_t ttl_seconds = 0, uint8_t quorum = 1);
  void drop_bucket(BucketId bucket);
  void set_idempotency_owner(NodeNumber node);  // the node that deduplicates retries (D17)
  // Removes the node from the owners, so that it only hands off its data.
  void start_draining(NodeNumber node);
  void restore_owner(NodeNumber node);  // reverts start_draining()
  void remove_member(NodeNumber node);  // without a handoff
  void apply_configuration(NodeNumber node);

  // ---- network
  std::vector<Packet> packets;
  void deliver(size_t index);       // delivers and removes the packet
  void deliver_copy(size_t index);  // delivers the packet and queues a duplicate
  // Delivers until no packet is left, calling run_until_idle() on the receiver after each one.
  void deliver_all() { deliver_all_except_to(0); }       // there is no node 0
  void deliver_all_except_to(NodeNumber isolated_node);  // drops packets to that node
  void drop_packets() { packets.clear(); }
  void drop_packets_to(NodeNumber node);
  void drop_data_to(NodeNumber node);  // keeps announcements
  // Returns true for the packets to deliver.
  using PacketFilter = std::function<bool(const Packet&, const pb::PeerMessage&)>;
  // Like deliver_all(), but drops the packets that `filter` rejects.
  void deliver_filtered(const PacketFilter& filter);
  // In each round, advances time by 1 s, makes all nodes announce, and calls deliver_filtered().
  void run_rounds(int rounds, const PacketFilter& filter);
  // Drops all packets from the node except the newest `keep_count`.
  void drop_packets_from(NodeNumber node, size_t keep_count);
  // Queues a read repair of a key from `from` to `to`, with the mutations that it depends on (D3).
  void repair(NodeNumber from, NodeNumber to, const std::string& key, BucketId bucket);

  // ---- time
  uint64_t now_ms(NodeNumber node);  // the later of the node's wall clock and HLC
  void advance_time(uint64_t ms);    // all clocks
  // Shifts one node's wall clock, but not its monotonic clock.
  void skew_wall_clock(NodeNumber node, int64_t ms);
  // Makes the node's CPU time advance by `us` whenever it is read.
  void set_cpu_step(NodeNumber node, uint64_t us);
  // Sets all wall clocks to the same time, no earlier than any past wall clock reading or HLC.
  void align_clocks();
  // Sets the peers that the failure detector of `node` reports as down.
  void suspect(NodeNumber node, std::vector<NodeNumber> peers);
  // Each calls the Vnode function of the same name.
  void tick(NodeNumber node);
  void sweep(NodeNumber node);
  void poll(NodeNumber node);
  void scrub(NodeNumber node, NodeNumber trusted_node = 0);
  void sweep_all();  // collects garbage on every node and commits the result

  // Runs `rounds` rounds of announcements, one second apart, and delivers and commits everything.
  void quiesce(int rounds = 6);
  // Describes the first difference between two owners' vnode clocks or entries; empty if none.
  std::string divergence();

  vnode::Vnode& vnode(NodeNumber node);
  size_t records(NodeNumber node, vnode::Table table);  // on disk
  size_t entry_count(NodeNumber node);
  size_t logged_dot_count(NodeNumber node);  // on disk and in memory
  size_t bucket_entry_count(NodeNumber node, BucketId bucket);
  // Whether the node has durably recorded a newer replica ID that supersedes `replica`.
  bool is_retired_at(NodeNumber node, const crdt::ReplicaId& replica);
  // The number of snapshots that the vnode has received since it last started.
  uint64_t snapshots_received(NodeNumber node);
  const vnode::ScrubStats& scrub_stats(NodeNumber node);
  // The number of peer messages that the node has rejected as invalid.
  uint64_t violations(NodeNumber node);
  NodeOptions& options() { return options_; }  // shared by all nodes

 private:
  struct Node;
  Node& at(NodeNumber node);
  template <typename Step>
  void step(NodeNumber number, Step&& body);
  OpId mutate(NodeNumber node, KeyMutation mutation);
  struct ReadResponse {
    std::shared_ptr<const KeyState> state;  // null if the read was rejected
    std::string context;
  };
  ReadResponse read(NodeNumber node, const std::string& key, BucketId bucket);
  void collect_replies(Node& node);
  void start(Node& node);

  Configuration configuration_;  // the latest; nodes may lag behind
  NodeOptions options_;
  const Knobs& knobs_;
  size_t cache_bytes_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::map<OpId, uint64_t> ack_timestamps_;
  std::set<std::pair<OpId, NodeNumber>> replica_acks_;
  std::map<OpId, ReadResponse> responses_;
  OpId next_op_ = 1;
  uint64_t latest_ms_ = 0;  // the highest wall time of any node
};

pb::PeerMessage parse_packet(const VnodeHarness::Packet& packet);

}  // namespace vordb::sim
