// Spelling suggestions for mistyped names.
#pragma once

#include <string_view>
#include <vector>

namespace vordb {

// Returns the element of `names` with the smallest edit distance to `name`, the first one on a tie.
// Returns an empty string if all distances exceed max(2, name.size() / 4).
std::string_view closest_name(std::string_view name, const std::vector<std::string_view>& names);

}  // namespace vordb
