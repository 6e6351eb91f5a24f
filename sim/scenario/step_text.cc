#include "sim/scenario/step_text.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "core/api/redis_database.h"
#include "core/base/closest_name.h"
#include "core/base/utf8.h"
#include "core/types/redis/commands/command_table.h"

namespace vordb::sim {

namespace step_text {
namespace {

using Action = ScriptedStep::Action;

constexpr uint64_t kMaxDurationMs = 86'400'000;
// The cluster needs up to eight times as long to recover from a clock that was ahead.
constexpr uint64_t kMaxClockOffsetMs = 600'000;

struct Verb {
  std::string_view name;
  Action action;
  const char* arguments;
};
constexpr Verb kVerbs[] = {{"wait", Action::kWait, "DURATION | settled"},
                           {"receive", Action::kReceive, "CLIENT"},
                           {"database", Action::kHttp, "NUMBER eventual | session | consistent"},
                           {"cut", Action::kPartition, "TARGET... [from TARGET... | to TARGET...]"},
                           {"heal", Action::kHeal, ""},
                           {"crash", Action::kCrash, "TARGET..."},
                           {"power-off", Action::kPowerOff, "TARGET..."},
                           {"stop", Action::kStop, "TARGET..."},
                           {"start", Action::kStart, "TARGET..."},
                           {"restart", Action::kStopAndStart, "TARGET..."},
                           {"pause", Action::kPause, "TARGET... DURATION"},
                           {"stall-disk", Action::kStallDisk, "TARGET... DURATION"},
                           {"fill-disk", Action::kFillDisk, "TARGET... DURATION"},
                           {"lose-disk", Action::kLoseDisk, "TARGET..."},
                           {"clock", Action::kSetClock, "TARGET... +DURATION | -DURATION"},
                           {"join", Action::kJoin, "NODE | SITE"},
                           {"leave", Action::kLeave, "NODE | SITE"},
                           {"destroy", Action::kDestroy, "NODE | SITE"},
                           {"inject", Action::kInject, "FAULT"},
                           {"check", Action::kHttp, "NODE"},
                           {"http", Action::kHttp, "NODE METHOD PATH [FIELD=VALUE]..."}};
constexpr char kCommandSyntax[] = "[every DURATION] CLIENT[@TARGET]: COMMAND [ARGUMENT]...";
constexpr char kRequestSyntax[] = "NODE BUCKET/KEY [VALUE] [w=N | r=N]";
constexpr Operation kRequests[] = {Operation::kPut,
                                   Operation::kGet,
                                   Operation::kDelete,
                                   Operation::kSetAdd,
                                   Operation::kSetRemove,
                                   Operation::kSetMembers,
                                   Operation::kCounterValue,
                                   Operation::kCounterIncrement,
                                   Operation::kCounterDecrement};

struct InvalidStep {
  std::string problem;
};

template <typename... Parts>
[[noreturn]] void fail(const Parts&... parts) {
  throw InvalidStep{absl::StrCat(parts...)};
}

[[noreturn]] void fail_unknown(const char* what, const std::string& word,
                               const std::vector<std::string>& names,
                               const std::string& hint = "") {
  const std::string closest(closest_name(word, {names.begin(), names.end()}));
  fail("unknown ", what, " '", word, "'; ",
       !closest.empty() ? "did you mean " + closest + "?"
       : !hint.empty()  ? hint
                        : "use one of " + absl::StrJoin(names, ", "));
}

struct Line {
  std::vector<std::string> words;
  std::vector<size_t> offsets;  // of the words
  size_t end = 0;               // of the last word
  std::string expected;
};

// Decodes the escape that follows a backslash, as redis-cli does, and moves `at` to its last byte.
char take_escape(std::string_view text, size_t& at) {
  if (const size_t index = std::string_view("nrtab").find(text[at]); index != std::string::npos)
    return "\n\r\t\a\b"[index];
  if (text[at] != 'x' || at + 2 >= text.size() || !absl::ascii_isxdigit(text[at + 1]) ||
      !absl::ascii_isxdigit(text[at + 2]))
    return text[at];
  at += 2;
  return char(std::stoi(std::string(text.substr(at - 1, 2)), nullptr, 16));
}

// A word in quotes may contain spaces, and one in double quotes escapes.
Line split_line(std::string_view text) {
  Line line;
  for (size_t at = 0; (at = text.find_first_not_of(" \t\r", at)) < text.size(); line.end = at) {
    if (text.substr(at).starts_with("=>")) {
      line.expected = std::string(absl::StripAsciiWhitespace(std::string(text.substr(at + 2))));
      break;
    }
    line.offsets.push_back(at);
    std::string& word = line.words.emplace_back();
    if (const char quote = text[at]; quote == '\'' || quote == '"') {
      for (++at; at < text.size() && text[at] != quote; ++at) {
        const bool is_escape = quote == '"' && text[at] == '\\' && at + 1 < text.size();
        word += is_escape ? take_escape(text, ++at) : text[at];
      }
      if (at++ == text.size()) fail("a quotation mark is not closed");
    } else {
      word = text.substr(at, text.find_first_of(" \t\r", at) - at);
      at += word.size();
    }
  }
  return line;
}

// Accepts "250ms", "1.5s" and "2m".
uint64_t duration_ms(const std::string& word) {
  const size_t unit_at = std::min(word.find_first_not_of("0123456789."), word.size());
  const std::string unit = word.substr(unit_at);
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(word.substr(0, unit_at), absl::MaxSplits('.', 1));
  const uint64_t unit_ms = unit == "ms" ? 1 : unit == "s" ? 1000 : unit == "m" ? 60'000 : 0;
  uint32_t whole = 0, thousandths = 0;
  if (unit_ms == 0 || !absl::SimpleAtoi(parts.first, &whole) ||
      !absl::SimpleAtoi((parts.second + "000").substr(0, 3), &thousandths))
    fail("'", word, "' is not a duration; write it like 250ms, 1.5s or 2m");
  const uint64_t ms = whole * unit_ms + thousandths * unit_ms / 1000;
  if (ms > kMaxDurationMs) fail("the duration ", word, " is too long; use at most 1440m");
  return ms;
}

class Parser {
 public:
  Parser(std::string_view text, const Scenario& scenario)
      : scenario_(scenario), text_(text), line_(split_line(text)) {}

