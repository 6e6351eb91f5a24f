// The membership actor, one per node. It proposes configuration changes, persists the chosen
// configurations and distributes them to the shards. It also exchanges heartbeats with the other
// members, joins and leaves clusters, and completes partition moves.
//
// The protocol logic is in state machines that return effects; the actor performs the I/O. Its
// implementation is split by subject:
//
// - core/cluster/membership.cc: configuration changes (Paxos, ChangeQueue)
// - core/cluster/peers.cc: messages and health (FailureDetector, ClockMonitor)
// - core/cluster/calls.cc: handshakes (AddressProber, StartTracker, CloneDetector)
// - core/cluster/join.cc: joining and admission (JoinAttempt)
// - core/cluster/found.cc: creating a cluster (Bootstrap)
// - core/cluster/progress.cc: periodic maintenance (MoveTracker, Rebuild)
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/api/delivery.h"
#include "core/api/messages.h"
#include "core/api/node_options.h"
#include "core/api/receiver_state.h"
#include "core/api/service.h"
#include "core/base/fields.h"
#include "core/cluster/chain.h"
#include "core/cluster/change_queue.h"
#include "core/cluster/configuration.h"
#include "core/cluster/contacts.h"
#include "core/cluster/disk_life.h"
#include "core/cluster/founding.h"
#include "core/cluster/healing.h"
#include "core/cluster/health/clock_monitor.h"
#include "core/cluster/heartbeats.h"
#include "core/cluster/join_attempt.h"
#include "core/cluster/lives.h"
#include "core/cluster/move_tracker.h"
#include "core/cluster/operations.h"
#include "core/cluster/recognition.h"
#include "core/env/env.h"

namespace vordb {
struct StartState;
}  // namespace vordb

namespace vordb::cluster {

struct Turn {
  Env& env;
  std::vector<Envelope>& outbox;
};

// A message from another node, with its addressing.
struct Letter {
  Delivery by;
  const pb::PeerMessage& message;
};

class Membership {
 public:
  Membership(const StartState& start, const NodeOptions& options);

  // Called once at startup. Sends the first heartbeats and handshakes.
  void greet(Turn& turn);
  void step(BucketChange change, Turn& turn);
  void step(ConfigurationInUse in_use, Turn& turn);
  void step(ShardReport report, Turn& turn);
  void step(ClusterChange change, Turn& turn);
  void step(const Letter& letter, Turn& turn);
  // Classifies the actor's state as the receiver of this message.
  ReceiverState state_for(const Letter& letter) const;
  void step(const DiskEvent& event, Turn& turn);
  // Records that the node has received a message of any kind from a member that uses `epoch`.
  void heard(const Delivery& by, NodeNumber from, uint64_t epoch, Turn& turn);
  void tick(Turn& turn);
  // The local wall clock minus each other member's, in ms, as of that member's last report.
  std::vector<std::pair<NodeNumber, int64_t>> clock_leads() const;
  // The highest epoch that another member has reported; 0: none.
  uint64_t epoch_of(NodeNumber node) const { return heartbeats_.epoch_of(node); }

  // The members that must still accept this start before the node serves.
  const std::vector<NodeNumber>& awaited() const { return recognition_.awaited(); }

  // Explains why a join has not completed; empty if the node is not joining.
  std::string why_joining() const { return join_ ? join_->obstacle() : ""; }

  // Whether the node has corrupt data and is leaving in order to rejoin empty.
  bool heals() const { return healing_.is_damaged(); }

  // Whether no commit is in flight and no client is waiting for a bucket change.
  bool idle() const;

  // Asserts the local invariants. Called after every step.
  void check() const;

