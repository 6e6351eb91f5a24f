#include "sim/explore/admin_workload.h"

#include <algorithm>
#include <utility>

#include "core/api/messages.h"

namespace vordb::sim::explore {

namespace {

constexpr int kChangeTimeoutTicks = 100;

std::string text_of(const AdminCommand& command) {
  switch (command.kind) {
    case AdminCommand::Kind::kJoin:
      return "add a node";
    case AdminCommand::Kind::kLeave:
      return "decommission " + SmallCluster::name(command.node);
    case AdminCommand::Kind::kRemove:
      return "remove " + SmallCluster::name(command.node);
    case AdminCommand::Kind::kCreateBucket:
      return "create bucket " + command.bucket;
  }
  return "";
}

ClientRequest create_bucket_request(const std::string& bucket) {
  ClientRequest request;
  request.operation = Operation::kCreateBucket;
  request.config.name = bucket;
  return request;
}

const Member* member_named(const Configuration& configuration, const std::string& name) {
  for (const Member& m : configuration.members) {
    if (m.node_id == name && m.status != MemberStatus::kRemoved) return &m;
  }
  return nullptr;
}

// Returns null if the node is down, not yet admitted, or removed.
const Member* as_member(const SmallCluster& cluster, size_t node) {
  return cluster.is_up(node) ? member_named(cluster.config_of(node), SmallCluster::name(node))
                             : nullptr;
}

}  // namespace

void AdminWorkload::issue_next(SmallCluster& cluster, PathReport& report) {
  const AdminCommand& command = next();
  IssuedCommand& issued = issued_commands_.emplace_back();
  if (!cluster.is_up(command.receiver)) {
    issued.is_finished = true;
    return;
  }
  report.log(SmallCluster::name(command.receiver) + " receives admin command: " + text_of(command));
  if (command.kind == AdminCommand::Kind::kJoin) {
    issued.joining_node = cluster.nodes();
    cluster.add_node(command.receiver);
  } else if (command.kind == AdminCommand::Kind::kCreateBucket) {
    issued.request = cluster.submit(command.receiver, create_bucket_request(command.bucket));
  } else {
    ClusterChange change;
    const bool leaves = command.kind == AdminCommand::Kind::kLeave;
    change.kind = leaves ? ClusterChange::Kind::kLeave : ClusterChange::Kind::kRemove;
    change.node = SmallCluster::name(command.node);
    change.accept_loss = true;
    issued.request = cluster.submit_change(command.receiver, std::move(change));
  }
}

void AdminWorkload::poll(SmallCluster& cluster, PathReport& report) {
  for (size_t index = 0; index < issued_commands_.size(); ++index) {
    if (!issued_commands_[index].is_finished) poll_command(index, cluster, report);
  }
  check_agreement(cluster, report);
}

void AdminWorkload::poll_command(size_t command_index, SmallCluster& cluster, PathReport& report) {
  const AdminCommand& command = (*commands_)[command_index];
  IssuedCommand& issued = issued_commands_[command_index];
  if (command.kind == AdminCommand::Kind::kJoin) {
    const Member* self = as_member(cluster, issued.joining_node);
    issued.is_finished = issued.has_succeeded = self && self->status == MemberStatus::kUp;
  } else if (command.kind == AdminCommand::Kind::kCreateBucket) {
    const ClientReply* reply = cluster.reply(issued.request);
    issued.is_finished = reply != nullptr;
    issued.has_succeeded = reply && reply->kind != ClientReply::Kind::kError;
  } else {
    const std::optional<ClientError>* result = cluster.change_result(issued.request);
    issued.is_finished = result != nullptr;
    issued.has_succeeded = result && !*result;
  }
  if (!issued.has_succeeded) return;
  ++successes_;
  report.log("admin command succeeded: " + text_of(command));
  if (!is_applied_anywhere(command_index, cluster))
    report.fail(Property::kAdminResponseValid,
                "admin command reported success before it took effect: " + text_of(command));
  // An operator may shut down a removed node immediately.
  if (command.kind == AdminCommand::Kind::kLeave || command.kind == AdminCommand::Kind::kRemove)
    cluster.destroy(command.node);
}

void AdminWorkload::check_agreement(const SmallCluster& cluster, PathReport& report) {
  checked_epoch_.resize(cluster.nodes());
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (!cluster.is_up(node)) continue;
    const Configuration& config = cluster.config_of(node);
    if (config.epoch == checked_epoch_[node]) continue;
    checked_epoch_[node] = config.epoch;
    const auto [at, inserted] = checksums_.try_emplace(config.epoch, checksum(config));
    if (inserted)
      report.log(SmallCluster::name(node) + " uses epoch " + std::to_string(config.epoch));
    comparisons_ += !inserted;
    if (at->second != checksum(config)) {
      report.fail(Property::kConfigurationAgreement,
                  "epoch " + std::to_string(config.epoch) + " has two configurations");
    }
  }
}

