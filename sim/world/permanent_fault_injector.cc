#include "sim/world/permanent_fault_injector.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/cluster/config/quorum.h"
#include "core/cluster/config/ring.h"
#include "core/cluster/consensus/paxos.h"
#include "core/env/knobs.h"
#include "sim/checkers/expected_quorums.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kPermanentCut = LinkMatrix::kMaxCutCauses - 1;
constexpr uint64_t kMinSlowWriteUs = 1'000'000;
constexpr uint64_t kMaxSlowWriteUs = 8'000'000;
// Covers timer ticks, message delays and the wait of a restarted node for its clock.
constexpr uint64_t kLivenessMarginUs = 1'000'000;
constexpr uint64_t kMaxBetweenRestartsUs = 8'000'000;
// Membership may still queue a few records on a stalled disk.
constexpr size_t kMaxStalledOperations = 32;
// A client has at most two requests in flight, but it abandons some, and a listing has 16 parts.
constexpr uint64_t kMaxPendingPerClient = 64;

}  // namespace

// The time within which peers must route around a fault: 7 s with the default settings.
uint64_t PermanentFaultInjector::detection_us() const {
  return (kDefaultKnobs.max_missed_heartbeats + 1) * scenario_.node.heartbeat_us() +
         kLivenessMarginUs;
}

void PermanentFaultInjector::start(FaultHost& host, const ChoiceStream& choices, uint64_t now_us) {
  is_active_ = true;
  started_us_ = now_us;
  disks_drained_us_ = now_us + scenario_.permanent_faults_ms * 1000;
  nodes_.resize(host.links().machine_count());
  std::vector<uint32_t> healthy = host.machines_in_service();
  for (const uint32_t machine : healthy) {
    nodes_[machine].number = host.machine(machine).shards()[0].node();
    nodes_[machine].exempt_until_us = now_us + detection_us();
  }
  next_restart_us_ = now_us + choices.below(Decision::kFaultDelay, 2 * detection_us());
  const size_t minority = (healthy.size() - 1) / 2;
  if (minority == 0) return;
  for (uint64_t left = choices.between(Decision::kFaultyNodeCount, 1, minority); left > 0; --left) {
    const auto chosen =
        healthy.begin() + ptrdiff_t(choices.below(Decision::kTarget, healthy.size()));
    inject(*chosen, host, choices);
    healthy.erase(chosen);
  }
}

