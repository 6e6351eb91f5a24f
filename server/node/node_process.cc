#include "server/node/node_process.h"

#include <fmt/format.h>
#include <pthread.h>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef VORDB_SYSTEMD
#include <systemd/sd-daemon.h>
#endif

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "core/base/host_port.h"
#include "io/metrics/logging.h"
#include "io/node/runtime.h"
#include "io/rocks/data_dir.h"
#include "server/common/printable.h"
#include "server/common/standard_fds.h"
#include "server/common/version.h"
#include "server/node/config.h"
#include "server/node/exposure.h"

namespace vordb::server {
namespace {

constexpr int kIncompleteShutdown = 7;  // an exit status, the same as that of `vordb-cli drain`

constexpr time_t kSecretsIntervalSeconds = 30;

sigset_t handled_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGHUP);
  return signals;
}

// HTTP has no connection limit setting. It uses tcp_max_connections, but at least this value, which
// covers the active and idle clients of a small deployment.
constexpr uint64_t kMinHttpConnections = 4096;

// Raises the soft limit on open files to the hard limit, since the usual 1,024 is too low for
// connections and table files. Returns the effective limit, or 0 if it cannot be read.
uint64_t raise_descriptor_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  const rlim_t soft = std::exchange(limit.rlim_cur, limit.rlim_max);
  return setrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : soft;
}

// Divides the open file limit between the store and connections. Logs a warning if it allows fewer
// connections than the settings do.
absl::StatusOr<DescriptorBudget> share_descriptors(const Settings& settings, spdlog::logger& log) {
  DescriptorRequest request;
  request.limit = raise_descriptor_limit();
  request.shards = uint16_t(settings.shards);
  request.tcp_connections = uint32_t(settings.tcp_max_connections);
  request.http_connections = uint32_t(std::max(settings.tcp_max_connections, kMinHttpConnections));
  if (settings.redis_port != "0") request.redis_connections = request.tcp_connections;
  absl::StatusOr<DescriptorBudget> shares = allocate_descriptors(request);
  if (shares.ok() && shares->has_reduced_connections) {
    log.warn(fmt::format(
        "the open file limit is {}, which allows only {} TCP and {} HTTP connections instead of {} "
        "and {}; raise it to {} (ulimit -n, or LimitNOFILE= in systemd)",
        request.limit, shares->tcp_connections, shares->http_connections, request.tcp_connections,
        request.http_connections, shares->recommended_limit));
  }
  return shares;
}

NodeOptions node_options(const Settings& settings) {
  NodeOptions node;
  node.features = supported_features();
  node.node_id = settings.node_id;
  node.address = format_address(settings.advertise, uint16_t(settings.cluster_port));
  node.site = settings.site;
  node.zone = settings.zone;
  node.seed_nodes = settings.seed_nodes;
  node.initial_members = settings.initial_members;
  node.ring_size = uint32_t(settings.ring_size);
  node.column_families = uint16_t(settings.column_families);
  node.shards = uint16_t(settings.shards);
  node.replication_n = uint8_t(settings.replication_n);
  node.default_quorums = find_consistency(settings.default_consistency)->quorums;
  if (settings.default_write_quorum != 0)
    node.default_quorums.write = uint8_t(settings.default_write_quorum);
  if (settings.default_read_quorum != 0)
    node.default_quorums.read = uint8_t(settings.default_read_quorum);
  node.default_ttl_seconds = settings.default_ttl_seconds;
  node.write_quorum_timeout_ms = settings.write_quorum_timeout_ms;
  node.read_quorum_timeout_ms = settings.read_quorum_timeout_ms;
  node.max_requests_in_flight = uint32_t(settings.max_requests_in_flight);
  node.sync_interval_ms = settings.sync_interval_ms;
  node.scrub_interval_ms = settings.scrub_interval_ms;
  node.ring_gossip_interval_ms = settings.ring_gossip_interval_ms;
  node.handoff_bytes_per_s = settings.handoff_mb_per_s << 20;
  node.ttl_sweep_interval_ms = settings.ttl_sweep_interval_seconds * 1000;
  node.max_clock_drift_ms = settings.max_clock_drift_ms;
  node.cache_bytes = (settings.cache_size_mb << 20) / settings.shards;
  node.max_reply_bytes = settings.tcp_max_message_size_mb << 20;
  node.durability_buffered = settings.durability == "buffered";
  return node;
}

