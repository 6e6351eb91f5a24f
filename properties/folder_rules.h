// Rules about folders of sources: none is too large to be taken in, and they include one another
// without circles, so that each can be read after those that it includes.
#pragma once

#include <string>
#include <vector>

#include "properties/architecture_rules.h"

namespace vordb::properties {

// One complaint for each pair of folders in a circle of includes, with a file for each step of that
// circle. Tests and folders named testing/ are left out: they may look at everything.
Complaints folder_circle_complaints(const std::vector<SourceFile>& files);

// The same for the parts of a vnode, which are the sources in core/vnode with their headers. Each
// step of a vnode goes down from part to part.
Complaints part_circle_complaints(const std::vector<SourceFile>& files);

}  // namespace vordb::properties
