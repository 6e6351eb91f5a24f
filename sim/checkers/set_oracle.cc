#include "sim/checkers/set_oracle.h"

#include <algorithm>

#include "sim/checkers/set_page.h"

namespace vordb::sim {

SetOracle::SetOracle(OracleContext& context) : context_(context) {
  for (const WorkloadBucket& plan : context.keyspace.buckets()) {
    keys_.emplace_back(plan.config.type == BucketType::kOrswot ? plan.keys : 0);
    for (Key& key : keys_.back()) key.elements.resize(plan.elements);
  }
}

uint64_t SetOracle::ttl_ms(const Call& call) const {
  return context_.keyspace.bucket(call.bucket).config.ttl_seconds * 1000;
}

template <typename Visitor>
void SetOracle::for_each_cleared(const Call& call, Key& key, Visitor&& visit) {
  if (context_.is_single_node() || ttl_ms(call) == 0 || call.operation == Operation::kDelete)
    return;
  for (uint32_t element = 0; element < key.elements.size(); ++element) {
    if (!std::ranges::contains(call.elements, element)) visit(key.elements[element].presence);
  }
}

void SetOracle::on_begin(const Call& call) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  if (ttl_ms(call) > 0 && key.expiry.is_certainly_expired(call.clock_bounds)) {
    key.expiry.on_mutation_begin_after_expiry(call.id, call.span.begin);
    context_.findings.record_check(Property::kSetExpiry, true);
  } else {
    key.expiry.on_mutation_begin(call.id);
  }
  const bool present = call.operation == Operation::kSetAdd;
  for_each_affected(call, key.elements, [&](Element& element) {
    element.presence.on_begin(call.id, present, call.span.begin);
  });
  for_each_cleared(call, key, [&](PresenceModel& presence) {
    presence.on_begin(call.id, false, call.span.begin);
  });
}

void SetOracle::on_response(const Call& call, const ClientReply& reply) {
  Key& key = key_of(call);
  if (call.is_mutation()) return acknowledge(call, reply);
  if (call.operation == Operation::kSetMembers) return check_page(call, reply);
  if (call.operation != Operation::kSetContains) return;
  check_element(call, key, call.elements[0],
                reply.kind == ClientReply::Kind::kContains && reply.contains);
}

void SetOracle::acknowledge(const Call& call, const ClientReply& reply) {
  Key& key = key_of(call);
  const uint64_t ttl = ttl_ms(call);
  const bool expired = ttl > 0 && key.expiry.may_have_found_expired(call.id, call.clock_bounds);
  if (expired) {
    for (Element& element : key.elements) element.presence.on_cleared(call.span, false);
  }
  // If the key had certainly expired, the mutation started from an empty set.
  if (const auto gone = key.expiry.on_mutation_end(call.id)) {
    for (Element& element : key.elements) element.presence.on_cleared(*gone, true);
  }
  for_each_cleared(call, key, [&](PresenceModel& presence) { presence.on_rejected(call.id); });
  const bool removes = call.operation != Operation::kSetAdd;
  const bool by_context = removes && !call.context.empty();
  // A remove with a context is certain only for the adds that the context certainly covers. The
  // context of a mutation covers only what its client had read before. The context of a read of the
  // whole set never removes an element that the read did not return.
  Span reach = by_context ? call.context_origin : call.span;
  if (by_context && !call.context_covers_key) reach.begin = 0;
  const std::vector<uint32_t>* context_elements =
      by_context && ttl == 0 ? call.context_elements.get() : nullptr;
  for_each_affected(call, key.elements, [&](Element& element) {
    element.presence.prune_before(context_.horizon);
    const uint32_t index = uint32_t(&element - key.elements.data());
    if (context_elements &&
        !std::binary_search(context_elements->begin(), context_elements->end(), index)) {
      element.presence.on_rejected(call.id);
      element.was_removed_by_context = true;
      return;
    }
    if (by_context) {
      const Step before = call.span.begin - 1;
      const bool was_present = !element.presence.may_observe(false, {before, before});
      context_.findings.record_check(Property::kSetObservedRemove, was_present);
    }
    element.presence.on_acknowledged(call.id, call.span, reach);
    element.was_ever_added |= !removes;
    element.was_removed_by_context = by_context;
  });
  // It is unspecified whether removing an absent element renews the deadline.
  if (removes) {
    key.expiry.on_possible_renewal(call.span.end, call.expiry_ms(reply.timestamp_ms, ttl) + 1);
  } else {
    key.expiry.on_renewal(call.span, call.expiry_ms(reply.timestamp_ms, ttl),
                          call.expiry_ms(reply.timestamp_ms, ttl) + 1);
  }
  key.last_write = call.span.end;
  key.last_node = call.node;
}

void SetOracle::check_page(const Call& call, const ClientReply& reply) {
  Key& key = key_of(call);
  for (const ElementObservation& observation : extract_observations(context_, call, reply))
    check_element(call, key, observation.element, observation.present);
}