void AdminWorkload::abandon_requests(size_t node) {
  for (size_t index = 0; index < issued_commands_.size(); ++index) {
    const AdminCommand& command = (*commands_)[index];
    if (command.kind != AdminCommand::Kind::kJoin && command.receiver == node)
      issued_commands_[index].is_finished = true;
  }
}

std::string AdminWorkload::unsettled_reason(const SmallCluster& cluster) const {
  for (size_t index = 0; index < issued_commands_.size(); ++index) {
    if (!issued_commands_[index].is_finished)
      return "admin command does not finish: " + text_of((*commands_)[index]);
  }
  uint64_t epoch = 0;
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (!cluster.is_up(node)) continue;
    const Configuration& config = cluster.config_of(node);
    if (config.epoch == 0) return SmallCluster::name(node) + " is not admitted";
    if (!as_member(cluster, node)) continue;
    if (epoch != 0 && config.epoch != epoch) return "members do not converge on one configuration";
    for (const Member& m : config.members) {
      if (m.status == MemberStatus::kJoining || m.status == MemberStatus::kLeaving)
        return m.node_id + " is stuck joining or leaving";
    }
    epoch = config.epoch;
  }
  return epoch != 0 ? "" : "no members remain";
}

// Returns whether `configuration` reflects the command at `command_index`.
bool AdminWorkload::is_applied(size_t command_index, const Configuration& configuration) const {
  const AdminCommand& command = (*commands_)[command_index];
  switch (command.kind) {
    case AdminCommand::Kind::kJoin:
      return member_named(configuration,
                          SmallCluster::name(issued_commands_[command_index].joining_node)) !=
             nullptr;
    case AdminCommand::Kind::kLeave:
    case AdminCommand::Kind::kRemove:
      return member_named(configuration, SmallCluster::name(command.node)) == nullptr;
    case AdminCommand::Kind::kCreateBucket:
      return configuration.bucket(command.bucket) != nullptr;
  }
  return false;
}

bool AdminWorkload::is_applied_anywhere(size_t command_index, const SmallCluster& cluster) const {
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (cluster.is_up(node) && is_applied(command_index, cluster.config_of(node))) return true;
  }
  return false;
}

void AdminWorkload::check_final_state(SmallCluster& cluster, PathReport& report) const {
  size_t member = 0;
  while (!as_member(cluster, member)) ++member;
  for (size_t index = 0; index < issued_commands_.size(); ++index) {
    if (issued_commands_[index].has_succeeded && !is_applied(index, cluster.config_of(member))) {
      report.fail(Property::kAdminResponseValid,
                  "successful admin command was undone: " + text_of((*commands_)[index]));
    }
  }
  const ClientReply* reply =
      cluster.await(cluster.submit(member, create_bucket_request("last")), kChangeTimeoutTicks);
  if (!reply || reply->kind == ClientReply::Kind::kError) {
    report.fail(Property::kClusterConvergence,
                "remaining members cannot change the configuration: " +
                    (reply ? reply->error.message : "no response"));
  }
}

void AdminWorkload::add_to(Fingerprint& fingerprint) const {
  for (const IssuedCommand& issued : issued_commands_) {
    fingerprint.add(issued.joining_node);
    fingerprint.add(uint64_t(issued.is_finished) << 1 | uint64_t(issued.has_succeeded));
  }
  for (const auto& [epoch, digest] : checksums_) {
    fingerprint.add(epoch);
    fingerprint.add(digest);
  }
}

}  // namespace vordb::sim::explore
