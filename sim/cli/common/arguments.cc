#include "sim/cli/common/arguments.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/utf8.h"
#include "server/common/read_bytes.h"
#include "sim/cli/common/output.h"
#include "sim/replay/recording_frame.h"
#include "sim/scenario/random_scenario.h"

namespace vordb::sim::cli {

namespace {

constexpr size_t kMaxScenarioBytes = 1 << 20;

using Override = std::pair<std::string, std::string>;

// Converts "a.b=value" or "/a/b=value" to a JSON pointer and a value.
bool parse_set(const std::string& text, Override& out) {
  const size_t equals = text.find('=');
  if (equals == 0 || equals == std::string::npos) return false;
  std::string pointer = text.substr(0, equals);
  if (pointer[0] != '/') {
    for (char& c : pointer) {
      if (c == '.') c = '/';
    }
    pointer.insert(pointer.begin(), '/');
  }
  out = {pointer, text.substr(equals + 1)};
  return true;
}

absl::StatusOr<Scenario> read_scenario_file(const ScenarioArguments& arguments, uint64_t seed) {
  std::string text = arguments.is_random ? draw_scenario(seed) : "";
  const int failure =
      arguments.is_random ? 0 : server::read_bytes(arguments.file, kMaxScenarioBytes, &text);
  if (failure == EISDIR) return absl::InvalidArgumentError("is a directory, not a scenario file");
  if (text.starts_with(kRecordingMagic))
    return absl::InvalidArgumentError(
        "is a recording, not a scenario file; repeat its run with `vordb-sim replay`");
  if (failure == EFBIG)
    return absl::InvalidArgumentError(
        absl::StrCat("exceeds the scenario size limit of ", kMaxScenarioBytes, " bytes"));
  if (failure != 0)
    return absl::NotFoundError(absl::StrCat("cannot be read: ", std::strerror(failure)));
  std::vector<Override> overrides;
  for (const std::string& set : arguments.overrides) {
    if (!is_utf8(set)) return absl::InvalidArgumentError("--set expects valid UTF-8, not " + set);
    overrides.emplace_back();
    if (!parse_set(set, overrides.back()))
      return absl::InvalidArgumentError("--set expects key=value, not " + set);
  }
  return sim::parse_scenario(text, overrides);
}

}  // namespace

void add_override_option(Subcommand& command, std::vector<std::string>& overrides) {
  command.repeated("--set", overrides,
                   "Override a scenario setting with key=value, for example faults.swarm=false");
}

void add_statistics_option(Subcommand& command, bool& statistics) {
  command.flag("--statistics", statistics,
               "Also print tables of the checked properties, the faults and the messages");
}

absl::StatusOr<Scenario> load_scenario_file(const ScenarioArguments& arguments, uint64_t seed) {
  absl::StatusOr<Scenario> scenario = read_scenario_file(arguments, seed);
  if (scenario.ok()) return scenario;
  const std::string name =
      arguments.is_random ? absl::StrCat("the scenario of seed ", seed) : arguments.file;
  return absl::Status(scenario.status().code(),
                      absl::StrCat(name, ": ", scenario.status().message()));
}

bool parse_event_range(const EventArguments& arguments, TimelineBounds& bounds) {
  if (!arguments.from_event.empty() &&
      !parse_number(arguments.from_event, 1, UINT64_MAX, bounds.from)) {
    usage_error("--from-event expects an event number, not " + arguments.from_event);
    return false;
  }
  const uint64_t first = std::max<uint64_t>(bounds.from, 1);
  if (!arguments.until.empty() && !parse_number(arguments.until, first, UINT64_MAX, bounds.until)) {
    usage_error(absl::StrCat("--until expects an event number of at least ", first, ", not ",
                             arguments.until));
    return false;
  }
  return true;
}

std::string shell_quote(const std::string& text) {
  const bool plain = !text.empty() && std::all_of(text.begin(), text.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || std::strchr("_-./=:,+@%", c) != nullptr;
  });
  if (plain) return text;
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return word + "'";
}

std::string run_command_line(const ScenarioArguments& scenario, uint64_t seed) {
  std::string line =
      absl::StrCat("vordb-sim run ", scenario.is_random ? "--random" : shell_quote(scenario.file),
                   " --seed ", seed);
  for (const std::string& set : scenario.overrides)
    absl::StrAppend(&line, " --set ", shell_quote(set));
  return line;
}

bool parse_option(const char* option, const std::string& text, uint64_t low, uint64_t high,
                  uint64_t& out) {
  if (parse_number(text, low, high, out)) return true;
  usage_error(absl::StrCat(option, " expects a number from ", low, " to ", high, ", not ", text));
  return false;
}

bool parse_number(std::string_view text, uint64_t low, uint64_t high, uint64_t& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return error == std::errc() && end == text.data() + text.size() && low <= out && out <= high;
}

}  // namespace vordb::sim::cli
