// Test harness that runs the real binaries: a node with its own ports and data directory, or a
// command that runs to completion. Waits poll with a deadline instead of sleeping for a fixed time.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "io/http/http_client.h"
#include "io/tcp/frame_client.h"
#include "io/testing/files.h"

namespace vordb::server {

using io::read_file;
using io::TempDir;

// Calls `done` every few milliseconds until it returns true. Returns false after `timeout_ms`.
bool poll_until(int timeout_ms, const std::function<bool()>& done);

// Returns an unused port on 127.0.0.1.
uint16_t free_port();

struct ProgramResult {
  int exit_status = -1;  // or the negated number of the terminating signal
  std::string out;
  std::string err;
};

// Runs a binary from VORDB_BIN_DIR to completion, with `input` on its standard input. The VORDB_
// variables of the test's own environment are not inherited.
ProgramResult run_program(const std::string& name, const std::vector<std::string>& arguments,
                          const std::map<std::string, std::string>& environment = {},
                          const std::string& input = "");

// Runs a shell script in which "$0" is the binary `name` from VORDB_BIN_DIR. Use it for
// redirections that require a shell.
ProgramResult run_in_shell(const std::string& name, const std::string& script,
                           const std::map<std::string, std::string>& environment = {});

// Runs a shell command without a timeout; ctest limits the duration of the test. The exit status is
// -1 if the command was not found or the shell was killed by a signal.
ProgramResult run_command(const std::string& command);

// A named pipe that is full and never read, so writes to it block.
class FullPipe {
 public:
  explicit FullPipe(const std::string& path);
  ~FullPipe();
  FullPipe(const FullPipe&) = delete;
  FullPipe& operator=(const FullPipe&) = delete;

 private:
  int fd_ = -1;
};

// A `vordb` server process. Its flight recorder, which logs its inputs for replay, is enabled. The
// destructor kills the process, and checks that the recording of each start can be replayed. If the
// test fails, the recordings are kept and their path is printed.
class NodeProcess {
 public:
  // Does not start the node. `flags` override the test defaults (small buffers, few shards).
  explicit NodeProcess(std::string data_dir, std::vector<std::string> flags = {});
  ~NodeProcess();
  NodeProcess(const NodeProcess&) = delete;
  NodeProcess& operator=(const NodeProcess&) = delete;

  // Starts the node and waits until it responds. Fails the test with the node's log after 15 s.
  void start(const std::vector<std::string>& extra_flags = {});
  // Starts the node without waiting.
  void launch(const std::vector<std::string>& extra_flags = {});
  bool is_ready();

  // Whether the process has exited, so that wait() will not block.
  bool has_exited() const;

  void signal(int number);
  // Returns the exit status or the negated signal number. Fails the test if the process is still
  // running after `timeout_ms`.
  int wait(int timeout_ms = 10000);
  // Sends SIGKILL and reaps the process. Does nothing if it is not running. Fails the test if the
  // process has crashed or was ended by a sanitizer; call wait() if that is expected.
  void kill_hard();

  // Sets the listen address and, unless empty, the network namespace. Call before starting the
  // node.
  void set_network(std::string host, std::string network_namespace);

  // Sets the port for peer connections. Call before starting the node.
  void set_cluster_port(uint16_t cluster_port) { cluster_port_ = cluster_port; }

  // Sets additional environment variables for later starts.
  void set_environment(std::map<std::string, std::string> variables) {
    environment_ = std::move(variables);
  }

  // Limits the number of open files (`ulimit -n`). Call before starting the node.
  void limit_descriptors(int count);
  // Redirects standard error to `path`. Call before starting the node. log() returns an empty
  // string unless `path` is a regular file.
  void log_to(std::string path);

  // Sets the options for later client connections.
  void set_client_options(io::ClientOptions options) { client_options_ = std::move(options); }
  const io::ClientOptions& client_options() const { return client_options_; }

  // Runs vordb-cli with this node's ports. Ignores client_options().
  ProgramResult cli(const std::vector<std::string>& arguments) const;
  io::FrameClient client();
  io::HttpClientResponse http(const std::string& method, const std::string& target,
                              const std::string& body = "", int timeout_ms = 15000);

  const std::string& host() const { return host_; }
  std::string cluster_address() const;
  uint16_t cluster_port() const { return cluster_port_; }
  pid_t pid() const { return pid_; }
  uint16_t http_port() const { return http_port_; }
  uint16_t tcp_port() const { return tcp_port_; }
  const std::string& data_dir() const { return data_dir_; }
  const std::string& recorder_dir() const { return recorder_dir_; }
  // The log output of all starts of this node.
  std::string log() const;
  // Sends SIGHUP, and fails the test unless `expected_log` is logged after the last start or
  // reload. The node may have reloaded a changed file by itself before the signal.
  void reload(const std::string& expected_log);

 private:
  void collect_recording();

  std::string data_dir_;
  std::vector<std::string> flags_;
  std::map<std::string, std::string> environment_;
  std::string log_path_;
  size_t log_size_after_load_ = 0;
  std::string recorder_dir_;
  std::vector<std::string> recordings_;  // the flight recordings of earlier starts
  uint16_t http_port_ = free_port();
  uint16_t tcp_port_ = free_port();
  uint16_t cluster_port_ = free_port();
  std::string host_ = "127.0.0.1";
  std::vector<std::string> wrapper_;  // command prefix that runs the binary
  io::ClientOptions client_options_;
  pid_t pid_ = -1;
};

}  // namespace vordb::server
