#include "sim/checkers/weak_set_oracle.h"

#include <algorithm>

#include "sim/checkers/session_guarantee.h"
#include "sim/checkers/set_page.h"

namespace vordb::sim {

WeakSetOracle::WeakSetOracle(OracleContext& context) : context_(context) {
  for (const WorkloadBucket& plan : context.keyspace.buckets()) {
    keys_.emplace_back(plan.config.type == BucketType::kOrswot ? plan.keys : 0);
    for (Key& key : keys_.back()) key.elements.resize(plan.elements);
  }
}

void WeakSetOracle::on_begin(const Call& call) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_mutation_begin(call.id);
  const bool adds = call.operation == Operation::kSetAdd;
  for_each_affected(call, key.elements, [&](WeakSetElementModel& element) {
    element.on_begin(call.id, adds, call.span.begin);
  });
}

void WeakSetOracle::on_response(const Call& call, const ClientReply& reply) {
  if (call.is_mutation()) return acknowledge(call, reply);
  if (call.operation == Operation::kSetMembers) {
    for (const ElementObservation& observation : extract_observations(context_, call, reply))
      observe(call, observation.element, observation.present);
  } else if (call.operation == Operation::kSetContains) {
    observe(call, call.elements[0], reply.kind == ClientReply::Kind::kContains && reply.contains);
  }
}

void WeakSetOracle::acknowledge(const Call& call, const ClientReply& reply) {
  Key& key = key_of(call);
  const bool adds = call.operation == Operation::kSetAdd;
  const bool by_context = !adds && !call.context.empty();
  const Step reach = by_context ? std::min(call.span.end, call.context_origin.end) : call.span.end;
  const uint32_t node = context_.executing_node(call);
  const bool retained = !context_.may_be_lost(call);
  for_each_affected(call, key.elements, [&](WeakSetElementModel& element) {
    element.prune_before(context_.horizon);
    element.on_acknowledged(call.id, adds, call.span, reach, node, context_.shape.nodes,
                            reply.timestamp_ms, retained);
  });
  key.expiry.on_mutation_end(call.id);
  key.expiry.on_possible_renewal(call.span.end, reply.timestamp_ms + context_.ttl_ms(call) + 1);
}

void WeakSetOracle::observe(const Call& call, uint32_t element_index, bool present) {
  WeakSetElementModel& element = key_of(call).elements[element_index];
  element.prune_before(context_.horizon);
  if (present) return check_present(call, element_index);
  const uint32_t node = context_.executing_node(call);
  const Step begin = call.span.begin;
  check_missing(call, element_index, element.added_before(begin, node),
                Property::kNodeReadYourWrites);
  if (call.is_audit)
    check_missing(call, element_index, element.added_before(begin), Property::kFinalNoLostWrites);
  if (call.guarantee == nullptr) return;
  for (const SessionGuarantee::RequiredWrite& part : call.guarantee->required_writes) {
    if (part.element == element_index)
      check_missing(call, element_index, {part.begin, part.timestamp_ms},
                    Property::kSessionReadYourWrites);
  }
}

void WeakSetOracle::check_present(const Call& call, uint32_t element_index) {
  Findings& findings = context_.findings;
  const Key& key = key_of(call);
  const WeakSetElementModel& element = key.elements[element_index];
  const std::string name = describe_element(call, element_index);
  findings.record_check(Property::kWeakNoPhantomValues, true);
  if (!element.may_be_present())
    return findings.record_violation(Property::kWeakNoPhantomValues,
                                     name + " was returned, but it was never added");
  if (context_.ttl_ms(call) > 0) {
    findings.record_check(Property::kWeakExpiry, true);
    if (key.expiry.is_certainly_expired(call.clock_bounds) &&
        key.expiry.last_renewal_step() < call.span.begin)
      return findings.record_violation(Property::kWeakExpiry,
                                       name + " was returned after it expired");
  }
  const uint32_t node = context_.executing_node(call);
  findings.record_check(Property::kNodeReadYourWrites,
                        element.was_removed_before(call.span.begin, node));
  if (!element.may_be_present(call.span.begin, node))
    return findings.record_violation(Property::kNodeReadYourWrites,
                                     name + " was returned, but this node has removed it");
  if (!call.is_audit) return;
  findings.record_check(Property::kFinalNoResurrection, element.was_ever_removed());
  if (element.is_certainly_dropped())
    return findings.record_violation(Property::kBucketNoResurrection,
                                     name + " was returned, but its bucket was dropped");
  if (!element.may_be_present_at_end())
    findings.record_violation(Property::kFinalNoResurrection,
                              name + " was returned, but it was removed");
}

