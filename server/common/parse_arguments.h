// Command-line parsing for all programs, on top of CLI11.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {
class App;
}  // namespace CLI

namespace vordb::server {

// What a program prints instead of running a command.
struct EarlyExit {
  bool is_error = false;
  std::string text;  // a usage error without a newline, or the help or version
};

// Parses `arguments`, which exclude the program name. Returns nullopt if the command should run.
// Values reach their options verbatim. An error for an unknown subcommand or option suggests the
// closest match, and omits the option's value, which may be a secret. Call it once per `app`.
std::optional<EarlyExit> parse_arguments(CLI::App& app, const std::vector<std::string>& arguments);

// Returns the arguments that parse_arguments() could not assign to an option or subcommand.
std::vector<std::string> unmatched_arguments(const CLI::App& app);

// A CLI11 validator that rejects an empty value, so that an unset shell variable is not mistaken
// for an omitted option.
std::string reject_empty(const std::string& text);

// Returns the option in `argument` without its value: "--a" for "--a=b" and "-a" for "-ab". Returns
// "" if the argument is not an option, such as "a", "-", "--" or "-5".
std::string option_name(std::string_view argument);

// Returns "; did you mean NAME?" for the subcommand or long option of `command` that is closest to
// `argument`, or "" if none is similar.
std::string format_suggestion(const CLI::App& command, std::string_view argument);

}  // namespace vordb::server