void SetOracle::check_element(const Call& call, Key& key, uint32_t element_index, bool present) {
  Findings& findings = context_.findings;
  Element& element = key.elements[element_index];
  PresenceModel& presence = element.presence;
  presence.prune_before(context_.horizon);
  const bool known_present = presence.is_known_state(true);
  const bool known_removed = element.was_ever_added && presence.is_known_state(false);
  if (present) findings.record_check(Property::kSetNoPhantomElements, true);
  findings.record_check(Property::kSetNoLostAdds, known_present);
  findings.record_check(Property::kSetNoResurrection, known_removed);
  findings.record_check(Property::kQuorumReadYourWrites, differs_from_last_writer(call, key));
  findings.record_check(Property::kSetDurability, known_present && context_.last_crash > 0 &&
                                                      key.last_write < context_.last_crash);
  if (ttl_ms(call) > 0) {
    const bool expired = key.expiry.is_certainly_expired(call.clock_bounds) &&
                         key.expiry.last_renewal_step() < call.span.begin;
    findings.record_check(Property::kSetExpiry, expired && element.was_ever_added);
    if (expired && present) {
      findings.record_violation(Property::kSetExpiry, describe_element(call, element_index) +
                                                          " was returned after it expired");
      return;
    }
    if (!present && key.expiry.may_have_expired(call.clock_bounds)) {
      if (!context_.is_single_node() && key.expiry.has_concurrent_renewal(call.span)) return;
      if (!presence.may_observe(false, call.span)) presence.on_cleared(call.span, false);
    }
  }
  if (!presence.observe(present, call.span)) report_violation(call, key, element_index, present);
}

// Whether the latest acknowledged write went through a different node than this read.
bool SetOracle::differs_from_last_writer(const Call& call, const Key& key) const {
  return !context_.is_single_node() && key.last_write > 0 && key.last_node != call.node;
}

void SetOracle::report_violation(const Call& call, const Key& key, uint32_t element_index,
                                 bool present) {
  const Element& element = key.elements[element_index];
  const std::string name = describe_element(call, element_index);
  Findings& findings = context_.findings;
  if (present && !element.was_ever_added) {
    findings.record_violation(Property::kSetNoPhantomElements,
                              name + " was returned, but no add of it was acknowledged");
  } else if (differs_from_last_writer(call, key)) {
    findings.record_violation(Property::kQuorumReadYourWrites,
                              name +
                                  (present ? " was returned, but it was removed through node "
                                           : " is missing, but it was added through node ") +
                                  std::to_string(key.last_node));
  } else if (present && context_.dropped_since(call, key.last_write)) {
    findings.record_violation(Property::kBucketNoResurrection,
                              name + " was returned, but its bucket was dropped");
  } else if (present) {
    findings.record_violation(element.was_removed_by_context ? Property::kSetObservedRemove
                                                             : Property::kSetNoResurrection,
                              name + " was returned, but it was removed");
  } else if (context_.last_crash > 0 && key.last_write < context_.last_crash) {
    findings.record_violation(Property::kSetDurability,
                              name + " is missing, but its add was acknowledged before the crash");
  } else {
    findings.record_violation(
        element.was_removed_by_context ? Property::kSetObservedRemove : Property::kSetNoLostAdds,
        name + " is missing, but nothing removed it");
  }
}

void SetOracle::on_rejected(const Call& call) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_mutation_end(call.id);
  for_each_affected(call, key.elements,
                    [&](Element& element) { element.presence.on_rejected(call.id); });
  // The call may have started to purge an expired set.
  for_each_cleared(call, key, [&](PresenceModel& presence) {
    presence.on_indeterminate(call.id, call.span.end);
  });
}

void SetOracle::on_indeterminate(const Call& call, Step end) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  if (!call.is_drained)
    key.expiry.on_unknown_outcome(call.id, end,
                                  call.expiry_ms(call.clock_bounds.high_ms, ttl_ms(call)));
  for_each_affected(call, key.elements, [&](Element& element) {
    element.presence.on_indeterminate(call.id, end);
    element.was_ever_added |= call.operation == Operation::kSetAdd;
  });
  for_each_cleared(call, key,
                   [&](PresenceModel& presence) { presence.on_indeterminate(call.id, end); });
}

void SetOracle::on_no_longer_queued(const Call& call, Step end) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_unknown_outcome(call.id, end,
                                call.expiry_ms(call.clock_bounds.high_ms, ttl_ms(call)));
  for_each_affected(call, key.elements,
                    [&](Element& element) { element.presence.on_no_longer_queued(call.id, end); });
  for_each_cleared(call, key,
                   [&](PresenceModel& presence) { presence.on_no_longer_queued(call.id, end); });
}

void SetOracle::on_bucket_drop_begin(const Call& call) {
  for (Key& key : keys_[call.bucket]) {
    for (Element& element : key.elements)
      element.presence.on_begin(call.id, false, call.span.begin);
  }
}

void SetOracle::on_bucket_drop_end(const Call& call, bool rejected) {
  for (Key& key : keys_[call.bucket]) {
    for (Element& element : key.elements) {
      if (rejected) {
        element.presence.on_rejected(call.id);
      } else {
        element.presence.on_acknowledged(call.id, call.span);
      }
    }
  }
}

void SetOracle::on_bucket_drop_indeterminate(const Call& call, Step end) {
  for (Key& key : keys_[call.bucket]) {
    for (Element& element : key.elements) element.presence.on_indeterminate(call.id, end);
  }
}

bool SetOracle::listing_may_include(const Call& call, uint32_t key_index) const {
  if (key_index >= keys_[call.bucket].size()) return false;
  const Key& key = keys_[call.bucket][key_index];
  if (ttl_ms(call) > 0 && key.expiry.is_certainly_expired(call.clock_bounds) &&
      key.expiry.last_renewal_step() < call.span.begin)
    return false;
  return std::any_of(key.elements.begin(), key.elements.end(), [&](const Element& element) {
    return element.presence.may_observe(true, call.span);
  });
}

bool SetOracle::listing_may_omit(const Call& call, uint32_t key_index) const {
  const Key& key = keys_[call.bucket][key_index];
  if (ttl_ms(call) > 0 && key.expiry.may_have_expired(call.clock_bounds)) return true;
  return std::all_of(key.elements.begin(), key.elements.end(), [&](const Element& element) {
    return element.presence.may_observe(false, call.span);
  });
}

}  // namespace vordb::sim
