#include "io/metrics/logging.h"

#include <google/protobuf/stubs/logging.h>
#include <poll.h>
#include <spdlog/async.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <csignal>
#include <ctime>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "absl/time/civil_time.h"
#include "io/net/steady_time.h"

namespace vordb::io {
namespace {

constexpr size_t kQueuedLines = 8192;
// The time allowed for flushing at exit.
constexpr uint64_t kLogFlushTimeoutUs = 500'000;
constexpr uint64_t kLogShutdownTimeoutUs = 1'000'000;
constexpr int kPollMs = 50;

// After this time, output is dropped if standard error is blocked.
std::atomic<uint64_t> log_deadline_us{UINT64_MAX};

// A full pipe or a stopped terminal blocks its writer. O_NONBLOCK is not an option, because the
// file's flags are shared with other processes. Instead, this polls before each write and writes at
// most PIPE_BUF bytes, which a writable pipe accepts without blocking.
void write_until_deadline(std::string_view text) {
  while (!text.empty()) {
    pollfd standard_error{STDERR_FILENO, POLLOUT, 0};
    if (poll(&standard_error, 1, kPollMs) <= 0) {
      if (steady_us() >= log_deadline_us) return;
      continue;
    }
    const ssize_t written =
        write(STDERR_FILENO, text.data(), std::min<size_t>(text.size(), PIPE_BUF));
    if (written >= 0) {
      text.remove_prefix(size_t(written));
    } else if (errno == EAGAIN) {
      // The descriptor is non-blocking, and another writer filled it first.
      poll(nullptr, 0, kPollMs);
      if (steady_us() >= log_deadline_us) return;
    } else if (errno != EINTR) {
      return;
    }
  }
}

// Needs no mutex, because only the logging thread uses it.
class StandardErrorSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    write_until_deadline({line.data(), line.size()});
  }
  void flush_() override {}
};

// Formats a message as a JSON string, which spdlog's patterns cannot do. The fields of an audit
// record become top-level fields of the line.
class JsonMessage final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm&,
              spdlog::memory_buf_t& out) override {
    if (message.logger_name == kAuditLogger) {
      out.append(std::string_view(R"("audit",)"));
      return out.append(message.payload.begin() + 1, message.payload.end() - 1);
    }
    const nlohmann::json text = std::string(message.payload.data(), message.payload.size());
    const std::string escaped = text.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    out.append(escaped.data(), escaped.data() + escaped.size());
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<JsonMessage>();
  }
};

struct FatalSignal {
  int number;
  const char* name;
  struct sigaction previous{};
};
FatalSignal fatal_signals[] = {{SIGSEGV, "SIGSEGV"}, {SIGBUS, "SIGBUS"},   {SIGILL, "SIGILL"},
                               {SIGFPE, "SIGFPE"},   {SIGABRT, "SIGABRT"}, {SIGQUIT, "SIGQUIT"},
                               {SIGSYS, "SIGSYS"},   {SIGTRAP, "SIGTRAP"}, {SIGXCPU, "SIGXCPU"}};
bool is_json_log = false;

// Must not allocate or lock, so it bypasses the logger.
void on_fatal_signal(int number, siginfo_t* info, void* /*context*/) {
  const FatalSignal& fatal = *std::find_if(std::begin(fatal_signals), std::end(fatal_signals),
                                           [&](const auto& each) { return each.number == number; });
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  const absl::CivilSecond time = absl::CivilSecond(1970) + now.tv_sec;
  char line[256];
  char sender[32] = "";
  if (info->si_code <= 0 && info->si_pid != getpid())
    absl::SNPrintF(sender, sizeof sender, ", sent by process %d", info->si_pid);
  absl::SNPrintF(line, sizeof line,
                 "%s%d-%02d-%02dT%02d:%02d:%02d.%03dZ%sfatal signal %s%s; terminating%s\n",
                 is_json_log ? R"({"time":")" : "", time.year(), time.month(), time.day(),
                 time.hour(), time.minute(), time.second(), now.tv_nsec / 1'000'000,
                 is_json_log ? R"(","level":"critical","message":")" : " critical ", fatal.name,
                 sender, is_json_log ? "\"}" : "");
  write_to_standard_error(line);
  sigaction(number, &fatal.previous, nullptr);
  // An invalid access recurs on return, with its address. Any other signal is raised again.
  if (number != SIGSEGV || info->si_code <= 0) raise(number);
}

}  // namespace

void log_fatal_signals(bool json) {
  is_json_log = json;
  struct sigaction action{};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (FatalSignal& each : fatal_signals) {
    sigaction(each.number, nullptr, &each.previous);
    // A shell starts background jobs with SIGQUIT ignored.
    if (each.previous.sa_handler != SIG_IGN) sigaction(each.number, &action, nullptr);
  }
}

std::shared_ptr<spdlog::logger> make_logger(const std::string& level, bool json) {
  // Protobuf would otherwise log every invalid UTF-8 string from a client directly to standard
  // error, on the shard's thread.
  static const google::protobuf::LogSilencer silencer;
  spdlog::init_thread_pool(kQueuedLines, 1);
  auto sink = std::make_shared<StandardErrorSink>();
  auto formatter = std::make_unique<spdlog::pattern_formatter>(spdlog::pattern_time_type::utc);
  formatter->add_flag<JsonMessage>('*');
  formatter->set_pattern(json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l","message":%*})"
                              : "%Y-%m-%dT%H:%M:%S.%eZ %-7l %v");
  sink->set_formatter(std::move(formatter));
  auto logger =
      std::make_shared<spdlog::async_logger>("vordb", std::move(sink), spdlog::thread_pool(),
                                             spdlog::async_overflow_policy::overrun_oldest);
  logger->set_level(spdlog::level::from_str(level));
  logger->flush_on(spdlog::level::info);
  return logger;
}

bool finish_logging(spdlog::logger& logger) {
  // The pool is not shut down, because other threads may still be logging.
  const std::shared_ptr<spdlog::details::thread_pool> pool = spdlog::thread_pool();
  if (!pool) return true;
  const uint64_t start_us = steady_us();
  log_deadline_us = start_us + kLogFlushTimeoutUs;
  // The logging thread dequeues this request only after it has written all earlier lines.
  logger.flush();
  while (pool->queue_size() != 0) {
    // A write can still block if another process fills the pipe between poll() and write().
    if (steady_us() >= start_us + kLogShutdownTimeoutUs) return false;
    poll(nullptr, 0, 1);
  }
  return true;
}

void write_to_standard_error(std::string_view text) {
  log_deadline_us = steady_us() + kLogFlushTimeoutUs;
  write_until_deadline(text);
  log_deadline_us = UINT64_MAX;
}

}  // namespace vordb::io
