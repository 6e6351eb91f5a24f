#include "sim/explore/system_state.h"

#include <algorithm>
#include <string>
#include <vector>

#include "core/base/assert.h"
#include "core/cluster/config/homes.h"
#include "sim/machine/message_coverage.h"

namespace vordb::sim::explore {

namespace {

// Shorter than an isolation lasts, so that the search reaches writes with an unknown outcome.
constexpr uint64_t kRequestTimeoutMs = 500;
// A configuration change takes longer than a write.
constexpr uint64_t kAdminTimeoutMs = 1000;

std::string text_of(const Partition& partition) {
  const auto list = [](const std::vector<NodeNumber>& nodes) {
    std::string text = "{";
    for (const NodeNumber node : nodes) text += std::to_string(node - 1);
    return text + "}";
  };
  std::string text = list(partition.sites[0].owners);
  if (partition.sites[0].move_epoch != 0) text += "->" + list(partition.sites[0].next_owners);
  if (!partition.draining_owners.empty()) text += ", draining: " + list(partition.draining_owners);
  for (const Home& home : partition.sites[0].homes) text += ", home: " + list({home.node});
  return text;
}

bool are_owners(const std::vector<size_t>& nodes, const Partition& partition) {
  return nodes.size() == partition.sites[0].owners.size() &&
         std::all_of(nodes.begin(), nodes.end(), [&](size_t node) {
           return contains(partition.sites[0].owners, SmallCluster::number(node));
         });
}

ConfigLog initial_config_log(const Model& model, const Configuration& bootstrapped) {
  ConfigLog config_log(bootstrapped);
  if (!model.commands.empty()) return config_log;  // such models have no data requests
  BucketConfig bucket;
  bucket.name = "b";
  bucket.type = model.is_redis ? BucketType::kRedis : BucketType::kOrswot;
  bucket.replication_n = model.n;
  bucket.write_quorum = model.w;
  bucket.read_quorum = model.r;
  absl::StatusOr<Configuration> with_bucket = create_bucket(config_log.newest(), bucket);
  VORDB_ASSERT(with_bucket.ok(), "the model's bucket configuration is invalid");
  cluster::update_homes(config_log.newest(), *with_bucket);
  config_log.append(*std::move(with_bucket));
  return config_log;
}

}  // namespace

const char* name_of(Step::Kind kind) {
  switch (kind) {
    case Step::Kind::kDeliver:
      return "deliver";
    case Step::Kind::kLose:
      return "lose";
    case Step::Kind::kDelay:
      return "delay";
    case Step::Kind::kMakeDurable:
      return "durable";
    case Step::Kind::kCrash:
      return "crash";
    case Step::Kind::kTick:
      return "tick";
    case Step::Kind::kSendConfig:
      return "notify";
    case Step::Kind::kCommitEntry:
      return "entry";
    case Step::Kind::kCommitHandoffs:
      return "drained";
    case Step::Kind::kWrite:
      return "write";
    case Step::Kind::kRead:
      return "read";
    case Step::Kind::kAdmin:
      return "admin";
    case Step::Kind::kIsolate:
      return "isolate";
    case Step::Kind::kWithhold:
      return "withhold";
    case Step::Kind::kHeal:
      return "heal";
  }
  return "";
}

SystemState::SystemState(const Model& model)
    : model_(&model),
      cluster_(model.nodes, model.commands.empty() ? kRequestTimeoutMs : kAdminTimeoutMs,
               model.remote_nodes),
      config_log_(initial_config_log(model, cluster_.config_of(0))),
      clients_(model.has_strict_reads(), model.is_redis),
      admin_workload_(model.commands) {
  if (runs_paxos()) return;
  cluster_.use_external_config_log();
  Model to_owners;
  if (!are_owners(model.owners, config_log_.newest().partitions[0]))
    to_owners.entries = {{ConfigEntry::Kind::kMove, model.owners, 0},
                         {ConfigEntry::Kind::kCutOver, {}, 0}};
  model_ = &to_owners;
  const bool reached = run_until_stable();
  VORDB_ASSERT(reached, "the empty partition did not move to the model's initial owners");
  cluster_.run(kPropagationTicks);
  model_ = &model;
  committed_entries_ = 0;
}

bool SystemState::take(const Step& step, PathReport& report) {
  switch (step.kind) {
    case Step::Kind::kDeliver:
      cluster_.deliver(step.arg);
      break;
    case Step::Kind::kLose:
      cluster_.drop(step.arg);
      break;
    case Step::Kind::kDelay:
      cluster_.delay(step.arg);
      break;
    case Step::Kind::kMakeDurable:
      if (cluster_.pending_batches(step.node) == 0) return false;
      cluster_.make_durable(step.node);
      break;
    case Step::Kind::kCrash: {
      const Crash crash(step.arg);
      ++crashes_;
      clients_.abandon_requests(step.node);
      admin_workload_.abandon_requests(step.node);
      report.log(SmallCluster::name(step.node) + " crashes" +
                 (crash.surviving_batches > 0 ? " just after a batch became durable" : "") +
                 (crash.loses_packets ? ", loses its in-flight messages," : "") + " and restarts");
      cluster_.restart(step.node, crash.surviving_batches, crash.loses_packets);
      break;
    }
    case Step::Kind::kTick:
      cluster_.tick();
      break;
    case Step::Kind::kSendConfig:
      if (!notify(step.node, step.arg, report)) return false;
      break;
    case Step::Kind::kCommitEntry:
      if (!commit_next_entry(report)) return false;
      break;
    case Step::Kind::kCommitHandoffs:
      if (!config_log_.try_append(config_log_.next_with_handoffs(cluster_))) return false;
      break;
    case Step::Kind::kWrite:
      clients_.write(step.node, cluster_, report);
      break;
    case Step::Kind::kRead:
      clients_.read(step.node, cluster_, report);
      break;
    case Step::Kind::kAdmin:
      admin_workload_.issue_next(cluster_, report);
      break;
    case Step::Kind::kIsolate:
      isolated_nodes_ = step.arg;
      break;
    case Step::Kind::kWithhold:
      stale_node_ = step.node;
      break;
    case Step::Kind::kHeal:
      isolated_nodes_ = 0;
      stale_node_ = 0;
      break;
  }
  poll(report);
  return true;
}

void SystemState::poll(PathReport& report) {
  clients_.poll(cluster_, config_log_.newest().epoch, report);
  if (runs_paxos()) admin_workload_.poll(cluster_, report);
}

std::string SystemState::describe(const Step& step) const {
  const auto packet = [&] {
    const SmallCluster::Packet& packet = cluster_.packets()[step.arg];
    return "the " + peer_message_name(packet.message->SerializeAsString()) + " from " +
           SmallCluster::name(packet.from) + " to " + SmallCluster::name(packet.to);
  };
  switch (step.kind) {
    case Step::Kind::kDeliver:
      return packet() + " arrives";
    case Step::Kind::kLose:
      return packet() + " is lost";
    case Step::Kind::kDelay:
      return packet() + " is delayed behind all other messages";
    case Step::Kind::kMakeDurable:
      return "a batch of " + SmallCluster::name(step.node) + " becomes durable";
    case Step::Kind::kTick:
      return "the clock ticks";
    case Step::Kind::kCommitHandoffs:
      return "committed: former owners have completed their handoff";
    case Step::Kind::kIsolate: {
      std::string nodes;
      for (size_t node = 0; node < cluster_.nodes(); ++node) {
        if ((step.arg >> node & 1) != 0) nodes += " " + SmallCluster::name(node);
      }
      return "these nodes are isolated from the others:" + nodes;
    }
    case Step::Kind::kWithhold:
      return SmallCluster::name(step.node) + " stops receiving configuration updates";
    case Step::Kind::kHeal:
      return "all faults heal: no node is isolated and all receive configuration updates";
    default:
      return "";
  }
}

bool SystemState::notify(size_t node, uint64_t epoch, PathReport& report) {
  if (!cluster_.is_up(node) || epoch <= cluster_.config_of(node).epoch) return false;
  const Configuration& config = config_log_.at(epoch);
  report.log(SmallCluster::name(node) + " receives configuration " + text_of(config.partitions[0]));
  cluster_.send_config(node, config);
  return true;
}

bool SystemState::commit_next_entry(PathReport& report) {
  if (!has_remaining_entries()) return false;
  const ConfigEntry& entry = model_->entries[committed_entries_];
  if (!config_log_.try_append(config_log_.next_with(entry, cluster_))) return false;
  ++committed_entries_;
  if (entry.kind == ConfigEntry::Kind::kStop)
    cluster_.submit_change(entry.node, {ClusterChange::Kind::kStop, 0, ""});
  if (entry.removes_node()) {
    if (entry.kind == ConfigEntry::Kind::kExit) clients_.abandon_requests(entry.node);
    cluster_.destroy(entry.node);
    report.log(SmallCluster::name(entry.node) + " is removed and its disk is destroyed");
  }
  report.log("committed: " + text_of(config_log_.newest().partitions[0]));
  return true;
}

std::optional<Step> SystemState::config_step() const {
  if (runs_paxos()) return std::nullopt;
  if (has_remaining_entries() &&
      config_log_.next_with(model_->entries[committed_entries_], cluster_))
    return Step{Step::Kind::kCommitEntry};
  if (config_log_.next_with_handoffs(cluster_)) return Step{Step::Kind::kCommitHandoffs};
  const uint64_t newest = config_log_.newest().epoch;
  for (size_t node = 0; node < cluster_.nodes(); ++node) {
    const bool reachable = !is_isolated(node) && (node == 0 || node != stale_node_);
    if (reachable && cluster_.is_up(node) && cluster_.config_of(node).epoch < newest)
      return Step{Step::Kind::kSendConfig, node, newest};
  }
  return std::nullopt;
}

std::string SystemState::nonterminal_reason() const {
  if (runs_paxos()) return admin_workload_.unsettled_reason(cluster_);
  if (has_remaining_entries()) return "a configuration entry of the model never becomes enabled";
  if (config_log_.newest().partitions[0].sites[0].move_epoch != 0)
    return "the partition move is still in progress";
  if (!is_config_stable()) return "former owners have not completed their handoff";
  if (clients_.pending_requests() > 0) return "a client request is still pending";
  return cluster_.owner_difference(config_log_.newest());
}

bool SystemState::is_config_stable() const {
  const Partition& partition = config_log_.newest().partitions[0];
  return !has_remaining_entries() && partition.sites[0].move_epoch == 0 &&
         partition.draining_owners.empty();
}

void SystemState::notify_all() {
  cluster_.settle();  // a node that is still persisting a configuration ignores newer ones
  for (size_t node = 0; node < cluster_.nodes(); ++node) {
    if (cluster_.is_up(node) && cluster_.config_of(node).epoch < config_log_.newest().epoch)
      cluster_.send_config(node, config_log_.newest());
  }
  cluster_.settle();
}

void SystemState::run_tick(PathReport& report) {
  if (!runs_paxos()) {
    config_log_.try_append(config_log_.next_with_handoffs(cluster_));
    notify_all();
  }
  cluster_.run(1);
  poll(report);
}

bool SystemState::run_until_stable() {
  PathReport ignored;
  for (int ticks = 0; ticks < kMaxTicksToFinish; ++ticks) {
    commit_next_entry(ignored);
    config_log_.try_append(config_log_.next_with_handoffs(cluster_));
    notify_all();
    if (is_config_stable()) return true;
    cluster_.run(1);
  }
  return false;
}

void SystemState::add_first_element() {
  PathReport report;
  clients_.write(0, cluster_, report);
  cluster_.run(kPropagationTicks);
  clients_.poll(cluster_, config_log_.newest().epoch, report);
  VORDB_ASSERT(clients_.acknowledged_writes() == 1 &&
                   cluster_.owner_difference(config_log_.newest()).empty(),
               "a fault-free write did not reach all owners");
}

void SystemState::check_final_state(PathReport& report) {
  if (runs_paxos()) return admin_workload_.check_final_state(cluster_, report);
  for (size_t node = 0; node < cluster_.nodes(); ++node) {
    if (cluster_.is_up(node) && cluster_.config_of(node).is_member(SmallCluster::number(node)))
      clients_.final_read(node, cluster_, report);
  }
}

}  // namespace vordb::sim::explore
