#include "sim/cli/common/progress.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "absl/strings/str_cat.h"
#include "sim/random/pluralize.h"

namespace vordb::sim::cli {

namespace {
constexpr uint64_t kWidth = 20;
constexpr uint64_t kOverwriteMs = 100;
constexpr uint64_t kLineMs = 5000;

// The completed fraction of the runs or of the time budget, whichever is larger.
double completed_share(const ProgressStats& stats) {
  const double of_runs = double(stats.runs) / double(std::max<uint64_t>(stats.requested_runs, 1));
  const double of_time =
      stats.budget_ms ? double(stats.elapsed_ms) / double(*stats.budget_ms + 1) : 0;
  return std::min(std::max(of_runs, of_time), 1.0);
}

// Returns a text such as "25 of 100 runs, 1 failed, 12 s left".
std::string describe(const ProgressStats& stats) {
  std::string text = stats.budget_ms
                         ? pluralize(stats.runs, "run")
                         : absl::StrCat(stats.runs, " of ", stats.requested_runs, " runs");
  if (stats.failed_runs > 0) absl::StrAppend(&text, ", ", stats.failed_runs, " failed");
  if (stats.new_runs == 0 || stats.runs >= stats.requested_runs) return text;
  double left_ms =
      double(stats.elapsed_ms) / double(stats.new_runs) * double(stats.requested_runs - stats.runs);
  if (stats.budget_ms)
    left_ms = std::min(left_ms, double(*stats.budget_ms) - double(stats.elapsed_ms));
  if (left_ms < 0) return text + ", waiting for the last runs";
  return absl::StrCat(text, ", ", uint64_t(left_ms / 1000) + 1, " s left");
}
}  // namespace

ProgressPrinter::ProgressPrinter(bool enabled)
    : enabled_(enabled), is_terminal_(isatty(STDERR_FILENO) == 1) {}

void ProgressPrinter::show(const ProgressStats& stats) {
  if (!enabled_) return;
  if (is_terminal_) {
    if (stats.elapsed_ms < next_ms_) return;
    next_ms_ = stats.elapsed_ms + kOverwriteMs;
    const size_t full = size_t(completed_share(stats) * double(kWidth));
    return show(absl::StrCat("[", std::string(full, '#'), std::string(kWidth - full, '.'), "] ",
                             describe(stats)));
  }
  if (stats.elapsed_ms < next_ms_ + kLineMs) return;
  next_ms_ = stats.elapsed_ms;
  std::fprintf(stderr, "%s\n", describe(stats).c_str());
}

void ProgressPrinter::show(const std::string& text) {
  if (!enabled_ || !is_terminal_) return;
  std::fprintf(stderr, "\r\033[K%s", text.c_str());
  std::fflush(stderr);
  has_line_ = true;
}

void ProgressPrinter::clear() {
  if (has_line_) std::fputs("\r\033[K", stderr);
  has_line_ = false;
}

}  // namespace vordb::sim::cli
