#include "sim/cli/common/output_files.h"

#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace vordb::sim::cli {

namespace {

namespace fs = std::filesystem;

bool are_same_file(const std::string& a, const std::string& b) {
  if (a.empty() || b.empty()) return false;
  std::error_code error;
  if (fs::exists(a, error) && fs::exists(b, error))
    return fs::is_regular_file(a, error) && fs::equivalent(a, b, error);
  // At least one file does not exist yet, so compare the resolved paths.
  return fs::weakly_canonical(fs::absolute(a, error), error) ==
         fs::weakly_canonical(fs::absolute(b, error), error);
}

}  // namespace

std::string check_output_paths(const std::vector<std::string>& inputs,
                               const std::vector<std::string>& outputs) {
  for (size_t i = 0; i < outputs.size(); ++i) {
    const fs::path dir = fs::path(outputs[i]).parent_path();
    std::error_code error;
    if (!dir.empty() && !fs::is_directory(dir, error))
      return absl::StrCat(outputs[i], ": cannot be written: no such directory: ", dir.string());
    for (const std::string& input : inputs) {
      if (are_same_file(input, outputs[i]))
        return absl::StrCat(outputs[i],
                            ": the output would overwrite an input; choose another file");
    }
    for (size_t j = 0; j < i; ++j) {
      if (are_same_file(outputs[j], outputs[i]))
        return absl::StrCat(outputs[j], " and ", outputs[i],
                            " are the same file; choose different output files");
    }
  }
  return "";
}

}  // namespace vordb::sim::cli
