#include "server/bench/bench_runs.h"

#include <algorithm>
#include <cmath>

#include <nlohmann/json.hpp>
#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "server/bench/bench_soak.h"
#include "server/bench/bench_ycsb.h"

namespace vordb::server {
namespace {

// Disjoint key ranges, so that no run sees the data of another.
constexpr uint64_t kSetKeys = 1'000'000'000;
constexpr uint64_t kSizeKeys = 2'000'000'000;

LoadSpec with_protocol(const BenchOptions& options, Protocol protocol) {
  LoadSpec spec = options.spec;
  spec.protocol = protocol;
  return spec;
}

// Also waits for replication, so that reads through the other nodes find the keys.
absl::Status fill_body(const BenchOptions& options, LoadSpec spec) {
  if (options.skip_preload) return absl::OkStatus();
  spec.protocol = options.protocols.front();
  if (absl::Status status = preload(spec); !status.ok()) return status;
  return spec.nodes.size() > 1 ? await_replication(spec.nodes) : absl::OkStatus();
}

absl::Status measure(const std::string& run, const LoadSpec& spec, const BenchReporter& report) {
  const absl::StatusOr<LoadResult> result = run_load(spec);
  if (!result.ok()) return result.status();
  report.row({run, spec, *result});
  return absl::OkStatus();
}

absl::Status run_load_once(const BenchOptions& options, const BenchReporter& report) {
  if (absl::Status status = fill_body(options, options.spec); !status.ok()) return status;
  for (const Protocol protocol : options.protocols) {
    if (absl::Status status = measure("load", with_protocol(options, protocol), report);
        !status.ok())
      return status;
  }
  return absl::OkStatus();
}

// Compares the three data types: registers, sets of 100 elements and counters.
absl::Status run_crdt(const BenchOptions& options, const BenchReporter& report) {
  for (const BucketTypeRow& row : kNativeBucketTypes) {
    BenchOptions typed = options;
    typed.spec.type = row.type;
    typed.spec.elements = 100;
    typed.spec.keys =
        std::min<uint64_t>(options.spec.keys, row.type == BucketType::kOrswot ? 1000 : 10000);
    typed.spec.read_percent = 50;
    if (absl::Status status = fill_body(typed, typed.spec); !status.ok()) return status;
    for (const Protocol protocol : options.protocols) {
      if (absl::Status status = measure("crdt", with_protocol(typed, protocol), report);
          !status.ok())
        return status;
    }
  }
  return absl::OkStatus();
}

// Measures the cost of adding an element to a set of 10 to 1,000,000 elements.
absl::Status run_sets(const BenchOptions& options, const BenchReporter& report) {
  uint64_t key = kSetKeys;
  for (uint64_t size = 10; size <= options.max_elements; size *= 10) {
    for (const Protocol protocol : options.protocols) {
      LoadSpec spec = with_protocol(options, protocol);
      spec.type = BucketType::kOrswot;
      spec.first_key = key++;
      spec.keys = 1;
      spec.elements = size;
      spec.first_element = 0;
      if (absl::Status status = fill_body(options, spec); !status.ok()) return status;
      // Add only new elements: a tenth of the set size, between 10 and 2,000.
      spec.is_sequential = true;
      spec.clients = spec.depth = spec.threads = spec.batch_size = 1;
      spec.first_element = size;
      spec.elements = std::clamp<uint64_t>(size / 10, 10, 2000);
      spec.read_percent = 0;
      const absl::StatusOr<LoadResult> result = run_load(spec);
      if (!result.ok()) return result.status();
      spec.elements = size;
      report.row({"sets", spec, *result});
    }
  }
  return absl::OkStatus();
}

absl::Status run_sizes(const BenchOptions& options, const BenchReporter& report) {
  uint64_t first_key = kSizeKeys;
  for (const uint32_t bytes : {100u, 1000u, 10'000u, 100'000u, 900'000u, 1'000'000u}) {
    for (const Protocol protocol : options.protocols) {
      // The HTTP body limit of 1,000,000 bytes includes the JSON around the value.
      if (bytes == (protocol == Protocol::kHttp ? 1'000'000u : 900'000u)) continue;
      LoadSpec spec = with_protocol(options, protocol);
      spec.value_bytes = bytes;
      spec.clients = std::min<uint32_t>(spec.clients, 10);
      spec.depth = 1;
      spec.read_percent = 50;
      spec.first_key = first_key;
      spec.keys = std::clamp<uint64_t>((64u << 20) / bytes, 64, 10'000);
      first_key += spec.keys;
      if (absl::Status status = fill_body(options, spec); !status.ok()) return status;
      if (absl::Status status = measure("sizes", spec, report); !status.ok()) return status;
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<uint32_t> query_ring_size(const BenchOptions& options) {
  const absl::StatusOr<std::string> body =
      bench_http_call(options.spec.nodes[0], "GET", "/admin/ring");
  if (!body.ok()) return body.status();
  const nlohmann::json ring = nlohmann::json::parse(*body, nullptr, false);
  const auto size = ring.is_object() ? ring.find("ring_size") : ring.end();
  if (size == ring.end() || !size->is_number_unsigned() || *size == 0) {
    return absl::InternalError("the response to GET /admin/ring lacks ring_size; pass --ring-size");
  }
  return size->get<uint32_t>();
}

absl::Status run_balance(const BenchOptions& options, const BenchReporter& report) {
  // Redis has no ring.
  if (options.protocols.front() == Protocol::kRedis) return absl::OkStatus();
  uint32_t partitions = options.ring_size;
  if (partitions == 0) {
    const absl::StatusOr<uint32_t> queried = query_ring_size(options);
    if (!queried.ok()) return queried.status();
    partitions = *queried;
  }
  report.balance(key_balance(options.spec.keys, partitions));
  return absl::OkStatus();
}

}  // namespace

BalanceRow key_balance(uint64_t keys, uint32_t partitions) {
  std::vector<uint64_t> counts(partitions);
  for (uint64_t i = 0; i < keys; ++i) {
    ++counts[cluster::partition_of(cluster::ring_hash(kDefaultLww, bench_key(i)), partitions)];
  }
  BalanceRow row{keys, partitions, 0, 0, double(keys) / partitions, 0};
  row.min = *std::min_element(counts.begin(), counts.end());
  row.max = *std::max_element(counts.begin(), counts.end());
  double squares = 0;
  for (const uint64_t count : counts)
    squares += (double(count) - row.mean) * (double(count) - row.mean);
  row.stddev = std::sqrt(squares / partitions);
  return row;
}

const std::vector<BenchRun>& bench_runs() {
  static const std::vector<BenchRun> runs = {
      {"load", "run one workload, as specified by the flags", run_load_once, false},
      {"crdt", "compare registers, sets of 100 elements and counters at 50% reads", run_crdt},
      {"sets", "measure adds to sets of 10 to 1,000,000 elements", run_sets},
      {"sizes", "compare values of 100 bytes to 1 MB at 50% reads", run_sizes},
      {"balance", "show the distribution of keys over partitions", run_balance},
      {"report", "start one and three nodes; report YCSB and an overload sweep as Markdown",
       run_report, false, 8, true},
      {"soak", "start three nodes; check data, memory and throughput under faults", run_soak, false,
       1200, true},
  };
  return runs;
}

}  // namespace vordb::server
