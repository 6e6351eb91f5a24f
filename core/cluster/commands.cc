#include "core/cluster/commands.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/assert.h"
#include "core/cluster/config/acceptors.h"
#include "core/cluster/config/bucket_updates.h"
#include "core/cluster/config/partition_moves.h"
#include "core/cluster/consensus/change_errors.h"
#include "core/cluster/consensus/config_log.h"
#include "core/cluster/identity/outsiders.h"
#include "core/cluster/join/join_driver.h"
#include "core/cluster/liveness/liveness.h"
#include "core/env/marks.h"
#include "core/env/membership_knobs.h"

namespace vordb::cluster {

namespace {

constexpr size_t kMaxGuardedChanges = 16;
// Leaves time for the proposal within the timeout of an operator's request.
constexpr uint64_t kMaxGuardWaitUs = 9'000'000;
constexpr uint64_t kFlushWaitUs = 2'000'000;

const ClientError kNotAMember{ErrorCode::kNotReady, Outcome::kRejected,
                              "the node is not in a cluster yet", ""};

ClientError unsafe_change(std::string message, std::string hint) {
  return {ErrorCode::kConflict, Outcome::kRejected, std::move(message), std::move(hint)};
}

// The names of the members that are, or are not, in `live`.
std::string member_names(const Configuration& current, const std::vector<NodeNumber>& live,
                         bool is_live) {
  std::vector<std::string_view> names;
  for (const Member& m : current.members) {
    if (m.status != MemberStatus::kRemoved && contains(live, m.node) == is_live)
      names.push_back(m.node_id);
  }
  return absl::StrJoin(names, ", ", [](std::string* out, std::string_view name) { *out += name; });
}

std::optional<ClientError> check_leave(const Configuration& current, const Member& member,
                                       const std::vector<NodeNumber>& live, bool accept_loss) {
  if (!contains(live, member.node)) {
    return unsafe_change(member.node_id + " does not respond, so it cannot hand off its data",
                         "start it, or use `vordb-cli cluster remove` if its disk is lost");
  }
  const std::string missing = member_names(current, live, false);
  if (missing.empty()) return std::nullopt;
  const std::string remedy = "first start or remove the members that do not respond";
  Configuration after = current;
  for (const Member& m : current.members) {
    if (m.node == member.node || (m.status == MemberStatus::kLeaving && contains(live, m.node)))
      remove_member(after, m.node);
  }
  if (!has_acceptor_majority(after, live)) {
    return unsafe_change(absl::StrCat("without ", member.node_id,
                                      ", the cluster would lose its majority, because these "
                                      "members do not respond: ",
                                      missing),
                         remedy);
  }
  if (accept_loss) return std::nullopt;
  return unsafe_change(
      "the handoff may not finish, and requests may fail, because these members do not respond: " +
          missing,
      remedy + ", or set accept_loss (--accept-loss) to proceed");
}

// A member that responds would lose its writes, and would be stopped (F1).
std::optional<ClientError> check_force(const Configuration& current,
                                       const std::vector<NodeNumber>& survivors,
                                       std::vector<NodeNumber> live) {
  const bool has_majority = has_acceptor_majority(current, live);
  const std::string live_names = member_names(current, live, true);
  std::erase_if(live, [&](NodeNumber node) { return contains(survivors, node); });
  if (live.empty()) return std::nullopt;
  if (has_majority) {
    return unsafe_change(
        "the cluster has not lost its majority; these members respond: " + live_names,
        "use `vordb-cli cluster remove` for a lost member, or `vordb-cli cluster "
        "leave` on a running one");
  }
  return unsafe_change(
      "these members respond, but are not named as survivors: " + member_names(current, live, true),
      "add them with --keep, so that their data is kept, or stop them");
}

// `live`: the members that are not known to be down, including `self`.
std::optional<ClientError> check_change(const Configuration& current, NodeNumber self,
                                        const ClusterChange& change, const Member& member,
                                        const std::vector<NodeNumber>& live) {
  using Kind = ClusterChange::Kind;
  VORDB_ASSERT(contains(live, self), "a node does not count itself as live");
  const bool has_majority = has_acceptor_majority(current, live);
  // A leaving member whose handoff is stuck can only be removed.
  const bool abandons_handoff = member.status == MemberStatus::kLeaving && change.accept_loss;
  if (change.kind != Kind::kLeave && contains(live, member.node) && !abandons_handoff) {
    return unsafe_change(
        member.node_id +
            " responds to this node or to another member, and removing it would lose the writes "
            "that only it holds",
        member.status == MemberStatus::kLeaving
            ? "wait for it to leave, or set accept_loss (--accept-loss) if its handoff is stuck"
        : !change.site.empty()
            ? "use `vordb-cli cluster leave --site`, which hands off the data; if the site has "
              "just failed, repeat the command"
            : "run `vordb-cli cluster leave` on it, which hands off its data; if it is faulty, "
              "stop it first");
  }
  if (!has_majority) {
    return ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                       "the change needs a majority, but these members do not respond: " +
                           member_names(current, live, false),
                       "start them, or see `vordb-cli cluster force` if their disks are lost"};
  }
  if (change.kind != Kind::kLeave) return std::nullopt;
  return check_leave(current, member, live, change.accept_loss);
}

// Returns an error unless this node is a member, and is not trying to join a cluster.
std::optional<ClientError> check_membership(const Context& ctx) {
  if (!ctx.node.has_cluster()) return kNotAMember;
  if (!ctx.node.is_member()) return left_cluster_error();
  if (!ctx.join.is_joining()) return std::nullopt;
  return ClientError{ErrorCode::kNotReady, Outcome::kRejected,
                     "the node is joining another cluster", ""};
}

// A removed node can only continue alone, so that its data can be exported.
bool is_force_of_removed_node(const ClusterChange& change, const Context& ctx) {
  return change.kind == ClusterChange::Kind::kForce &&
         ctx.node.has_status(MemberStatus::kRemoved) && !ctx.join.is_joining();
}

// Returns the members to which a command applies, or InvalidArgument if it names an unknown one.
absl::StatusOr<std::vector<NodeNumber>> subjects_of(const ClusterChange& change,
                                                    const Context& ctx) {
  const Configuration& current = ctx.config();
  if (is_force_of_removed_node(change, ctx)) {
    if (change.site.empty() && change.survivors.empty()) return std::vector{ctx.self()};
    return absl::InvalidArgumentError(
        "this node was removed, so it can only continue alone; omit --site and --keep, and export "
        "each removed node separately");
  }
  if (!change.site.empty()) {
    std::vector<NodeNumber> nodes = current.site_members(current.site_named(change.site));
    if (nodes.empty()) return absl::InvalidArgumentError("no such site: " + change.site);
    return nodes;
  }
  const bool defaults_to_self =
      change.kind == ClusterChange::Kind::kForce || change.kind == ClusterChange::Kind::kLeave;
  if (change.survivors.empty() && change.node.empty() && defaults_to_self)
    return std::vector{ctx.self()};
  std::vector<NodeNumber> nodes;
  for (const std::string& name :
       change.survivors.empty() ? std::vector{change.node} : change.survivors) {
    const Member* member = member_by_id(current, name);
    if (!member) return absl::InvalidArgumentError("no such member: " + name);
    nodes.push_back(member->node);
  }
  return nodes;
}

// Returns the error for a command on a member that this node cannot execute in its current state.
std::optional<ClientError> check_request(const ClusterChange& change, const Context& ctx) {
  const bool is_force = change.kind == ClusterChange::Kind::kForce;
  if (auto error = check_membership(ctx); error && !is_force_of_removed_node(change, ctx))
    return error;
  const absl::StatusOr<std::vector<NodeNumber>> subjects = subjects_of(change, ctx);
  if (!subjects.ok()) {
    return ClientError{ErrorCode::kBadRequest, Outcome::kRejected,
                       std::string(subjects.status().message()),
                       "`vordb-cli cluster members` lists the members"};
  }
  if (is_force && !contains(*subjects, ctx.self())) {
    return ClientError{ErrorCode::kBadRequest, Outcome::kRejected,
                       "the node that receives a force must be one of the survivors",
                       "send the request to a survivor"};
  }
  if (change.kind == ClusterChange::Kind::kLeave && !change.site.empty() &&
      contains(*subjects, ctx.self())) {
    return ClientError{
        ErrorCode::kBadRequest, Outcome::kRejected,
        "this node is in site " + change.site + ", so it could not report the result",
        ctx.config().has_several_sites() ? "send the request to a member of another site"
                                         : "the only site cannot leave; add another one first"};
  }
  // Members ignore such a node, so it cannot tell which of them are running.
  if (has_no_vnodes(ctx.service())) {
    return ClientError{ErrorCode::kNotReady, Outcome::kRejected,
                       "this node's disk is a stale clone of a member's disk",
                       is_force ? "to use this copy, start it where it cannot reach any member"
                                : "send the request to a member"};
  }
  return std::nullopt;
}

// Whether a valid leave, remove, replace or force depends on the members that are running.
bool needs_guard(const ClusterChange& change, const std::vector<NodeNumber>& subjects,
                 const Context& ctx) {
  const bool is_repeated_leave =
      change.kind == ClusterChange::Kind::kLeave &&
      std::all_of(subjects.begin(), subjects.end(), [&](NodeNumber node) {
        return ctx.config().member(node)->status == MemberStatus::kLeaving;
      });
  return !is_repeated_leave && !is_force_of_removed_node(change, ctx) &&
         ctx.env.knobs.membership.start_wait_intervals != 0;
}

std::optional<ClientError> check_subjects(const ClusterChange& change,
                                          const std::vector<NodeNumber>& subjects,
                                          const std::vector<NodeNumber>& live, const Context& ctx) {
  if (change.kind == ClusterChange::Kind::kForce) return check_force(ctx.config(), subjects, live);
  // Each member is checked as if those before it were gone, so that a site cannot take the
  // majority.
  Configuration current = ctx.config();
  for (const NodeNumber node : subjects) {
    if (auto error = check_change(current, ctx.self(), change, *current.member(node), live))
      return error;
    if (change.kind == ClusterChange::Kind::kLeave) remove_member(current, node);
  }
  if (change.kind == ClusterChange::Kind::kLeave &&
      leaves_only_incomplete_sites(ctx.config(), subjects)) {
    return unsafe_change(
        "no other site has a copy of all partitions yet, so none could serve requests",
        "wait until `vordb-cli cluster handoff` shows no transfers");
  }
  return std::nullopt;
}

Requester operator_of(const ClusterChange& change) {
  return {Requester::Kind::kOperator, change.request};
}

Requester client_of(const BucketChange& change) {
  return {Requester::Kind::kClient, change.op, change.shard};
}

void submit_request(ConfigOperation operation, const Requester& requester, Context& ctx) {
  if (auto error = check_membership(ctx)) return respond(requester, std::move(error), ctx);
  if (ctx.node.is_displaced()) {
    const ClientError displaced{
        ErrorCode::kNotReady, Outcome::kRejected,
        "the node is displaced: " + ctx.outsiders.displacement_reason(ctx.node), ""};
    return respond(requester, displaced, ctx);
  }
  ctx.config_log.submit(std::move(operation), requester, ctx);
}

// An unopened database may have data until every member has checked it (H9).
bool awaits_check(const BucketChange& change, const Configuration& current) {
  return current.has_unchecked_databases && current.unopened_database(change.config.name);
}

// A raised quorum could not complete without every member, and requests might fail meanwhile.
std::optional<ClientError> check_bucket_update(const ClusterChange& change, const Context& ctx) {
  const Bucket* bucket = bucket_to_update(ctx.config(), change.bucket);
  if (!bucket || change.accept_loss) return std::nullopt;
  const BucketQuorums to = updated_quorums(*bucket, change.bucket);
  if (to == bucket->target_quorums() || !raises_quorum(*bucket, to)) return std::nullopt;
  std::vector<NodeNumber> live = {ctx.self()};
  for (const Member& m : ctx.config().members) {
    if (ctx.liveness.detector().peer_health().is_available(m.node)) live.push_back(m.node);
  }
  const std::string missing = member_names(ctx.config(), live, false);
  if (missing.empty()) return std::nullopt;
  return unsafe_change(
      "raising a quorum needs every member, but these members do not respond: " + missing,
      "start or remove them, or set accept_loss (--accept-loss) to begin the change now, so that "
      "requests that need them fail");
}

// Executes a command other than a force, once it has passed all checks.
void execute_command(const ClusterChange& change, Context& ctx) {
  using Kind = ClusterChange::Kind;
  ConfigOperation operation;
  if (change.site.empty()) {
    operation.kind = change.kind == Kind::kLeave    ? ConfigOperation::Kind::kLeave
                     : change.kind == Kind::kDown   ? ConfigOperation::Kind::kMarkDown
                     : change.kind == Kind::kRemove ? ConfigOperation::Kind::kRemove
                                                    : ConfigOperation::Kind::kReplace;
    operation.node = subjects_of(change, ctx)->front();
    if (change.kind == Kind::kReplace &&
        has_replacement(ctx.config(), *ctx.config().member(operation.node),
                        ctx.liveness.detector().epoch_of(operation.node)))
      operation.kind = ConfigOperation::Kind::kRemove;
  } else {
    VORDB_ASSERT(change.kind == Kind::kLeave || change.kind == Kind::kRemove,
                 "the command does not apply to a site");
    operation.kind = change.kind == Kind::kLeave ? ConfigOperation::Kind::kLeaveSite
                                                 : ConfigOperation::Kind::kRemoveSite;
    operation.site = change.site;
  }
  operation.accept_loss = change.accept_loss;
  if (change.kind == Kind::kLeave && operation.node == ctx.self())
    ctx.rebuild.record_operator_leave();
  submit_request(std::move(operation), operator_of(change), ctx);
}

void submit_bucket_change(BucketChange change, Context& ctx) {
  ConfigOperation operation;
  operation.kind = change.kind == BucketChange::Kind::kCreate ? ConfigOperation::Kind::kCreateBucket
                   : change.kind == BucketChange::Kind::kFlush
                       ? ConfigOperation::Kind::kFlushBucket
                       : ConfigOperation::Kind::kDeleteBucket;
  Requester requester = client_of(change);
  operation.default_quorums = ctx.options().default_quorums;
  // The client's next command may go through another node.
  if (change.config.type == BucketType::kRedis) requester.awaited = Requester::Awaited::kAvailable;
  if (change.kind == BucketChange::Kind::kFlush) requester.awaited = Requester::Awaited::kAll;
  operation.bucket = std::move(change.config);
  submit_request(std::move(operation), requester, ctx);
}

}  // namespace

