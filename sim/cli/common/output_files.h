// Validates the output paths of a command before it runs.
#pragma once

#include <string>
#include <vector>

namespace vordb::sim::cli {

// Returns an error message if the directory of an output does not exist, an output is also an
// input, or two outputs are the same file under any name. Otherwise returns an empty string. Empty
// paths are ignored, and devices and pipes may be used more than once.
std::string check_output_paths(const std::vector<std::string>& inputs,
                               const std::vector<std::string>& outputs);

}  // namespace vordb::sim::cli
