// Membership: bootstrap. Drives the Bootstrap state machine. The node becomes a member by
// persisting its identity and the bootstrap entry in one batch.
#include <utility>

#include "core/cluster/membership.h"
#include "core/cluster/shard_start.h"
#include "core/env/membership_sites.h"

namespace vordb::cluster {

// A join requested by an operator suspends the bootstrap. A node with seed_nodes attempts both, and
// completes whichever becomes possible first.
bool Membership::founds() const {
  return founding_ && !installing_ && (!join_ || join_->seeks(*current_));
}

void Membership::tick_founding(Turn& turn) {
  if (!founds() || turn.env.buggify(MembershipSite::kFoundsLater)) return;
  FoundingEffects effects;
  founding_->tick(turn.env.clock.monotonic_us(), turn.env.random, effects);
  perform(std::move(effects), turn);
}

void Membership::receive_founding(const pb::ClusterMessage& message, Turn& turn) {
  if (founds()) {
    FoundingEffects effects;
    founding_->step(message, turn.env.clock.monotonic_us(), effects);
    return perform(std::move(effects), turn);
  }
  if (current_->epoch != 0) answer_founding(message, turn);
}

// Responds to bootstrap messages once this node is a member.
void Membership::answer_founding(const pb::ClusterMessage& message, Turn& turn) {
  if (!takes_part() || joins()) return;
  if (message.has_seed_call()) {
    const pb::SeedCall& call = message.seed_call();
    if (call.answers().empty())
      send_to(call.address(), answer_to(call, {options_.node_id, options_.address, ""}, ""), turn);
    return;
  }
  if (message.has_founding_hello()) {
    const pb::FoundingHello& hello = message.founding_hello();
    pb::ClusterMessage response = answer_hello(hello, *current_, founder_, options_.address);
    // A member that joined later does not know the leader's disk ID, which an entry must include.
    if (response.has_founding_entry() && founder_.empty()) return;
    return send_to(hello.reply_address(), std::move(response), turn);
  }
  const pb::FoundingEntry& entry = message.founding_entry();
  if (!message.has_founding_entry() || founder_.empty() || entry.founder() != founder_) return;
  pb::ClusterMessage body;
  body.mutable_founding_stored()->set_founder(founder_);
  body.mutable_founding_stored()->set_disk_id(self()->disk_id);
  send_to(entry.reply_address(), std::move(body), turn);
}

void Membership::perform(FoundingEffects effects, Turn& turn) {
  for (std::string& warning : effects.warnings) {
    turn.env.telemetry.log(LogLevel::kWarning, warning);
  }
  if (effects.record_changed) {
    Batch batch;
    put_founding_record(batch, 0);
    store(std::move(batch), {.kind = Pending::Kind::kFounding}, turn);
  }
  for (auto& [address, body] : effects.letters) send_to(address, std::move(body), turn);
  if (effects.chosen) store_founding(std::move(effects.chosen), turn);
}

// `node`: this node's member number; 0: not a member yet.
void Membership::put_founding_record(Batch& batch, NodeNumber node) const {
  const FoundingRecord& founding = founding_->record();
  pb::NodeRecord record = node_record(options_, recognition_.life().now.boot, nonce_);
  record.set_node(node);
  record.set_disk_id(founding.disk_id);
  record.set_founder(founding.founder);
  if (node == 0) {
    if (founding.entry) to_pb(*founding.entry, record.mutable_founding_entry());
  } else {
    record.set_founded_with(founding_->listed_text());
  }
  put_node(record, &batch);
}

void Membership::store_founding(std::shared_ptr<const Configuration> chosen, Turn& turn) {
  if (installing_) return;
  const NodeNumber node = member_by_id(*chosen, options_.node_id)->node;
  Batch batch;
  put_founding_record(batch, node);
  put_first_lives(&batch);
  put_configuration(*chosen, &batch);
  installing_ = std::move(chosen);
  store(std::move(batch), {.kind = Pending::Kind::kFounded, .node = node}, turn);
}

void Membership::founding_durable(Turn& turn) {
  if (!founding_) return;
  FoundingEffects effects;
  founding_->durable(effects);
  if (founds()) perform(std::move(effects), turn);
}

void Membership::founded(NodeNumber node, Turn& turn) {
  founder_ = founding_->record().founder;
  founding_.reset();
  join_.reset();
  become(node, turn);
}

}  // namespace vordb::cluster