void Commands::receive(BucketChange change, Context& ctx) {
  if (check_membership(ctx)) return submit_bucket_change(std::move(change), ctx);
  if (awaits_check(change, ctx.config()))
    return unchecked_.push_back({std::move(change), ctx.now_us()});
  if (change.kind != BucketChange::Kind::kFlush)
    return submit_bucket_change(std::move(change), ctx);
  ctx.liveness.request_heartbeats(ctx);
  flushes_.push_back({std::move(change), ctx.now_us()});
  run_flushes(ctx);
}

void Commands::run_unchecked(Context& ctx) {
  for (PendingChange& pending : std::exchange(unchecked_, {})) {
    if (!awaits_check(pending.change, ctx.config())) {
      receive(std::move(pending.change), ctx);
    } else if (ctx.now_us() - pending.since_us < 750 * ctx.options().write_quorum_timeout_ms) {
      unchecked_.push_back(std::move(pending));
    } else {
      respond(client_of(pending.change),
              ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                          "since the upgrade, not every member has confirmed that " +
                              pending.change.config.name + " is empty",
                          "start or remove the members that `vordb-cli check` names"},
              ctx);
    }
  }
}

// A member that does not learn of a flush keeps acknowledging writes to the bucket that it deletes.
void Commands::run_flushes(Context& ctx) {
  const FailureDetector& detector = ctx.liveness.detector();
  for (PendingChange& flush : std::exchange(flushes_, {})) {
    const uint64_t waited_us = ctx.now_us() - flush.since_us;
    std::vector<NodeNumber> available, live = {ctx.self()};
    // A handover ends only when the configuration has stopped changing.
    if (!ctx.node.is_stopping()) available.push_back(ctx.self());
    for (const Member& m : ctx.config().members) {
      if (!ctx.node.is_peer(m) || !detector.peer_health().is_available(m.node)) continue;
      if (detector.health_of(m.node).is_stopping) continue;  // it may exit before it confirms
      available.push_back(m.node);
      if (detector.silence_us(m.node, ctx.now_us()) <= waited_us) live.push_back(m.node);
    }
    std::string missing = member_names(ctx.config(), available, false);
    const bool is_awaited = missing.empty() && waited_us < kFlushWaitUs;
    if (missing.empty()) missing = member_names(ctx.config(), live, false);
    if (missing.empty()) {
      submit_bucket_change(std::move(flush.change), ctx);
    } else if (is_awaited) {
      flushes_.push_back(std::move(flush));
    } else {
      ctx.env.mark(Mark::kFlushLacksMember);
      respond(client_of(flush.change),
              ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                          "replacing the database would delete the later writes of these "
                          "members, which are stopping or do not respond: " +
                              missing,
                          "start or remove them, or empty the database with FLUSHDB"},
              ctx);
    }
  }
}

