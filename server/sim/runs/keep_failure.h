// Keeps the fastest run of a failure: makes it again with a record, shrinks that, and writes its
// story beside it. All of it in a process of its own, for the run may abort.
#pragma once

#include <cstdint>
#include <string>

#include "server/sim/runs/failures.h"
#include "server/sim/runs/shrinking.h"
#include "sim/scenario/scenario.h"

namespace vordb::server {

// Fills in what was kept. `folder` is made where it is not there. No seconds of effort: the record
// is not shrunk. Empty: kept; else why not. An `occurrence` above 1 is added to the file names, to
// separate scenarios with the same name.
std::string keep_failure(const sim::Scenario& scenario, size_t occurrence,
                         const std::string& folder, ShrinkEffort effort, Failure& failure);

}  // namespace vordb::server
