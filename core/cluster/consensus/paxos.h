// Consensus on the configuration log. For each epoch, the acceptors of the current configuration
// run single-decree Paxos (Lamport, 1998) to choose the next one (C1 to C7). Class Paxos implements
// one node's acceptor and proposer as a pure state machine that returns the messages to send and
// the state to persist.
//
// For safety, the caller must persist all earlier votes before it sends `responses`, and must
// persist `chosen_configuration` before it uses it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "core/base/fields.h"
#include "core/cluster/config/acceptors.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/consensus/ballot.h"
#include "proto/peer.pb.h"

namespace vordb {
struct MembershipKnobs;
}

namespace vordb::cluster {

struct OutgoingMessage {
  NodeNumber to = 0;  // may be this node itself
  pb::ClusterMessage message;
  VORDB_FIELDS(OutgoingMessage, to, message)
};

struct PaxosEffects {
  std::vector<OutgoingMessage> requests;                      // may be sent immediately
  std::vector<OutgoingMessage> responses;                     // may be sent once votes() is durable
  bool votes_changed = false;                                 // votes() must be persisted
  std::shared_ptr<const Configuration> chosen_configuration;  // must be persisted before use
};

class Paxos {
 public:
  // Inputs from the environment: monotonic time, a random number for jitter, and the knobs.
  struct Inputs {
    uint64_t now_us = 0;
    uint64_t random = 0;
    const MembershipKnobs& knobs;
  };

  Paxos() = default;  // for decoding a checkpoint
  Paxos(NodeNumber self, uint64_t boot, std::shared_ptr<const Configuration> current,
        AcceptorState votes);

  // Proposes `value`, which must be a successor of the current configuration. A different value may
  // be chosen instead.
  void propose(std::shared_ptr<const Configuration> value, const Inputs& inputs,
               PaxosEffects& effects);
  bool is_proposing() const { return proposal_.phase != Phase::kNone; }
  // Stops proposing. Another proposer may still complete the proposal.
  void abandon() { proposal_ = {}; }

  // Handles a Paxos message from a member. Messages for other epochs are ignored.
  void step(NodeNumber from, const pb::ClusterMessage& message, PaxosEffects& effects);
  void tick(const Inputs& inputs, PaxosEffects& effects);

  // Starts the instance for the successor of `current`, which must be durable.
  void advance_to(std::shared_ptr<const Configuration> current);

  uint64_t epoch() const { return current_->epoch + 1; }  // the epoch being decided
  // The promised ballot and the accepted value of this node.
  const AcceptorState& votes() const { return votes_; }

  void check() const;  // asserts the invariants

 private:
  enum class Phase : uint8_t { kNone, kBackingOff, kPreparing, kAccepting };
  struct Proposal {
    Phase phase = Phase::kNone;
    std::shared_ptr<const Configuration> own_value;  // this node's proposal
    std::shared_ptr<const Configuration> value;  // own_value, or a value that was accepted earlier
    Ballot ballot;
    Ballot accepted_ballot;  // the highest accepted ballot that a promise reported
    std::set<NodeNumber> responders;
    uint64_t started_us = 0;  // start of the ballot
    uint64_t retry_us = 0;    // time of the next resend or ballot
    uint64_t timeout_us = 0;
    VORDB_FIELDS(Proposal, phase, own_value, value, ballot, accepted_ballot, responders, started_us,
                 retry_us, timeout_us)
  };

  void on_prepare(const pb::Prepare& prepare, NodeNumber from, PaxosEffects& effects);
  void on_accept(const pb::Accept& accept, NodeNumber from, PaxosEffects& effects);
  void on_promise(const pb::Promise& promise, NodeNumber from, PaxosEffects& effects);
  void on_accepted(const pb::Accepted& accepted, NodeNumber from, PaxosEffects& effects);
  void begin_ballot(const Inputs& inputs, PaxosEffects& effects);
  void send(PaxosEffects& effects);
  void on_rejection();
  bool is_acceptor(NodeNumber node) const;

  NodeNumber self_;
  uint64_t boot_;
  std::shared_ptr<const Configuration> current_;
  std::vector<NodeNumber> acceptors_;
  AcceptorState votes_;
  Proposal proposal_;
  uint64_t highest_round_ = 0;  // highest round seen in this epoch
  VORDB_FIELDS(Paxos, self_, boot_, current_, acceptors_, votes_, proposal_, highest_round_)
};

}  // namespace vordb::cluster
