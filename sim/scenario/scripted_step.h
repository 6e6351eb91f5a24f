// One scripted step (an element of a scenario's `timeline` array): a fault, or a request with its
// expected result. The fields are described in scenarios/schema.json.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/api/operations.h"
#include "core/base/fields.h"
#include "sim/random/fault_kinds.h"

namespace vordb::sim {

// What a step has returned.
struct StepResult {
  std::string brief;        // such as "OK" or "(error) UNCERTAIN"
  std::string detail = {};  // such as the message of an error
  std::string text() const { return detail.empty() ? brief : brief + " " + detail; }
};

struct ScriptedStep {
  // Only the text form (step_text.h) has the actions after kRequest.
  enum class Action : uint8_t {
    kPartition,
    kHeal,
    kCrash,
    kLoseDisk,
    kStart,
    kPause,
    kRequest,
    kRedis,
    kReceive,
    kHttp,
    kWait,
    kAwaitSettled,
    kPowerOff,
    kStop,
    kStopAndStart,
    kStallDisk,
    kFillDisk,
    kSetClock,
    kJoin,
    kLeave,
    kDestroy,
    kInject
  };
  // The names of the actions before kRequest in the object form, indexed by Action.
  static constexpr const char* kFaultNames[] = {"partition", "heal",    "crash",
                                                "lose_disk", "restart", "pause"};

  uint64_t at_ms = 0;             // since the start of the load
  bool follows_previous = false;  // it starts when the previous step has finished instead
  uint64_t within_ms = 0;         // how long the step may be retried until it succeeds
  Action action = Action::kRequest;
  std::string text = {};                // of the text form, without its time and expectation
  std::string expected = {};            // empty: any result
  std::vector<uint32_t> machines = {};  // that get the fault; a request goes to one of them
  bool targets_site = false;
  std::vector<uint32_t> others = {};  // kPartition: the other side; empty means all
  bool is_one_way = false;
  uint64_t duration_ms = 0;
  int64_t clock_offset_ms = 0;
  FaultKind fault = FaultKind::kCrash;  // of kInject
  std::string client = {};
  std::vector<std::string> command = {};  // of kRedis; for kHttp, the method, target and body
  uint64_t every_ms = 0;                  // kRedis: repeated until the load ends

  // The object form names `machines` and `others` like this.
  std::string node = {};
  std::vector<std::string> from = {};

  // The request and its expected result, for kRequest.
  Operation operation = Operation::kGet;
  std::string bucket = {};
  std::string key = {};
  std::string value = {};
  std::string element = {};
  uint64_t amount = 1;
  uint32_t w = 0;  // write quorum, or 0 for the bucket's default
  uint32_t r = 0;  // read quorum, or 0 for the bucket's default
  std::string expect_outcome = "ok";
  std::optional<bool> expect_found = {};
  std::optional<std::string> expect_value = {};
  std::optional<int64_t> expect_counter = {};
  std::vector<std::string> expect_contains = {};
  std::vector<std::string> expect_excludes = {};

  std::vector<std::string> given_settings = {};  // the JSON keys that are present in this step

  // Only for the object form.
  const char* name() const {
    return action == Action::kRequest ? to_string(operation) : kFaultNames[size_t(action)];
  }
  bool has_result() const {
    return action >= Action::kRequest && action <= Action::kHttp && every_ms == 0;
  }
  VORDB_FIELDS(ScriptedStep, at_ms, follows_previous, within_ms, action, text, expected, machines,
               targets_site, others, is_one_way, duration_ms, clock_offset_ms, fault, client,
               command, every_ms, node, from, operation, bucket, key, value, element, amount, w, r,
               expect_outcome, expect_found, expect_value, expect_counter, expect_contains,
               expect_excludes, given_settings)
};

// Returns the number in a name such as "n1", or nullopt unless it is below `node_count`.
inline std::optional<uint32_t> parse_node_name(const std::string& name, uint32_t node_count) {
  for (uint32_t node = 0; node < node_count; ++node) {
    if (name == "n" + std::to_string(node)) return node;
  }
  return std::nullopt;
}

}  // namespace vordb::sim
