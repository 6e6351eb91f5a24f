#include "sim/cli/commands/debug_session.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <optional>
#include <ostream>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/cli/common/event_text.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/write_file.h"
#include "sim/cli/runs/run_report.h"
#include "sim/machine/state_change.h"

namespace vordb::sim::cli {

namespace {

using nlohmann::json;

constexpr size_t kMaxValue = 200;       // bytes shown per field by `state`
constexpr size_t kMaxChange = 4000;     // bytes compared per field by `diff`
constexpr size_t kContextBytes = 30;    // unchanged bytes shown on each side of a change
constexpr size_t kPendingDefault = 20;  // events shown by `pending` without a count
constexpr size_t kMaxCauses = 30;
constexpr uint64_t kMaxPrinted = 50;  // largest count for which `next` prints every event

std::optional<uint64_t> parse_uint64(const std::string& text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

json message_json(const TimelineMessage& message) {
  return {{"from", message.from},
          {"to", message.to},
          {"result", to_string(message.result)},
          {"name", message.name},
          {"body", message.body}};
}

json event_json(const TimelineEvent& event) {
  json out = {{"event", event.number},         {"cause", event.cause},
              {"time_us", event.time_us},      {"lane", event.lane.id()},
              {"kind", to_string(event.kind)}, {"phase", event.phase},
              {"input", event.input}};
  if (event.lane.kind == Lane::Kind::kNode) out["shard"] = event.shard;
  for (const TimelineMessage& message : event.received_messages)
    out["message"] = message_json(message);
  for (const TimelineMessage& message : event.lost_messages)
    out["lost"].push_back(message_json(message));
  for (const TimelineNote& note : event.notes)
    out["notes"].push_back({{"source", note.source.text()}, {"text", note.text}});
  return out;
}

std::string dump(const json& document) { return json_line(document); }

std::vector<std::string> split_words(const std::string& line) {
  std::istringstream in(line);
  std::vector<std::string> words;
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

}  // namespace

struct DebugSession::Command {
  const char* name;
  const char* short_name;
  const char* arguments;
  const char* description;
  size_t min_args;  // number of required arguments
  void (DebugSession::*handler)(Arguments);
};

const DebugSession::Command DebugSession::kCommands[] = {
    {"next", "n", "[COUNT]", "Step forward by COUNT events (default: 1)", 0,
     &DebugSession::step_forward},
    {"back", "b", "[COUNT]", "Step backward by COUNT events (default: 1)", 0,
     &DebugSession::step_back},
    {"goto", "g", "EVENT", "Go to the state after EVENT; 0 is the start of the run", 1,
     &DebugSession::go_to},
    {"run", "r", "", "Run to the end or to the first violation", 0, &DebugSession::run},
    {"find", "f", "TEXT", "Go to the next event whose details contain TEXT", 1,
     &DebugSession::find},
    {"show", "s", "", "Show the details of the last event", 0, &DebugSession::show_event},
    {"diff", "d", "", "Show the fields that the last event changed (before -> after)", 0,
     &DebugSession::show_changes},
    {"why", "w", "", "Show the request and the other events that led to the last event", 0,
     &DebugSession::show_causes},
    {"state", "st", "NODE [ACTOR]",
     "Show the state of a node's actors, for example: state 1 vnode 3/5", 1,
     &DebugSession::show_state},
    {"pending", "p", "[COUNT]", "List the next COUNT scheduled events and their IDs (default: 20)",
     0, &DebugSession::show_pending},
    {"drop", "dr", "ID", "Drop a pending message and show the new outcome", 1, &DebugSession::drop},
    {"undrop", "u", "ID", "Undo `drop` and show the new outcome", 1, &DebugSession::undrop},
    {"outcome", "o", "", "Show how the run ends, without changing the position", 0,
     &DebugSession::show_outcome},
    {"save", "", "FILE", "Save the whole run, including dropped messages, as a recording", 1,
     &DebugSession::save},
    {"help", "h", "", "List the commands", 0, &DebugSession::help},
    {"quit", "q", "", "Exit the debugger", 0, nullptr}};

DebugSession::DebugSession(const std::string& file, const Recording& recording,
                           const Scenario& scenario, bool json, std::ostream& out)
    : file_(file), debugger_(recording, scenario), scenario_(scenario), json_(json), out_(out) {}

void DebugSession::print_error(const std::string& message) {
  if (json_) {
    out_ << dump({{"ok", false}, {"error", message}});
  } else {
    out_ << message << "\n";
  }
}

bool DebugSession::execute(const std::string& line) {
  std::vector<std::string> words = split_words(line);
  if (words.empty()) return true;
  const std::string name = words[0];
  words.erase(words.begin());
  for (const Command& command : kCommands) {
    if (name != command.name && name != command.short_name) continue;
    if (command.handler == nullptr) return false;
    if (words.size() < command.min_args) {
      print_error(absl::StrCat(command.name, " expects ", command.arguments));
    } else {
      (this->*command.handler)(words);
    }
    out_ << std::flush;
    return true;
  }
  print_error(absl::StrCat("unknown command ", name, "; use `help` to list the commands"));
  out_ << std::flush;
  return true;
}

void DebugSession::print_banner() {
  if (json_) return;
  out_ << scenario_.name << ": " << debugger_.world().status_text()
       << "; use `help` to list the commands\n"
       << std::flush;
}

void DebugSession::help(Arguments) {
  json list = json::array();
  for (const Command& command : kCommands) {
    if (json_) {
      list.push_back({{"name", command.name},
                      {"short", command.short_name},
                      {"arguments", command.arguments},
                      {"description", command.description}});
      continue;
    }
    std::string left = absl::StrCat(command.name, " ", command.arguments);
    left.resize(std::max<size_t>(left.size() + 1, 22), ' ');
    std::string alias = command.short_name;
    alias.resize(4, ' ');
    out_ << left << alias << command.description << "\n";
  }
  if (json_) out_ << dump({{"ok", true}, {"commands", list}});
}

void DebugSession::print_position() {
  const std::vector<Violation>& violations = debugger_.world().violations();
  if (json_) {
    json out = {{"ok", true},
                {"event", debugger_.event_count()},
                {"ended", debugger_.has_ended()},
                {"branched", debugger_.is_branched()},
                {"status", debugger_.world().status_text()}};
    if (debugger_.last_event()) out["last"] = event_json(*debugger_.last_event());
    for (const Violation& violation : violations)
      out["violations"].push_back(
          {{"property", to_string(violation.property)}, {"text", violation.text}});
    out_ << dump(out);
    return;
  }
  out_ << (debugger_.last_event() ? format_event_line(*debugger_.last_event())
                                  : "at the start of the run")
       << "\n";
  if (!debugger_.has_ended()) return;
  for (const Violation& violation : violations)
    out_ << "violated " << to_string(violation.property) << ": " << violation.text << "\n";
  out_ << "the run has ended\n";
}

void DebugSession::step_forward(Arguments words) {
  const std::optional<uint64_t> count = words.empty() ? 1 : parse_uint64(words[0]);
  if (!count) return print_error("next expects a number of events, not " + words[0]);
  const uint64_t end = debugger_.event_count() + *count;
  // For a small count, also print the intermediate events.
  while (!json_ && *count <= kMaxPrinted && debugger_.event_count() + 1 < end &&
         !debugger_.has_ended()) {
    debugger_.go_to(debugger_.event_count() + 1);
    if (!debugger_.has_ended()) out_ << format_event_line(*debugger_.last_event()) << "\n";
  }
  if (!debugger_.has_ended()) debugger_.go_to(end);
  print_position();
}

void DebugSession::step_back(Arguments words) {
  const std::optional<uint64_t> count = words.empty() ? 1 : parse_uint64(words[0]);
  if (!count) return print_error("back expects a number of events, not " + words[0]);
  debugger_.go_to(debugger_.event_count() - std::min(debugger_.event_count(), *count));
  print_position();
}

void DebugSession::go_to(Arguments words) {
  const std::optional<uint64_t> event = parse_uint64(words[0]);
  if (!event) return print_error("goto expects an event number, not " + words[0]);
  debugger_.go_to(*event);
  print_position();
}

void DebugSession::run(Arguments) {
  debugger_.go_to_end();
  print_position();
}

void DebugSession::find(Arguments words) {
  std::string text = words[0];
  for (size_t i = 1; i < words.size(); ++i) text += " " + words[i];
  const std::optional<uint64_t> found = debugger_.find(
      [&](const TimelineEvent& event) { return format_event_details(event).contains(text); });
  if (!found) return print_error(absl::StrCat("no later event contains ", text));
  debugger_.go_to(*found);
  print_position();
}

void DebugSession::show_event(Arguments) {
  if (json_ || !debugger_.last_event()) return print_position();
  out_ << format_event_details(*debugger_.last_event());
}

void DebugSession::print_fields(const std::vector<Debugger::Field>& fields) {
  json list = json::array();
  for (const Debugger::Field& field : fields) {
    const std::string actor = name_of(field.actor);
    if (json_) {
      list.push_back(
          {{"node", field.node}, {"actor", actor}, {"field", field.name}, {"value", field.value}});
      if (!field.old_value.empty()) list.back()["before"] = field.old_value;
      continue;
    }
    out_ << "n" << field.node << " " << actor << " " << field.name << ": ";
    if (!field.old_value.empty()) out_ << field.old_value << " -> ";
    out_ << field.value << "\n";
  }
  if (json_) out_ << dump({{"ok", true}, {"fields", list}});
}

void DebugSession::show_changes(Arguments) {
  std::vector<Debugger::Field> changed = debugger_.changes(kMaxChange);
  for (Debugger::Field& field : changed)
    trim_to_difference(field.old_value, field.value, kContextBytes, kMaxChange);
  print_fields(changed);
}

void DebugSession::show_state(Arguments words) {
  std::string node = words[0];
  if (node[0] == 'n') node.erase(0, 1);
  const std::optional<uint64_t> index = parse_uint64(node);
  if (!index || *index >= debugger_.world().node_count())
    return print_error(absl::StrCat("state expects a node from 0 to ",
                                    debugger_.world().node_count() - 1, ", not ", words[0]));
  std::string actor;
  for (size_t i = 1; i < words.size(); ++i) absl::StrAppend(&actor, i > 1 ? " " : "", words[i]);
  std::vector<Debugger::Field> found = debugger_.state(uint32_t(*index), kMaxValue);
  std::erase_if(found, [&](const Debugger::Field& field) {
    return !actor.empty() && name_of(field.actor) != actor;
  });
  if (found.empty())
    return print_error(debugger_.world().node(uint32_t(*index)).is_up() ? "no such actor: " + actor
                                                                        : "the node is down");
  print_fields(found);
}

void DebugSession::show_causes(Arguments) {
  json list = json::array();
  for (const TimelineEvent& details : debugger_.event_details(debugger_.causes(kMaxCauses))) {
    if (json_) {
      list.push_back(event_json(details));
    } else {
      out_ << format_event_line(details) << "\n";
      for (const TimelineMessage& message : details.lost_messages)
        out_ << "  " << message.name << " to n" << message.to << ": " << to_string(message.result)
             << "\n";
      for (const TimelineNote& note : details.notes) {
        if (note.source.kind == EventSource::Kind::kClient) out_ << "  " << note.text << "\n";
      }
    }
  }
  if (json_) out_ << dump({{"ok", true}, {"events", list}});
}

void DebugSession::show_pending(Arguments words) {
  const std::optional<uint64_t> count = words.empty() ? kPendingDefault : parse_uint64(words[0]);
  if (!count) return print_error("pending expects a number of events, not " + words[0]);
  json list = json::array();
  uint64_t shown = 0;
  for (const Debugger::PendingEvent& entry : debugger_.pending_events()) {
    if (++shown > *count) break;
    const std::string lane = lane_of(entry.event).id();
    if (json_) {
      list.push_back({{"id", entry.id},
                      {"time_us", entry.event.time_us},
                      {"lane", lane},
                      {"kind", to_string(entry.event.kind)},
                      {"cause", entry.event.cause},
                      {"payload", entry.payload},
                      {"lost", entry.is_dropped}});
      continue;
    }
    out_ << entry.id << "  " << entry.event.time_us << " us  " << lane << " "
         << to_string(entry.event.kind) << (entry.payload.empty() ? "" : ": ") << entry.payload
         << (entry.is_dropped ? " (will be dropped)" : "") << "\n";
  }
  if (json_) out_ << dump({{"ok", true}, {"pending", list}});
}

void DebugSession::drop(Arguments words) {
  const std::optional<uint64_t> id = parse_uint64(words[0]);
  if (!id) return print_error("drop expects an ID listed by `pending`, not " + words[0]);
  if (const absl::Status status = debugger_.drop(*id); !status.ok())
    return print_error(std::string(status.message()));
  show_outcome({});
}

void DebugSession::undrop(Arguments words) {
  const std::optional<uint64_t> id = parse_uint64(words[0]);
  if (!id) return print_error("undrop expects an ID listed by `pending`, not " + words[0]);
  if (const absl::Status status = debugger_.undrop(*id); !status.ok())
    return print_error(std::string(status.message()));
  show_outcome({});
}

void DebugSession::show_outcome(Arguments) {
  const RunResult result = debugger_.run_branch().result;
  if (json_) {
    json out = {{"ok", true},
                {"outcome", to_string(result.outcome)},
                {"events", result.events},
                {"hash", result.hash.hex()},
                {"branched", debugger_.is_branched()}};
    for (const Violation& violation : result.findings.violations())
      out["violations"].push_back(
          {{"property", to_string(violation.property)}, {"text", violation.text}});
    out_ << dump(out);
    return;
  }
  out_ << "ends with " << to_string(result.outcome) << " after " << result.events << " events\n";
  for (const Violation& violation : result.findings.violations())
    out_ << "violated " << to_string(violation.property) << ": " << violation.text << "\n";
}

void DebugSession::save(Arguments words) {
  if (const std::string error = check_output_paths({file_}, {words[0]}); !error.empty())
    return print_error(error);
  const Debugger::Branch branch = debugger_.run_branch();
  if (const std::string error = write_file_atomically(words[0], branch.recording, kPrivateFileMode);
      !error.empty())
    return print_error(error);
  if (json_) {
    out_ << dump({{"ok", true}, {"recording", words[0]}, {"hash", branch.result.hash.hex()}});
  } else {
    out_ << words[0] << ": " << branch.result.events << " events, ends with "
         << to_string(branch.result.outcome) << "\n";
  }
}

const char* const* DebugSession::command_names() {
  static const std::vector<const char*> names = [] {
    std::vector<const char*> list;
    for (const Command& command : kCommands) list.push_back(command.name);
    list.push_back(nullptr);
    return list;
  }();
  return names.data();
}

}  // namespace vordb::sim::cli
