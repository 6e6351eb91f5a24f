// One scripted step (an element of a scenario's `timeline` array): a fault, or a request with its
// expected result. The fields are described in scenarios/schema.json.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/api/operations.h"
#include "core/base/fields.h"

namespace vordb::sim {

struct ScriptedStep {
  enum class Action : uint8_t { kPartition, kHeal, kCrash, kLoseDisk, kRestart, kPause, kRequest };
  // The names of the actions other than kRequest, indexed by Action.
  static constexpr const char* kFaultNames[] = {"partition", "heal",    "crash",
                                                "lose_disk", "restart", "pause"};

  uint64_t at_ms = 0;      // since the start of the load
  uint64_t within_ms = 0;  // how long the step may be retried until it succeeds
  Action action = Action::kRequest;
  std::string node;               // the node that gets the fault or request, such as "n1"
  std::vector<std::string> from;  // kPartition: the nodes to cut `node` off from; empty means all
  uint64_t duration_ms = 0;       // kPause: how long the node is suspended

  // The request and its expected result, for kRequest.
  Operation operation = Operation::kGet;
  std::string bucket;
  std::string key;
  std::string value;
  std::string element;
  uint64_t amount = 1;
  uint32_t w = 0;  // write quorum, or 0 for the bucket's default
  uint32_t r = 0;  // read quorum, or 0 for the bucket's default
  std::string expect_outcome = "ok";
  std::optional<bool> expect_found;
  std::optional<std::string> expect_value;
  std::optional<int64_t> expect_counter;
  std::vector<std::string> expect_contains;
  std::vector<std::string> expect_excludes;

  std::vector<std::string> given_settings;  // the JSON keys that are present in this step

  const char* name() const {
    return action == Action::kRequest ? to_string(operation) : kFaultNames[size_t(action)];
  }
  VORDB_FIELDS(ScriptedStep, at_ms, within_ms, action, node, from, duration_ms, operation, bucket,
               key, value, element, amount, w, r, expect_outcome, expect_found, expect_value,
               expect_counter, expect_contains, expect_excludes, given_settings)
};

// Returns the number in a name such as "n1", or nullopt unless it is below `node_count`.
inline std::optional<uint32_t> parse_node_name(const std::string& name, uint32_t node_count) {
  for (uint32_t node = 0; node < node_count; ++node) {
    if (name == "n" + std::to_string(node)) return node;
  }
  return std::nullopt;
}

}  // namespace vordb::sim
