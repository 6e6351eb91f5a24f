#include "server/bench/bench_soak.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <csignal>
#include <mutex>
#include <stop_token>
#include <thread>
#include <utility>

#include "io/tcp/frame_client.h"
#include "server/bench/bench_client.h"
#include "server/bench/bench_report.h"
#include "server/bench/local_cluster.h"
#include "server/bench/soak_model.h"
#include "server/cli/text_table.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

constexpr size_t kSoakNodes = 3;
constexpr size_t kSoakClients = 12;
constexpr size_t kSoakDepth = 8;
// Longer than the server's quorum timeouts and shorter than a pause of a full run, so that clients
// also abandon requests that a paused node executes later.
constexpr int kSoakTimeoutMs = 8000;
constexpr double kMaxPreloadSeconds = 600;
constexpr double kFaultIntervalSeconds = 120;

constexpr uint64_t kSoakColumnFamilies = 16;  // with write buffers of 1 MiB
constexpr uint64_t kBaseMemoryMb = 43;        // docs/internals/performance.md
constexpr double kMaxMemoryFactor = 1.25;
constexpr double kMinThroughputShare = 0.8;

// Sends a batch of requests to one node, and reconnects when necessary.
class SoakConnection {
 public:
  explicit SoakConnection(BenchNode node) : node_(std::move(node)) {}

  bool connect() {
    if (client_) return true;
    auto client = io::FrameClient::connect(node_.host, node_.tcp_port, kSoakTimeoutMs);
    if (!client.ok()) return false;
    client_.emplace(*std::move(client));
    return true;
  }

  // Returns a response for each request; an error with an unknown outcome if the connection fails.
  std::vector<pb::Response> call(const std::vector<pb::Request>& requests) {
    bool connected = connect();
    if (connected) {
      for (const pb::Request& request : requests) client_->queue(request);
      connected = client_->flush().ok();
    }
    std::vector<pb::Response> responses(requests.size());
    for (pb::Response& response : responses) {
      connected = connected && client_->receive(&response).ok();
      if (connected) continue;
      response.mutable_error()->set_code(tcp_code(ErrorCode::kUnavailable));
      response.mutable_error()->set_outcome(pb::UNKNOWN);
      response.mutable_error()->set_message("the connection failed or timed out");
    }
    if (!connected) client_.reset();
    return responses;
  }

 private:
  const BenchNode node_;
  std::optional<io::FrameClient> client_;
};

class Soak {
 public:
  Soak(const BenchOptions& options, const BenchReporter& report, LocalCluster& cluster)
      : options_(options),
        report_(report),
        cluster_(cluster),
        registers_(10 * (options.cache_mb << 20) / SoakModel::kValueBytes + 1),
        model_(options.spec.seed) {}

  absl::Status run() {
    for (const BucketTypeRow& row : kNativeBucketTypes) {
      const size_t writes = row.type == BucketType::kOrswot ? SoakModel::kSetSize : 1;
      for (uint64_t number = 0; number < key_count(row.type); ++number)
        preload_.insert(preload_.end(), writes, {row.type, number});
    }
    const uint64_t start_ns = now_ns();
    start_clients(&Soak::preload_client);
    for (std::jthread& client : clients_) client.join();
    if (!preload_.empty()) return absl::InternalError("the load phase failed: " + last_error_);
    if (absl::Status status = await_replication(cluster_.nodes()); !status.ok()) return status;
    print("preloaded {} registers of {} bytes, {} sets and {} counters in {:.0f} s; caches {} MiB",
          registers_, SoakModel::kValueBytes, key_count(BucketType::kOrswot),
          key_count(BucketType::kPnCounter), seconds_since(start_ns), options_.cache_mb);

    totals_ = {};
    start_clients(&Soak::mixed_client);
    // An even number, so that the first two and the last two each have a kill and a pause.
    const auto intervals = std::max<size_t>(
        4, 2 * size_t(std::lround(options_.spec.seconds / kFaultIntervalSeconds / 2)));
    for (size_t i = 0; i < intervals; ++i) {
      if (absl::Status status = run_interval(i, options_.spec.seconds / double(intervals));
          !status.ok())
        return status;
    }
    clients_.clear();

    const absl::Status data = check_data();
    if (absl::Status status = sample_memory(); !status.ok()) return status;
    bool passed = verdict(
        "data", data.ok(),
        data.ok() ? "all replicas match the model" : printable(std::string(data.message())));
    passed &= check_memory();
    passed &= check_throughput();
    return passed ? absl::OkStatus() : absl::InternalError("a check failed");
  }

 private:
  struct Totals {
    uint64_t succeeded = 0, rejected = 0, unknown = 0;
    Histogram batch_ns;
  };
  struct Step {
    SoakKey key;
    bool writes = false;
  };

  uint64_t key_count(BucketType type) const {
    return type == BucketType::kLww ? registers_ : registers_ / 10;
  }

  template <typename... Arguments>
  void print(fmt::format_string<Arguments...> format, Arguments&&... arguments) const {
    report_.text(fmt::format(format, std::forward<Arguments>(arguments)...) + "\n");
  }

