// The simulated ToolEnv, on which the procedures of vordb-cli run: an operator's machine with files
// in memory, and connections to the ports of one node.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/tool/tool_env.h"
#include "sim/machine/coroutine.h"
#include "sim/machine/http_clients.h"

namespace vordb::sim {

class SimTool final : public ToolEnv {
 public:
  // A connection to the selected node. Its events resume the procedure.
  class Connection final : public FrameChannel {
   public:
    // `client` selects the shard that serves it.
    Connection(SimTool& tool, Protocol protocol, uint64_t client = 0);
    void queue(const pb::Request& request) override { output_ += frame_of(request); }
    absl::Status flush() override;
    absl::Status receive(pb::Response* response) override;
    // Returns nullopt if the connection ends or the timeout expires first.
    std::optional<HttpResult> receive_http(uint64_t timeout_ms);

    std::unique_ptr<ClientSocket> socket;  // null if the connection was refused
    std::string input;
    bool has_ended = false;

   private:
    SimTool& tool_;
    std::string output_;
  };

  SimTool(Trace& trace, const uint64_t& now_us) : trace_(trace), now_us_(now_us) {}

  // Starts a procedure, which may block. The previous one must be done.
  void start(std::function<void()> procedure);
  // Ends sleeps and timeouts. Call periodically.
  void poll();
  bool is_running() const { return procedure_ && !procedure_->is_done(); }
  // Abandons the procedure.
  void stop() { procedure_.reset(); }

  // ---- For the procedure
  void select(SimNode& node) { node_ = &node; }
  const SimNode& node() const { return *node_; }
  // Runs a command of vordb-cli. Returns false if it fails.
  bool try_command(const std::string& name, const std::function<bool()>& command);
  const std::string& last_outcome() const { return outcome_; }  // such as "ok", or the error
  // Disturbs the `count`th next wait of the command. With `is_reset`, the next response is lost
  // with its connection. Otherwise the command ends, as with Ctrl-C.
  void interrupt_after(uint64_t count, bool is_reset) {
    waits_until_interrupt_ = count;
    is_interrupt_reset_ = is_reset;
  }

  // Returns false after `timeout_ms`.
  bool await(uint64_t timeout_ms, const std::function<bool()>& condition);
  std::optional<HttpResult> send_http(const std::string& method, const std::string& target,
                                      const std::string& body, int timeout_ms);
  std::string& file(const std::string& path) { return files_[path]; }

  // ---- ToolEnv
  uint64_t steady_ms() override { return now_us_ / 1000; }
  uint64_t wall_ms() override { return node_->time().true_ms(); }
  void sleep_ms(uint64_t duration_ms) override;
  int timeout_ms() const override { return 15'000; }
  std::string user() const override { return ""; }
  pb::Response call(const pb::Request& request) override;
  absl::StatusOr<std::unique_ptr<FrameChannel>> connect() override;
  nlohmann::ordered_json call_admin(const std::string& method, const std::string& target,
                                    const std::string& body, int timeout_ms,
                                    std::string* no_response) override;
  nlohmann::ordered_json try_get(const std::string& target) override;
  bool exists(const std::string& path) override { return files_.contains(path); }
  std::unique_ptr<std::istream> open(const std::string& path) override;
  std::unique_ptr<StagedOutput> stage(const std::string& path, bool resume) override;
  void remove(const std::string& path) override { files_.erase(path); }
  void inform(const std::string& text) override;
  void warn(const std::string& text) override { inform("warning: " + text); }
  void require_confirmation(bool /*yes*/, const std::string& /*warning*/) override {
    was_confirmed = true;
  }

  bool was_confirmed = false;  // a command has asked for confirmation since this was last cleared

 private:
  class File;

  Trace& trace_;
  const uint64_t& now_us_;
  SimNode* node_ = nullptr;
  std::map<std::string, std::string> files_;
  std::string outcome_;
  uint64_t waits_until_interrupt_ = 0;
  bool is_interrupt_reset_ = false;
  bool is_reset_due_ = false;
  std::unique_ptr<Coroutine> procedure_;
};

}  // namespace vordb::sim
