#include "server/cli/cli_tool_env.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <thread>
#include <utility>

#include "io/http/http_client.h"
#include "io/node/system_clock.h"
#include "io/tcp/frame_client.h"
#include "server/cli/cli_json.h"
#include "server/cli/staged_file.h"
#include "server/common/printable.h"

namespace vordb::server {

namespace {

class SocketChannel final : public FrameChannel {
 public:
  explicit SocketChannel(io::FrameClient client) : client_(std::move(client)) {}
  void queue(const pb::Request& request) override { client_.queue(request); }
  absl::Status flush() override { return client_.flush(); }
  absl::Status receive(pb::Response* response) override { return client_.receive(response); }

 private:
  io::FrameClient client_;
};

}  // namespace

uint64_t CliToolEnv::steady_ms() {
  return uint64_t(Clock::now().time_since_epoch() / std::chrono::milliseconds(1));
}

uint64_t CliToolEnv::wall_ms() { return io::SystemClock().wall_ms(); }

void CliToolEnv::sleep_ms(uint64_t duration_ms) {
  std::this_thread::sleep_for(std::chrono::milliseconds(duration_ms));
}

pb::Response CliToolEnv::call(const pb::Request& request) {
  pb::Response response;
  exit_on_failure(cli_call(cli_, request, &response));
  return response;
}

absl::StatusOr<std::unique_ptr<FrameChannel>> CliToolEnv::connect() {
  exit_on_failure(prepare_connection(cli_));
  absl::StatusOr<io::FrameClient> client =
      io::FrameClient::connect(cli_.host, cli_.tcp_port, cli_.timeout_ms, *cli_.client);
  if (!client.ok()) return client.status();
  return std::make_unique<SocketChannel>(*std::move(client));
}

Json CliToolEnv::call_admin(const std::string& method, const std::string& target,
                            const std::string& body, int timeout_ms, std::string* no_response) {
  Json json;
  const int status = cli_http_call(cli_, method, target, body, timeout_ms, &json, no_response);
  if (!no_response || no_response->empty()) exit_on_failure(status);
  return json;
}

Json CliToolEnv::try_get(const std::string& target) {
  exit_on_failure(prepare_connection(cli_));
  const auto response =
      io::http_call(cli_.host, cli_.http_port, "GET", target, "", cli_.timeout_ms, *cli_.client);
  return response.ok() && response->status == 200 ? Json::parse(response->body, nullptr, false)
                                                  : Json();
}

bool CliToolEnv::exists(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
}

std::unique_ptr<std::istream> CliToolEnv::open(const std::string& path) {
  return std::make_unique<std::ifstream>(path, std::ios::binary);
}

std::unique_ptr<StagedOutput> CliToolEnv::stage(const std::string& path, bool resume) {
  return std::make_unique<StagedFile>(path, resume);
}

void CliToolEnv::remove(const std::string& path) {
  std::error_code ignored;
  std::filesystem::remove(path, ignored);
}

void CliToolEnv::require_confirmation(bool yes, const std::string& warning) {
  if (!confirm_data_loss(cli_, yes, warning)) exit_on_failure(kCliUsage);
}

void CliToolEnv::show_status(const std::string& text) {
  if (cli_.err_is_terminal) cli_.err << fmt::format("\r{:<60}\r", text) << std::flush;
}

void CliToolEnv::restart_estimate(uint64_t done_per_million) {
  estimate_start_ = Clock::now();
  estimate_start_fraction_ = double(done_per_million) / 1e6;
}

void CliToolEnv::advance(const std::string& bucket, uint64_t items, uint64_t done_per_million) {
  const double fraction = double(done_per_million) / 1e6;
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

void CliToolEnv::inform(const std::string& text) {
  if (is_quiet_) return;
  clear_line();
  cli_.err << printable(text) << '\n';
}

void CliToolEnv::warn(const std::string& text) {
  clear_line();
  cli_.err << "warning: " << printable(text) << '\n';
}

double CliToolEnv::elapsed_seconds() const {
  return std::chrono::duration<double>(Clock::now() - start_).count();
}

void CliToolEnv::clear_line() {
  if (std::exchange(has_open_line_, false)) cli_.err << "\r\x1b[K";
}

}  // namespace vordb::server
