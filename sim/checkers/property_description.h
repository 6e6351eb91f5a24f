// One-sentence descriptions of the properties, for failure reports.
#pragma once

#include "sim/checkers/findings.h"

namespace vordb::sim {

const char* describe_property(Property property);

}  // namespace vordb::sim
