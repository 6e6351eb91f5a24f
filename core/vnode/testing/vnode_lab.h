// A test harness for several vnodes of one partition. The test decides every step: when a batch
// becomes durable, which message arrives, is lost, doubled or late, which node restarts, and which
// one gets a new disk. Messages pass through the real encoder. The rules of the data plane and the
// counterexamples to simpler ones are tested here (core/vnode).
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

#include "core/cluster/configuration.h"
#include "core/storage/causal_token.h"
#include "core/vnode/testing/memory_disk.h"
#include "core/vnode/vnode.h"

namespace vordb::sim {

class VnodeLab {
 public:
  // Buckets of the lab's configuration.
  static constexpr BucketId kTtlRegister = 20;
  static constexpr BucketId kTtlSet = 21;
  static constexpr BucketId kTtlCounter = 22;
  static constexpr uint64_t kTtlMs = 60'000;

  struct Packet {
    NodeNumber from = 0;
    NodeNumber to = 0;
    std::string bytes;
  };

  // What a client was shown; null: the client does not say.
  using Seen = std::shared_ptr<const CausalToken>;

  static constexpr size_t kCacheBytes = 1 << 20;

  // `knobs` must outlive the lab.
  explicit VnodeLab(NodeNumber nodes, size_t cache_bytes = kCacheBytes,
                    const Knobs& knobs = kDefaultKnobs);
  ~VnodeLab();
  VnodeLab(const VnodeLab&) = delete;
  VnodeLab& operator=(const VnodeLab&) = delete;

  // ---- clients. A mutation returns its operation id; it is answered once durable.
  OpId put(NodeNumber node, const std::string& key, const std::string& value,
           BucketId bucket = kDefaultLww);
  OpId erase(NodeNumber node, const std::string& key, BucketId bucket, Seen seen = nullptr);
  OpId add(NodeNumber node, const std::string& key, std::vector<std::string> elements,
           BucketId bucket = kDefaultSet);
  OpId remove(NodeNumber node, const std::string& key, std::vector<std::string> elements,
              BucketId bucket = kDefaultSet, Seen seen = nullptr);
  OpId count(NodeNumber node, const std::string& key, int64_t by,
             BucketId bucket = kDefaultCounter);
  // Adds 1, unless that takes longer than `timeout_ms`.
  OpId count_within(NodeNumber node, const std::string& key, uint32_t timeout_ms);
  // Adds 1, unless this request token was given before.
  OpId count_once(NodeNumber node, const std::string& key, const std::string& token);
  // The timestamp of the operation's answer; 0: there is none, or it is an error.
  uint64_t acknowledged(OpId op) const;
  // The other owner `by` has told the coordinator that it holds the mutation.
  bool confirmed(OpId op, NodeNumber by) const { return confirmed_.contains({op, by}); }

  std::optional<std::string> value(NodeNumber node, const std::string& key,
                                   BucketId bucket = kDefaultLww);
  std::vector<std::string> members(NodeNumber node, const std::string& key,
                                   BucketId bucket = kDefaultSet);
  int64_t total(NodeNumber node, const std::string& key, BucketId bucket = kDefaultCounter);
  // The keys of a bucket; nullopt: the listing was refused.
  std::optional<std::vector<std::string>> keys(NodeNumber node, BucketId bucket = kDefaultLww);
  // The causal token that a reader of the key is given; null: the read was refused.
  Seen seen(NodeNumber node, const std::string& key, BucketId bucket);
  // The elements that are live here, whether or not the key's deadline has passed.
  std::vector<std::string> live_elements(NodeNumber node, const std::string& key, BucketId bucket);
  bool expired(NodeNumber node, const std::string& key, BucketId bucket);
  // A read that may have to wait for the disk; its answer is not looked at.
  OpId begin_read(NodeNumber node, const std::string& key, BucketId bucket);

  // ---- the disk
  // Ends the turn and makes everything durable.
  void settle(NodeNumber node);
  // Ends the turn; what it wrote stays pending.
  void flush(NodeNumber node);
  // Makes the oldest pending batch durable, if there is one.
  void make_one_durable(NodeNumber node);
  // Answers the waiting reads; those that follow from them may wait again.
  void answer_reads(NodeNumber node);
  // Passes one event of the disk to its vnode.
  void take(NodeNumber node, DiskEvent event);
  MemoryDisk& disk(NodeNumber node);
  // The process dies and starts again with the durable state.
  void restart(NodeNumber node);
  // The node starts on an empty disk, as another incarnation. It learns the configuration that
  // admits it, and so do all others if they are `told`.
  void wipe(NodeNumber node, bool told = true);
  // The disk is replaced by an earlier copy of it. The node receives nothing, announces what it
  // holds, learns that this is old, and gives it up (C23 and C24).
  void restore(NodeNumber node, const MemoryDisk::Records& copy);

