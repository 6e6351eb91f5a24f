// `vordb-sim settings`: prints the scenario settings as Markdown or as a JSON Schema.

#include <memory>
#include <string>

#include "sim/cli/commands/commands.h"
#include "sim/cli/common/output.h"
#include "sim/scenario/scenario_schema.h"

namespace vordb::sim::cli {

void add_settings(CommandLine& line) {
  const auto schema = std::make_shared<bool>(false);
  Subcommand command = line.add("settings", "Print the scenario settings reference", [schema] {
    return print(*schema ? std::string(schema_text()) : settings_page(), kExitPass);
  });
  command.flag("--schema", *schema, "Print the JSON Schema instead of Markdown");
}

}  // namespace vordb::sim::cli
