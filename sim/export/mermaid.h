// Exports the timeline of a simulation run as a Mermaid sequence diagram. Peer messages, client
// requests and responses become arrows, in the order of their arrival or loss; a lost one ends in a
// cross. Faults, phases, violations and client log lines become notes.
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace vordb::sim {

struct Timeline;

inline constexpr size_t kMaxMermaidArrows = 400;

// Returns InvalidArgument if the diagram would have more than kMaxMermaidArrows arrows.
absl::StatusOr<std::string> to_mermaid(const Timeline& timeline);

}  // namespace vordb::sim
