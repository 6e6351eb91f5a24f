#include "server/bench/bench_client.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "io/tcp/frame_client.h"

namespace vordb::server {
namespace {

constexpr size_t kMaxOutputBytes = 256 * 1024;

}  // namespace

uint64_t now_ns() {
  return uint64_t(std::chrono::duration_cast<std::chrono::nanoseconds>(
                      std::chrono::steady_clock::now().time_since_epoch())
                      .count());
}

OperationSource::OperationSource(const LoadSpec& spec, uint32_t index)
    : spec_(spec),
      random_(spec.seed * 1000003 + index),
      step_(index),
      remaining_(spec.operations == 0
                     ? UINT64_MAX
                     : (spec.operations + spec.threads - 1 - index) / spec.threads) {
  for (uint32_t i = 0; i < spec.value_bytes; ++i) value_ += char('a' + random_.next() % 26);
}

bool OperationSource::append_next(RequestWriter& writer, std::string& out, bool* is_read) {
  if (remaining_ == 0) return false;
  BenchRequest request;
  *is_read = false;
  if (spec_.is_sequential) {
    if (!next_sequential(request)) return false;
  } else {
    *is_read = random_.next() % 100 < spec_.read_percent;
    next_random(request, *is_read);
  }
  request.key = key_;
  if (request.operation == Operation::kPut) request.value = value_;
  writer.append(out, request);
  --remaining_;
  return true;
}

bool OperationSource::next_sequential(BenchRequest& request) {
  const bool sets = spec_.type == BucketType::kOrswot;
  const uint64_t steps_per_key =
      sets ? (spec_.elements + spec_.batch_size - 1) / spec_.batch_size : 1;
  const uint64_t key = step_ / steps_per_key;
  if (key >= spec_.keys) return false;
  const uint64_t first = (step_ % steps_per_key) * spec_.batch_size;
  request.operation = row_of(spec_.type).write;
  request.first_element = spec_.first_element + first;
  request.elements = uint32_t(
      std::min<uint64_t>(spec_.batch_size, spec_.elements - std::min(first, spec_.elements)));
  key_ = bench_key(spec_.first_key + key);
  step_ += spec_.threads;
  return true;
}

void OperationSource::next_random(BenchRequest& request, bool is_read) {
  request.operation = is_read ? row_of(spec_.type).read : row_of(spec_.type).write;
  request.elements = spec_.batch_size;
  if (!is_read && spec_.type == BucketType::kOrswot)
    request.first_element = random_.next() % spec_.elements;
  key_ = bench_key(spec_.first_key +
                   (spec_.is_zipfian ? random_.zipfian(spec_.keys) : random_.next() % spec_.keys));
}

BenchClient::BenchClient(const LoadSpec& spec, LoadResult& result)
    : spec_(spec), result_(result), writer_(spec.protocol, spec.bucket) {}

absl::Status BenchClient::connect(const BenchNode& node) {
  const io::ClientOptions& options = node.client;
  if (spec_.protocol == Protocol::kTcp) {
    auto client = io::FrameClient::connect(node.host, node.tcp_port, kBenchTimeoutMs, options);
    if (client.ok()) stream_ = std::move(*client).release();
    return client.status();
  }
  if (options.credentials) writer_.authenticate(*options.credentials);
  const uint16_t port = spec_.protocol == Protocol::kHttp ? node.http_port : spec_.redis_port;
  auto stream =
      io::ClientStream::connect(node.host, port, kBenchTimeoutMs, options.tls, options.destination);
  if (stream.ok()) stream_ = std::move(*stream);
  return stream.status();
}

bool BenchClient::can_enqueue() const {
  return pending_.size() < spec_.depth && out_.size() < kMaxOutputBytes;
}

bool BenchClient::enqueue(OperationSource& source, uint64_t due_ns) {
  bool is_read = false;
  if (!source.append_next(writer_, out_, &is_read)) return false;
  pending_.push_back({due_ns, is_read});
  return true;
}

absl::Status BenchClient::flush() {
  size_t sent = 0;
  while (sent < out_.size()) {
    const auto progress = stream_->write_some(std::string_view(out_).substr(sent));
    if (progress.error) return stream_->to_status(progress.error);
    if (progress.bytes == 0) break;
    sent += progress.bytes;
  }
  out_.erase(0, sent);
  return absl::OkStatus();
}

absl::Status BenchClient::receive() {
  for (;;) {
    const auto progress = stream_->read_some(&in_);
    if (progress.error) return stream_->to_status(progress.error);
    if (progress.bytes < io::ClientStream::kReadBytes) return process_replies();
  }
}

absl::Status BenchClient::process_replies() {
  const uint64_t now = now_ns();
  std::string_view rest = in_;
  while (!rest.empty()) {
    const ReplyInfo reply = scan_reply(spec_.protocol, rest);
    if (reply.kind == ReplyInfo::Kind::kIncomplete) break;
    const std::string_view bytes = rest.substr(0, reply.bytes);
    rest.remove_prefix(reply.bytes);
    if (pending_.empty())
      return absl::DataLossError("unexpected response: " + reply_error(spec_.protocol, bytes));
    const uint64_t latency_ns = now - pending_.front().due_ns;
    (pending_.front().is_read ? result_.read_ns : result_.write_ns).record(latency_ns);
    pending_.pop_front();
    if (reply.kind == ReplyInfo::Kind::kNotFound) ++result_.not_found;
    bool rejected = false;
    if (reply.kind == ReplyInfo::Kind::kError) {
      rejected = is_rejection(spec_.protocol, bytes);
      ++(rejected ? result_.rejected : result_.unknown);
      if (result_.first_error.empty()) result_.first_error = reply_error(spec_.protocol, bytes);
    }
    if (!rejected) result_.latency_ns.record(latency_ns);
  }
  in_.erase(0, in_.size() - rest.size());
  return absl::OkStatus();
}

void BenchClient::abandon(uint64_t end_ns) {
  for (const InFlightRequest& pending : pending_)
    result_.latency_ns.record(end_ns - pending.due_ns);
  result_.unknown += pending_.size();
  if (!pending_.empty() && result_.first_error.empty()) result_.first_error = "no response";
  pending_.clear();
}

}  // namespace vordb::server
