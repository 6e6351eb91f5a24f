// vordb-cli: the command-line client. Connects run_cli() to the standard streams.
#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <string>
#include <string_view>
#include <vector>

#include "server/cli/cli.h"
#include "server/common/standard_fds.h"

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

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  std::for_each(argv + 1, argv + argc, hide_credentials);
  vordb::server::reserve_standard_fds();
  std::ios::sync_with_stdio(false);
  vordb::server::Cli cli{std::cin, std::cout, std::cerr};
  cli.in_is_terminal = isatty(STDIN_FILENO) == 1;
  cli.out_is_terminal = isatty(STDOUT_FILENO) == 1;
  cli.err_is_terminal = isatty(STDERR_FILENO) == 1;
  const int status = vordb::server::run_cli(arguments, cli);
  std::cout.flush();
  if (!std::cout) {
    std::cerr << "vordb-cli: cannot write to standard output\n";
    return vordb::kCliUnknown;
  }
  return status;
}
