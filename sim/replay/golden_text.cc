#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "sim/random/fault_kinds.h"
#include "sim/replay/golden.h"

namespace vordb::sim {

namespace {

using OrderedJson = nlohmann::ordered_json;

constexpr const char* kFirstLine = "VorDB golden script 1";

// Writes one JSON member per line, which keeps diffs readable.
std::string scenario_lines(const std::string& text) {
  const OrderedJson json = OrderedJson::parse(text);
  std::string lines;
  for (const auto& [name, value] : json.items())
    absl::StrAppend(&lines, lines.empty() ? "  {" : ",\n   ", OrderedJson(name).dump(), ": ",
                    value.dump());
  return lines + "}\n";
}

// Prepends `prefix` to each line and adds a final newline if it is missing.
std::string prefix_lines(const std::string& prefix, const std::string& lines) {
  std::string text;
  for (size_t pos = 0; pos < lines.size();) {
    const size_t end = std::min(lines.find('\n', pos), lines.size());
    absl::StrAppend(&text, prefix, lines.substr(pos, end - pos), "\n");
    pos = end + 1;
  }
  return text;
}

std::vector<Draw> in_draw_order(const Script& script) {
  std::vector<Draw> all;
  for (const auto& [stream, drawn] : script.streams)
    all.insert(all.end(), drawn.begin(), drawn.end());
  std::sort(all.begin(), all.end(),
            [](const Draw& a, const Draw& b) { return a.number < b.number; });
  return all;
}

std::optional<FaultKind> fault_kind_of(std::string_view name) {
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    if (name == to_string(FaultKind(kind))) return FaultKind(kind);
  }
  return std::nullopt;
}

// Parses a line such as "1000000 client 5: key 4 of 6": a time in microseconds, followed by the
// output of text_of().
bool parse_decision(const std::string& line, Draw& out) {
  const std::vector<std::string> words = absl::StrSplit(line, ' ');
  if (words.size() != 5 && words.size() != 7) return false;
  if (!absl::SimpleAtoi(words[0], &out.time_us)) return false;
  const auto kind = stream_kind_of(words[1]);
  const auto decision = decision_of(words[3]);
  if (!kind || !decision || !words[2].ends_with(':')) return false;
  const std::string index = words[2].substr(0, words[2].size() - 1);
  out.decision = *decision;
  out.stream.kind = *kind;
  if (const auto fault = fault_kind_of(index)) {
    out.stream.index = uint32_t(*fault);
  } else if (!absl::SimpleAtoi(index, &out.stream.index)) {
    return false;
  }
  if (words.size() == 7)
    return words[5] == "of" && absl::SimpleAtoi(words[4], &out.value) &&
           absl::SimpleAtoi(words[6], &out.bound) && out.value < out.bound;
  if (words[4] == "yes" || words[4] == "no") {
    out.bound = 2;
    out.value = words[4] == "yes";
    return true;
  }
  return absl::SimpleAtoi(words[4], &out.value);
}

// Reads a golden script line by line. Each section starts with a line that contains its name.
class GoldenReader {
 public:
  explicit GoldenReader(const std::string& text) : lines_(absl::StrSplit(text, '\n')) {
    if (!lines_.empty() && lines_.back().empty()) lines_.pop_back();
  }

  bool is_at(std::string_view name) const { return pos_ < lines_.size() && lines_[pos_] == name; }
  bool consume(std::string_view name) {
    if (!is_at(name)) return false;
    ++pos_;
    return true;
  }
  // Consumes the next line and returns it without `prefix`, or returns nullopt if it lacks the
  // prefix.
  std::optional<std::string> consume_prefixed(std::string_view prefix) {
    if (pos_ == lines_.size() || !lines_[pos_].starts_with(prefix)) return std::nullopt;
    return lines_[pos_++].substr(prefix.size());
  }
  bool at_end() const { return pos_ == lines_.size(); }

  // Returns an error for the next line or, if `last` is set, for the last consumed line.
  absl::Status error(const std::string& message, bool last = false) const {
    return absl::InvalidArgumentError(absl::StrCat("line ", pos_ + (last ? 0 : 1), ": ", message));
  }

 private:
  std::vector<std::string> lines_;
  size_t pos_ = 0;
};

}  // namespace

std::string write_golden(const Golden& golden) {
  std::string text = absl::StrCat(kFirstLine, "\n");
  absl::StrAppend(&text, prefix_lines("# ", golden.description));
  absl::StrAppend(&text, "scenario\n", scenario_lines(golden.scenario.text), "seed ", golden.seed,
                  "\ndecisions\n");
  for (const Draw& drawn : in_draw_order(*golden.script))
    absl::StrAppend(&text, "  ", drawn.time_us, " ", text_of(drawn), "\n");
  absl::StrAppend(&text, "timeline\n", prefix_lines("  ", golden.expected));
  return text;
}

absl::StatusOr<Golden> read_golden(std::string_view text) {
  GoldenReader reader{std::string(text)};
  Golden golden;
  golden.script->loose = true;
  if (!reader.consume(kFirstLine))
    return reader.error(absl::StrCat("expected \"", kFirstLine, "\""));
  while (const auto line = reader.consume_prefixed("# "))
    absl::StrAppend(&golden.description, *line, "\n");
  if (!reader.consume("scenario")) return reader.error("expected \"scenario\"");
  std::string json;
  while (const auto line = reader.consume_prefixed("  ")) absl::StrAppend(&json, *line, "\n");
  absl::StatusOr<Scenario> scenario = parse_scenario(json);
  if (!scenario.ok())
    return reader.error(absl::StrCat("invalid scenario: ", scenario.status().message()), true);
  golden.scenario = *std::move(scenario);
  const auto seed = reader.consume_prefixed("seed ");
  if (!seed || !absl::SimpleAtoi(*seed, &golden.seed))
    return reader.error("expected \"seed\" and a number", seed.has_value());
  if (!reader.consume("decisions")) return reader.error("expected \"decisions\"");
  uint64_t number = 0;
  while (const auto line = reader.consume_prefixed("  ")) {
    Draw drawn;
    if (!parse_decision(*line, drawn))
      return reader.error(
          "invalid decision: expected a time in us, a stream, a name and a value, as in \"1000000 "
          "client 5: key 4 of 6\"",
          true);
    drawn.number = number++;
    golden.script->streams[drawn.stream].push_back(drawn);
  }
  if (!reader.consume("timeline")) return reader.error("expected a decision or \"timeline\"");
  while (const auto line = reader.consume_prefixed("  "))
    absl::StrAppend(&golden.expected, *line, "\n");
  if (!reader.at_end()) return reader.error("expected a line of output, indented by two spaces");
  return golden;
}

}  // namespace vordb::sim