  // ---- the configuration: each node learns its newest form by learn_configuration()
  BucketId create_bucket(BucketType type, uint64_t ttl_seconds = 0, uint8_t quorum = 1);
  void drop_bucket(BucketId bucket);
  void answer_tokens_at(NodeNumber node);  // from now on
  // From now on the node only hands over what it holds.
  void take_from_owners(NodeNumber node);
  void learn_configuration(NodeNumber node);
  bool knows_bucket(NodeNumber node, BucketId bucket);

  // ---- the network
  std::vector<Packet> packets;
  void deliver(size_t index);       // and take away
  void deliver_copy(size_t index);  // and keep: it will come again
  // Delivers until no message is left, and makes everything durable on the way.
  void deliver_all() { deliver_all_but_to(0); }
  void deliver_all_but_to(NodeNumber deaf);  // messages to that node are lost
  void lose_all() { packets.clear(); }
  void lose_to(NodeNumber node);
  void lose_data_to(NodeNumber node);  // all but announcements
  // Decides which messages arrive.
  using Wanted = std::function<bool(const Packet&, const pb::PeerMessage&)>;
  // The same, but messages that are not wanted are lost.
  void deliver_wanted(const Wanted& wanted);
  // All nodes announce themselves; only wanted messages arrive.
  void rounds(int rounds, const Wanted& wanted);
  // Loses all messages of the node but the newest `kept`.
  void lose_from(NodeNumber node, size_t kept);
  // Sends `to` what `from` has of a key, as a read repair: filled, and with its causal delta (D3).
  void repair(NodeNumber from, NodeNumber to, const std::string& key, BucketId bucket);

  // ---- time
  void advance(uint64_t ms);               // all clocks
  void skew(NodeNumber node, int64_t ms);  // the wall clock of one node, not its monotonic clock
  // Sets all clocks to one time, later than any clock or vnode has been.
  void align_clocks();
  void tick(NodeNumber node);
  void sweep(NodeNumber node);
  void pulse(NodeNumber node);
  void scrub(NodeNumber node);
  void sweep_all();  // at every node, and makes the result durable

  // Announces, delivers and commits until nothing changes any more.
  void quiesce(int rounds = 6);
  // The first difference between two owners' clocks or entries; empty: none.
  std::string difference();

  vnode::Vnode& vnode(NodeNumber node);
  size_t entries(NodeNumber node);
  size_t logged_dots(NodeNumber node);
  size_t entries_of(NodeNumber node, BucketId bucket);
  // The node durably knows that a later life has replaced this replica.
  bool knows_retired(NodeNumber node, const crdt::ReplicaId& replica);
  // Snapshots that this life of the vnode has received.
  uint64_t snapshots_received(NodeNumber node);
  const vnode::ScrubFigures& scrubbed(NodeNumber node);
  // Messages that the node refused because of their content.
  uint64_t violations(NodeNumber node);
  NodeOptions& options() { return options_; }  // of all nodes

 private:
  struct Node;
  Node& at(NodeNumber node);
  template <typename Step>
  void step(NodeNumber node, Step&& body);
  OpId mutate(NodeNumber node, KeyMutation mutation);
  struct Answer {
    std::shared_ptr<const KeyState> state;  // null: refused
    std::string context;
  };
  Answer read(NodeNumber node, const std::string& key, BucketId bucket);
  void take_answers(Node& node);
  void start(Node& node);
  size_t records(NodeNumber node, vnode::Table table);

  Configuration configuration_;  // the newest
  NodeOptions options_;
  const Knobs& knobs_;
  size_t cache_bytes_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::map<OpId, uint64_t> acknowledged_;
  std::set<std::pair<OpId, NodeNumber>> confirmed_;
  std::map<OpId, Answer> answers_;
  std::map<OpId, std::optional<std::vector<std::string>>> listings_;
  OpId next_op_ = 1;
  uint64_t latest_ms_ = 0;  // that any clock has shown
};

pb::PeerMessage parsed(const VnodeLab::Packet& packet);

}  // namespace vordb::sim
