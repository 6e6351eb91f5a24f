#include "io/node/shard_thread.h"

#include <utility>

#include "io/rocks/read_pool.h"

namespace vordb::io {

using recorder::RecordKind;

ShardThread::ShardThread(Options options, RocksStore& store, System& system, AuditLog& audit,
                         std::shared_ptr<spdlog::logger> logger)
    : options_(std::move(options)),
      logger_(std::move(logger)),
      loop_(system),
      tls_(loop_.context, options_.tls, audit),
      telemetry_(options_.recorder.shard, system),
      disk_(store,
            [this, &store](std::vector<DiskEvent> events) {
              post_disk_events(std::move(events), store.read_pool());
            }),
      shard_(options_.recorder.shard, options_.node) {}

// A process that dies while it starts one shard must leave a recording of each.
void ShardThread::attach(Network& network, std::function<void()> open_turn) {
  open_turn_ = std::move(open_turn);
  env_.emplace(Env{clock_, network, disk_, random_, telemetry_});
  if (options_.recorder.directory != nullptr)
    recorder_ = std::make_unique<FlightRecorder>(options_.recorder, shard_, *env_, logger_);
}

absl::Status ShardThread::start() { return shard_.start(env_for(RecordKind::kStart)); }

absl::Status ShardThread::await_initial_writes() {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!shard_.is_idle()) {
    if (loop_.context.run_one_until(deadline) != 0) continue;
    return absl::DeadlineExceededError(
        "shard " + std::to_string(options_.recorder.shard) +
        ": timed out waiting for its initial writes to become durable");
  }
  return absl::OkStatus();
}

void ShardThread::run() {
  thread_ = std::thread([this] { loop_.context.run(); });
}

void ShardThread::join() {
  loop_.context.stop();
  if (thread_.joinable()) thread_.join();
}

void ShardThread::submit(ClientRequest&& request) {
  Env& env = env_for(request);
  shard_.submit(std::move(request), env);
}

void ShardThread::on_message(Envelope&& envelope) {
  Env& env = env_for(envelope);
  shard_.on_message(std::move(envelope), env);
}

void ShardThread::on_peer_message(ReceivedMessage& received) {
  shard_.on_peer_message(received.addressing, *received.message,
                         env_for(received.addressing, *received.message));
}

void ShardThread::change_cluster(const ClusterChange& change) {
  shard_.change_cluster(change, env_for(change));
}

void ShardThread::tick() { shard_.tick(env_for(RecordKind::kTick)); }

void ShardThread::end_turn() { shard_.end_turn(env_for(RecordKind::kEndTurn)); }

void ShardThread::after_turn() {
  if (recorder_) recorder_->poll();
}

void ShardThread::post_disk_events(std::vector<DiskEvent> events, ReadPool& read_pool) {
  // Admission control bounds the number of smaller results.
  constexpr size_t kMinHeldBytes = 16 << 10;
  size_t bytes = 0;
  for (const DiskEvent& event : events) bytes += event.result.bytes();
  std::shared_ptr<void> hold = bytes >= kMinHeldBytes ? read_pool.hold(bytes) : nullptr;
  boost::asio::post(loop_.context,
                    [this, events = std::move(events), hold = std::move(hold)]() mutable {
                      clock_.refresh();
                      for (DiskEvent& event : events) {
                        Env& env = env_for(event);
                        shard_.on_disk(std::move(event), env);
                      }
                      open_turn_();
                    });
}

}  // namespace vordb::io
