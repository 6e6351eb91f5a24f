// Test helpers that load the files in scenarios/.
#pragma once

#include <doctest/doctest.h>

#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "sim/scenario/scenario.h"

namespace vordb::sim {

// Loads scenarios/<name>.json and applies `overrides` as parse_scenario() does.
inline Scenario load_scenario(const std::string& name,
                              const std::vector<std::pair<std::string, std::string>>& overrides) {
  std::ostringstream text;
  text << std::ifstream(VORDB_SOURCE_DIR "/scenarios/" + name + ".json", std::ios::binary).rdbuf();
  auto scenario = parse_scenario(text.str(), overrides);
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  return *std::move(scenario);
}

// Loads a scenario with a shorter duration and fewer clients, so that it can be run many times.
inline Scenario short_scenario(const std::string& name) {
  return load_scenario(name,
                       {{"/duration_ms", "1500"}, {"/settle_ms", "100"}, {"/clients/count", "4"}});
}

}  // namespace vordb::sim
