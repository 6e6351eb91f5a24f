// Renders the timeline of a simulation run for a terminal: a legend, then one row per event, with
// one column per node or client and a description on the right.
#pragma once

#include <string>

#include "sim/replay/timeline.h"

namespace vordb::sim {

std::string render_text_grid(const Timeline& timeline);

}  // namespace vordb::sim
