// Connects the command-line client to the arguments and the standard streams of its process.
#pragma once

namespace vordb::server {

// Runs the program `vordb-cli`, and returns its exit status. Overwrites credentials in `argv`.
int run_cli_process(int argc, char** argv);

}  // namespace vordb::server
