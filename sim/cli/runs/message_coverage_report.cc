#include "sim/cli/runs/message_coverage_report.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "core/wire/message_names.h"

namespace vordb::sim::cli {

using Json = nlohmann::json;

Json to_json(const MessageCoverage& messages) {
  Json json = Json::object();
  for (size_t row = 0; row < kMessageTypeCount; ++row) {
    for (size_t state = 0; state < kReceiverStateCount; ++state) {
      const uint64_t seen = messages.deliveries(row, ReceiverState(state));
      if (seen > 0) json[message_table()[row].name()][to_string(ReceiverState(state))] = seen;
    }
  }
  return json;
}

void merge_coverage_json(const Json& json, MessageCoverage& messages) {
  for (size_t row = 0; row < kMessageTypeCount; ++row) {
    const auto it = json.find(message_table()[row].name());
    if (it == json.end()) continue;
    for (size_t state = 0; state < kReceiverStateCount; ++state) {
      messages.record(row, ReceiverState(state),
                      it->value(to_string(ReceiverState(state)), uint64_t{0}));
    }
  }
}

namespace {

// Lists the possible receiver states in which the message was never delivered.
std::string unseen_of(const MessageCoverage& messages, size_t row) {
  std::vector<std::string> unseen;
  for (size_t state = 0; state < kReceiverStateCount; ++state) {
    const bool possible = message_table()[row].is_possible(ReceiverState(state));
    if (possible && messages.deliveries(row, ReceiverState(state)) == 0)
      unseen.emplace_back(to_string(ReceiverState(state)));
  }
  return absl::StrJoin(unseen, ", ");
}

}  // namespace

void append_message_table(std::string& out, const MessageCoverage& messages) {
  absl::StrAppendFormat(&out, "\n%-20s %-11s  %-11s %9s %6s %6s  %s\n", "message", "from", "to",
                        "delivered", "states", "tested", "untested states");
  MessageCoverage::StateCoverage all;
  for (size_t row = 0; row < kMessageTypeCount; ++row) {
    const MessageSpec& entry = message_table()[row];
    const MessageCoverage::StateCoverage cells = messages.state_coverage(row);
    absl::StrAppendFormat(&out, "%-20s %-11s  %-11s %9u %6u %6u  %s\n", entry.name(),
                          kActorNames[size_t(entry.from)], kActorNames[size_t(entry.to)],
                          messages.deliveries(row), cells.possible_states, cells.covered_states,
                          unseen_of(messages, row));
    all.possible_states += cells.possible_states;
    all.covered_states += cells.covered_states;
  }
  absl::StrAppend(&out, "message coverage: ", all.covered_states, " of ", all.possible_states,
                  " possible receiver states\n");
}

}  // namespace vordb::sim::cli
