// The request generator and the client connection of the load generator
// (server/bench/bench_load.h).
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/bench/bench_codec.h"
#include "server/bench/bench_load.h"
#include "server/bench/bench_random.h"

namespace vordb::server {

uint64_t now_ns();

// Generates and encodes the requests of one load thread.
class OperationSource {
 public:
  // In a sequential load, thread `index` generates every spec.threads-th request. Each thread gets
  // an equal share of spec.operations.
  OperationSource(const LoadSpec& spec, uint32_t index);

  // Appends the next request to `out`, or returns false if there are no more. Sets `*is_read`,
  // which determines the latency histogram that records the response.
  bool append_next(RequestWriter& writer, std::string& out, bool* is_read);

 private:
  bool next_sequential(BenchRequest& request);
  void next_random(BenchRequest& request, bool is_read);

  const LoadSpec& spec_;
  std::string value_;
  std::string key_;
  BenchRandom random_;
  uint64_t step_;
  uint64_t remaining_;
};

// One non-blocking connection. Methods return Unavailable if it cannot be opened or has failed.
class BenchClient {
 public:
  // Both arguments must outlive the client, which records latencies and errors in `result`.
  BenchClient(const LoadSpec& spec, LoadResult& result);

  // Other errors are those of io::FrameClient::connect().
  absl::Status connect(const BenchNode& node);
  int fd() const { return stream_->fd(); }
  size_t in_flight() const { return pending_.size(); }
  bool has_output() const { return !out_.empty(); }
  // False while the pipeline or the output buffer is full.
  bool can_enqueue() const;

  // Buffers the next request, whose latency counts from `due_ns`. False if the source has ended.
  bool enqueue(OperationSource& source, uint64_t due_ns);
  // Sends as much buffered output as the socket accepts.
  absl::Status flush();
  // Records the responses that have arrived. Returns DataLoss for a response without a request.
  absl::Status receive();
  // Records the outcome of each request in flight as unknown.
  void abandon(uint64_t end_ns);

 private:
  struct InFlightRequest {
    uint64_t due_ns = 0;
    bool is_read = false;
  };

  absl::Status process_replies();

  const LoadSpec& spec_;
  LoadResult& result_;
  RequestWriter writer_;
  std::unique_ptr<io::ClientStream> stream_;
  std::string in_;
  std::string out_;
  std::deque<InFlightRequest> pending_;
};

}  // namespace vordb::server