  ScriptedStep parse() && {
    if (!is_at_end() && absl::ascii_isdigit(line_.words[0][0])) {
      step_.at_ms = duration_ms(take());
    } else {
      step_.follows_previous = true;
    }
    if (is_at_end()) fail("the step is empty; write one of\n", step_syntax());
    step_.text = text_.substr(line_.offsets[next_], line_.end - line_.offsets[next_]);
    step_.expected = line_.expected;
    const std::string& first = line_.words[next_];
    if (first == "every" || first.ends_with(':')) {
      parse_command();
    } else {
      parse_verb(take());
    }
    if (!is_at_end()) fail("unexpected '", take(), "'; write ", usage_);
    if (!step_.expected.empty() && !step_.has_result())
      fail("this step has no result; remove the expectation");
    return std::move(step_);
  }

 private:
  bool is_at_end() const { return next_ == line_.words.size(); }
  const std::string& take() {
    if (is_at_end()) fail("the step is incomplete; write ", usage_);
    return line_.words[next_++];
  }
  bool accept(std::string_view word) {
    const bool is_next = !is_at_end() && line_.words[next_] == word;
    next_ += is_next;
    return is_next;
  }

  // A target is a node, a site, or `all`.
  std::vector<uint32_t> machines_of(const std::string& target) {
    const uint32_t count = scenario_.nodes.count + scenario_.nodes.spare_count;
    const std::vector<std::string>& sites = scenario_.sites.names;
    std::vector<uint32_t> machines;
    for (uint32_t machine = 0; machine < count; ++machine) {
      if (target == absl::StrCat("n", machine)) return {machine};
      if (target == "all" || (!sites.empty() && sites[machine % sites.size()] == target))
        machines.push_back(machine);
    }
    step_.targets_site = target != "all";
    if (!machines.empty()) return machines;
    const std::string nodes = absl::StrCat("the nodes are n0 to n", count - 1,
                                           "; raise nodes.count, or nodes.spare for a join");
    if (target.size() > 1 && target[0] == 'n' && absl::ascii_isdigit(target[1]))
      fail("unknown node '", target, "'; ", nodes);
    fail("unknown node or site '", target, "'; use n0 to n", count - 1, sites.empty() ? "" : ", ",
         absl::StrJoin(sites, ", "), " or all");
  }

  // Reads at least one target, and leaves the last `spared` words.
  std::vector<uint32_t> take_targets(size_t spared = 0) {
    std::vector<uint32_t> machines;
    do {
      for (const uint32_t machine : machines_of(take())) machines.push_back(machine);
    } while (next_ + spared < line_.words.size() && line_.words[next_] != "from" &&
             line_.words[next_] != "to");
    return machines;
  }

