// The queue of configuration changes that this member proposes, on request or on its own
// initiative. Changes are proposed one at a time (C7). The requester gets a response once every
// local shard uses the resulting configuration. A leave request completes only when the member has
// handed off all its data and a majority has stored its removal (C9).
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "core/base/fields.h"
#include "core/cluster/configuration.h"
#include "core/cluster/operations.h"

namespace vordb::cluster {

struct Requester {
  enum class Kind : uint8_t { kNobody, kClient, kOperator, kJoiner };
  Kind kind = Kind::kNobody;
  uint64_t request = 0;      // client op ID, operator request ID or joiner nonce
  uint16_t shard = 0;        // kClient only
  std::string address = {};  // kJoiner only
  VORDB_FIELDS(Requester, kind, request, shard, address)
};

struct ChangeEffects {
  struct Answer {
    Requester to;
    std::optional<ClientError> error;
  };
  std::vector<Answer> answers;  // to be sent in this order
  std::string refusal;          // why an internal change was rejected
  // Set when a kLeaveForRebuild operation is decided: whether it succeeded.
  std::optional<bool> retreats;
  std::shared_ptr<const Configuration> successor;  // to be proposed
  bool gives_up = false;                           // the current proposal has timed out
};

class ChangeQueue {
 public:
  // `epoch`: the epoch that all shards use initially.
  ChangeQueue(uint16_t shards, uint64_t epoch) : in_use_(shards, epoch) {}

  // `operation.id` must already be set.
  void add(ChainOperation operation, Requester requester, uint64_t now_us);
  // Responds to the requester once `epoch` is in use. For forced changes, which bypass Paxos.
  void wait_for(uint64_t epoch, Requester requester);

  // Whether a change is waiting to be proposed or chosen.
  bool has_next() const { return !queue_.empty(); }
  // Applies the first change to `current`. Either completes the change or returns a successor to
  // propose. Requires has_next().
  ChangeEffects advance(const Configuration& current, uint64_t now_us);
  // Called when `current` is durable. Completes the first change if `current` includes it.
  ChangeEffects installed(const Configuration& current, uint64_t now_us);
  // Records that a shard now uses the configuration of `epoch`.
  ChangeEffects use(uint16_t shard, uint64_t epoch, uint64_t now_us);
  uint64_t in_use() const;

  // Fails the requests that are past their deadline. The outcome of a change that was already
  // proposed is unknown, because it may still be chosen.
  ChangeEffects expire(uint64_t now_us);
  // Rejects all changes that have not been decided.
  ChangeEffects refuse(const ClientError& error);
  // Fails all requests after the node has rejoined as a new member.
  ChangeEffects forget();

  // Whether an operator is waiting for a member to finish leaving.
  bool has_leavers() const { return !leavers_.empty(); }
  // Completes the leaves of members that `current` has removed. A majority of the acceptors must
  // have stored `current`.
  ChangeEffects finish_leaves(const Configuration& current);
  ChangeEffects refuse_leaves(const ClientError& error);

  // Whether this node has queued such a change on its own initiative.
  bool has_own(ChainOperation::Kind kind, NodeNumber node) const;
  bool admits(uint64_t nonce) const;
  bool is_empty() const { return queue_.empty() && done_.empty(); }
  bool has_clients() const;

  void check() const;

 private:
  struct Change {
    ChainOperation operation;
    Requester requester;
    uint64_t deadline_us = 0;
    uint64_t proposed = 0;  // first epoch that it was proposed for; 0: none
    VORDB_FIELDS(Change, operation, requester, deadline_us, proposed)
  };
  struct Done {
    Requester requester;
    std::optional<ClientError> refusal;
    uint64_t epoch = 0;     // must be in use before the response
    NodeNumber leaves = 0;  // member that starts leaving; 0: none
    VORDB_FIELDS(Done, requester, refusal, epoch, leaves)
  };
  struct Leaver {
    NodeNumber node = 0;
    Requester requester;
    uint64_t deadline_us = 0;
    VORDB_FIELDS(Leaver, node, requester, deadline_us)
  };

  void conclude(const absl::Status& status, uint64_t epoch, uint64_t now_us,
                ChangeEffects& effects);
  void answer_in_use(uint64_t now_us, ChangeEffects& effects);

  std::deque<Change> queue_;  // only the first is being proposed
  std::vector<Done> done_;
  std::vector<Leaver> leavers_;
  std::vector<uint64_t> in_use_;  // by shard
  VORDB_FIELDS(ChangeQueue, queue_, done_, leavers_, in_use_)
};

}  // namespace vordb::cluster
