// Formats the --help output of the programs.
#pragma once

namespace CLI {  // NOLINT(readability-identifier-naming): declared by CLI11
class App;
}

namespace vordb::server {

// Wraps option descriptions at 100 columns, which the packaged versions of CLI11 cannot do. Call it
// before adding subcommands, so that they inherit the formatter.
void set_help_formatter(CLI::App& app);

}  // namespace vordb::server