  bool verdict(const char* check, bool passed, const std::string& detail) const {
    print("{}: {}: {}", check, passed ? "passed" : "FAILED", detail);
    return passed;
  }

  void start_clients(void (Soak::*body)(const std::stop_token&, SoakConnection&, BenchRandom&)) {
    clients_.clear();
    for (size_t i = 0; i < kSoakClients; ++i) {
      clients_.emplace_back([this, body, i](const std::stop_token& stop) {
        SoakConnection connection(cluster_.nodes()[i % kSoakNodes]);
        BenchRandom random(options_.spec.seed * 1000003 + i);
        (this->*body)(stop, connection, random);
      });
    }
  }

  void preload_client(const std::stop_token&, SoakConnection& connection, BenchRandom&) {
    const uint64_t start_ns = now_ns();
    while (seconds_since(start_ns) < kMaxPreloadSeconds) {
      std::vector<Step> steps;
      for (const std::lock_guard lock(mutex_); steps.size() < kSoakDepth && !preload_.empty();
           preload_.pop_back())
        steps.push_back({preload_.back(), true});
      if (steps.empty()) return;
      const std::vector<SoakKey> failed = execute(connection, steps);
      if (failed.empty()) continue;
      sleep_ms(50);
      const std::lock_guard lock(mutex_);
      preload_.insert(preload_.end(), failed.begin(), failed.end());
      if (!connection.connect() || !unexpected_error_.empty()) return;
    }
  }

  void mixed_client(const std::stop_token& stop, SoakConnection& connection, BenchRandom& random) {
    while (!stop.stop_requested()) {
      std::vector<Step> steps(kSoakDepth);
      for (Step& step : steps) {
        const BucketType type =
            kNativeBucketTypes[random.next() % std::size(kNativeBucketTypes)].type;
        step = {{type, random.zipfian(key_count(type))}, random.next() % 2 == 0};
      }
      // Back off from a node that is down or serves nothing.
      if (!connection.connect() || execute(connection, steps).size() == steps.size()) sleep_ms(50);
    }
  }

  // Sends one batch, records its outcomes and returns the keys of the requests that failed.
  std::vector<SoakKey> execute(SoakConnection& connection, const std::vector<Step>& steps) {
    std::vector<std::optional<SoakWrite>> writes;
    std::vector<pb::Request> requests;
    std::unique_lock lock(mutex_);
    for (const Step& step : steps) {
      writes.push_back(step.writes ? model_.begin_write(step.key) : std::nullopt);
      requests.push_back(writes.back() ? writes.back()->request
                                       : read_request(step.key.ledger_key()));
    }
    lock.unlock();
    const uint64_t start_ns = now_ns();
    const std::vector<pb::Response> responses = connection.call(requests);
    lock.lock();
    totals_.batch_ns.record(now_ns() - start_ns);
    std::vector<SoakKey> failed;
    for (size_t i = 0; i < steps.size(); ++i) {
      if (writes[i]) model_.end_write(*writes[i], responses[i]);
      if (!responses[i].has_error()) {
        ++totals_.succeeded;
        continue;
      }
      const pb::ErrorResponse& error = responses[i].error();
      ++(error.outcome() == pb::REJECTED ? totals_.rejected : totals_.unknown);
      last_error_ = error.code() + ": " + error.message();
      if (error.code() != tcp_code(ErrorCode::kUnavailable)) unexpected_error_ = last_error_;
      failed.push_back(steps[i].key);
    }
    return failed;
  }

  // Node 1 is never killed, so that one process can show a leak over the whole run.
  absl::Status run_interval(size_t index, double seconds) {
    const uint64_t start_ns = now_ns();
    const bool kills = index % 2 == 0;
    const size_t node = kills ? 1 + index / 2 % 2 : index / 2 % kSoakNodes;
    sleep_ms(int(seconds * 1000 / 12));
    if (absl::Status status = sample_memory(); !status.ok()) return status;
    kills ? cluster_.kill(node) : cluster_.signal(node, SIGSTOP);
    sleep_ms(int(seconds * 1000 / 12));
    if (!kills) cluster_.signal(node, SIGCONT);
    if (absl::Status status = kills ? cluster_.restart(node) : absl::OkStatus(); !status.ok())
      return status;
    sleep_ms(int((seconds - seconds_since(start_ns)) * 1000));
    if (absl::Status status = sample_memory(); !status.ok()) return status;

    const absl::StatusOr<double> backlog =
        fetch_metric_sum(cluster_.nodes(), "vordb_unacknowledged_dots");
    if (!backlog.ok()) return backlog.status();
    const std::lock_guard lock(mutex_);
    const Totals totals = std::exchange(totals_, {});
    goodput_.push_back(double(totals.succeeded) / seconds_since(start_ns));
    print(
        "{:5.0f} s: {} node{}, {:.0f} requests/s, p99 {} ms, {} rejected, {} unknown, "
        "{:.0f} unreplicated writes, peak RSS {:.0f}/{:.0f}/{:.0f} MiB",
        seconds * double(index + 1), kills ? "killed" : "paused", node + 1, goodput_.back(),
        quantile_ms(totals.batch_ns, 0.99), totals.rejected, totals.unknown, *backlog, peak_mb_[0],
        peak_mb_[1], peak_mb_[2]);
    if (unexpected_error_.empty()) return absl::OkStatus();
    return absl::InternalError("unexpected error response: " + unexpected_error_);
  }

