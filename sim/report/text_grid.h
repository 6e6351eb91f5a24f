// Renders a timeline for a terminal: one row per event, one column per lane, and a description on
// the right. The output starts with a legend.
#pragma once

#include <string>

#include "sim/replay/timeline.h"

namespace vordb::sim {

std::string text_grid(const Timeline& timeline);

}  // namespace vordb::sim
