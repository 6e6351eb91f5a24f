// Runs a temporary cluster on this machine, for benchmarks that start their own nodes.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/bench/bench_load.h"

namespace vordb::server {

// The nodes inherit the environment, listen on free loopback ports, and keep
// their data and logs in a new directory under TMPDIR. They are killed when the thread that started
// them exits.
class LocalCluster {
 public:
  // `server` is the path of vordb; `flags` are passed to every node.
  LocalCluster(std::string server, std::vector<std::string> flags);
  ~LocalCluster();
  LocalCluster(const LocalCluster&) = delete;
  LocalCluster& operator=(const LocalCluster&) = delete;

  // Starts `count` nodes and waits until they serve. Returns InvalidArgument if `server` is not
  // executable, Internal if a node exits, and DeadlineExceeded if one does not become ready.
  absl::Status start(size_t count);
  // Restarts a killed node, with the errors of start().
  absl::Status restart(size_t index);
  // Sends SIGKILL and waits for the exit.
  void kill(size_t index);
  void signal(size_t index, int number) const;
  // Returns Internal if a node has exited unexpectedly.
  absl::Status check_running();
  // Returns the peak resident memory of the node's current process, or Internal if it has exited.
  absl::StatusOr<double> peak_rss_mb(size_t index) const;

  // Returns `status`. If that is an error, keeps the directory and names it in the message.
  absl::Status keep_on_error(const absl::Status& status);

  const std::vector<BenchNode>& nodes() const { return nodes_; }

 private:
  absl::Status launch(size_t index);
  absl::Status await_ready(size_t index);

  const std::string server_;
  std::vector<std::string> flags_;
  std::string directory_;
  bool keep_directory_ = false;
  std::vector<BenchNode> nodes_;
  std::vector<uint16_t> cluster_ports_;
  std::vector<pid_t> pids_;  // 0: not running
};

}  // namespace vordb::server
