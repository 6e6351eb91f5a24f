// vordb-cli: the command-line client. Connects run_cli() to the standard streams.
#include <unistd.h>

#include <iostream>
#include <string>
#include <vector>

#include "server/cli/cli.h"
#include "server/common/standard_fds.h"

int main(int argc, char** argv) {
  vordb::server::reserve_standard_fds();
  std::ios::sync_with_stdio(false);
  vordb::server::Cli cli{std::cin, std::cout, std::cerr};
  cli.in_is_terminal = isatty(STDIN_FILENO) == 1;
  cli.out_is_terminal = isatty(STDOUT_FILENO) == 1;
  cli.err_is_terminal = isatty(STDERR_FILENO) == 1;
  const int status = vordb::server::run_cli(std::vector<std::string>(argv + 1, argv + argc), cli);
  std::cout.flush();
  if (!std::cout) {
    std::cerr << "vordb-cli: cannot write to standard output\n";
    return vordb::server::kCliUnknown;
  }
  return status;
}
