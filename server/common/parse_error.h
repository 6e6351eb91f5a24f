// Error messages for invalid command lines.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {
class App;
class ParseError;
}  // namespace CLI

namespace vordb::server {

// Returns the message for an exception from parsing `arguments`, or nullopt if the user requested
// the help or the version. For an unknown subcommand or option, the message suggests the closest
// match. It omits the value of an unknown option, which may be a secret.
std::optional<std::string> describe_parse_error(const CLI::App& app, const CLI::ParseError& error,
                                                const std::vector<std::string>& arguments);

// Returns the option in `argument` without its value: "--a" for "--a=b" and "-a" for "-ab". Returns
// "" if the argument is not an option, such as "a", "-", "--" or "-5".
std::string option_name(std::string_view argument);

// Returns "; did you mean NAME?" for the subcommand or long option of `command` that is closest to
// `argument`, or "" if none is similar.
std::string format_suggestion(const CLI::App& command, std::string_view argument);

}  // namespace vordb::server
