#include "server/sim/common/progress.h"

#include <unistd.h>

#include <cstdio>

#include "absl/strings/str_cat.h"

namespace vordb::server {

namespace {
constexpr uint64_t kWidth = 20;
constexpr uint64_t kOverwriteMs = 100;
constexpr uint64_t kLineMs = 5000;
}  // namespace

std::string progress_bar(const ProgressStats& stats) {
  const double share = stats.requested == 0 ? 1 : double(stats.runs) / double(stats.requested);
  const size_t full = size_t(share * double(kWidth));
  std::string text = absl::StrCat("[", std::string(full, '#'), std::string(kWidth - full, '.'),
                                  "] ", stats.runs, " of ", stats.requested, " runs");
  if (stats.failed > 0) absl::StrAppend(&text, ", ", stats.failed, " failed");
  if (stats.new_runs == 0 || stats.runs >= stats.requested) return text;
  const double each_ms = double(stats.ms) / double(stats.new_runs);
  absl::StrAppend(&text, ", ", uint64_t(each_ms * double(stats.requested - stats.runs) / 1000) + 1,
                  " s left");
  return text;
}

Progress::Progress(bool enabled) : enabled_(enabled), terminal_(isatty(STDERR_FILENO) == 1) {}

void Progress::show(const ProgressStats& stats) {
  if (!enabled_) return;
  if (terminal_) {
    if (stats.ms < next_ms_) return;
    next_ms_ = stats.ms + kOverwriteMs;
    return show(progress_bar(stats));
  }
  if (stats.ms < next_ms_ + kLineMs) return;
  next_ms_ = stats.ms;
  std::fprintf(stderr, "%llu of %llu runs\n", static_cast<unsigned long long>(stats.runs),
               static_cast<unsigned long long>(stats.requested));
}

void Progress::show(const std::string& text) {
  if (!enabled_ || !terminal_) return;
  std::fprintf(stderr, "\r\033[K%s", text.c_str());
  std::fflush(stderr);
  shown_ = true;
}

void Progress::clear() {
  if (shown_) std::fputs("\r\033[K", stderr);
  shown_ = false;
}

}  // namespace vordb::server
