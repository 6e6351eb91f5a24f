// Loads a node's settings. Flags (--<name>) override environment variables (VORDB_<NAME>), which
// override the TOML file.
//
// Values from all sources are validated. Each invalid or unknown one adds a line to `errors` with
// its origin (file:line:column, variable or flag) and the allowed values. An unknown variable is
// only a warning, since other programs also set variables. Loading changes no files
// and does not use the network.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/common/settings.h"
#include "server/node/resource_limits.h"

namespace vordb::server {

// Environment variables by name.
using Environment = std::map<std::string, std::string>;

struct Config {
  enum class Action { kRun, kPrint };

  Action action = Action::kRun;
  std::string text;  // for kPrint: write this to stdout and exit with status 0
  Settings settings;
  // Maps a setting's name to the origin of its value. Settings with default values are absent.
  std::map<std::string, std::string> origins;
  // These discard data, so they are accepted only as flags, for a single start.
  bool accept_log_loss = false;
  bool fresh_start = false;
  // Set if the default file was not read because another user could have written it. The same
  // message is also in `errors`.
  std::string untrusted_file_error;
  std::vector<std::string> errors;    // if any: print them and exit with status 2
  std::vector<std::string> warnings;  // to be logged; they do not prevent startup
};

// `arguments` excludes the program name. `default_file` is read if it exists and neither --config
// nor VORDB_CONFIG is given. It is an error if that file is unreadable, or if another user could
// have written it; in that case it is not read.
Config load_config(const std::vector<std::string>& arguments, const Environment& environment,
                   const std::string& default_file = "vordb.toml",
                   const ResourceLimits& limits = process_limits());

// Records node_id in the data directory, where load_config() finds it if none is configured. The
// node then keeps its name when the host name changes, as it does in a recreated container.
absl::Status store_node_id(const Settings& settings);

// Whether a variable's value is a Kubernetes or Docker service link, such as tcp://10.0.0.1:80. A
// service named vordb-http produces one in VORDB_HTTP_PORT.
bool is_service_url(std::string_view value);

// Returns the environment of this process.
Environment process_environment();

// Formats the settings as a TOML file, with the origin of each value as a comment.
std::string print_config(const Config& config);

// Returns the settings tables of docs/reference/configuration.md.
std::string config_docs();

}  // namespace vordb::server
