// Injects network faults: partitions of several shapes, clogs (temporary stalls of a link), and
// random loss, duplication, reordering, delay and resets. At most one fault of each kind is active
// at a time. Different kinds may overlap, and a link is connected when none of them cuts it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/machine/link_matrix.h"
#include "sim/random/fault_kinds.h"

namespace vordb::sim {

class NetworkFaultInjector {
 public:
  NetworkFaultInjector(LinkMatrix& links, Chooser& chooser) : links_(links), chooser_(chooser) {}

  // Starts a fault among `machines` that lasts until end(kind). Held messages are released at
  // `until_us`. Returns a description, or an empty string if there are too few machines.
  std::string begin(FaultKind kind, std::vector<uint32_t> machines, uint64_t until_us);
  // Separates the machines from all others until end(). Returns a description.
  std::string cut_off(FaultKind kind, const std::vector<uint32_t>& machines);
  void end(FaultKind kind);

 private:
  struct Cut {
    uint32_t cause = 0;
    uint64_t held_until_us = 0;  // 0: messages are dropped
  };
  void cut_both_directions(const Cut& cut, uint32_t one, uint32_t other);
  void cut_all_but_neighbors(const Cut& cut, const std::vector<uint32_t>& ring);
  void cut_between_groups(const Cut& cut, const std::vector<uint32_t>& first,
                          const std::vector<uint32_t>& second);
  // Returns the machines of the site.
  std::vector<uint32_t> isolate_site(const Cut& cut, uint32_t site);
  ChoiceStream choice_stream(FaultKind kind) {
    return chooser_.stream(StreamKind::kInjection, uint32_t(kind));
  }
  std::string degrade_links(FaultKind kind, const std::vector<uint32_t>& machines);

  LinkMatrix& links_;
  Chooser& chooser_;
};

}  // namespace vordb::sim
