#include "core/cluster/join/bootstrap_driver.h"

#include <utility>

#include "core/cluster/consensus/config_operations.h"
#include "core/cluster/identity/handshakes.h"
#include "core/cluster/join/join_driver.h"
#include "core/cluster/node/records.h"
#include "core/env/membership_fault_points.h"

namespace vordb::cluster {

bool is_bootstrap_message(const pb::ClusterMessage& body) {
  return body.has_bootstrap_hello() || body.has_bootstrap_entry() || body.has_bootstrap_stored() ||
         body.has_bootstrap_rejection() || body.has_discovery_probe();
}

BootstrapDriver::BootstrapDriver(const LocalNode& node, const BootstrapRecord& stored)
    : leader_disk_id_(stored.leader_disk_id) {
  if (!node.has_cluster()) protocol_.emplace(node.options(), stored);
}

bool BootstrapDriver::is_running(const LocalNode& node, const JoinDriver& join) const {
  return protocol_ && !node.is_installing() &&
         (!join.attempt() || join.attempt()->is_first_join(*node.configuration()));
}

void BootstrapDriver::tick(Context& ctx) {
  if (!is_running(ctx.node, ctx.join) || ctx.env.buggify(MembershipFaultPoint::kDelayBootstrap))
    return;
  BootstrapEffects effects;
  protocol_->tick(ctx.now_us(), ctx.env.random, effects);
  apply(std::move(effects), ctx);
}

void BootstrapDriver::receive(const pb::ClusterMessage& message, Context& ctx) {
  if (is_running(ctx.node, ctx.join)) {
    BootstrapEffects effects;
    protocol_->step(message, ctx.now_us(), effects);
    apply(std::move(effects), ctx);
  } else if (ctx.node.is_member() && !ctx.join.is_joining()) {
    respond_as_member(message, ctx);
  }
}

void BootstrapDriver::on_record_durable(Context& ctx) {
  if (!protocol_) return;
  BootstrapEffects effects;
  protocol_->on_durable(effects);
  if (is_running(ctx.node, ctx.join)) apply(std::move(effects), ctx);
}

void BootstrapDriver::on_entry_durable() {
  leader_disk_id_ = protocol_->record().leader_disk_id;
  protocol_.reset();
}

void BootstrapDriver::apply(BootstrapEffects effects, Context& ctx) {
  for (const std::string& warning : effects.warnings) ctx.log(LogLevel::kWarning, warning);
  if (effects.record_changed) {
    Batch batch;
    put_record(0, &batch, ctx);
    ctx.node.store(std::move(batch), WriteKind::kBootstrapRecord, ctx.env.disk);
  }
  for (auto& [address, body] : effects.messages) {
    if (body.has_bootstrap_hello())
      body.mutable_bootstrap_hello()->set_wall_ms(ctx.env.clock.wall_ms());
    ctx.send_to(address, std::move(body));
  }
  if (effects.chosen_configuration) {
    const NodeNumber number =
        member_by_id(*effects.chosen_configuration, ctx.options().node_id)->node;
    Batch batch;
    put_record(number, &batch, ctx);
    put_initial_process_history(&batch, ctx);
    ctx.node.begin_install(std::move(effects.chosen_configuration), number, std::move(batch),
                           WriteKind::kBootstrapEntry, ctx.env.disk);
  }
}

// `number`: this node's member number; 0: not a member yet.
void BootstrapDriver::put_record(NodeNumber number, Batch* batch, const Context& ctx) const {
  const BootstrapRecord& bootstrap = protocol_->record();
  pb::NodeRecord record = ctx.node_record();
  record.set_node(number);
  record.set_disk_id(bootstrap.disk_id);
  record.set_leader_disk_id(bootstrap.leader_disk_id);
  if (number != 0) {
    record.set_initial_members(protocol_->initial_members_text());
  } else if (bootstrap.entry) {
    to_pb(*bootstrap.entry, record.mutable_bootstrap_entry());
  }
  put_node(record, batch);
}

void BootstrapDriver::respond_as_member(const pb::ClusterMessage& message, Context& ctx) const {
  const NodeOptions& options = ctx.options();
  if (message.has_discovery_probe()) {
    const pb::DiscoveryProbe& probe = message.discovery_probe();
    if (probe.responds_to().empty())
      ctx.send_to(probe.address(),
                  make_probe_response(probe, {options.node_id, options.address, ""}, ""));
    return;
  }
  if (message.has_bootstrap_hello()) {
    const pb::BootstrapHello& hello = message.bootstrap_hello();
    pb::ClusterMessage response =
        respond_to_hello(hello, ctx.config(), leader_disk_id_, options.address);
    // A member that joined later does not know the leader's disk ID, which an entry must include.
    if (response.has_bootstrap_entry() && leader_disk_id_.empty()) return;
    return ctx.send_to(hello.reply_address(), std::move(response));
  }
  const pb::BootstrapEntry& entry = message.bootstrap_entry();
  if (!message.has_bootstrap_entry() || leader_disk_id_.empty() ||
      entry.leader_disk_id() != leader_disk_id_)
    return;
  pb::ClusterMessage body;
  body.mutable_bootstrap_stored()->set_leader_disk_id(leader_disk_id_);
  body.mutable_bootstrap_stored()->set_disk_id(ctx.node.member()->disk_id);
  ctx.send_to(entry.reply_address(), std::move(body));
}

}  // namespace vordb::cluster
