#include "sim/cli/common/progress.h"

#include <unistd.h>

#include <cstdio>

#include "absl/strings/str_cat.h"

namespace vordb::sim::cli {

namespace {
constexpr uint64_t kWidth = 20;
constexpr uint64_t kOverwriteMs = 100;
constexpr uint64_t kLineMs = 5000;
}  // namespace

std::string progress_bar(const ProgressStats& stats) {
  const double share =
      stats.requested_runs == 0 ? 1 : double(stats.runs) / double(stats.requested_runs);
  const size_t full = size_t(share * double(kWidth));
  std::string text = absl::StrCat("[", std::string(full, '#'), std::string(kWidth - full, '.'),
                                  "] ", stats.runs, " of ", stats.requested_runs, " runs");
  if (stats.failed_runs > 0) absl::StrAppend(&text, ", ", stats.failed_runs, " failed");
  if (stats.new_runs == 0 || stats.runs >= stats.requested_runs) return text;
  const double each_ms = double(stats.elapsed_ms) / double(stats.new_runs);
  absl::StrAppend(&text, ", ",
                  uint64_t(each_ms * double(stats.requested_runs - stats.runs) / 1000) + 1,
                  " s left");
  return text;
}

ProgressPrinter::ProgressPrinter(bool enabled)
    : enabled_(enabled), is_terminal_(isatty(STDERR_FILENO) == 1) {}

void ProgressPrinter::show(const ProgressStats& stats) {
  if (!enabled_) return;
  if (is_terminal_) {
    if (stats.elapsed_ms < next_ms_) return;
    next_ms_ = stats.elapsed_ms + kOverwriteMs;
    return show(progress_bar(stats));
  }
  if (stats.elapsed_ms < next_ms_ + kLineMs) return;
  next_ms_ = stats.elapsed_ms;
  std::fprintf(stderr, "%llu of %llu runs\n", static_cast<unsigned long long>(stats.runs),
               static_cast<unsigned long long>(stats.requested_runs));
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