std::vector<uint16_t> redis_ports(const Settings& settings) {
  if (settings.redis_port == "0") return {};
  if (settings.redis_port != "auto") return {uint16_t(std::stoul(settings.redis_port))};
  std::vector<uint16_t> ports;
  for (uint16_t port = 6379; port <= 6399; ++port) ports.push_back(port);
  return ports;
}

io::RuntimeOptions runtime_options(const Settings& settings, const std::string& store_path,
                                   const DescriptorBudget& descriptors) {
  io::RuntimeOptions options;
  options.node = node_options(settings);
  options.version = version();
  options.http_port = uint16_t(settings.http_port);
  options.tcp_port = uint16_t(settings.tcp_port);
  options.cluster_port = uint16_t(settings.cluster_port);
  options.redis_ports = redis_ports(settings);
  options.store_path = store_path;
  options.write_buffer_mb = settings.cf_write_buffer_size_mb;
  options.block_cache_mb = settings.block_cache_size_mb;
  options.min_free_mb = settings.min_free_mb;
  options.disk_stall_timeout_ms = settings.disk_stall_timeout_ms;
  options.recorder_mb = settings.recorder_mb;
  options.recorder_dir = settings.recorder_dir;
  options.descriptors = descriptors;
  options.cpus = process_limits().cpus;
  options.max_frame_bytes = uint32_t(settings.tcp_max_message_size_mb << 20);
  // An eighth of the memory or the largest frame on every shard, up to the default.
  options.max_held_bytes =
      std::min(options.max_held_bytes, std::max((process_limits().memory_mb << 20) / 8,
                                                2 * settings.shards * options.max_frame_bytes));
  options.idle_timeout_ms = settings.idle_timeout_ms;
  options.metrics_enabled = settings.metrics_enabled;
  options.slow_request_ms = settings.slow_request_ms;
  options.security = {settings.cluster_secret_file, settings.tls_cert_file, settings.tls_key_file,
                      settings.admin_secret_file};
  options.accept_plaintext = settings.accept_plaintext;
  options.host_names = {{settings.host, settings.advertise}, settings.allowed_hosts};
  return options;
}

// Implements --fresh-start. Logs the error and returns false if the data cannot be deleted.
bool clear_data_dir(const Settings& settings, io::DataDir& dir, spdlog::logger& log) {
  const absl::StatusOr<bool> cleared = dir.delete_store();
  if (!cleared.ok()) {
    log.error(fmt::format("--fresh-start: {}", std::string(cleared.status().message())));
    return false;
  }
  log.warn(fmt::format("--fresh-start: {} {}",
                       *cleared ? "deleted all data in" : "found no data in", settings.data_dir));
  return true;
}

// Reloads the settings. Applies log_level and logs the changed settings that require a restart.
void reload_settings(const std::vector<std::string>& arguments, Settings* running,
                     spdlog::logger& log) {
  const Config config = load_config(arguments, process_environment());
  for (const std::string& error : config.errors) log.error(fmt::format("SIGHUP: {}", error));
  if (!config.errors.empty())
    return log.error("SIGHUP: reload failed; keeping the current settings");
  running->log_level = config.settings.log_level;
  log.set_level(spdlog::level::from_str(running->log_level));
  std::vector<std::string> needs_restart;
  for (const Setting& setting : settings_table()) {
    if (toml_value(*running, setting) != toml_value(config.settings, setting))
      needs_restart.emplace_back(setting.name);
  }
  log.warn(fmt::format("SIGHUP: settings reloaded, log_level is {}{}", running->log_level,
                       needs_restart.empty() ? ""
                                             : fmt::format("; restart required to apply {}",
                                                           fmt::join(needs_restart, ", "))));
}