  void parse_command() {
    usage_ = kCommandSyntax;
    step_.action = Action::kRedis;
    if (accept("every")) step_.every_ms = std::max<uint64_t>(duration_ms(take()), 1);
    const std::string& label = take();
    const size_t at = label.find('@');
    step_.client = label.substr(0, std::min(at, label.size() - 1));
    if (!label.ends_with(':') || step_.client.empty()) fail("expected a client; write ", usage_);
    if (at != std::string::npos)
      step_.machines = machines_of(label.substr(at + 1, label.size() - at - 2));
    do step_.command.push_back(take());
    while (!is_at_end());
    absl::AsciiStrToUpper(step_.command.data());
    std::vector<std::string> names;
    for (const redis::Command& command : redis::all_commands())
      names.push_back(absl::AsciiStrToUpper(std::string(command.name)));
    const redis::Command* const command = redis::find_command(step_.command[0]);
    if (!command)
      fail_unknown("Redis command", step_.command[0], names,
                   "docs/reference/redis-commands.md lists the supported ones");
    const std::vector<std::string_view> arguments(step_.command.begin(), step_.command.end());
    if (std::string error; !redis::resolve_command(arguments, &error))
      fail(error.substr(error.find(' ') + 1), "; write ", step_.command[0], " ",
           std::string(command->syntax));
  }

  void parse_verb(const std::string& name) {
    std::vector<std::string> names;
    for (const Operation operation : kRequests) {
      if (names.emplace_back(to_string(operation)) == name) return parse_request(operation);
    }
    for (const Verb& verb : kVerbs) {
      if (names.emplace_back(verb.name) != name) continue;
      usage_ = absl::StrCat(name, *verb.arguments ? " " : "", verb.arguments);
      step_.action = verb.action;
      return verb.action == Action::kHttp ? parse_http(name) : parse_arguments();
    }
    if (redis::find_command(name))
      fail("a Redis command needs a client; write, for example, alice@n0: ", step_.text);
    if (name.contains('@')) fail("a colon must follow the client; write ", name, ": COMMAND");
    fail_unknown("step", name, names);
  }

  void parse_arguments() {
    switch (step_.action) {
      case Action::kHeal:
        return;
      case Action::kWait:
        if (accept("settled")) step_.action = Action::kAwaitSettled;
        if (step_.action == Action::kWait) step_.duration_ms = duration_ms(take());
        return;
      case Action::kReceive:
        step_.client = take();
        return;
      case Action::kPartition:
        step_.machines = take_targets();
        step_.is_one_way = accept("to");
        if (step_.is_one_way || accept("from")) step_.others = take_targets();
        if (step_.others.empty() ? step_.machines == machines_of("all")
                                 : step_.machines == step_.others)
          fail("this cuts no link, because both sides have the same nodes; write ", usage_);
        return;
      case Action::kPause:
      case Action::kStallDisk:
      case Action::kFillDisk:
        step_.machines = take_targets(/*spared=*/1);
        step_.duration_ms = std::max<uint64_t>(duration_ms(take()), 1);
        return;
      case Action::kSetClock:
        step_.machines = take_targets(/*spared=*/1);
        return parse_offset(take());
      case Action::kJoin:
      case Action::kLeave:
      case Action::kDestroy:
        step_.machines = machines_of(take());
        if (step_.targets_site ? scenario_.sites.are_zones : step_.machines.size() != 1)
          fail("expected one node, or a site that is not a zone; write ", usage_);
        step_.fault = step_.action == Action::kJoin ? FaultKind::kJoin
                      : step_.action == Action::kLeave
                          ? (step_.targets_site ? FaultKind::kLeaveSite : FaultKind::kLeave)
                      : step_.targets_site ? FaultKind::kLoseSite
                                           : FaultKind::kRemove;
        return;
      case Action::kInject:
        return parse_fault(take());
      default:
        step_.machines = take_targets();
        if (step_.action == Action::kPowerOff &&
            scenario_.durability != Scenario::Durability::kFsync)
          fail(
              "the oracles do not allow for the loss of buffered writes; use crash, or set "
              "node.durability to fsync");
    }
  }

  void parse_offset(const std::string& word) {
    if (!word.starts_with('+') && !word.starts_with('-'))
      fail("the offset '", word, "' needs a sign; write ", usage_);
    const uint64_t ms = duration_ms(word.substr(1));
    if (ms > kMaxClockOffsetMs) fail("the offset ", word, " is too large; use at most 10m");
    step_.clock_offset_ms = word[0] == '-' ? -int64_t(ms) : int64_t(ms);
  }

  void parse_fault(const std::string& name) {
    std::vector<std::string> names;
    for (int kind = 0; kind < kFaultKinds; ++kind) {
      if (FaultKind(kind) == FaultKind::kTargetedCrash ||
          names.emplace_back(to_string(FaultKind(kind))) != name)
        continue;
      step_.fault = FaultKind(kind);
      if (scenario_.faults.every_ms[size_t(kind)] != 0)
        fail(name, " is already injected at random; remove faults.",
             fault_setting_name(step_.fault));
      if (const char* const problem = why_fault_impossible(scenario_, step_.fault))
        fail(name, " ", problem);
      if (loses_buffered_writes(step_.fault) &&
          scenario_.durability != Scenario::Durability::kFsync)
        fail(name, " may lose buffered writes; set /node/durability to fsync");
      return;
    }
    fail_unknown("fault", name, names);
  }

