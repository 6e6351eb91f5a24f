#include "core/cluster/consensus/paxos.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/cluster/config/quorum.h"
#include "core/env/membership_knobs.h"

namespace vordb::cluster {

Paxos::Paxos(NodeNumber self, uint64_t boot, std::shared_ptr<const Configuration> current,
             AcceptorState votes)
    : self_(self), boot_(boot), votes_(std::move(votes)) {
  AcceptorState stored = votes_;
  advance_to(std::move(current));
  if (stored.epoch == epoch()) votes_ = std::move(stored);
  highest_round_ = votes_.promised_ballot.round;
}

void Paxos::advance_to(std::shared_ptr<const Configuration> current) {
  VORDB_ASSERT(current->member(self_), "the configuration does not contain this node");
  VORDB_ASSERT(!current_ || current->epoch > current_->epoch,
               "votes would be discarded for an undecided epoch (C5)");
  current_ = std::move(current);
  acceptors_ = acceptors(*current_);
  proposal_ = {};
  votes_ = {};
  votes_.epoch = epoch();
  highest_round_ = 0;
}

bool Paxos::is_acceptor(NodeNumber node) const {
  return std::binary_search(acceptors_.begin(), acceptors_.end(), node);
}

void Paxos::check() const {
  VORDB_ASSERT(votes_.epoch == epoch(), "the votes are for another epoch");
  VORDB_ASSERT(votes_.accepted_ballot <= votes_.promised_ballot,
               "a ballot was accepted without being promised");
  VORDB_ASSERT(!votes_.value == (votes_.accepted_ballot == Ballot{}),
               "a vote must have both a ballot and a value, or neither");
  VORDB_ASSERT(highest_round_ >= std::max(votes_.promised_ballot.round, proposal_.ballot.round),
               "the next ballot would not exceed the known ballots (C4)");
  VORDB_ASSERT(is_proposing() == bool(proposal_.own_value),
               "a proposal must have a value if and only if it is in progress");
  VORDB_ASSERT(!is_majority(proposal_.responders.size(), acceptors_.size()),
               "a phase did not end when a majority had responded");
}

// ---- Acceptor

void Paxos::step(NodeNumber from, const pb::ClusterMessage& message, PaxosEffects& effects) {
  using Body = pb::ClusterMessage::BodyCase;
  switch (message.body_case()) {
    case Body::kPrepare:
      return on_prepare(message.prepare(), from, effects);
    case Body::kPromise:
      return on_promise(message.promise(), from, effects);
    case Body::kAccept:
      return on_accept(message.accept(), from, effects);
    case Body::kAccepted:
      return on_accepted(message.accepted(), from, effects);
    default:
      return;
  }
}

void Paxos::on_prepare(const pb::Prepare& prepare, NodeNumber from, PaxosEffects& effects) {
  if (prepare.epoch() != epoch() || !is_acceptor(self_)) return;
  const Ballot ballot = from_pb(prepare.ballot());
  highest_round_ = std::max(highest_round_, ballot.round);
  if (ballot > votes_.promised_ballot) {
    votes_.promised_ballot = ballot;
    effects.votes_changed = true;
  }
  OutgoingMessage& outgoing = effects.responses.emplace_back();
  outgoing.to = from;
  pb::Promise* promise = outgoing.message.mutable_promise();
  promise->set_epoch(epoch());
  *promise->mutable_ballot() = prepare.ballot();
  to_pb(votes_.promised_ballot, promise->mutable_promised());
  if (!votes_.value || ballot < votes_.promised_ballot) return;
  to_pb(votes_.accepted_ballot, promise->mutable_accepted());
  to_pb(*votes_.value, promise->mutable_value());
}

void Paxos::on_accept(const pb::Accept& accept, NodeNumber from, PaxosEffects& effects) {
  if (accept.epoch() != epoch() || !is_acceptor(self_)) return;
  const Ballot ballot = from_pb(accept.ballot());
  highest_round_ = std::max(highest_round_, ballot.round);
  if (ballot >= votes_.promised_ballot && ballot != votes_.accepted_ballot) {
    absl::StatusOr<Configuration> value = vordb::from_pb(accept.value());
    if (!value.ok() || !is_successor(*current_, *value)) return;
    votes_.promised_ballot = votes_.accepted_ballot = ballot;
    votes_.value = std::make_shared<const Configuration>(*std::move(value));
    effects.votes_changed = true;
  }
  OutgoingMessage& outgoing = effects.responses.emplace_back();
  outgoing.to = from;
  pb::Accepted* out = outgoing.message.mutable_accepted();
  out->set_epoch(epoch());
  *out->mutable_ballot() = accept.ballot();
  to_pb(votes_.promised_ballot, out->mutable_promised());
}

// ---- Proposer

void Paxos::propose(std::shared_ptr<const Configuration> value, const Inputs& inputs,
                    PaxosEffects& effects) {
  VORDB_ASSERT(!is_proposing() && is_successor(*current_, *value),
               "already proposing, or the value is not a successor of the current configuration");
  // A sole acceptor decides by storing the value. Any value that it has accepted is already chosen.
  if (acceptors_.size() == 1 && acceptors_[0] == self_) {
    effects.chosen_configuration = votes_.value ? votes_.value : std::move(value);
    return;
  }
  proposal_.own_value = std::move(value);
  begin_ballot(inputs, effects);
}

void Paxos::begin_ballot(const Inputs& inputs, PaxosEffects& effects) {
  proposal_.phase = Phase::kPreparing;
  proposal_.value = nullptr;
  proposal_.accepted_ballot = {};
  proposal_.responders.clear();
  proposal_.ballot = {++highest_round_, self_, boot_};
  proposal_.started_us = inputs.now_us;
  proposal_.retry_us = inputs.now_us + inputs.knobs.paxos_resend_us;
  proposal_.timeout_us =
      inputs.knobs.paxos_timeout_us + inputs.random % inputs.knobs.paxos_timeout_us;
  send(effects);
}

// Sends the current phase's request to the acceptors that have not responded.
void Paxos::send(PaxosEffects& effects) {
  VORDB_ASSERT(proposal_.ballot.node == self_ && proposal_.ballot.boot == boot_,
               "the ballot belongs to another process (C4)");
  VORDB_ASSERT(proposal_.phase == Phase::kPreparing ||
                   (proposal_.phase == Phase::kAccepting && proposal_.value),
               "a request is sent outside a phase, or without a value");
  for (const NodeNumber acceptor : acceptors_) {
    if (proposal_.responders.contains(acceptor)) continue;
    OutgoingMessage& outgoing = effects.requests.emplace_back();
    outgoing.to = acceptor;
    if (proposal_.phase == Phase::kPreparing) {
      outgoing.message.mutable_prepare()->set_epoch(epoch());
      to_pb(proposal_.ballot, outgoing.message.mutable_prepare()->mutable_ballot());
    } else {
      outgoing.message.mutable_accept()->set_epoch(epoch());
      to_pb(proposal_.ballot, outgoing.message.mutable_accept()->mutable_ballot());
      to_pb(*proposal_.value, outgoing.message.mutable_accept()->mutable_value());
    }
  }
}

void Paxos::on_rejection() {
  proposal_.phase = Phase::kBackingOff;
  proposal_.retry_us = 0;  // set by the next tick
}

void Paxos::on_promise(const pb::Promise& promise, NodeNumber from, PaxosEffects& effects) {
  if (promise.epoch() != epoch() || !is_acceptor(from)) return;
  const Ballot ballot = from_pb(promise.ballot());
  const Ballot highest = from_pb(promise.promised());
  // Further rejections may follow the first, and the next ballot must exceed all of them.
  highest_round_ = std::max(highest_round_, highest.round);
  if (proposal_.phase != Phase::kPreparing || ballot != proposal_.ballot) return;
  if (highest > ballot) return on_rejection();
  if (promise.has_value() && from_pb(promise.accepted()) > proposal_.accepted_ballot) {
    absl::StatusOr<Configuration> value = vordb::from_pb(promise.value());
    if (!value.ok() || !is_successor(*current_, *value)) return;
    proposal_.accepted_ballot = from_pb(promise.accepted());
    proposal_.value = std::make_shared<const Configuration>(*std::move(value));
  }
  proposal_.responders.insert(from);
  if (!is_majority(proposal_.responders.size(), acceptors_.size())) return;
  if (!proposal_.value) proposal_.value = proposal_.own_value;
  proposal_.phase = Phase::kAccepting;
  proposal_.timeout_us *= 2;  // each phase takes a round trip
  proposal_.responders.clear();
  send(effects);
}

void Paxos::on_accepted(const pb::Accepted& accepted, NodeNumber from, PaxosEffects& effects) {
  if (accepted.epoch() != epoch() || !is_acceptor(from)) return;
  const Ballot ballot = from_pb(accepted.ballot());
  const Ballot highest = from_pb(accepted.promised());
  highest_round_ = std::max(highest_round_, highest.round);
  if (proposal_.phase != Phase::kAccepting || ballot != proposal_.ballot) return;
  if (highest > ballot) return on_rejection();
  proposal_.responders.insert(from);
  if (!is_majority(proposal_.responders.size(), acceptors_.size())) return;
  effects.chosen_configuration = proposal_.value;
  proposal_ = {};
}

void Paxos::tick(const Inputs& inputs, PaxosEffects& effects) {
  switch (proposal_.phase) {
    case Phase::kNone:
      return;
    case Phase::kBackingOff:
      if (proposal_.retry_us == 0) {
        // The rival needs two round trips, and the rejected ballot has measured about one.
        const uint64_t backoff_us = std::max(
            inputs.knobs.paxos_backoff_us,
            std::min(inputs.now_us - proposal_.started_us, inputs.knobs.paxos_timeout_us / 2));
        proposal_.retry_us = inputs.now_us + backoff_us + inputs.random % (backoff_us * 4);
      } else if (inputs.now_us >= proposal_.retry_us) {
        begin_ballot(inputs, effects);
      }
      return;
    default:
      if (inputs.now_us >= proposal_.started_us + proposal_.timeout_us) {
        begin_ballot(inputs, effects);
      } else if (inputs.now_us >= proposal_.retry_us) {
        proposal_.retry_us = inputs.now_us + inputs.knobs.paxos_resend_us;
        send(effects);
      }
  }
}

}  // namespace vordb::cluster
