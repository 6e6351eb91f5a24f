// Formats the summary of a swarm as GitHub Markdown (see swarm_report.h).

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "server/sim/runs/report_tables.h"
#include "server/sim/runs/swarm_report.h"
#include "sim/replay/printable.h"

namespace vordb::server {

namespace {

constexpr size_t kLineMax = 300;

// Escapes text from a run, so that it is not interpreted as markup.
std::string escaped(const std::string& text) {
  return absl::StrReplaceAll(sim::printable(text, kLineMax), {{"&", "&amp;"},
                                                              {"<", "&lt;"},
                                                              {">", "&gt;"},
                                                              {"|", "&#124;"},
                                                              {"`", "&#96;"},
                                                              {"*", "&#42;"},
                                                              {"_", "&#95;"}});
}

// Wraps `text` in a code fence that is longer than any run of backticks in it.
std::string fenced(const std::string& kind, const std::string& text) {
  std::string fence = "```";
  while (text.find(fence) != std::string::npos) fence += '`';
  return absl::StrCat(fence, kind, "\n", text, text.ends_with('\n') ? "" : "\n", fence, "\n\n");
}

void add_failure(std::string& out, const SwarmReport& report, const Failure& failure) {
  absl::StrAppend(&out, "<details>\n<summary><code>", failure.signature, "</code>: ", failure.count,
                  " of ", report.swarm.runs, " runs of ", escaped(report.scenario.name),
                  "</summary>\n\n");
  absl::StrAppend(&out, "Expected: ", escaped(failure.expected),
                  "  \nObserved: ", escaped(failure.observed), "\n\n");
  if (!failure.timeline.empty()) out += fenced("text", failure.timeline);
  absl::StrAppend(&out, fenced("sh", report.replay(failure)), "</details>\n\n");
}

}  // namespace

std::string markdown_of(const std::vector<SwarmReport>& reports) {
  std::string out =
      "## vordb-sim swarm\n\n| scenario | outcome | runs | failed | events/s |\n"
      "|---|---|---:|---:|---:|\n";
  for (const SwarmReport& report : reports) {
    uint64_t failed = 0;
    for (const Failure& failure : report.failures) failed += failure.count;
    absl::StrAppend(&out, "| ", escaped(report.scenario.name), " | ", verdict(report.swarm), " | ",
                    report.swarm.runs, " of ", report.swarm.requested, " | ", failed, " | ",
                    rate(report.swarm.events, report.swarm.real_ms), " |\n");
  }
  out += "\n";
  for (const SwarmReport& report : reports) {
    for (const std::string& reason : report.swarm.untested)
      absl::StrAppend(&out, "- ", escaped(report.scenario.name),
                      " is under-tested: ", escaped(reason), "\n");
    if (!report.swarm.untested.empty()) out += "\n";
    for (const Failure& failure : report.failures) add_failure(out, report, failure);
  }
  return out;
}

}  // namespace vordb::server
