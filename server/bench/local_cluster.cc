#include "server/bench/local_cluster.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include "server/bench/bench_client.h"
#include "server/bench/bench_nodes.h"
#include "server/bench/free_port.h"

namespace vordb::server {

LocalCluster::LocalCluster(std::string server, std::vector<std::string> flags)
    : server_(std::move(server)), flags_(std::move(flags)) {}

LocalCluster::~LocalCluster() {
  for (size_t i = 0; i < pids_.size(); ++i) kill(i);
  std::error_code ignored;
  if (!directory_.empty() && !keep_directory_) std::filesystem::remove_all(directory_, ignored);
}

absl::Status LocalCluster::start(size_t count) {
  if (access(server_.c_str(), X_OK) != 0)
    return absl::InvalidArgumentError(fmt::format(
        "cannot run {}: {}; build vordb, or pass --server", server_, std::strerror(errno)));
  std::vector<uint16_t> ports;
  while (ports.size() < 3 * count) {
    const absl::StatusOr<uint16_t> port = reserve_free_port();
    if (!port.ok()) return port.status();
    ports.push_back(*port);
  }
  const char* const parent = std::getenv("TMPDIR");
  std::string directory = fmt::format("{}/vordb-bench.XXXXXX", parent && *parent ? parent : "/tmp");
  if (mkdtemp(directory.data()) == nullptr)
    return absl::InternalError(
        fmt::format("cannot create {}: {}; set TMPDIR to a writable directory", directory,
                    std::strerror(errno)));
  directory_ = directory;
  std::string members;
  for (size_t i = 0; i < count; ++i) {
    nodes_.push_back({"127.0.0.1", ports[3 * i], ports[3 * i + 1]});
    cluster_ports_.push_back(ports[3 * i + 2]);
    members += fmt::format("{}node{}=127.0.0.1:{}", i == 0 ? "" : ",", i + 1, cluster_ports_[i]);
  }
  if (count > 1) flags_.insert(flags_.end(), {"--initial-members", members});
  pids_.resize(count);
  absl::Status status;
  for (size_t i = 0; i < count && status.ok(); ++i) status = launch(i);
  for (size_t i = 0; i < count && status.ok(); ++i) status = await_ready(i);
  return status.ok() ? await_handoffs(nodes_) : status;
}

absl::Status LocalCluster::restart(size_t index) {
  const absl::Status status = launch(index);
  return status.ok() ? await_ready(index) : status;
}

absl::Status LocalCluster::launch(size_t index) {
  const std::string name = fmt::format("node{}", index + 1), log = name + ".log";
  std::vector<std::string> arguments = {std::filesystem::absolute(server_).string(),
                                        "--node-id=" + name,
                                        "--data-dir=" + name,
                                        "--host=127.0.0.1",
                                        fmt::format("--tcp-port={}", nodes_[index].tcp_port),
                                        fmt::format("--http-port={}", nodes_[index].http_port),
                                        fmt::format("--cluster-port={}", cluster_ports_[index])};
  arguments.insert(arguments.end(), flags_.begin(), flags_.end());
  std::vector<char*> argv;
  argv.reserve(arguments.size() + 1);
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  const pid_t pid = fork();
  if (pid < 0) return absl::InternalError(fmt::format("fork failed: {}", std::strerror(errno)));
  if (pid == 0) {
    // Changing the directory also keeps the node from reading the caller's vordb.toml.
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || chdir(directory_.c_str()) != 0) _exit(127);
    const int fd = open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (dup2(fd, STDOUT_FILENO) >= 0 && dup2(fd, STDERR_FILENO) >= 0) execv(argv[0], argv.data());
    _exit(127);
  }
  pids_[index] = pid;
  return absl::OkStatus();
}

absl::Status LocalCluster::await_ready(size_t index) {
  const std::vector<BenchNode> node = {nodes_[index]};
  for (const uint64_t start_ns = now_ns(); seconds_since(start_ns) < 60; sleep_ms(50)) {
    if (absl::Status status = check_running(); !status.ok()) return status;
    if (bench_http_call(node[0], "GET", "/readyz").ok() &&
        fetch_metric_sum(node, "vordb_cluster_connected").value_or(0) + 1 >= double(nodes_.size()))
      return absl::OkStatus();
  }
  return absl::DeadlineExceededError(fmt::format("node{} is not ready after 60 s", index + 1));
}

void LocalCluster::kill(size_t index) {
  signal(index, SIGKILL);
  if (pids_[index] != 0) waitpid(std::exchange(pids_[index], 0), nullptr, 0);
}

void LocalCluster::signal(size_t index, int number) const {
  if (pids_[index] != 0) ::kill(pids_[index], number);
}

absl::Status LocalCluster::check_running() {
  for (size_t i = 0; i < pids_.size(); ++i) {
    int wait_status = 0;
    if (pids_[i] == 0 || waitpid(pids_[i], &wait_status, WNOHANG) == 0) continue;
    pids_[i] = 0;
    return absl::InternalError(fmt::format(
        "node{} exited with {} {}", i + 1, WIFSIGNALED(wait_status) ? "signal" : "status",
        WIFSIGNALED(wait_status) ? WTERMSIG(wait_status) : WEXITSTATUS(wait_status)));
  }
  return absl::OkStatus();
}

absl::StatusOr<double> LocalCluster::peak_rss_mb(size_t index) const {
  std::ifstream status(fmt::format("/proc/{}/status", pids_[index]));
  double kb = 0;
  for (std::string word; status >> word;) {
    if (word == "VmHWM:" && status >> kb) return kb / 1024;
  }
  return absl::InternalError(fmt::format("node{} has exited", index + 1));
}

absl::Status LocalCluster::keep_on_error(const absl::Status& status) {
  if (status.ok() || directory_.empty()) return status;
  keep_directory_ = true;
  return absl::InternalError(fmt::format("{}; the nodes' logs and data are in {}",
                                         std::string(status.message()), directory_));
}

}  // namespace vordb::server
