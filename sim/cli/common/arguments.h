// Command-line arguments shared by vordb-sim commands: a scenario file with overrides, and an event
// range.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/cli/common/command_line.h"
#include "sim/replay/timeline.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim::cli {

struct ScenarioArguments {
  std::string file;
  std::vector<std::string> overrides;  // key=value
  bool is_random = false;              // the seed draws the scenario, and `file` is empty
};
void add_override_option(Subcommand& command, std::vector<std::string>& overrides);
void add_statistics_option(Subcommand& command, bool& statistics);
// Reads the scenario and applies the overrides. Returns NotFound if the file cannot be read, and
// InvalidArgument if it or an override is invalid. Messages start with the file name. `seed` is
// used only to draw a random scenario.
absl::StatusOr<Scenario> load_scenario_file(const ScenarioArguments& arguments, uint64_t seed = 1);

// The unparsed values of --from-event and --until.
struct EventArguments {
  std::string from_event;
  std::string until;

  bool empty() const { return from_event.empty() && until.empty(); }
};
// Sets the bounds that were given. Prints a usage error and returns false if one is invalid.
bool parse_event_range(const EventArguments& arguments, TimelineBounds& bounds);

// Quotes `text` for a shell, if necessary.
std::string shell_quote(const std::string& text);
// Returns the command line that reproduces this run.
std::string run_command_line(const ScenarioArguments& scenario, uint64_t seed);

inline constexpr uint64_t kMaxJobs = 256;
inline constexpr uint64_t kMaxSeconds = 1'000'000;

// Parses the value of `option` as a number in [low, high]. Prints a usage error and returns false
// if it is invalid.
bool parse_option(const char* option, const std::string& text, uint64_t low, uint64_t high,
                  uint64_t& out);

// Parses all of `text` as a decimal number in [low, high].
bool parse_number(std::string_view text, uint64_t low, uint64_t high, uint64_t& out);

}  // namespace vordb::sim::cli