void Commands::receive(ClusterChange change, Context& ctx) {
  using Kind = ClusterChange::Kind;
  const Requester requester = operator_of(change);
  if (change.kind == Kind::kJoin) return ctx.join.begin(change, ctx);
  if (!ctx.node.has_cluster()) return respond(requester, kNotAMember, ctx);
  if (change.kind == Kind::kUser) {
    ConfigOperation operation;
    operation.kind = ConfigOperation::Kind::kChangeUser;
    operation.user = std::move(change.user);
    return submit_request(std::move(operation), requester, ctx);
  }
  if (change.kind == Kind::kBucket) {
    if (auto error = check_bucket_update(change, ctx))
      return respond(requester, std::move(error), ctx);
    ConfigOperation operation;
    operation.kind = ConfigOperation::Kind::kUpdateBucket;
    operation.bucket_update = std::move(change.bucket);
    operation.accept_loss = change.accept_loss;
    return submit_request(std::move(operation), requester, ctx);
  }
  if (change.kind == Kind::kDown) {
    if (auto error = check_request(change, ctx)) return respond(requester, std::move(error), ctx);
    return execute_command(change, ctx);
  }
  if (guarded_changes_.size() >= kMaxGuardedChanges) {
    const ClientError busy{ErrorCode::kUnavailable, Outcome::kRejected,
                           "too many membership changes are waiting", "try again"};
    return respond(requester, busy, ctx);
  }
  guarded_changes_.push_back({std::move(change), ctx.now_us()});
  run_guards(ctx);
}

