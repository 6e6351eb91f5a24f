// Exports the timeline of a simulation run in Chrome's trace JSON format, for ui.perfetto.dev and
// chrome://tracing. Each node is a process with one thread per shard. Clients share one process
// with a thread each, and the process "run" shows phases, faults and other global events. Each
// message is a pair of flow events.
#pragma once

#include <string>

namespace vordb::sim {

struct Timeline;

std::string to_perfetto(const Timeline& timeline);

}  // namespace vordb::sim
