// The error message for an unknown subcommand or option.
#pragma once

#include <string>

namespace CLI {
class App;
}

namespace vordb::server {

// After a failed parse, returns a message that names the unknown subcommand or option,
// and suggests the closest match. Returns "" if there is no such argument.
std::string unknown_command_error(const CLI::App& app);

}  // namespace vordb::server
