// The subcommands of vordb-sim. Each function registers one subcommand and its options.
#pragma once

#include "sim/cli/common/command_line.h"

namespace vordb::sim::cli {

void add_run(CommandLine& line);
void add_serve(CommandLine& line);
void add_swarm(CommandLine& line);
void add_replay(CommandLine& line);
void add_shrink(CommandLine& line);
void add_debug(CommandLine& line);
void add_explore(CommandLine& line);
void add_export(CommandLine& line);
void add_blame(CommandLine& line);
void add_promote(CommandLine& line);
void add_report(CommandLine& line);
void add_settings(CommandLine& line);

}  // namespace vordb::sim::cli