// Blocks until SIGTERM, SIGINT or a hangup of the terminal on stderr, and returns the signal.
// Meanwhile, reloads the secret files periodically and on SIGHUP.
int wait_for_stop_signal(const std::vector<std::string>& arguments, Settings running,
                         io::Runtime& runtime, spdlog::logger& log) {
  const bool at_terminal = isatty(STDERR_FILENO) != 0;
  const sigset_t signals = handled_signals();
  for (;;) {
    const timespec interval{kSecretsIntervalSeconds, 0};
    const int signal = sigtimedwait(&signals, nullptr, &interval);
    if (signal == SIGHUP) {
      if (at_terminal && isatty(STDERR_FILENO) == 0) return signal;
      reload_settings(arguments, &running, log);
    } else if (signal > 0) {
      return signal;
    }
    runtime.reload_secrets();
  }
}

// Consumes and returns a pending SIGTERM or SIGINT. Returns 0 if there is none.
int take_stop_signal() {
  sigset_t stop_signals = handled_signals();
  sigdelset(&stop_signals, SIGHUP);
  const timespec no_wait{};
  return std::max(sigtimedwait(&stop_signals, nullptr, &no_wait), 0);
}

// Resolves the address to listen on. Returns nullopt if SIGTERM or SIGINT arrives first.
std::optional<absl::StatusOr<io::IpAddresses>> resolve_own_host(const std::string& host,
                                                                spdlog::logger& log) {
  const io::HostLookup lookup(host);
  for (bool first = true;; first = false) {
    if (auto found = lookup.wait_for(std::chrono::milliseconds(500))) return found;
    if (first) log.warn(fmt::format("DNS lookup of host {} is slow; waiting for it", host));
    if (take_stop_signal() != 0) return std::nullopt;
  }
}

// Reports a state such as "READY=1" to systemd. Does nothing outside a service of Type=notify.
void notify_service_manager([[maybe_unused]] const char* state) {
#ifdef VORDB_SYSTEMD
  sd_notify(0, state);
#endif
}

// Readiness means that the store is recovered and the ports are open. It does not wait for the
// other members, or starting the first node of a new cluster would block.
void announce_startup(const Settings& settings, uint16_t redis_port, spdlog::logger& log) {
  log.info(fmt::format(
      "vordb started: version {}, node {}, http {}, tcp {}, data_dir {}, ring_size {}, shards {}, "
      "durability {}, cluster port {}",
      version(), settings.node_id, format_address(settings.host, uint16_t(settings.http_port)),
      format_address(settings.host, uint16_t(settings.tcp_port)), settings.data_dir,
      settings.ring_size, settings.shards, settings.durability, settings.cluster_port));
  log.info(fmt::format("web console: {}://{}/console",
                       settings.tls_cert_file.empty() ? "http" : "https",
                       format_address(settings.advertise, uint16_t(settings.http_port))));
  if (redis_port != 0) {
    log.info(fmt::format(
        "Redis clients: redis-cli {}{}-p {}", settings.tls_cert_file.empty() ? "" : "--tls ",
        settings.advertise == "127.0.0.1" ? "" : "-h " + settings.advertise + " ", redis_port));
  }
  notify_service_manager("READY=1");
}

const char* stop_reason(int signal) {
  return signal == SIGTERM ? "SIGTERM" : signal == SIGINT ? "SIGINT" : "terminal closed";
}

// Returns whether the shutdown was complete.
bool shut_down(int signal, uint64_t delay_ms, io::Runtime& runtime, spdlog::logger& log) {
  log.info(fmt::format("{}: draining requests and shutting down", stop_reason(signal)));
  notify_service_manager("STOPPING=1");
  return runtime.shut_down(
      delay_ms,
      [](uint64_t ms) {
        notify_service_manager(fmt::format("EXTEND_TIMEOUT_USEC={}", ms * 1000).c_str());
      },
      [] {
        const int second_signal = take_stop_signal();
        return second_signal == 0 ? nullptr : stop_reason(second_signal);
      });
}

