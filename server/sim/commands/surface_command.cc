// `vordb-sim surface` prints the compatibility surface of this version
// (server/sim/evidence/surface.h). `vordb-sim compat` lists the breaking changes between two
// surfaces.

#include <cstring>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "server/common/read_bytes.h"
#include "server/sim/commands/commands.h"
#include "server/sim/common/output.h"
#include "server/sim/evidence/surface.h"

namespace vordb::server {

namespace {

using Json = nlohmann::json;

constexpr size_t kSurfaceBytesMax = 64 << 20;

struct CompatArguments {
  std::string older, newer;
};

// Prints a usage error and returns null if the file cannot be read or is not a JSON object.
Json read_surface(const std::string& file) {
  std::string text;
  if (const int error = read_bytes(file, kSurfaceBytesMax, &text); error != 0) {
    usage_error(absl::StrCat(file, ": ", std::strerror(error)));
    return nullptr;
  }
  Json surface = Json::parse(text, nullptr, false);
  if (surface.is_object()) return surface;
  usage_error(file + ": is not valid output of `vordb-sim surface --json`");
  return nullptr;
}

int compat(const CompatArguments& arguments) {
  const Json older = read_surface(arguments.older);
  if (older.is_null()) return kExitUsage;
  const Json newer = read_surface(arguments.newer);
  if (newer.is_null()) return kExitUsage;
  try {
    const std::vector<std::string> changes = breaking_changes(older, newer);
    std::string out;
    for (const std::string& change : changes) absl::StrAppend(&out, change, "\n");
    absl::StrAppend(&out, changes.size(), " breaking changes\n");
    return print(out, changes.empty() ? kExitPass : kExitViolation);
  } catch (const Json::exception& error) {
    return usage_error(
        absl::StrCat(arguments.older, " or ", arguments.newer,
                     " is not valid output of `vordb-sim surface --json`: ", error.what()));
  }
}

}  // namespace

void add_surface(CommandLine& line) {
  const auto json = std::make_shared<bool>(false);
  Subcommand command = line.add(
      "surface",
      "Print the compatibility surface: messages, schemas, features, timers and settings", [json] {
        const Json all = surface();
        return print(*json ? all.dump(1) + "\n" : text_of_surface(all), kExitPass);
      });
  command.flag("--json", *json, "Print the surface as JSON, for `compat`");
}

void add_compat(CommandLine& line) {
  const auto arguments = std::make_shared<CompatArguments>();
  Subcommand command = line.add("compat", "List the breaking changes between two versions",
                                [arguments] { return compat(*arguments); });
  command.required("old", arguments->older, "Output of `surface --json` from the older version");
  command.required("new", arguments->newer, "Output of `surface --json` from the newer version");
}

}  // namespace vordb::server
