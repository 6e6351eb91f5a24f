#include "server/cli/cli_process.h"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <string>
#include <string_view>
#include <vector>

#include "server/cli/cli.h"
#include "server/common/standard_fds.h"

namespace vordb::server {
namespace {

// Overwrites the user and password of a Redis URL, because `ps` shows the arguments to all users.
void hide_credentials(char* argument) {
  const std::string_view text = argument;
  const size_t end = text.rfind('@');
  if ((text.starts_with("redis://") || text.starts_with("rediss://")) &&
      end != std::string_view::npos)
    std::fill(argument + text.find("//") + 2, argument + end, '*');
}

}  // namespace

int run_cli_process(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  std::for_each(argv + 1, argv + argc, hide_credentials);
  reserve_standard_fds();
  std::ios::sync_with_stdio(false);
  Cli cli{std::cin, std::cout, std::cerr};
  cli.in_is_terminal = isatty(STDIN_FILENO) == 1;
  cli.out_is_terminal = isatty(STDOUT_FILENO) == 1;
  cli.err_is_terminal = isatty(STDERR_FILENO) == 1;
  const int status = run_cli(arguments, cli);
  std::cout.flush();
  if (!std::cout) {
    std::cerr << "vordb-cli: cannot write to standard output\n";
    return kCliUnknown;
  }
  return status;
}

}  // namespace vordb::server
