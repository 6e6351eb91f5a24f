#include "server/common/parse_arguments.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "core/base/closest_name.h"

namespace vordb::server {
namespace {

// Shorter names are within a small edit distance of many unrelated ones.
constexpr size_t kMinSuggestionLength = 3;
constexpr char kDashHint[] = "; put `--` before an argument that starts with a dash";

// CLI11 alters some keys and values: it splits `[a,b]`, drops `++`,
// and still parses options after a `--` that follows the required arguments. A leading NUL byte,
// which no process argument can contain, prevents that. Each option strips the byte again.
constexpr char kLiteralMarker = '\0';

// Returns the option of `command` or its parents that `argument` names, or null.
const CLI::Option* find_option(const CLI::App* command, const std::string& argument) {
  const std::string name = option_name(argument);
  for (; command != nullptr && !name.empty(); command = command->get_parent()) {
    if (const CLI::Option* option = command->get_option_no_throw(name)) return option;
  }
  return nullptr;
}

// Throws CLI::ParseError if `next`, the argument after the option `name`, is not a value. With an
// unset shell variable, `--token $T --bucket=b` would otherwise write to the default bucket.
void check_option_value(const CLI::App& command, const std::string& name, const std::string& next) {
  if (!next.starts_with("--") || find_option(&command, next) == nullptr) return;
  throw CLI::ValidationError(name, absl::StrCat("the value is missing before `", option_name(next),
                                                "`; use ", name, name.starts_with("--") ? "=" : "",
                                                "VALUE for a value that starts with a dash"));
}

// Marks the literal arguments and removes the `--` that ends the options. Also splits `--name=`
// into the name and an empty value, because CLI11 would take the next argument as the value. Throws
// CLI::ParseError if such an option is a flag, which CLI11 would enable.
std::vector<std::string> escape_arguments(const CLI::App& app,
                                          const std::vector<std::string>& arguments) {
  std::vector<std::string> escaped;
  const CLI::App* command = &app;
  bool is_after_options = false;
  bool is_option_value = false;
  for (const std::string& text : arguments) {
    if (is_option_value) check_option_value(*command, escaped.back(), text);
    if (is_after_options || is_option_value || text == "++" || text.starts_with('[')) {
      escaped.push_back(kLiteralMarker + text);
      is_option_value = false;
    } else if (text == "--") {
      is_after_options = true;
    } else if (const CLI::Option* option = find_option(command, text)) {
      const std::string name = option_name(text);
      const bool takes_value = option->get_items_expected_min() > 0;
      is_option_value = takes_value && text == name;
      if (text != name + "=") {
        escaped.push_back(text);
      } else if (takes_value) {
        escaped.insert(escaped.end(), {name, ""});
      } else {
        throw CLI::ValidationError(name, "the value after `=` is empty; pass true or false");
      }
    } else {
      escaped.push_back(text);
      for (const CLI::App* subcommand : command->get_subcommands(nullptr)) {
        if (subcommand->check_name(text)) command = subcommand;
      }
    }
  }
  return escaped;
}

void strip_literal_markers(CLI::App& app) {
  const CLI::Validator strip(
      [](std::string& text) {
        if (text.starts_with(kLiteralMarker)) text.erase(0, 1);
        return std::string();
      },
      "");
  for (CLI::Option* option : app.get_options()) option->transform(strip);
  for (CLI::App* command : app.get_subcommands({})) strip_literal_markers(*command);
}

std::string_view without_dashes(std::string_view name) {
  return name.substr(std::min(name.find_first_not_of('-'), name.size()));
}

// Returns the visible subcommands and the long options that may follow `command`.
std::vector<std::string> accepted_names(const CLI::App& command) {
  std::vector<std::string> names;
  for (const CLI::App* subcommand : command.get_subcommands(nullptr)) {
    const bool is_hidden = subcommand->get_group().empty();
    if (!is_hidden) names.push_back(subcommand->get_name());
  }
  for (const CLI::App* scope = &command; scope != nullptr;
       scope = scope->get_fallthrough() ? scope->get_parent() : nullptr) {
    for (const CLI::Option* option : scope->get_options())
      for (const std::string& flag : option->get_lnames()) names.push_back("--" + flag);
  }
  return names;
}

// `command` is the innermost subcommand that was parsed.
std::string describe_unknown_option(const CLI::App& command, const std::string& argument) {
  const std::string name = option_name(argument);
  if (command.get_option_no_throw(name) != nullptr)
    return absl::StrCat("`", name, "` must follow `", command.get_name(), "`");
  std::string hint = format_suggestion(command, argument);
  if (hint.empty() && !name.starts_with("--")) hint = kDashHint;
  return absl::StrCat("unknown option `", name, "`", hint);
}

// CLI11 finds -h in `-hello` and in `-h HOST`, the syntax of other database clients. Exiting with
// status 0 would tell a script that its command had succeeded.
std::optional<std::string> check_help_request(const CLI::App& command,
                                              const std::vector<std::string>& arguments) {
  if (arguments.back() == "-h" || std::ranges::contains(arguments, "--help")) return std::nullopt;
  const std::vector<std::string> names = accepted_names(command);
  const bool has_host = std::ranges::contains(names, "--host");
  return absl::StrCat("`-h` prints the help and must stand alone as the last argument",
                      has_host ? "; use --host for an address" : "", kDashHint);
}

// Returns nullopt if `error` is a valid request for the help or the version.
std::optional<std::string> describe_parse_error(const CLI::App& app, const CLI::ParseError& error,
                                                const std::vector<std::string>& arguments) {
  const CLI::App* command = &app;
  std::string prefix;
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().back();
    absl::StrAppend(&prefix, command->get_name(), " ");
  }
  if (dynamic_cast<const CLI::CallForHelp*>(&error) != nullptr)
    return check_help_request(*command, arguments);
  if (dynamic_cast<const CLI::CallForVersion*>(&error) != nullptr && command != &app)
    return absl::StrCat("`--version` cannot be combined with a command", kDashHint);
  if (error.get_exit_code() == 0) return std::nullopt;

