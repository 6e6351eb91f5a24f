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

constexpr uint64_t kVisibleKeys = 3'000'000'000;
constexpr uint64_t kBytesKeys = 4'000'000'000;
constexpr uint64_t kAwayKeys = 5'000'000'000;
constexpr uint64_t kVisibleWrites = 2000;
constexpr uint64_t kBytesWrites = 20'000;
constexpr int kBuckets = 20;

class ClusterBench {
 public:
  ClusterBench(const BenchOptions& options, const BenchReport& report)
      : options_(options), report_(report), nodes_(options.nodes) {}

  absl::Status run() {
    using Step = absl::Status (ClusterBench::*)();
    for (const Step step :
         {&ClusterBench::greet, &ClusterBench::visible, &ClusterBench::quorums,
          &ClusterBench::bytes, &ClusterBench::buckets, &ClusterBench::idle, &ClusterBench::away}) {
      if (absl::Status status = (this->*step)(); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

 private:
  absl::Status greet() {
    if (absl::Status status = await_rest(nodes_); !status.ok()) return status;
    return settle(nodes_);
  }

  void tell(std::string figure, double value, std::string unit, std::string goal = "") {
    report_.figure({std::move(figure), value, std::move(unit), std::move(goal)});
  }

  LoadSpec writes(const std::string& bucket) const {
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
  absl::Status visible() {
    auto writer = io::FrameClient::connect(nodes_[0].host, nodes_[0].tcp_port, kBenchTimeoutMs,
                                           nodes_[0].client);
    if (!writer.ok()) return writer.status();
    auto reader = io::FrameClient::connect(nodes_[1].host, nodes_[1].tcp_port, kBenchTimeoutMs,
                                           nodes_[1].client);
    if (!reader.ok()) return reader.status();
    Histogram delay_ns;
    for (uint64_t i = 0; i < kVisibleWrites; ++i) {
      const std::string key = bench_key(kVisibleKeys + i % 100);
      const std::string value = std::to_string(now_ns());
      pb::Request put, get;
      pb::Response answer;
      put.mutable_put()->set_key(key);
      put.mutable_put()->set_value(value);
      get.mutable_get()->set_key(key);
      if (absl::Status status = writer->call(put, &answer); !status.ok()) return status;
      if (answer.has_error()) return absl::InternalError(answer.error().message());
      const uint64_t written_ns = now_ns();
      do {
        if (absl::Status status = reader->call(get, &answer); !status.ok()) return status;
        if (answer.has_error()) return absl::InternalError(answer.error().message());
        if (seconds_since(written_ns) > kBenchTimeoutMs / 1000.0)
          return absl::DeadlineExceededError(
              "timed out waiting for a write to become visible on the second node");
      } while (answer.value().value() != value);
      delay_ns.record(now_ns() - written_ns);
    }
    tell("replication lag, p50", double(delay_ns.quantile(0.5)) / 1000, "us", "< 500");
    tell("replication lag, p99", double(delay_ns.quantile(0.99)) / 1000, "us", "< 2000");
    return absl::OkStatus();
  }

  absl::Status create(const std::string& name, int write_quorum) {
    const json body = {{"name", name},
                       {"type", "lww"},
                       {"replication_n", 3},
                       {"write_quorum", write_quorum},
                       {"read_quorum", 1}};
    return ask_node(nodes_[0], "POST", "/buckets", body.dump()).status();
  }

  absl::Status remove(const std::string& name) {
    return ask_node(nodes_[0], "DELETE", "/buckets/" + name).status();
  }

  // Alternates between W=1 and W=2, so that background load affects both equally.
  absl::Status quorums() {
    const std::string run = std::to_string(now_ns());
    const auto bucket = [&](int w) { return fmt::format("bench-w{}-{}", w, run); };
    double rate[2] = {0, 0};
    constexpr int kTurns = 3;
    for (const int w : {1, 2}) {
      if (absl::Status status = create(bucket(w), w); !status.ok()) return status;
    }
    for (int turn = 0; turn < kTurns; ++turn) {
      for (const int w : {1, 2}) {
        LoadSpec spec = writes(bucket(w));
        spec.seconds = options_.spec.seconds / kTurns;
        const absl::StatusOr<LoadResult> result = without_errors(run_load(spec));
        if (!result.ok()) return result.status();
        rate[w - 1] += result->operations_per_second() / kTurns;
      }
    }
    tell(fmt::format("writes, W=1, {} connections", options_.spec.clients), rate[0], "/s");
    tell(fmt::format("writes, W=2, {} connections", options_.spec.clients), rate[1], "/s");
    tell("throughput ratio, W=2 to W=1", rate[1] / rate[0], "x", "> 0.5");
    for (const int w : {1, 2}) {
      if (absl::Status status = remove(bucket(w)); !status.ok()) return status;
    }
    return settle(nodes_);
  }

  absl::Status bytes() {
    const absl::StatusOr<double> before = metric(nodes_, "vordb_peer_bytes_sent_total");
    if (!before.ok()) return before.status();
    if (absl::Status status = write_each(nodes_[0], kBytesKeys, kBytesWrites); !status.ok())
      return status;
    if (absl::Status status = settle(nodes_); !status.ok()) return status;
    const absl::StatusOr<double> after = metric(nodes_, "vordb_peer_bytes_sent_total");
    if (!after.ok()) return after.status();
    const double copies = double(kBytesWrites) * double(nodes_.size() - 1);
    copy_bytes_ = (*after - *before) / copies;
    tell("peer traffic per 100 B write and replica", copy_bytes_, "B",
         fmt::format("< {:.0f}", 2.5 * double(bench_key(kBytesKeys).size() + 100)));
    return absl::OkStatus();
  }

  absl::Status buckets() {
    const std::string run = std::to_string(now_ns());
    Histogram took_ns;
    for (int i = 0; i < kBuckets; ++i) {
      const uint64_t began_ns = now_ns();
      if (absl::Status status = create(fmt::format("bench-{}-{}", run, i), 1); !status.ok())
        return status;
      took_ns.record(now_ns() - began_ns);
    }
    for (int i = 0; i < kBuckets; ++i) {
      if (absl::Status status = remove(fmt::format("bench-{}-{}", run, i)); !status.ok())
        return status;
    }
    tell("bucket creation latency, p50", double(took_ns.quantile(0.5)) / 1e6, "ms", "< 20");
    return absl::OkStatus();
  }

  absl::Status idle() {
    if (absl::Status status = settle(nodes_); !status.ok()) return status;
    sleep_ms(2000);  // lets the final announcements and garbage collection finish
    const uint64_t began_ns = now_ns();
    const absl::StatusOr<std::vector<std::string>> before = metrics_of(nodes_);
    if (!before.ok()) return before.status();
    sleep_ms(int(2000 * options_.spec.seconds));
    const absl::StatusOr<std::vector<std::string>> after = metrics_of(nodes_);
    if (!after.ok()) return after.status();
    const double seconds = seconds_since(began_ns);
    const auto most = [&](const char* name) {
      double highest = 0;
      for (size_t i = 0; i < nodes_.size(); ++i)
        highest = std::max(highest, metric_sum((*after)[i], name) - metric_sum((*before)[i], name));
      return highest / seconds;
    };
    tell("idle peer traffic per node", most("vordb_peer_bytes_sent_total"), "B/s", "< 2000");
    tell("idle CPU usage per node", 100 * most("process_cpu_seconds_total"), "%", "< 1");
    tell("idle commits per node", most("vordb_commits_total"), "/s", "0");
    return absl::OkStatus();
  }

  // Pauses the last node while the first one receives writes, then measures its catch-up.
  absl::Status away() {
    if (options_.away_pid == 0) return absl::OkStatus();
    const uint64_t writes = options_.away_writes;
    std::vector<BenchNode> present = nodes_;
    present.pop_back();
    // Count at the receiver, starting before the pause: the first deltas are sent during the pause
    // and wait in socket buffers.
    const std::vector<BenchNode> last = {nodes_.back()};
    const absl::StatusOr<double> before = metric(last, "vordb_peer_bytes_received_total");
    if (!before.ok()) return before.status();
    if (kill(options_.away_pid, SIGSTOP) != 0)
      return absl::InvalidArgumentError(
          fmt::format("cannot pause process {}; pass the last node's process ID as --away-pid",
                      options_.away_pid));
    absl::Status written = write_each(nodes_[0], kAwayKeys, writes);
    const absl::StatusOr<uint64_t> owed = repair_figure(nodes_[0], "unacknowledged_dots");
    const uint64_t back_ns = now_ns();
    kill(options_.away_pid, SIGCONT);
    if (!written.ok()) return written;
    if (!owed.ok()) return owed.status();
    if (*owed == 0)
      return absl::FailedPreconditionError(fmt::format(
          "the last node missed no writes; check that process {} is that node", options_.away_pid));
    if (absl::Status status = settle(present); !status.ok()) return status;
    const double seconds = seconds_since(back_ns);
    const absl::StatusOr<double> after = metric(last, "vordb_peer_bytes_received_total");
    if (!after.ok()) return after.status();
    const double missed = double(writes) * copy_bytes_;
    tell(fmt::format("catch-up time after {} missed writes", writes), seconds, "s", "< 10");
    tell("traffic ratio, catch-up to normal replication", (*after - *before) / missed, "x",
         "< 1.5");
    return absl::OkStatus();
  }

  const BenchOptions& options_;
  const BenchReport& report_;
  std::vector<BenchNode> nodes_;
  double copy_bytes_ = 0;  // peer traffic per 100 B write and remote replica
};

}  // namespace

absl::Status run_cluster(const BenchOptions& options, const BenchReport& report) {
  if (options.nodes.size() < 2)
    return absl::InvalidArgumentError("at least two nodes are required; pass them with --node");
  return ClusterBench(options, report).run();
}

}  // namespace vordb::server
