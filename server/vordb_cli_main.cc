// vordb-cli: the command-line client. Connects run_cli() to the standard streams.
#include "server/cli/cli_process.h"

int main(int argc, char** argv) { return vordb::server::run_cli_process(argc, argv); }
