#include "server/bench/bench_cluster.h"

#include <fmt/format.h>
#include <signal.h>

#include <nlohmann/json.hpp>

#include "io/tcp/frame_client.h"
#include "proto/client.pb.h"
#include "server/bench/bench_client.h"
#include "server/bench/bench_nodes.h"

namespace vordb::server {
namespace {

using nlohmann::json;

constexpr uint64_t kLagKeys = 3'000'000'000;
constexpr uint64_t kTrafficKeys = 4'000'000'000;
constexpr uint64_t kCatchUpKeys = 5'000'000'000;
constexpr uint64_t kLagWrites = 2000;
constexpr uint64_t kTrafficWrites = 20'000;
constexpr int kBuckets = 20;

class ClusterBench {
 public:
  ClusterBench(const BenchOptions& options, const BenchReporter& report)
      : options_(options), report_(report), nodes_(options.nodes) {}

  absl::Status run() {
    using Step = absl::Status (ClusterBench::*)();
    for (const Step step : {&ClusterBench::wait_until_idle, &ClusterBench::measure_lag,
                            &ClusterBench::measure_quorums, &ClusterBench::measure_traffic,
                            &ClusterBench::measure_bucket_creation, &ClusterBench::measure_idle,
                            &ClusterBench::measure_catch_up}) {
      if (absl::Status status = (this->*step)(); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

 private:
  absl::Status wait_until_idle() {
    if (absl::Status status = await_handoffs(nodes_); !status.ok()) return status;
    return await_replication(nodes_);
  }

  void report_stat(std::string name, double value, std::string unit, std::string target = "") {
    report_.stat({std::move(name), value, std::move(unit), std::move(target)});
  }

  LoadSpec write_load(const std::string& bucket) const {
    LoadSpec spec = options_.spec;
    spec.protocol = Protocol::kTcp;
    spec.nodes = {nodes_[0]};
    spec.bucket = bucket;
    spec.type = BucketType::kLww;
    spec.read_percent = 0;
    spec.depth = 1;
    return spec;
  }

  // Measures the time from a write's acknowledgement on the first node until a read on the second
  // node returns it.
  absl::Status measure_lag() {
    auto writer = io::FrameClient::connect(nodes_[0].host, nodes_[0].tcp_port, kBenchTimeoutMs,
                                           nodes_[0].client);
    if (!writer.ok()) return writer.status();
    auto reader = io::FrameClient::connect(nodes_[1].host, nodes_[1].tcp_port, kBenchTimeoutMs,
                                           nodes_[1].client);
    if (!reader.ok()) return reader.status();
    Histogram delay_ns;
    for (uint64_t i = 0; i < kLagWrites; ++i) {
      const std::string key = bench_key(kLagKeys + i % 100);
      const std::string value = std::to_string(now_ns());
      pb::Request put, get;
      pb::Response response;
      put.mutable_put()->set_key(key);
      put.mutable_put()->set_value(value);
      get.mutable_get()->set_key(key);
      if (absl::Status status = writer->call(put, &response); !status.ok()) return status;
      if (response.has_error()) return absl::InternalError(response.error().message());
      const uint64_t written_ns = now_ns();
      do {
        if (absl::Status status = reader->call(get, &response); !status.ok()) return status;
        if (response.has_error()) return absl::InternalError(response.error().message());
        if (seconds_since(written_ns) > kBenchTimeoutMs / 1000.0)
          return absl::DeadlineExceededError(
              "timed out waiting for a write to become visible on the second node");
      } while (response.value().value() != value);
      delay_ns.record(now_ns() - written_ns);
    }
    report_stat("replication lag, p50", double(delay_ns.quantile(0.5)) / 1000, "us", "< 500");
    report_stat("replication lag, p99", double(delay_ns.quantile(0.99)) / 1000, "us", "< 2000");
    return absl::OkStatus();
  }

  absl::Status create_bucket(const std::string& name, int write_quorum) {
    const json body = {{"name", name},
                       {"type", "lww"},
                       {"replication_n", 3},
                       {"write_quorum", write_quorum},
                       {"read_quorum", 1}};
    return bench_http_call(nodes_[0], "POST", "/buckets", body.dump()).status();
  }

  absl::Status delete_bucket(const std::string& name) {
    return bench_http_call(nodes_[0], "DELETE", "/buckets/" + name).status();
  }

  // Alternates between W=1 and W=2, so that background load affects both equally.
  absl::Status measure_quorums() {
    const std::string run = std::to_string(now_ns());
    const auto bucket = [&](int w) { return fmt::format("bench-w{}-{}", w, run); };
    double rate[2] = {0, 0};
    constexpr int kRounds = 3;
    for (const int w : {1, 2}) {
      if (absl::Status status = create_bucket(bucket(w), w); !status.ok()) return status;
    }
    for (int round = 0; round < kRounds; ++round) {
      for (const int w : {1, 2}) {
        LoadSpec spec = write_load(bucket(w));
        spec.seconds = options_.spec.seconds / kRounds;
        const absl::StatusOr<LoadResult> result = require_no_errors(run_load(spec));
        if (!result.ok()) return result.status();
        rate[w - 1] += result->operations_per_second() / kRounds;
      }
    }
    report_stat(fmt::format("writes, W=1, {} connections", options_.spec.clients), rate[0], "/s");
    report_stat(fmt::format("writes, W=2, {} connections", options_.spec.clients), rate[1], "/s");
    report_stat("throughput ratio, W=2 to W=1", rate[1] / rate[0], "x", "> 0.5");
    for (const int w : {1, 2}) {
      if (absl::Status status = delete_bucket(bucket(w)); !status.ok()) return status;
    }
    return await_replication(nodes_);
  }

  absl::Status measure_traffic() {
    const absl::StatusOr<double> before = fetch_metric_sum(nodes_, "vordb_peer_bytes_sent_total");
    if (!before.ok()) return before.status();
    if (absl::Status status = preload_registers(nodes_[0], kTrafficKeys, kTrafficWrites);
        !status.ok())
      return status;
    if (absl::Status status = await_replication(nodes_); !status.ok()) return status;
    const absl::StatusOr<double> after = fetch_metric_sum(nodes_, "vordb_peer_bytes_sent_total");
    if (!after.ok()) return after.status();
    const double replica_writes =
        double(kTrafficWrites) * double(std::min<size_t>(nodes_.size(), 3) - 1);  // N=3
    bytes_per_replica_ = (*after - *before) / replica_writes;
    report_stat("peer traffic per 100 B write and replica", bytes_per_replica_, "B",
                fmt::format("< {:.0f}", 2.5 * double(bench_key(kTrafficKeys).size() + 100)));
    return absl::OkStatus();
  }

  absl::Status measure_bucket_creation() {
    const std::string run = std::to_string(now_ns());
    Histogram latency_ns;
    for (int i = 0; i < kBuckets; ++i) {
      const uint64_t start_ns = now_ns();
      if (absl::Status status = create_bucket(fmt::format("bench-{}-{}", run, i), 1); !status.ok())
        return status;
      latency_ns.record(now_ns() - start_ns);
    }
    for (int i = 0; i < kBuckets; ++i) {
      if (absl::Status status = delete_bucket(fmt::format("bench-{}-{}", run, i)); !status.ok())
        return status;
    }
    report_stat("bucket creation latency, p50", double(latency_ns.quantile(0.5)) / 1e6, "ms",
                "< 20");
    return absl::OkStatus();
  }

  absl::Status measure_idle() {
    if (absl::Status status = await_replication(nodes_); !status.ok()) return status;
    sleep_ms(2000);  // lets the final announcements and garbage collection finish
    const uint64_t start_ns = now_ns();
    const absl::StatusOr<std::vector<std::string>> before = fetch_metrics(nodes_);
    if (!before.ok()) return before.status();
    sleep_ms(int(2000 * options_.spec.seconds));
    const absl::StatusOr<std::vector<std::string>> after = fetch_metrics(nodes_);
    if (!after.ok()) return after.status();
    const double seconds = seconds_since(start_ns);
    const auto max_rate = [&](const char* name) {
      double highest = 0;
      for (size_t i = 0; i < nodes_.size(); ++i)
        highest = std::max(highest, metric_sum((*after)[i], name) - metric_sum((*before)[i], name));
      return highest / seconds;
    };
    report_stat("idle peer traffic per node", max_rate("vordb_peer_bytes_sent_total"), "B/s",
                "< 2000");
    report_stat("idle CPU usage per node", 100 * max_rate("process_cpu_seconds_total"), "%", "< 1");
    report_stat("idle commits per node", max_rate("vordb_commits_total"), "/s", "0");
    return absl::OkStatus();
  }

  // Pauses the last node while the first one receives writes, then measures its catch-up.
  absl::Status measure_catch_up() {
    if (options_.pause_pid == 0) return absl::OkStatus();
    const uint64_t writes = options_.writes_during_pause;
    std::vector<BenchNode> running = nodes_;
    running.pop_back();
    // Count at the receiver, starting before the pause: the first deltas are sent during the pause
    // and wait in socket buffers.
    const std::vector<BenchNode> last = {nodes_.back()};
    const absl::StatusOr<double> before = fetch_metric_sum(last, "vordb_peer_bytes_received_total");
    if (!before.ok()) return before.status();
    if (kill(options_.pause_pid, SIGSTOP) != 0)
      return absl::InvalidArgumentError(
          fmt::format("cannot pause process {}; pass the last node's process ID as --away-pid",
                      options_.pause_pid));
    absl::Status written = preload_registers(nodes_[0], kCatchUpKeys, writes);
    const absl::StatusOr<uint64_t> backlog = fetch_repair_stat(nodes_[0], "unacknowledged_dots");
    const uint64_t resumed_ns = now_ns();
    kill(options_.pause_pid, SIGCONT);
    if (!written.ok()) return written;
    if (!backlog.ok()) return backlog.status();
    if (*backlog == 0)
      return absl::FailedPreconditionError(
          fmt::format("the last node missed no writes; check that process {} is that node",
                      options_.pause_pid));
    if (absl::Status status = await_replication(running); !status.ok()) return status;
    const double seconds = seconds_since(resumed_ns);
    const absl::StatusOr<double> after = fetch_metric_sum(last, "vordb_peer_bytes_received_total");
    if (!after.ok()) return after.status();
    const double missed = double(writes) * bytes_per_replica_;
    report_stat(fmt::format("catch-up time after {} missed writes", writes), seconds, "s", "< 10");
    report_stat("traffic ratio, catch-up to normal replication", (*after - *before) / missed, "x",
                "< 1.5");
    return absl::OkStatus();
  }

  const BenchOptions& options_;
  const BenchReporter& report_;
  std::vector<BenchNode> nodes_;
  double bytes_per_replica_ = 0;  // peer traffic per 100 B write and remote replica
};

}  // namespace

absl::Status run_cluster(const BenchOptions& options, const BenchReporter& report) {
  if (options.nodes.size() < 2)
    return absl::InvalidArgumentError("at least two nodes are required; pass them with --node");
  return ClusterBench(options, report).run();
}

}  // namespace vordb::server
