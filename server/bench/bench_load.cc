#include "server/bench/bench_load.h"

#include <poll.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <thread>
#include <vector>

#include "io/metrics/metrics_process.h"
#include "server/bench/bench_client.h"

namespace vordb::server {
namespace {

constexpr uint64_t kSecondNs = 1'000'000'000;
// How long to wait for responses after the load has ended.
constexpr uint64_t kDrainNs = 30 * kSecondNs;
constexpr int kMaxEvents = 256;

// One thread's share of a load: its connections and their event loop.
class LoadThread {
 public:
  LoadThread(const LoadSpec& spec, uint32_t index)
      : source_(spec, index), spec_(spec), index_(index) {}
  ~LoadThread() {
    if (epoll_ >= 0) close(epoll_);
  }
  LoadThread(const LoadThread&) = delete;
  LoadThread& operator=(const LoadThread&) = delete;

  absl::Status connect() {
    epoll_ = epoll_create1(EPOLL_CLOEXEC);
    for (uint32_t i = index_; i < spec_.clients; i += spec_.threads) {
      Connection& connection = connections_.emplace_back(spec_, result_);
      if (absl::Status status = connection.connect(spec_.nodes[i % spec_.nodes.size()]);
          !status.ok())
        return status;
      if (absl::Status status = watch(connection, EPOLL_CTL_ADD); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status run() {
    start_ns_ = now_ns();
    const uint64_t stop_ns =
        spec_.is_sequential ? UINT64_MAX : start_ns_ + uint64_t(spec_.seconds * 1e9);
    if (absl::Status status = spec_.rate == 0 ? run_closed(stop_ns) : run_open(stop_ns);
        !status.ok())
      return status;
    const uint64_t stopped_ns = now_ns();
    result_.goodput =
        double(result_.operations() - result_.errors()) * 1e9 / double(stopped_ns - start_ns_);
    while (in_flight() && now_ns() - stopped_ns < kDrainNs) {
      if (absl::Status status = poll_events(1000, false); !status.ok()) return status;
    }
    if (in_flight() && spec_.rate == 0)
      return absl::DeadlineExceededError("responses are missing 30 s after the last request");
    for (Connection& connection : connections_) connection.abandon(now_ns());
    result_.seconds = double(now_ns() - start_ns_) / 1e9;
    return absl::OkStatus();
  }

  const LoadResult& result() const { return result_; }

 private:
  struct Connection : BenchClient {
    using BenchClient::BenchClient;
    bool blocked = false;  // waits until the socket is writable
  };

  absl::Status run_closed(uint64_t stop_ns) {
    for (Connection& connection : connections_) {
      if (absl::Status status = refill(connection); !status.ok()) return status;
    }
    while (in_flight() && now_ns() < stop_ns) {
      if (absl::Status status = poll_events(1000, true); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status refill(Connection& connection) {
    const uint64_t now = now_ns();
    for (bool more = true; more;) {
      while (more && connection.can_enqueue()) more = connection.enqueue(source_, now);
      if (absl::Status status = send(connection); !status.ok()) return status;
      more = more && connection.can_enqueue();
    }
    return absl::OkStatus();
  }

  // The backlog of due requests is only a range of numbers, so it takes no memory.
  absl::Status run_open(uint64_t stop_ns) {
    uint64_t next = 0;
    size_t turn = 0;
    for (uint64_t now = 0; now < stop_ns;) {
      now = std::min(now_ns(), stop_ns);
      size_t full = 0;  // consecutive connections without room
      while (due_ns(next) < now && full < connections_.size()) {
        Connection& connection = connections_[turn++ % connections_.size()];
        full = connection.can_enqueue() ? 0 : full + 1;
        if (full == 0) connection.enqueue(source_, due_ns(next++));
      }
      bool has_room = false;
      for (Connection& connection : connections_) {
        if (absl::Status status = connection.blocked ? absl::OkStatus() : send(connection);
            !status.ok())
          return status;
        has_room = has_room || connection.can_enqueue();
      }
      sleep_until(has_room ? std::min(due_ns(next), stop_ns) : stop_ns);
      if (absl::Status status = poll_events(0, false); !status.ok()) return status;
    }
    // Record the unsent requests in at most a few thousand steps, since the backlog is unbounded.
    const double backlog = double(stop_ns - std::min(due_ns(next), stop_ns)) / interval_ns();
    for (const auto step = uint64_t(backlog / 2000) + 1; due_ns(next) < stop_ns;) {
      const uint64_t count = due_ns(next + step - 1) < stop_ns ? step : 1;
      result_.latency_ns.record(stop_ns - due_ns(next), count);
      result_.unsent += count;
      next += count;
    }
    return absl::OkStatus();
  }

  // The threads take the requests of one schedule in turn.
  double interval_ns() const { return 1e9 * spec_.threads / double(spec_.rate); }
  uint64_t due_ns(uint64_t request) const {
    return start_ns_ +
           uint64_t(double(request * spec_.threads + index_) * 1e9 / double(spec_.rate));
  }

  // Also returns at the first event. The timeout of epoll_wait() has only millisecond precision.
  void sleep_until(uint64_t wake_ns) const {
    const uint64_t now = now_ns();
    if (now >= wake_ns) return;
    const timespec timeout{time_t((wake_ns - now) / kSecondNs), long((wake_ns - now) % kSecondNs)};
    pollfd events{epoll_, POLLIN, 0};
    ppoll(&events, 1, &timeout, nullptr);
  }

  absl::Status poll_events(int timeout_ms, bool refills) {
    epoll_event events[kMaxEvents];
    const int ready = epoll_wait(epoll_, events, kMaxEvents, timeout_ms);
    for (int i = 0; i < ready; ++i) {
      Connection& connection = *static_cast<Connection*>(events[i].data.ptr);
      absl::Status status = connection.receive();
      if (status.ok()) status = refills ? refill(connection) : send(connection);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status send(Connection& connection) {
    if (absl::Status status = connection.flush(); !status.ok()) return status;
    if (connection.blocked == connection.has_output()) return absl::OkStatus();
    connection.blocked = connection.has_output();
    return watch(connection, EPOLL_CTL_MOD);
  }

  absl::Status watch(Connection& connection, int operation) const {
    epoll_event event{};
    event.events = EPOLLIN;
    if (connection.blocked) event.events |= EPOLLOUT;
    event.data.ptr = &connection;
    if (epoll_ctl(epoll_, operation, connection.fd(), &event) == 0) return absl::OkStatus();
    return absl::InternalError("epoll_ctl failed");
  }

  bool in_flight() const {
    return std::any_of(connections_.begin(), connections_.end(),
                       [](const Connection& connection) { return connection.in_flight() > 0; });
  }

  LoadResult result_;
  OperationSource source_;
  const LoadSpec& spec_;
  const uint32_t index_;
  std::deque<Connection> connections_;
  uint64_t start_ns_ = 0;
  int epoll_ = -1;
};

}  // namespace

void LoadResult::merge(const LoadResult& other) {
  read_ns.merge(other.read_ns);
  write_ns.merge(other.write_ns);
  not_found += other.not_found;
  latency_ns.merge(other.latency_ns);
  rejected += other.rejected;
  unknown += other.unknown;
  unsent += other.unsent;
  goodput += other.goodput;
  if (first_error.empty()) first_error = other.first_error;
  seconds = std::max(seconds, other.seconds);
}

absl::StatusOr<LoadResult> run_load(const LoadSpec& requested_spec) {
  LoadSpec spec = requested_spec;
  spec.threads = std::clamp<uint32_t>(spec.threads, 1, spec.clients);
  std::vector<std::unique_ptr<LoadThread>> loads;
  for (uint32_t i = 0; i < spec.threads; ++i) {
    loads.push_back(std::make_unique<LoadThread>(spec, i));
    if (absl::Status status = loads.back()->connect(); !status.ok()) return status;
  }
  const double cpu_before = io::process_cpu_seconds();
  std::vector<absl::Status> statuses(loads.size());
  std::vector<std::thread> threads;
  for (size_t i = 1; i < loads.size(); ++i) {
    threads.emplace_back([&, i] { statuses[i] = loads[i]->run(); });
  }
  statuses[0] = loads[0]->run();
  for (std::thread& thread : threads) thread.join();
  LoadResult result;
  for (size_t i = 0; i < loads.size(); ++i) {
    if (!statuses[i].ok()) return statuses[i];
    result.merge(loads[i]->result());
  }
  result.cpu_seconds = io::process_cpu_seconds() - cpu_before;
  return result;
}

}  // namespace vordb::server