  // The command is the method, the target and the body.
  void parse_http(const std::string& verb) {
    step_.machines = machines_of(verb == "database" ? "all" : take());
    if (verb == "check") return void(step_.command = {"GET", "/admin/health", ""});
    nlohmann::json body = nlohmann::json::object();
    if (verb == "database") {
      const std::string name = "redis-" + take();
      if (redis::database_number(name) < 0) fail("expected a number from 0 to 15; write ", usage_);
      body = {{"name", name}, {"type", "redis"}, {"consistency", take()}};
      if (!find_consistency(body["consistency"].get<std::string>()))
        fail_unknown("level", body["consistency"], {"eventual", "session", "consistent"});
      return void(step_.command = {"POST", "/buckets", body.dump()});
    }
    step_.command = {take(), take()};
    if (!step_.command[1].starts_with('/') || step_.command[1].contains(' '))
      fail("'", step_.command[1], "' is not a path; write ", usage_);
    for (const char* change : {"join", "leave", "remove", "replace", "force"}) {
      if (step_.command[1] == absl::StrCat("/admin/", change))
        fail(
            "the simulated operator must know of changes to the members; use join, leave or "
            "destroy");
    }
    while (!is_at_end()) {
      const std::pair<std::string, std::string> field =
          absl::StrSplit(take(), absl::MaxSplits('=', 1));
      const auto value = nlohmann::json::parse(field.second, nullptr, /*allow_exceptions=*/false);
      body[field.first] = value.is_discarded() ? nlohmann::json(field.second) : value;
    }
    step_.command.push_back(body.empty() ? "" : body.dump());
  }

  void parse_request(Operation operation) {
    usage_ = absl::StrCat(to_string(operation), " ", kRequestSyntax);
    step_.operation = operation;
    step_.expect_outcome = "any";
    step_.machines = {machines_of(take())[0]};
    const std::pair<std::string, std::string> path =
        absl::StrSplit(take(), absl::MaxSplits('/', 1));
    std::tie(step_.bucket, step_.key) = path;
    if (step_.key.empty()) fail("'", step_.bucket, "' lacks a key; write ", usage_);
    if (operation == Operation::kPut) step_.value = take();
    if (operation == Operation::kSetAdd || operation == Operation::kSetRemove)
      step_.element = take();
    if (row_of(operation).type == BucketType::kPnCounter && mutates(operation) && !is_at_end() &&
        absl::ascii_isdigit(line_.words[next_][0]) && !absl::SimpleAtoi(take(), &step_.amount))
      fail("the amount is not a number; write ", usage_);
    if (!is_at_end() && line_.words[next_].starts_with(mutates(operation) ? "w=" : "r=") &&
        !absl::SimpleAtoi(take().substr(2), mutates(operation) ? &step_.w : &step_.r))
      fail("the quorum is not a number; write ", usage_);
  }

  const Scenario& scenario_;
  const std::string_view text_;
  const Line line_;
  size_t next_ = 0;
  std::string usage_;
  ScriptedStep step_;
};

}  // namespace
}  // namespace step_text

absl::StatusOr<ScriptedStep> parse_step(std::string_view line, const Scenario& scenario) {
  if (!is_utf8(line)) return absl::InvalidArgumentError("the step is not valid UTF-8");
  if (line.starts_with('#')) {
    return ScriptedStep{
        .follows_previous = true, .action = ScriptedStep::Action::kWait, .text = std::string(line)};
  }
  try {
    return step_text::Parser(line, scenario).parse();
  } catch (const step_text::InvalidStep& invalid) {
    return absl::InvalidArgumentError(invalid.problem);
  }
}

std::string step_syntax() {
  std::string text = absl::StrCat("  ", step_text::kCommandSyntax, "\n");
  for (const step_text::Verb& verb : step_text::kVerbs)
    absl::StrAppend(&text, "  ", std::string(verb.name), *verb.arguments ? " " : "", verb.arguments,
                    "\n");
  return absl::StrCat(text, "  put | get | delete | set_add | ... ", step_text::kRequestSyntax);
}

bool meets_expectation(const ScriptedStep& step, const StepResult& result) {
  const std::vector<std::string> alternatives = absl::StrSplit(step.expected, " | ");
  return step.expected.empty() || step.expected == result.brief ||
         std::ranges::any_of(alternatives, [&](const std::string& expected) {
           return expected == "*" || expected == result.brief || expected == result.text();
         });
}

std::string with_expectation(std::string_view line, const StepResult& result) {
  return std::string(line.substr(0, step_text::split_line(line).end)) + " => " + result.brief;
}

}  // namespace vordb::sim