 private:
  // One message of a handshake (pb::Handshake) that is yet to be sent.
  struct NextCall {
    std::string address;
    NodeNumber to = 0;  // the member expected at the address; 0: unknown
    uint32_t step = 1;
    uint64_t answers = 0;
    VORDB_FIELDS(NextCall, address, to, step, answers)
  };
  // A commit in flight, and the actions to take once it is durable.
  struct Pending {
    enum class Kind : uint8_t {
      kNote,
      kVotes,
      kInstall,
      kRebirth,
      kFounding,
      kFounded,
      kLives,
      kServes
    };
    Kind kind = Kind::kNote;
    std::vector<ClusterLetter> answers = {};      // to be sent
    NodeNumber node = 0;                          // the member number that this node assumes
    bool chosen_here = false;                     // the other members must be notified
    std::optional<NextCall> call = std::nullopt;  // to be sent
    OpId op = 0;
    VORDB_FIELDS(Pending, kind, answers, node, chosen_here, call, op)
  };

  // ---- Configuration changes
  void enqueue(ChainOperation operation, Requester requester, Turn& turn);
  void enqueue_own(ChainOperation operation, Turn& turn);
  void pump(Turn& turn);
  void perform(ChangeEffects effects, Turn& turn);
  void answer(const Requester& to, std::optional<ClientError> error, Turn& turn);
  void perform(ChainEffects effects, Turn& turn);
  void deliver_to_self(Turn& turn);
  void install(std::shared_ptr<const Configuration> chosen, bool chosen_here, Turn& turn);
  bool lacks_features(const Configuration& chosen, Turn& turn);
  void tell_removal(Turn& turn);
  void installed(bool chosen_here, Turn& turn);
  void force(const ClusterChange& change, Turn& turn);
  void tell_shards(const Message& message, Turn& turn);
  void reply_operator(uint64_t request, std::optional<ClientError> error, Turn& turn);
  void store(Batch batch, Pending then, Turn& turn);
  const Member* self() const { return current_->member(self_); }
  bool has_status(MemberStatus status) const { return self() && self()->status == status; }
  void change_service(Service service, Turn& turn);
  // Whether the node is trying to join or rejoin a cluster and has not been admitted yet.
  bool joins() const { return join_ && !join_->is_confirming(); }
  bool takes_part() const { return current_->epoch != 0 && current_->is_member(self_); }

  // ---- Messages and health
  ReceiverState receiver_state() const;
  void send(NodeNumber to, pb::ClusterMessage body, Turn& turn);
  void send_to(const std::string& address, pb::ClusterMessage body, Turn& turn);
  pb::PeerMessage sealed(pb::ClusterMessage body) const;
  pb::ClusterMessage news(bool ask) const;
  bool may_send_news(NodeNumber to, Turn& turn);
  void receive_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat, Turn& turn);
  void receive_news(const pb::ConfigurationNews& news, uint64_t epoch, NodeNumber from, Turn& turn);
  void receive_vote(NodeNumber from, const pb::ClusterMessage& message, Turn& turn);
  pb::Heartbeat heartbeat(NodeNumber to, Turn& turn) const;
  void send_heartbeat(NodeNumber to, Turn& turn);
  void send_heartbeats(Turn& turn);
  void check_own_health(Turn& turn);
  void find_suspects(Turn& turn);
  void record_clock(NodeNumber from, const pb::Heartbeat& heartbeat, Turn& turn);
  void record_clock_before_joining(const pb::PeerMessage& message, Turn& turn);
  void judge_clock(Turn& turn);
  void report_quarantine(Turn& turn);
  bool is_quarantined() const { return clocks_.verdict() == ClockMonitor::Verdict::kQuarantined; }
  bool silent(NodeNumber node, const Turn& turn) const;

  // ---- Handshakes
  Patience patience(const Turn& turn) const;
  const std::string& address_of(const Member& member) const;
  bool is_missing(const Member& member, const Turn& turn) const;
  void call_missing(Turn& turn);
  void send_call(const NextCall& next, Turn& turn);
  void receive_call(const pb::PeerMessage& message, Turn& turn);
  bool meet(NodeNumber from, const pb::Call& call, const DiskLife& life, Turn& turn);
  void meet_namesake(const pb::Call& call, const DiskLife& life, const NextCall& next, Turn& turn);
  void notice_pause(Turn& turn);
  void judge_start(Turn& turn);
  void begin_to_serve(Turn& turn);
  void serving_durable(Turn& turn);
  void become_copy(const std::string& other_at, Turn& turn);
  void put_first_lives(Batch* batch);
  void note_lives(std::optional<NextCall> then, Turn& turn);
  bool is_under_way(Pending::Kind kind) const;

