// The environment in which vordb-cli runs the procedures of core/tool/. It reports progress on
// stderr: in place on a terminal, and otherwise as one line every ten seconds.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "server/cli/cli.h"

namespace vordb::server {

class CliToolEnv final : public ToolEnv {
 public:
  // With `is_quiet`, it prints only warnings.
  explicit CliToolEnv(Cli& cli, bool is_quiet = false) : cli_(cli), is_quiet_(is_quiet) {}
  ~CliToolEnv() override { clear_line(); }
  CliToolEnv(const CliToolEnv&) = delete;
  CliToolEnv& operator=(const CliToolEnv&) = delete;

  uint64_t steady_ms() override;
  uint64_t wall_ms() override;
  void sleep_ms(uint64_t duration_ms) override;

  int timeout_ms() const override { return cli_.timeout_ms; }
  std::string user() const override {
    return cli_.client && cli_.client->credentials ? cli_.client->credentials->user : "";
  }
  pb::Response call(const pb::Request& request) override;
  absl::StatusOr<std::unique_ptr<FrameChannel>> connect() override;
  nlohmann::ordered_json call_admin(const std::string& method, const std::string& target,
                                    const std::string& body, int timeout_ms,
                                    std::string* no_response) override;
  nlohmann::ordered_json try_get(const std::string& target) override;

  bool exists(const std::string& path) override;
  std::unique_ptr<std::istream> open(const std::string& path) override;
  std::unique_ptr<StagedOutput> stage(const std::string& path, bool resume) override;
  void remove(const std::string& path) override;

  void inform(const std::string& text) override;
  void warn(const std::string& text) override;
  void require_confirmation(bool yes, const std::string& warning) override;
  void show_status(const std::string& text) override;
  void restart_estimate(uint64_t done_per_million) override;
  void advance(const std::string& bucket, uint64_t items, uint64_t done_per_million) override;

  double elapsed_seconds() const;

 private:
  using Clock = std::chrono::steady_clock;

  void clear_line();

  Cli& cli_;
  bool is_quiet_;
  bool has_open_line_ = false;
  uint64_t items_ = 0;
  Clock::time_point start_ = Clock::now();
  Clock::time_point last_report_ = start_;
  Clock::time_point estimate_start_ = start_;
  double estimate_start_fraction_ = 0;
};

}  // namespace vordb::server
