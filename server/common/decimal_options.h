// Makes CLI11 parse integers in flags and environment variables as decimal, like the vordb server.
// By default, CLI11 reads 010 as octal.
#pragma once

namespace CLI {  // NOLINT(readability-identifier-naming): declared by CLI11
class App;
}

namespace vordb::server {

// Applies to all integer options of `app` and its subcommands. Call it after declaring them.
void require_decimal(CLI::App& app);

}  // namespace vordb::server