  // ---- Joining and admission
  void begin_join(const ClusterChange& change, Turn& turn);
  void give_up_disk(const char* why, Turn& turn);
  void renew(Turn& turn);
  bool may_return() const;
  void tick_join(Turn& turn);
  void see_whether_empty(const ShardReport& report, Turn& turn);
  void perform(JoinEffects effects, Turn& turn);
  void invite(const pb::JoinRequest& request, NodeNumber replaces, Turn& turn);
  void receive_join(const pb::JoinRequest& request, Turn& turn);
  void reply_to_joiner(const std::string& address, uint64_t nonce,
                       const std::optional<ClientError>& error, Turn& turn);
  void store_rebirth(std::shared_ptr<const Configuration> admission, NodeNumber node, Turn& turn);
  void reborn(NodeNumber node, Turn& turn);
  void become(NodeNumber node, Turn& turn);
  void end_join(std::optional<ClientError> error, Turn& turn);

  // ---- Bootstrap
  bool founds() const;
  void tick_founding(Turn& turn);
  void receive_founding(const pb::ClusterMessage& message, Turn& turn);
  void answer_founding(const pb::ClusterMessage& message, Turn& turn);
  void perform(FoundingEffects effects, Turn& turn);
  void put_founding_record(Batch& batch, NodeNumber node) const;
  void store_founding(std::shared_ptr<const Configuration> chosen, Turn& turn);
  void founding_durable(Turn& turn);
  void founded(NodeNumber node, Turn& turn);

  // ---- Periodic maintenance
  void send_moves(Turn& turn);
  NodeNumber one_of_all(uint64_t since_us, const Turn& turn) const;
  void propose_progress(Turn& turn);
  void keep_house(Turn& turn);
  void propose_features(Turn& turn);
  void tell_who_holds_up(Turn& turn);

  // ---- Rebuild
  void heal(Turn& turn);
  void retreat(Turn& turn);
  void note_damage(bool damaged, Turn& turn);

  NodeOptions options_;
  NodeNumber self_ = 0;
  Healing healing_;
  uint64_t nonce_ = 0;
  std::shared_ptr<const Configuration> current_;  // durable
  std::optional<Chain> chain_;                    // nullopt while the node is not in a cluster

  ChangeQueue changes_;
  std::shared_ptr<const Configuration> installing_;
  std::deque<Pending> pending_;  // in commit order
  OpId last_op_ = 0;
  std::deque<pb::ClusterMessage> to_self_;
  // The last Paxos request of each proposer that must wait until the preceding configuration is
  // durable here.
  std::map<NodeNumber, pb::ClusterMessage> early_;

  Heartbeats heartbeats_;
  ClockMonitor clocks_;
  HealthReport health_;  // of this node
  uint64_t slow_until_us_ = 0;
  Lives lives_;
  Recognition recognition_;
  Contacts contacts_;

  std::optional<JoinAttempt> join_;
  std::optional<Founding> founding_;  // until the node becomes a member
  std::string founder_;               // disk ID; known to initial members only

  MoveTracker moves_;
  uint64_t features_seen_us_ = 0;  // last time that no feature could be enabled
  uint64_t lacking_told_us_ = 0;
  bool removal_told_ = false;
  VORDB_FIELDS(Membership, options_, self_, healing_, nonce_, current_, chain_, changes_,
               installing_, pending_, last_op_, to_self_, early_, heartbeats_, clocks_, health_,
               slow_until_us_, lives_, recognition_, contacts_, join_, founding_, founder_, moves_,
               features_seen_us_, lacking_told_us_, removal_told_)
};

}  // namespace vordb::cluster
