// The load generator. In a closed loop, each connection keeps `depth` requests in flight. In an
// open loop (`rate`), requests are due at fixed times, and latency counts from the due time, which
// avoids coordinated omission. Each thread serves its connections with epoll and batches system
// calls, so that the server is the bottleneck.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "core/api/client_api.h"
#include "io/net/client_stream.h"
#include "server/bench/bench_codec.h"
#include "server/bench/histogram.h"

namespace vordb::server {

inline constexpr int kBenchTimeoutMs = 60'000;
// The maximum pipeline depth, which is also the default for an open loop.
inline constexpr uint32_t kMaxBenchDepth = 1000;

// The address of a node, and how to connect to it.
struct BenchNode {
  std::string host;
  uint16_t tcp_port = 0;
  uint16_t http_port = 0;
  io::ClientOptions client = {};
};

// The core workloads of YCSB (Cooper et al. 2010) that need only reads and updates.
struct YcsbWorkload {
  const char* name;
  uint32_t read_percent;
};
inline constexpr YcsbWorkload kYcsbWorkloads[] = {{"A", 50}, {"B", 95}, {"C", 100}};

struct LoadSpec {
  std::vector<BenchNode> nodes = {{"127.0.0.1", 5001, 4001}};  // connections are spread over them
  uint16_t redis_port = 6379;
  Protocol protocol = Protocol::kTcp;
  std::string bucket;  // empty: the default bucket of the type
  BucketType type = BucketType::kLww;
  uint32_t clients = 50;
  uint32_t depth = 1;  // pipeline depth of each connection
  uint32_t threads = 1;
  uint32_t read_percent = 80;
  uint64_t first_key = 0;
  uint64_t keys = 100000;
  bool is_zipfian = false;     // the key distribution; otherwise uniform
  uint64_t rate = 0;           // requests per second of an open loop; 0 = closed loop
  uint32_t value_bytes = 100;  // registers: size of each value
  uint64_t elements = 100;     // sets: number of distinct elements to add
  uint32_t batch_size = 1;     // sets: elements per add
  // Writes every key (or every element of every set) once, in order, and then ends.
  bool is_sequential = false;
  uint64_t first_element = 0;  // sequential loads only
  double seconds = 5;          // duration; random loads only
  uint64_t operations = 0;     // maximum number of requests; 0 = no limit
  uint64_t seed = 1;
};

struct LoadResult {
  Histogram read_ns;
  Histogram write_ns;
  // The latency of all requests except rejected ones. For a request that was never sent or got no
  // response, the latency is its waiting time at the end of the load.
  Histogram latency_ns;
  uint64_t not_found = 0;
  uint64_t rejected = 0;
  uint64_t unknown = 0;  // possibly applied; includes open-loop requests without a response
  uint64_t unsent = 0;   // open loop: never sent because all pipelines were full
  double goodput = 0;    // successful responses per second while requests were being sent
  std::string first_error;
  double seconds = 0;      // from the first request to the last response
  double cpu_seconds = 0;  // CPU time of this process during the load

  uint64_t errors() const { return rejected + unknown; }
  uint64_t operations() const { return read_ns.count() + write_ns.count(); }
  double operations_per_second() const { return seconds > 0 ? double(operations()) / seconds : 0; }
  void merge(const LoadResult& other);
};

// Runs the load. Error responses are counted in the result. Fails with the errors of BenchClient if
// a connection fails, and with DeadlineExceeded if a closed loop is missing responses at the end.
absl::StatusOr<LoadResult> run_load(const LoadSpec& requested_spec);

}  // namespace vordb::server