void PermanentFaultInjector::inject(uint32_t machine, FaultHost& host,
                                    const ChoiceStream& choices) {
  Node& node = nodes_[machine];
  SimNode& target = host.machine(machine);
  const uint64_t duration_us = scenario_.permanent_faults_ms * 1000;
  const auto describe = [&](FaultKind kind, const std::string& fault) {
    const std::string text = absl::StrCat("n", machine, " ", fault);
    host.trace_fault(kind, "permanent: " + text, duration_us);
    absl::StrAppend(&description_, "; ", text);
  };
  // The guarantee covers one wrong clock, which the other nodes of its site outvote.
  const Fault limit =
      clock_tolerance_ms_ == 0 && scenario_.workload.sites == 1 ? Fault::kNone : Fault::kWrongClock;
  node.fault = Fault(choices.below(Decision::kPermanentFault, uint64_t(limit)));
  switch (node.fault) {
    case Fault::kDead:
      host.crash(machine, SimDiskImage::CrashKind::kKill, "crash");
      return describe(FaultKind::kCrash, "is down");
    case Fault::kStalledDisk:
      target.disk().stall(started_us_ + duration_us);
      node.exempt_until_us = UINT64_MAX;
      return describe(FaultKind::kSlowDisk, "has a stalled disk");
    case Fault::kSlowDisk: {
      SimDiskKnobs& knobs = target.disk().knobs();
      knobs.min_write_us = kMinSlowWriteUs;
      knobs.max_write_us = choices.between(Decision::kDuration, kMinSlowWriteUs, kMaxSlowWriteUs);
      disks_drained_us_ = started_us_ + duration_us + kMaxSlowWriteUs;
      node.exempt_until_us = UINT64_MAX;
      return describe(FaultKind::kSlowDisk,
                      absl::StrCat("takes up to ", knobs.max_write_us / 1000, " ms per commit"));
    }
    case Fault::kBrokenLinks: {
      std::vector<std::pair<uint32_t, uint32_t>> links;
      for (const uint32_t other : host.machines_in_service()) {
        if (other != machine) links.insert(links.end(), {{machine, other}, {other, machine}});
      }
      std::string cuts;
      for (uint64_t left = choices.between(Decision::kCutLinkCount, 1, links.size()); left > 0;
           --left) {
        const auto link = links.begin() + ptrdiff_t(choices.below(Decision::kLink, links.size()));
        host.links().cut(kPermanentCut, link->first, link->second, 0);
        absl::StrAppend(&cuts, " n", link->first, ">n", link->second);
        links.erase(link);
      }
      return describe(FaultKind::kOneWay, "has cut links:" + cuts);
    }
    case Fault::kWrongClock: {
      const uint64_t drift_ms = scenario_.node.max_clock_drift_ms;
      int64_t error_ms =
          int64_t(2 * drift_ms + choices.between(Decision::kClockStep, 20'000, 600'000));
      if (choices.chance(Decision::kIsClockBehind, 300'000)) error_ms = -error_ms;
      target.time().set_error_ms(error_ms);
      clock_tolerance_ms_ = 100 + drift_ms / 50;
      return describe(FaultKind::kClockStep,
                      absl::StrCat("has a clock error of ", error_ms, " ms"));
    }
    case Fault::kNone:
      return;
  }
}

void PermanentFaultInjector::stop(FaultHost& host) {
  is_active_ = false;
  for (uint32_t machine = 0; machine < nodes_.size(); ++machine)
    host.machine(machine).time().set_error_ms(0);
}

void PermanentFaultInjector::tick(FaultHost& host, const ChoiceStream& choices, Findings& findings,
                                  uint64_t now_us) {
  for (const uint32_t index : host.machines_in_service()) {
    const SimNode& machine = host.machine(index);
    Node& node = nodes_[index];
    if (!machine.is_up()) continue;
    check_queues(machine, findings);
    if (node.exempt_until_us != UINT64_MAX) continue;
    if (node.fault == Fault::kStalledDisk || node.fault == Fault::kSlowDisk) {
      // A faulty disk can be detected only once it is used.
      if (machine.disk().is_writing())
        node.exempt_until_us = now_us + DiskBacklog::kStalledUs + kLivenessMarginUs;
    } else {
      // A restarted node waits for unresponsive members (C24).
      node.exempt_until_us = machine.booted_at_us() + detection_us() +
                             kDefaultKnobs.start_wait_intervals * scenario_.node.heartbeat_us();
      next_restart_us_ = node.exempt_until_us + scenario_.node.write_quorum_timeout_ms * 1000 +
                         choices.below(Decision::kFaultDelay, kMaxBetweenRestartsUs);
    }
  }
  if (now_us >= next_restart_us_) restart_one(host, choices);
}

void PermanentFaultInjector::restart_one(FaultHost& host, const ChoiceStream& choices) {
  std::vector<uint32_t> candidates = host.machines_in_service();
  std::erase_if(candidates, [&](uint32_t machine) {
    return nodes_[machine].fault != Fault::kNone && nodes_[machine].fault != Fault::kWrongClock;
  });
  const uint32_t machine = candidates[choices.below(Decision::kTarget, candidates.size())];
  host.crash(machine, SimDiskImage::CrashKind::kKill, "restart");
  nodes_[machine].exempt_until_us = next_restart_us_ = UINT64_MAX;
}

void PermanentFaultInjector::check_queues(const SimNode& machine, Findings& findings) {
  std::optional<size_t>& at_stall = nodes_[machine.number()].operations_at_stall;
  const size_t operations = machine.disk().pending_operations();
  const bool stalled =
      machine.disk().backlog().age_us > DiskBacklog::kStalledUs + kLivenessMarginUs;
  at_stall = stalled ? std::optional(at_stall.value_or(operations)) : std::nullopt;
  findings.record_check(Property::kQueuesBounded, stalled);
  if (stalled && operations > *at_stall + kMaxStalledOperations) {
    findings.record_violation(
        Property::kQueuesBounded,
        absl::StrCat("the queue of the stalled disk of n", machine.number(), " grew from ",
                     *at_stall, " to ", operations, " operations", description_));
  }
  for (const Shard& shard : machine.shards()) {
    const uint64_t pending = shard.stats(0).waiting_operations;
    if (pending <= kMaxPendingPerClient * scenario_.workload.clients) continue;
    findings.record_violation(
        Property::kQueuesBounded,
        absl::StrCat("n", machine.number(), " has ", pending, " pending requests", description_));
  }
}

const PermanentFaultInjector::Node* PermanentFaultInjector::find(NodeNumber number) const {
  const auto found = std::find_if(nodes_.begin(), nodes_.end(),
                                  [&](const Node& node) { return node.number == number; });
  return found == nodes_.end() ? nullptr : &*found;
}

bool PermanentFaultInjector::has_healthy_quorum(std::span<const NodeNumber> members, size_t quorum,
                                                uint64_t sent_at_us) const {
  size_t healthy = 0;
  for (const NodeNumber member : members) {
    const Node* node = find(member);
    if (!node || sent_at_us < node->exempt_until_us) return false;
    healthy += node->fault == Fault::kNone;
  }
  return healthy >= quorum;
}

bool PermanentFaultInjector::must_succeed(const Call& call, const Configuration& configuration,
                                          uint64_t sent_at_us) const {
  if (!has_healthy_quorum({&nodes_[call.node].number, 1}, 1, sent_at_us)) return false;
  if (changes_bucket_table(call.operation)) {
    const std::vector<NodeNumber> voters = cluster::acceptors(configuration);
    return has_healthy_quorum(voters, smallest_majority(voters.size()), sent_at_us);
  }
  const WorkloadBucket& plan = scenario_.workload.buckets[call.bucket];
  const Bucket* bucket = configuration.bucket(std::string_view(plan.config.name));
  if (plan.recreate_during_run || !bucket) return false;  // it may be deleted during the request
  const BucketConfig& config = bucket->config;
  const SiteId site = configuration.site_of(nodes_[call.node].number);
  if (call.operation == Operation::kListKeys) {
    for (uint32_t partition = 0; partition < configuration.ring_size; ++partition) {
      const auto owners = configuration.owners({config.replication_n, uint16_t(partition)}, site);
      const ExpectedQuorums quorums = expected_quorums(config, owners.size());
      const bool needs_both =
          quorums_overlap(config.write_quorum, config.read_quorum, config.replication_n);
      if (!has_healthy_quorum(
              owners, std::max<size_t>(call.r, needs_both ? quorums.highest() : quorums.read),
              sent_at_us))
        return false;
    }
  }
  if (!row_of(call.operation).is_key_op) return true;

  const uint64_t hash = cluster::ring_hash(bucket->id, WorkloadKeyspace::key_name(call.key));
  const PlacementId placement{config.replication_n,
                              cluster::partition_of(hash, configuration.ring_size)};
  const std::span<const NodeNumber> owners = configuration.owners(placement, site);
  const NodeNumber idempotency_owner = configuration.idempotency_owner(placement, site);
  if (!call.request_token.empty() && !has_healthy_quorum({&idempotency_owner, 1}, 1, sent_at_us))
    return false;
  if (std::max(call.w, call.r) > owners.size()) return false;
  // A context may cover a write that only a faulty replica has.
  if (!call.context.empty() &&
      (configuration.has_several_sites() || !has_healthy_quorum(owners, owners.size(), sent_at_us)))
    return false;
  // So may the writes that the node has shown, which these mutations must observe (D19).
  const bool must_observe = config.type != BucketType::kLww && call.is_mutation() &&
                            (config.ttl_seconds > 0 || call.operation == Operation::kDelete ||
                             call.operation == Operation::kSetRemove);
  if (must_observe &&
      !quorums_overlap(config.write_quorum, config.read_quorum, config.replication_n) &&
      !has_healthy_quorum(owners, owners.size(), sent_at_us))
    return false;
  const size_t w = std::max<size_t>(call.w, expected_quorums(config, owners.size()).write);
  const size_t r = std::max<size_t>(call.r, expected_quorums(config, owners.size()).read);
  const bool needs_both =
      quorums_overlap(config.write_quorum, config.read_quorum, config.replication_n);
  return has_healthy_quorum(owners,
                            needs_both           ? std::max(w, r)
                            : call.is_mutation() ? w
                                                 : r,
                            sent_at_us);
}

void PermanentFaultInjector::check_response(FaultHost& host, const Call& call,
                                            const ClientReply& reply, uint64_t sent_at_us,
                                            Findings& findings) const {
  const SimNode& coordinator = host.machine(call.node);
  if (!is_active_ || !coordinator.is_up() || nodes_[call.node].number == 0) return;
  const bool required = must_succeed(call, *coordinator.shards()[0].configuration(), sent_at_us);
  findings.record_check(Property::kQuorumAvailable, required);
  if (!required || reply.kind != ClientReply::Kind::kError) return;
  // Other errors do not concern availability; `errors_have_cause` checks them.
  if (reply.error.code != ErrorCode::kUnavailable) return;
  findings.record_violation(Property::kQuorumAvailable,
                            absl::StrCat(name_of(call), " failed although its quorum is healthy: ",
                                         reply.error.message, description_));
}

}  // namespace vordb::sim