void WeakSetOracle::check_missing(const Call& call, uint32_t element_index,
                                  const WeakSetElementModel::Add& required_add, Property property) {
  context_.findings.record_check(property, required_add.begin > 0);
  const WeakSetElementModel& element = key_of(call).elements[element_index];
  if (element.may_be_missing(required_add, context_.ttl_ms(call), call.clock_bounds)) return;
  context_.findings.record_violation(
      property, describe_element(call, element_index) + " is missing, but it was added at step " +
                    std::to_string(required_add.begin) + " and not removed since");
}

void WeakSetOracle::on_rejected(const Call& call) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_mutation_end(call.id);
  const bool adds = call.operation == Operation::kSetAdd;
  for_each_affected(call, key.elements,
                    [&](WeakSetElementModel& element) { element.on_rejected(call.id, adds); });
}

void WeakSetOracle::on_indeterminate(const Call& call, Step end) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  if (!call.is_drained)
    key.expiry.on_unknown_outcome(call.id, end, call.clock_bounds.high_ms + context_.ttl_ms(call));
  const bool adds = call.operation == Operation::kSetAdd;
  for_each_affected(call, key.elements, [&](WeakSetElementModel& element) {
    element.on_indeterminate(call.id, adds, end);
  });
}

void WeakSetOracle::on_no_longer_queued(const Call& call, Step end) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_unknown_outcome(call.id, end, call.clock_bounds.high_ms + context_.ttl_ms(call));
  const bool adds = call.operation == Operation::kSetAdd;
  for_each_affected(call, key.elements, [&](WeakSetElementModel& element) {
    element.on_no_longer_queued(call.id, adds, end);
  });
}

// A session must see its own adds until it removes them.
std::shared_ptr<const SessionGuarantee> WeakSetOracle::implied_guarantee(const Call& call,
                                                                         const ClientReply& reply) {
  auto guarantee = std::make_shared<SessionGuarantee>();
  guarantee->since = call.span.begin;
  if (call.guarantee != nullptr) *guarantee = *call.guarantee;
  if (!call.is_mutation()) return guarantee;
  std::vector<SessionGuarantee::RequiredWrite>& parts = guarantee->required_writes;
  std::erase_if(parts, [&](const SessionGuarantee::RequiredWrite& part) {
    return call.operation == Operation::kDelete ||
           std::ranges::contains(call.elements, part.element);
  });
  if (call.operation != Operation::kSetAdd) return guarantee;
  for (const uint32_t element : call.elements)
    parts.push_back({call.span.begin, reply.timestamp_ms, 0, element});
  if (parts.size() > SessionGuarantee::kMaxRequiredWrites)
    parts.erase(parts.begin(), parts.end() - long(SessionGuarantee::kMaxRequiredWrites));
  return guarantee;
}

void WeakSetOracle::on_possible_loss(uint32_t bucket, uint32_t key) {
  for (WeakSetElementModel& element : keys_[bucket][key].elements) element.on_possible_loss();
}

void WeakSetOracle::on_bucket_drop_begin(const Call&) {}

void WeakSetOracle::on_bucket_drop_end(const Call& call, bool rejected) {
  if (rejected) return;
  for (Key& key : keys_[call.bucket]) {
    for (WeakSetElementModel& element : key.elements) element.on_dropped(call.span.begin);
  }
}

void WeakSetOracle::on_bucket_drop_indeterminate(const Call& call, Step) {
  for (uint32_t key = 0; key < keys_[call.bucket].size(); ++key) on_possible_loss(call.bucket, key);
}

bool WeakSetOracle::listing_may_include(const Call& call, uint32_t key_index) const {
  if (key_index >= keys_[call.bucket].size()) return false;
  const Key& key = keys_[call.bucket][key_index];
  return std::any_of(key.elements.begin(), key.elements.end(),
                     [](const WeakSetElementModel& element) { return element.may_be_present(); });
}

bool WeakSetOracle::listing_may_omit(const Call& call, uint32_t key_index) const {
  const Key& key = keys_[call.bucket][key_index];
  return std::all_of(key.elements.begin(), key.elements.end(),
                     [&](const WeakSetElementModel& element) {
                       return element.may_be_missing(element.added_before(call.span.begin),
                                                     context_.ttl_ms(call), call.clock_bounds);
                     });
}

}  // namespace vordb::sim
