// Detects include cycles between directories and between the components in core/vnode.
#pragma once

#include <string>
#include <vector>

#include "properties/architecture_rules.h"

namespace vordb::properties {

// Returns one violation for each include edge between directories that is part of a cycle, naming a
// file for each step. Tests and testing/ directories are exempt.
Violations directory_cycle_violations(const std::vector<SourceFile>& files);

// The same check for the components of a vnode. A component is a source file directly in core/vnode
// together with its header.
Violations component_cycle_violations(const std::vector<SourceFile>& files);

}  // namespace vordb::properties
