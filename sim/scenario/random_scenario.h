// Draws a whole scenario from a seed: the topology, the settings of the nodes, the workload and the
// kinds of faults. Each run leaves out most features and faults, because one can mask the bugs of
// another (Groce et al., "Swarm Testing", 2012).
#pragma once

#include <cstdint>
#include <string>

namespace vordb::sim {

// The name of every drawn scenario.
inline constexpr char kRandomScenarioName[] = "random";

// Returns JSON text that parse_scenario() accepts. Its `seed` is the given one, so the file alone
// reproduces the run.
std::string draw_scenario(uint64_t seed);

}  // namespace vordb::sim