  // Only the first unmatched argument is reported. Other errors are often a consequence of it.
  std::vector<std::string> unmatched = app.remaining(true);
  if (unmatched.empty()) return error.what();
  std::string& first = unmatched.front();
  if (!option_name(first).empty()) return describe_unknown_option(*command, first);
  std::erase(first, kLiteralMarker);
  // A misplaced URL may contain a password.
  if (const size_t at = first.rfind('@'); at != std::string::npos && first.find(':') < at)
    first = absl::StrCat("***", first.substr(at));
  if (command->get_subcommands(nullptr).empty())
    return absl::StrCat("unexpected argument `", first, "`");
  const std::vector<std::string> names = accepted_names(*command);
  if (std::ranges::contains(names, first)) return absl::StrCat("`", first, "` must precede `--`");
  return absl::StrCat("unknown command `", prefix, first, "`", format_suggestion(*command, first));
}

}  // namespace

std::string reject_empty(const std::string& text) {
  return text.empty() ? "must not be empty" : "";
}

std::string option_name(std::string_view argument) {
  if (argument.size() < 2 || argument[0] != '-' || argument == "--" ||
      absl::ascii_isdigit(static_cast<unsigned char>(argument[1])))
    return "";
  return std::string(argument.substr(0, argument[1] == '-' ? argument.find('=') : 2));
}

std::string format_suggestion(const CLI::App& command, std::string_view argument) {
  // Dashes are ignored, since users often type `version` or `-version` for `--version`.
  const std::string word(without_dashes(argument.substr(0, argument.find('='))));
  if (word.size() < kMinSuggestionLength) return "";
  const std::vector<std::string> names = accepted_names(command);
  std::vector<std::string_view> words;
  words.reserve(names.size());
  for (const std::string& name : names) words.push_back(without_dashes(name));
  auto match = std::find(words.begin(), words.end(), word);
  // A partial name is a better match than a similar one: `port` means `tcp-port`, not `host`.
  if (match == words.end())
    match = std::find_if(words.begin(), words.end(), [&](std::string_view other) {
      return other.starts_with(word + "-") || other.ends_with("-" + word);
    });
  if (match == words.end())
    match = std::find(words.begin(), words.end(), closest_name(word, words));
  if (match == words.end() || match->size() < kMinSuggestionLength) return "";
  return absl::StrCat("; did you mean ", names[size_t(match - words.begin())], "?");
}

std::vector<std::string> unmatched_arguments(const CLI::App& app) {
  std::vector<std::string> arguments = app.remaining(true);
  for (std::string& argument : arguments) std::erase(argument, kLiteralMarker);
  return arguments;
}

std::optional<EarlyExit> parse_arguments(CLI::App& app, const std::vector<std::string>& arguments) {
  strip_literal_markers(app);
  std::vector<std::string> escaped;
  try {
    escaped = escape_arguments(app, arguments);
    app.parse(std::vector<std::string>(escaped.rbegin(), escaped.rend()));
    return std::nullopt;
  } catch (const CLI::ParseError& error) {
    if (const auto message = describe_parse_error(app, error, escaped))
      return EarlyExit{true, *message};
    std::ostringstream text;
    app.exit(error, text);
    return EarlyExit{false, text.str()};
  }
}

}  // namespace vordb::server
