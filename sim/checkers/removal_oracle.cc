#include "sim/checkers/removal_oracle.h"

#include <algorithm>
#include <optional>
#include <string>

namespace vordb::sim {

RemovalOracle::Key* RemovalOracle::key_of(const Call& call) {
  if (!row_of(call.operation).is_key_op || context_.is_strict(call.bucket) ||
      context_.keyspace.bucket(call.bucket).recreate_during_run)
    return nullptr;
  Key& key = keys_[{call.bucket, call.key}];
  return key.is_tracked ? &key : nullptr;
}

void RemovalOracle::on_begin(const Call& call) {
  Key* key = key_of(call);
  if (!key) return;
  const auto add = [&](uint32_t element, int64_t amount) {
    key->writes.push_back({call.id, element, amount, 0, {}, 0, 0});
  };
  if (call.operation == Operation::kPut) add(0, 0);
  if (call.operation == Operation::kCounterIncrement) add(0, int64_t(call.amount));
  if (call.operation == Operation::kCounterDecrement) add(0, -int64_t(call.amount));
  if (call.operation == Operation::kSetAdd) {
    for (const uint32_t element : call.elements) add(element, 0);
  }
  if (key->writes.size() > kMaxWrites) *key = Key{{}, false};
}

void RemovalOracle::on_rejected(const Call& call) {
  if (Key* key = key_of(call))
    std::erase_if(key->writes, [&](const Write& write) { return write.call == call.id; });
}

void RemovalOracle::on_response(const Call& call, const ClientReply& reply) {
  Key* key = key_of(call);
  if (!key) return;
  const auto select = [&](auto&& matches) {
    std::vector<Write*> selected;
    for (Write& write : key->writes) {
      if (matches(write)) selected.push_back(&write);
    }
    return selected;
  };
  const auto observe_element = [&](std::optional<uint32_t> element) {
    observe(call, select([&](const Write& write) { return write.element == element; }), false);
  };
  if (call.is_mutation()) {
    cancel_seen_writes(*key, call, reply);
    for (Write* own : select([&](const Write& write) { return write.call == call.id; })) {
      own->timestamp_ms = reply.timestamp_ms;
      mark_seen(*own, call);
    }
  } else if (reply.kind == ClientReply::Kind::kValue) {
    const auto writer = context_.keyspace.writer_of(call.bucket, call.key, reply.value);
    observe(call, select([&](const Write& write) { return write.call == writer; }), true);
  } else if (reply.kind == ClientReply::Kind::kMembers) {
    for (const std::string& name : reply.items)
      observe_element(WorkloadKeyspace::element_index(name));
  } else if (reply.kind == ClientReply::Kind::kContains && reply.contains) {
    observe_element(call.elements[0]);
  } else if (reply.kind == ClientReply::Kind::kCounter) {
    // No proper subset of amounts with the same sign has the same sum.
    int64_t positive = 0, negative = 0;
    for (const Write& write : key->writes) (write.amount > 0 ? positive : negative) += write.amount;
    observe(call, select([](const Write&) { return true; }),
            (positive == 0 || negative == 0) && reply.counter == positive + negative);
  }
}

// The earliest call since the node's last crash allows the most conclusions.
void RemovalOracle::mark_seen(Write& write, const Call& call) const {
  const auto [seen, is_new] = write.seen.try_emplace(call.node, call.span);
  if (!is_new && seen->second.begin <= last_crashes_[call.node]) seen->second = call.span;
}

void RemovalOracle::cancel_seen_writes(Key& key, const Call& call, const ClientReply& reply) {
  const bool is_put = call.operation == Operation::kPut;
  const bool is_removal = call.operation == Operation::kSetRemove;
  if (!is_put && (!(is_removal || call.operation == Operation::kDelete) || !call.context.empty()))
    return;
  // An earlier attempt may have been executed through another node.
  if (call.attempts != 1) return;
  const bool is_register = context_.keyspace.bucket(call.bucket).config.type == BucketType::kLww;
  const Step valid_after =
      std::max(last_crashes_[call.node], context_.loss_of(call.bucket, call.key).last_loss);
  for (Write& write : key.writes) {
    const auto seen = write.seen.find(call.node);
    if (seen == write.seen.end() || seen->second.begin <= valid_after ||
        seen->second.end >= call.span.begin ||
        (is_removal && !std::ranges::contains(call.elements, write.element)))
      continue;
    write.cancelled_by = call.id;
    write.cancelled_at = call.span.begin;
    context_.findings.record_check(Property::kNodeRemovalEffective, true);
    if (is_register && reply.timestamp_ms < write.timestamp_ms)
      context_.findings.record_violation(
          Property::kNodeRemovalEffective,
          name_of(call) + " got a lower timestamp than the value of call " +
              std::to_string(write.call) + ", which its node had returned or acknowledged");
  }
}

void RemovalOracle::observe(const Call& call, const std::vector<Write*>& candidates,
                            bool shows_all) {
  if (shows_all || candidates.size() == 1) {
    for (Write* write : candidates) mark_seen(*write, call);
  }
  if (!call.is_audit || candidates.empty()) return;
  const auto is_cancelled = [&](const Write* write) {
    return write->cancelled_at > context_.loss_of(call.bucket, call.key).last_loss;
  };
  const auto cancelled = std::find_if(candidates.begin(), candidates.end(), is_cancelled);
  if (cancelled == candidates.end() ||
      (!shows_all && !std::all_of(candidates.begin(), candidates.end(), is_cancelled)))
    return;
  context_.findings.record_violation(
      Property::kNodeRemovalEffective,
      name_of(call) + " returned the write of call " + std::to_string((*cancelled)->call) +
          ", but call " + std::to_string((*cancelled)->cancelled_by) +
          " removed it through a node that had returned or acknowledged it");
}

}  // namespace vordb::sim
