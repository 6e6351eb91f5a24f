// Membership: bootstrap. Drives the Bootstrap state machine. The node becomes a member by
// persisting its identity and the bootstrap entry in one batch.
#include <utility>

#include "core/cluster/membership.h"
#include "core/cluster/membership/node_startup.h"
#include "core/env/membership_fault_points.h"

namespace vordb::cluster {

// A join requested by an operator suspends the bootstrap. A node with seed_nodes attempts both, and
// completes whichever becomes possible first.
bool Membership::is_bootstrapping() const {
  return bootstrap_ && !installing_configuration_ && (!join_ || join_->is_first_join(*current_));
}

void Membership::tick_bootstrap(Turn& turn) {
  if (!is_bootstrapping() || turn.env.buggify(MembershipFaultPoint::kDelayBootstrap)) return;
  BootstrapEffects effects;
  bootstrap_->tick(turn.env.clock.monotonic_us(), turn.env.random, effects);
  apply_effects(std::move(effects), turn);
}

void Membership::receive_bootstrap(const pb::ClusterMessage& message, Turn& turn) {
  if (is_bootstrapping()) {
    BootstrapEffects effects;
    bootstrap_->step(message, turn.env.clock.monotonic_us(), effects);
    return apply_effects(std::move(effects), turn);
  }
  if (current_->epoch != 0) respond_to_bootstrap(message, turn);
}

// Responds to bootstrap messages once this node is a member.
void Membership::respond_to_bootstrap(const pb::ClusterMessage& message, Turn& turn) {
  if (!is_member() || is_joining()) return;
  if (message.has_discovery_probe()) {
    const pb::DiscoveryProbe& probe = message.discovery_probe();
    if (probe.responds_to().empty())
      send_to(probe.address(),
              make_probe_response(probe, {options_.node_id, options_.address, ""}, ""), turn);
    return;
  }
  if (message.has_bootstrap_hello()) {
    const pb::BootstrapHello& hello = message.bootstrap_hello();
    pb::ClusterMessage response =
        respond_to_hello(hello, *current_, bootstrap_leader_, options_.address);
    // A member that joined later does not know the leader's disk ID, which an entry must include.
    if (response.has_bootstrap_entry() && bootstrap_leader_.empty()) return;
    return send_to(hello.reply_address(), std::move(response), turn);
  }
  const pb::BootstrapEntry& entry = message.bootstrap_entry();
  if (!message.has_bootstrap_entry() || bootstrap_leader_.empty() ||
      entry.leader_disk_id() != bootstrap_leader_)
    return;
  pb::ClusterMessage body;
  body.mutable_bootstrap_stored()->set_leader_disk_id(bootstrap_leader_);
  body.mutable_bootstrap_stored()->set_disk_id(self()->disk_id);
  send_to(entry.reply_address(), std::move(body), turn);
}

void Membership::apply_effects(BootstrapEffects effects, Turn& turn) {
  for (std::string& warning : effects.warnings) {
    turn.env.telemetry.log(LogLevel::kWarning, warning);
  }
  if (effects.record_changed) {
    Batch batch;
    put_bootstrap_record(batch, 0);
    store(std::move(batch), {.kind = PendingWrite::Kind::kBootstrapRecord}, turn);
  }
  for (auto& [address, body] : effects.messages) send_to(address, std::move(body), turn);
  if (effects.chosen_configuration)
    store_bootstrap_entry(std::move(effects.chosen_configuration), turn);
}

// `node`: this node's member number; 0: not a member yet.
void Membership::put_bootstrap_record(Batch& batch, NodeNumber node) const {
  const BootstrapRecord& bootstrap = bootstrap_->record();
  pb::NodeRecord record = node_record(options_, clone_detector_.history().current.boot, nonce_);
  record.set_node(node);
  record.set_disk_id(bootstrap.disk_id);
  record.set_leader_disk_id(bootstrap.leader_disk_id);
  if (node == 0) {
    if (bootstrap.entry) to_pb(*bootstrap.entry, record.mutable_bootstrap_entry());
  } else {
    record.set_initial_members(bootstrap_->initial_members_text());
  }
  put_node(record, &batch);
}

void Membership::store_bootstrap_entry(std::shared_ptr<const Configuration> chosen, Turn& turn) {
  if (installing_configuration_) return;
  const NodeNumber node = member_by_id(*chosen, options_.node_id)->node;
  Batch batch;
  put_bootstrap_record(batch, node);
  put_initial_process_history(&batch);
  put_configuration(*chosen, &batch);
  installing_configuration_ = std::move(chosen);
  store(std::move(batch), {.kind = PendingWrite::Kind::kBootstrapEntry, .node = node}, turn);
}

void Membership::on_bootstrap_record_durable(Turn& turn) {
  if (!bootstrap_) return;
  BootstrapEffects effects;
  bootstrap_->on_durable(effects);
  if (is_bootstrapping()) apply_effects(std::move(effects), turn);
}

void Membership::on_bootstrap_entry_durable(NodeNumber node, Turn& turn) {
  bootstrap_leader_ = bootstrap_->record().leader_disk_id;
  bootstrap_.reset();
  join_.reset();
  become_member(node, turn);
}

}  // namespace vordb::cluster