// Starts the node, serves until a stop signal arrives, and returns the exit status.
int serve(const Config& config, const std::vector<std::string>& arguments,
          const std::shared_ptr<spdlog::logger>& log) {
  const Settings& settings = config.settings;
  const auto addresses = resolve_own_host(settings.host, *log);
  if (!addresses) return 0;
  if (!addresses->ok()) {
    log->error(fmt::format("cannot start: cannot listen on {}: {}", settings.host,
                           std::string(addresses->status().message())));
    return 1;
  }
  const bool is_loopback = is_loopback_only(**addresses);
  const ExposureCheck exposure = check_exposure(settings, is_loopback);
  if (exposure.blocks_startup) {
    log->error(exposure.message);
    return 2;
  }
  if (!exposure.missing_protections.empty()) log->warn(exposure.message);
  const absl::StatusOr<DescriptorBudget> descriptors = share_descriptors(settings, *log);
  if (!descriptors.ok()) {
    log->error(fmt::format("cannot start: {}", std::string(descriptors.status().message())));
    return 1;
  }
  // Files stay private when they are copied out of the data directory.
  umask(0077);
  absl::StatusOr<io::DataDir> dir = io::DataDir::open(settings.data_dir);
  if (!dir.ok()) {
    log->error(std::string(dir.status().message()));
    return 1;
  }
  if (config.fresh_start && !clear_data_dir(settings, *dir, *log)) return 1;
  io::RuntimeOptions options = runtime_options(settings, dir->store_path(), *descriptors);
  options.host = (*addresses)->front().to_string();
  // Members connect at each heartbeat. An attempt on a host that was down must first time out.
  options.node.first_start_wait_ms =
      options.node.heartbeat_us() * 5 / 4000 + (is_loopback ? 0 : 3000);
  options.accept_log_loss = config.accept_log_loss;
  options.missing_protections = exposure.missing_protections;
  io::Runtime runtime(std::move(options), log);
  if (const absl::Status status = runtime.start(); !status.ok()) {
    log->error(fmt::format("cannot start: {}", std::string(status.message())));
    return 1;
  }
  if (const absl::Status status = store_node_id(settings); !status.ok())
    log->warn(std::string(status.message()));
  announce_startup(settings, runtime.redis_port(), *log);
  const int signal = wait_for_stop_signal(arguments, settings, runtime, *log);
  return shut_down(signal, settings.shutdown_delay_ms, runtime, *log) ? 0 : kIncompleteShutdown;
}

int print_text(const std::string& text) {
  if (std::fputs(text.c_str(), stdout) >= 0 && std::fflush(stdout) == 0) return 0;
  io::write_to_standard_error("vordb: cannot write to standard output\n");
  return 1;
}

}  // namespace

int run_node(int argc, char** argv) {
  reserve_standard_fds();
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  const Config config = load_config(arguments, process_environment());
  if (!config.errors.empty()) {
    std::string text;
    for (const std::string& error : config.errors)
      text += fmt::format("vordb: {}\n", printable(error));
    io::write_to_standard_error(text);
    return 2;
  }
  if (config.action == Config::Action::kPrint) {
    for (const std::string& warning : config.warnings)
      io::write_to_standard_error(fmt::format("vordb: warning: {}\n", printable(warning)));
    return print_text(config.text);
  }
  // Block the signals before any thread starts, so that only sigtimedwait() receives them.
  const sigset_t signals = handled_signals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  const std::shared_ptr<spdlog::logger> log =
      io::make_logger(config.settings.log_level, config.settings.log_format == "json");
  io::log_fatal_signals(config.settings.log_format == "json");
  for (const std::string& warning : config.warnings) log->warn(printable(warning));
  const int status = serve(config, arguments, log);
  if (status == 0 || status == kIncompleteShutdown) log->info("stopped");
  if (!io::finish_logging(*log)) _exit(status);
  return status;
}

}  // namespace vordb::server
