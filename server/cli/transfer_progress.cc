#include "server/cli/transfer_progress.h"

#include <fmt/format.h>

#include <ostream>
#include <utility>

#include "server/common/printable.h"

namespace vordb::server {

void TransferProgress::restart_estimate(double fraction) {
  estimate_start_ = Clock::now();
  estimate_start_fraction_ = fraction;
}

void TransferProgress::advance(const std::string& bucket, uint64_t items, double fraction) {
  items_ += items;
  const Clock::time_point now = Clock::now();
  const std::chrono::milliseconds interval(cli_.err_is_terminal ? 250 : 10'000);
  if (is_quiet_ || now - last_report_ < interval) return;
  last_report_ = now;
  std::string line = fmt::format("{}: {} items, {:.0f}/s", printable(bucket), items_,
                                 double(items_) / elapsed_seconds());
  if (fraction > estimate_start_fraction_) {
    const double seconds = std::chrono::duration<double>(now - estimate_start_).count();
    const auto left = uint64_t(seconds * (1 - fraction) / (fraction - estimate_start_fraction_));
    line += fmt::format(", {:.0f}%, {}:{:02} left", 100 * fraction, left / 60, left % 60);
  }
  clear_line();
  has_open_line_ = cli_.err_is_terminal;
  cli_.err << line << (has_open_line_ ? "" : "\n") << std::flush;
}

void TransferProgress::inform(const std::string& text) {
  if (is_quiet_) return;
  clear_line();
  cli_.err << printable(text) << '\n';
}

void TransferProgress::warn(const std::string& text) {
  clear_line();
  cli_.err << "warning: " << printable(text) << '\n';
}

double TransferProgress::elapsed_seconds() const {
  return std::chrono::duration<double>(Clock::now() - start_).count();
}

void TransferProgress::clear_line() {
  if (std::exchange(has_open_line_, false)) cli_.err << "\r\x1b[K";
}

}  // namespace vordb::server
