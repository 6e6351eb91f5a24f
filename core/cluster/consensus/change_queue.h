// The queue of configuration changes that this member proposes, on request or automatically.
// Changes are proposed one at a time (C7). The requester gets a response once every local shard
// uses the resulting configuration. A request to leave completes only when the member has handed
// off all its data and a majority has stored its removal (C9).
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/api/client_api.h"
#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/consensus/config_operations.h"

namespace vordb::cluster {

// The origin of a configuration change, to which the result is sent.
struct Requester {
  enum class Kind : uint8_t { kInternal, kClient, kOperator, kJoiner };
  Kind kind = Kind::kInternal;
  uint64_t request = 0;      // client op ID, operator request ID or joiner nonce
  uint16_t shard = 0;        // for kClient: the shard of the client's coordinator
  std::string address = {};  // for kJoiner: the address of the joining node
  // The members that must use the resulting configuration before the response is sent. The wait is
  // limited. If it ends early with kAll, the outcome is reported as unknown (C41).
  enum class Awaited : uint8_t { kNone, kAvailable, kAll };
  Awaited awaited = Awaited::kNone;
  VORDB_FIELDS(Requester, kind, request, shard, address, awaited)
};

// The actions that the caller of ChangeQueue must perform.
struct ChangeEffects {
  struct Response {
    Requester to;
    std::optional<ClientError> error;
  };
  std::vector<Response> responses;  // to be sent in this order
  absl::Status internal_status;     // not OK if an internal change was rejected
  // Set when a kLeaveForRebuild operation is decided: whether it succeeded.
  std::optional<bool> rebuild_approved;
  std::shared_ptr<const Configuration> successor;  // the next configuration to propose, or null
  bool abandon_proposal = false;                   // the current proposal has timed out
};

class ChangeQueue {
 public:
  ChangeQueue() = default;  // for decoding a checkpoint
  // `epoch`: the epoch that all shards use initially.
  ChangeQueue(uint16_t shards, uint64_t epoch) : shard_epochs_(shards, epoch) {}

  // `operation.id` must already be set.
  void add(ConfigOperation operation, Requester requester, uint64_t now_us);

  // Whether a change is waiting to be proposed or chosen.
  bool has_next() const { return !queue_.empty(); }
  // Applies the oldest queued change to `current`. Returns the resulting configuration to propose,
  // or completes the change if it needs no proposal. Requires has_next().
  ChangeEffects advance(const Configuration& current, uint64_t now_us);
  // Called when `current` is durable. Completes the first change if `current` includes it.
  ChangeEffects on_installed(const Configuration& current, uint64_t now_us);
  // Records that a shard now uses the configuration of `epoch`.
  ChangeEffects on_shard_epoch(uint16_t shard, uint64_t epoch, uint64_t now_us);
  uint64_t min_shard_epoch() const;

  // Fails the requests that are past their deadline. The outcome of a change that was already
  // proposed is unknown, because it may still be chosen.
  ChangeEffects expire(uint64_t now_us);
  // Moves the deadline of the leave requests, whose handoff may take any time. Call it while a
  // majority is reachable.
  void extend_leaves(uint64_t now_us);
  // Rejects all changes that have not been decided.
  ChangeEffects reject_queued(const ClientError& error);
  // Fails all requests after the node has rejoined as a new member.
  ChangeEffects abort_all();

  // Whether an operator is waiting for a member to finish leaving.
  bool has_pending_leaves() const { return !pending_leaves_.empty(); }
  // Completes the leave requests of members that `current` has removed, with an error if they have
  // not handed off their data. A majority of the acceptors must have stored `current`.
  ChangeEffects finish_leaves(const Configuration& current);
  ChangeEffects reject_leaves(const ClientError& error);

  // Whether an automatic change of this kind is already queued for `node`.
  bool has_internal_change(ConfigOperation::Kind kind, NodeNumber node) const;
  bool is_admitting(uint64_t nonce) const;  // whether this joiner's admission is queued
  bool is_empty() const { return queue_.empty() && decided_changes_.empty(); }
  bool has_client_changes() const;

  void check() const;  // asserts the invariants

 private:
  struct Change {
    ConfigOperation operation;
    Requester requester;
    uint64_t deadline_us = 0;
    uint64_t proposed_epoch = 0;           // first epoch that it was proposed for; 0: none
    std::vector<NodeNumber> leavers = {};  // the members whose leave an operator waits for
    VORDB_FIELDS(Change, operation, requester, deadline_us, proposed_epoch, leavers)
  };
  // A change that has been applied or rejected, and whose response has not been sent yet.
  struct DecidedChange {
    Requester requester;
    std::optional<ClientError> rejection;
    uint64_t epoch = 0;  // all shards must use it before the response is sent
    std::vector<NodeNumber> leavers = {};
    VORDB_FIELDS(DecidedChange, requester, rejection, epoch, leavers)
  };
  struct PendingLeave {
    std::vector<NodeNumber> leavers;
    Requester requester;
    uint64_t deadline_us = 0;
    VORDB_FIELDS(PendingLeave, leavers, requester, deadline_us)
  };

  void finish_first(const absl::Status& status, uint64_t epoch, uint64_t now_us,
                    ChangeEffects& effects);
  void respond_to_decided(uint64_t now_us, ChangeEffects& effects);

  std::deque<Change> queue_;  // only the first change is being proposed
  std::vector<DecidedChange> decided_changes_;
  std::vector<PendingLeave> pending_leaves_;
  std::vector<uint64_t> shard_epochs_;  // the epoch that each shard uses
  VORDB_FIELDS(ChangeQueue, queue_, decided_changes_, pending_leaves_, shard_epochs_)
};

}  // namespace vordb::cluster
