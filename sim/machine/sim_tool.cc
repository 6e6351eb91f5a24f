#include "sim/machine/sim_tool.h"

#include <sstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/big_endian.h"
#include "core/tool/bulk_client.h"
#include "core/tool/tool_json.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kToolClient = 1 << 24;

// Not a CommandError, which a procedure may handle.
struct ToolInterrupted {};

}  // namespace

SimTool::Connection::Connection(SimTool& tool, Protocol protocol, uint64_t client) : tool_(tool) {
  // Resuming the procedure may destroy the connection.
  const auto on_data = [this](std::string_view bytes) {
    input += bytes;
    tool_.poll();
  };
  const auto on_end = [this](bool) {
    has_ended = true;
    tool_.poll();
  };
  socket = tool.node_->connect(kToolClient + uint32_t(client), protocol, {on_data, on_end},
                               /*has_lane=*/false);
}

absl::Status SimTool::Connection::flush() {
  socket->send(std::exchange(output_, ""));
  return absl::OkStatus();
}

absl::Status SimTool::Connection::receive(pb::Response* response) {
  const auto has_frame = [this] {
    return input.size() >= 4 && input.size() - 4 >= read_big_endian<uint32_t>(input);
  };
  tool_.await(uint64_t(tool_.timeout_ms()), [&] { return has_frame() || has_ended; });
  if (std::exchange(tool_.is_reset_due_, false)) return absl::UnavailableError("connection reset");
  if (!has_frame()) return absl::UnavailableError(has_ended ? "connection closed" : "timed out");
  const uint32_t size = read_big_endian<uint32_t>(input);
  const bool is_valid = response->ParseFromArray(input.data() + 4, int(size));
  VORDB_ASSERT(is_valid, "a response must be valid");
  input.erase(0, 4 + size);
  return absl::OkStatus();
}

class SimTool::File final : public StagedOutput {
 public:
  File(std::map<std::string, std::string>& files, std::string path)
      : files_(files), path_(std::move(path)) {}
  ~File() override {
    if (!is_committed_) files_[partial_path(path_)] = stream_.str();
  }

  std::ostream& write_from(uint64_t bytes) override {
    return stream_ << files_[partial_path(path_)].substr(0, bytes);
  }
  void sync_file() override {}
  void commit() override {
    files_.erase(partial_path(path_));
    files_[path_] = stream_.str();
    is_committed_ = true;
  }

 private:
  std::map<std::string, std::string>& files_;
  const std::string path_;
  std::ostringstream stream_;
  bool is_committed_ = false;
};

void SimTool::start(std::function<void()> procedure) {
  procedure_ = std::make_unique<Coroutine>(std::move(procedure));
  poll();
}

void SimTool::poll() {
  if (procedure_) procedure_->resume();
}

bool SimTool::await(uint64_t timeout_ms, const std::function<bool()>& condition) {
  if (waits_until_interrupt_ != 0 && --waits_until_interrupt_ == 0) {
    if (!is_interrupt_reset_) throw ToolInterrupted();
    is_reset_due_ = true;
  }
  for (const uint64_t deadline_ms = steady_ms() + timeout_ms; !condition(); procedure_->suspend()) {
    if (steady_ms() >= deadline_ms) return false;
  }
  return true;
}

void SimTool::sleep_ms(uint64_t duration_ms) {
  await(duration_ms, [] { return false; });
}

bool SimTool::try_command(const std::string& name, const std::function<bool()>& command) {
  inform(absl::StrCat(name, " through n", node_->number()));
  try {
    outcome_ = command() ? "ok" : "incomplete";
  } catch (const CommandError& error) {
    outcome_ = error.code + ": " + error.what();
  } catch (const ToolInterrupted&) {
    outcome_ = "interrupted";
  }
  waits_until_interrupt_ = 0;
  is_reset_due_ = false;
  inform(name + ": " + outcome_);
  return outcome_ == "ok";
}

void SimTool::inform(const std::string& text) {
  trace_.note(now_us_, {EventSource::Kind::kOperator, 0, "vordb-cli"}, text);
}

absl::StatusOr<std::unique_ptr<FrameChannel>> SimTool::connect() {
  auto connection = std::make_unique<Connection>(*this, Protocol::kTcp);
  if (!connection->socket) return absl::UnavailableError("connection refused");
  if (node_->admin_secret().empty()) return connection;
  connection->socket->send(login_frame(node_->admin_secret()));
  pb::Response response;
  if (!connection->receive(&response).ok() || response.has_error())
    return absl::UnavailableError("no login");
  return connection;
}

pb::Response SimTool::call(const pb::Request& request) {
  const absl::StatusOr<std::unique_ptr<FrameChannel>> channel = connect();
  if (!channel.ok())
    throw CommandError(kCliUnreachable, "UNREACHABLE", channel.status().ToString());
  (*channel)->queue(request);
  pb::Response response;
  if (!(*channel)->flush().ok() || !(*channel)->receive(&response).ok())
    throw CommandError(kCliUnknown, "NO_ANSWER", "no response");
  require_success(response, "run the request");
  return response;
}

std::optional<HttpResult> SimTool::send_http(const std::string& method, const std::string& target,
                                             const std::string& body, int timeout_ms) {
  Connection connection(*this, Protocol::kHttp);
  if (!connection.socket) return std::nullopt;
  connection.socket->send(encode_http_request(method, target, node_->admin_secret(), body));
  return connection.receive_http(uint64_t(timeout_ms));
}

std::optional<HttpResult> SimTool::Connection::receive_http(uint64_t timeout_ms) {
  std::optional<HttpResult> result;
  tool_.await(timeout_ms, [&] {
    result = take_http_response(&input);
    return result || has_ended;
  });
  return result;
}

nlohmann::ordered_json SimTool::call_admin(const std::string& method, const std::string& target,
                                           const std::string& body, int timeout_ms,
                                           std::string* no_response) {
  const std::optional<HttpResult> result = send_http(method, target, body, timeout_ms);
  if (!result && no_response) return *no_response = "no response";
  if (!result) throw CommandError(kCliUnknown, "NO_ANSWER", "no response");
  if (result->status != 200)
    throw CommandError(kCliRejected, absl::StrCat("HTTP_", result->status), result->body);
  return nlohmann::ordered_json::parse(result->body);
}

nlohmann::ordered_json SimTool::try_get(const std::string& target) {
  const std::optional<HttpResult> result = send_http("GET", target, "", timeout_ms());
  return result && result->status == 200 ? nlohmann::ordered_json::parse(result->body)
                                         : nlohmann::ordered_json();
}

std::unique_ptr<std::istream> SimTool::open(const std::string& path) {
  auto stream = std::make_unique<std::istringstream>(exists(path) ? files_[path] : "");
  if (!exists(path)) stream->setstate(std::ios::failbit);
  return stream;
}

std::unique_ptr<StagedOutput> SimTool::stage(const std::string& path, bool resume) {
  if (!resume) files_[StagedOutput::partial_path(path)].clear();
  return std::make_unique<File>(files_, path);
}

}  // namespace vordb::sim
