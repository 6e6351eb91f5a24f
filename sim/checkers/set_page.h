// Converts the response to a read of a set, or of one page, into an observation for each element.
#pragma once

#include <string>
#include <vector>

#include "sim/checkers/oracle.h"

namespace vordb::sim {

struct ElementObservation {
  uint32_t element;
  bool present;
};

// Returns every element in the page's range, in order. Reports a violation if the page exceeds its
// limit. Reports a violation and returns nothing if the page has unknown names or is out of order.
std::vector<ElementObservation> extract_observations(OracleContext& context, const Call& call,
                                                     const ClientReply& reply);

// Calls visit(element) for each element that the mutation affects; a delete affects all.
template <typename Elements, typename Visitor>
void for_each_affected(const Call& call, Elements& elements, Visitor&& visit) {
  if (call.operation == Operation::kDelete) {
    for (auto& element : elements) visit(element);
  } else {
    for (const uint32_t element : call.elements) visit(elements[element]);
  }
}

// Identifies the element and the call in violation messages.
std::string describe_element(const Call& call, uint32_t element);

}  // namespace vordb::sim
