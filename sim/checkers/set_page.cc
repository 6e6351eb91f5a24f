#include "sim/checkers/set_page.h"

#include <optional>

namespace vordb::sim {

std::string describe_element(const Call& call, uint32_t element) {
  return "set " + std::to_string(call.bucket) + "/" + std::to_string(call.key) + " element " +
         std::to_string(element) + ", " + name_of(call);
}

std::vector<ElementObservation> extract_observations(OracleContext& context, const Call& call,
                                                     const ClientReply& reply) {
  Findings& findings = context.findings;
  const uint32_t elements = context.keyspace.bucket(call.bucket).elements;
  const auto begin =
      call.after ? WorkloadKeyspace::element_index(*call.after) : std::optional<uint32_t>();
  uint32_t next = begin.has_value() ? *begin + 1 : 0;  // the first element not yet accounted for
  findings.record_check(Property::kSetPagesOrdered, call.after || reply.next);
  if (call.limit > 0 && reply.items.size() > call.limit)
    findings.record_violation(Property::kSetPagesOrdered,
                              describe_element(call, next) + ": the page exceeds its limit");
  std::vector<ElementObservation> observations;
  for (const std::string& name : reply.items) {
    const auto element = WorkloadKeyspace::element_index(name);
    if (!element.has_value() || *element >= elements) {
      findings.record_violation(
          Property::kSetNoPhantomElements,
          describe_element(call, next) + ": the page has an element that no client adds: " + name);
      return {};
    }
    if (*element < next) {
      findings.record_violation(Property::kSetPagesOrdered,
                                describe_element(call, *element) + " is out of order or repeated");
      return {};
    }
    while (next < *element) observations.push_back({next++, false});
    observations.push_back({next++, true});
  }
  if (reply.next) return observations;
  while (next < elements) observations.push_back({next++, false});
  return observations;
}

}  // namespace vordb::sim