void Commands::run_guards(Context& ctx) {
  for (GuardedChange& guarded : std::exchange(guarded_changes_, {})) {
    const ClusterChange& change = guarded.change;
    std::optional<ClientError> error = check_request(change, ctx);
    const std::vector<NodeNumber> subjects =
        error ? std::vector<NodeNumber>() : *subjects_of(change, ctx);
    if (!error && needs_guard(change, subjects, ctx)) {
      const uint64_t now_us = ctx.now_us();
      const Timeouts timeouts = ctx.timeouts();
      const FailureDetector::Liveness liveness = ctx.liveness.detector().liveness(
          ctx.config(), ctx.self(), guarded.since_us, now_us, timeouts);
      const uint64_t deadline_us = guarded.since_us + std::min(timeouts.wait_us, kMaxGuardWaitUs);
      if (!liveness.is_conclusive && now_us < deadline_us) {
        guarded_changes_.push_back(std::move(guarded));
        continue;
      }
      error = check_subjects(change, subjects, liveness.live_nodes, ctx);
    }
    if (error) {
      respond(operator_of(change), std::move(error), ctx);
    } else if (change.kind == ClusterChange::Kind::kForce) {
      forced_recovery_.begin(change, subjects, ctx);
    } else {
      execute_command(change, ctx);
    }
  }
}

void Commands::abort_all(Context& ctx) {
  const ClientError error{ErrorCode::kNotReady, Outcome::kRejected,
                          "the node has joined a cluster meanwhile", ""};
  for (const GuardedChange& guarded : std::exchange(guarded_changes_, {}))
    respond(operator_of(guarded.change), error, ctx);
  for (std::vector<PendingChange>* queue : {&flushes_, &unchecked_}) {
    for (const PendingChange& pending : std::exchange(*queue, {}))
      respond(client_of(pending.change), error, ctx);
  }
  forced_recovery_.abort(error.message, ctx);
}

void Commands::check(const LocalNode& node) const {
  VORDB_ASSERT(node.has_cluster() || guarded_changes_.empty(),
               "a node that is not in a cluster has pending commands");
}

}  // namespace vordb::cluster