  absl::Status sample_memory() {
    if (absl::Status status = cluster_.check_running(); !status.ok()) return status;
    for (size_t i = 0; i < kSoakNodes; ++i) {
      const absl::StatusOr<double> peak_mb = cluster_.peak_rss_mb(i);
      if (!peak_mb.ok()) return peak_mb.status();
      peak_mb_[i] = std::max(peak_mb_[i], *peak_mb);
    }
    return absl::OkStatus();
  }

  // Every node owns every key, so a read with R = 1 shows its own replica.
  absl::Status check_data() {
    if (absl::Status status = await_replication(cluster_.nodes()); !status.ok()) return status;
    std::vector<SoakConnection> replicas(cluster_.nodes().begin(), cluster_.nodes().end());
    for (const BucketTypeRow& row : kNativeBucketTypes) {
      for (uint64_t first = 0; first < key_count(row.type); first += 64) {
        std::vector<LedgerKey> keys;
        std::vector<pb::Request> reads;
        for (uint64_t number = first; number < std::min(first + 64, key_count(row.type)); ++number)
          reads.push_back(read_request(keys.emplace_back(SoakKey{row.type, number}.ledger_key())));
        std::vector<pb::Response> node1_responses;
        for (size_t node = 0; node < kSoakNodes; ++node) {
          const std::vector<pb::Response> responses = replicas[node].call(reads);
          if (node == 0) node1_responses = responses;
          for (size_t i = 0; i < reads.size(); ++i) {
            std::string violation = model_.ledger().check(keys[i], responses[i]);
            if (violation.empty() && !same_value(responses[i], node1_responses[i]))
              violation = "differs from node1";
            if (!violation.empty())
              return absl::DataLossError(
                  fmt::format("{} {} on node{} {}", row.name, keys[i].name, node + 1, violation));
          }
        }
      }
    }
    return absl::OkStatus();
  }

  static bool same_value(const pb::Response& a, const pb::Response& b) {
    const auto &left = a.set_members().members(), &right = b.set_members().members();
    return a.value().value() == b.value().value() &&
           a.counter_value().value() == b.counter_value().value() &&
           std::equal(left.begin(), left.end(), right.begin(), right.end());
  }

  bool check_memory() const {
    const uint64_t buffers_mb = 2 * kSoakColumnFamilies;  // as in docs/reference/configuration.md
    const double limit_mb =
        kMaxMemoryFactor * double(options_.cache_mb + buffers_mb + kBaseMemoryMb);
    const double peak_mb = *std::max_element(peak_mb_.begin(), peak_mb_.end());
    return verdict(
        "memory", peak_mb <= limit_mb,
        fmt::format(
            "peak RSS {:.0f} MiB, limit {:.0f} = {} x (caches {} + write buffers {} + base {})",
            peak_mb, limit_mb, kMaxMemoryFactor, options_.cache_mb, buffers_mb, kBaseMemoryMb));
  }

  bool check_throughput() const {
    const double first = (goodput_[0] + goodput_[1]) / 2;
    const double last = (goodput_.end()[-2] + goodput_.back()) / 2;
    return verdict(
        "throughput", first > 0 && last >= kMinThroughputShare * first,
        fmt::format(
            "{:.0f} requests/s in the last two intervals, {:.0f} in the first two, minimum {:.0f}",
            last, first, kMinThroughputShare * first));
  }

  const BenchOptions& options_;
  const BenchReporter& report_;
  LocalCluster& cluster_;
  const uint64_t registers_;
  std::array<double, kSoakNodes> peak_mb_ = {};
  std::vector<double> goodput_;  // per interval

  std::mutex mutex_;  // guards the following while clients run
  SoakModel model_;
  std::vector<SoakKey> preload_;  // the writes that remain
  Totals totals_;
  std::string last_error_;
  std::string unexpected_error_;  // an error that neither a fault nor overload explains

  std::vector<std::jthread> clients_;  // last, so that they stop first
};

}  // namespace

absl::Status run_soak(const BenchOptions& options, const BenchReporter& report) {
  const uint64_t key_cache_mb = options.cache_mb / 2;
  LocalCluster cluster(options.server_path,
                       {"--shards=1", "--replication-n=3", "--default-consistency=eventual",
                        "--default-ttl-seconds=0", "--cf-write-buffer-size-mb=1",
                        fmt::format("--column-families={}", kSoakColumnFamilies),
                        fmt::format("--cache-size-mb={}", key_cache_mb),
                        fmt::format("--block-cache-size-mb={}", options.cache_mb - key_cache_mb)});
  const absl::Status status = cluster.start(kSoakNodes);
  return cluster.keep_on_error(status.ok() ? Soak(options, report, cluster).run() : status);
}

}  // namespace vordb::server
