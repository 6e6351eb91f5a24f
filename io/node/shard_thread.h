// The thread of one shard, and its production environment: the system's clock and entropy, the
// store, TLS and the flight recorder.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "core/node/runtime/shard_loop.h"
#include "io/access/tls_acceptor.h"
#include "io/metrics/log_telemetry.h"
#include "io/net/asio_loop.h"
#include "io/node/system_clock.h"
#include "io/node/system_random.h"
#include "io/recorder/flight_recorder.h"
#include "io/rocks/rocks_disk.h"

namespace vordb::io {

class ShardThread final : private ShardRunner {
 public:
  struct Options {
    NodeOptions node;
    TlsAcceptorOptions tls;
    // Includes the shard's index. The flight recorder is disabled if `recorder.directory` is null.
    FlightRecorder::Options recorder;
  };

  // The references must outlive this object.
  ShardThread(Options options, RocksStore& store, System& system, AuditLog& audit,
              std::shared_ptr<spdlog::logger> logger);
  ~ShardThread() override { join(); }

  ShardPlatform platform() { return {loop_, *this, tls_}; }

  // Runs the event loop on the calling thread until the shard's initial writes are durable. Returns
  // DeadlineExceeded after 60 seconds.
  absl::Status await_initial_writes();
  // Starts the thread. join() or the destructor stops it.
  void run();
  void join();

  AsioLoop& loop() { return loop_; }
  // These two may be used only on the shard's thread.
  TlsAcceptor& tls() { return tls_; }
  FlightRecorder* recorder() { return recorder_.get(); }  // null if there is none

 private:
  // ---- ShardRunner
  const Shard& shard() const override { return shard_; }
  Telemetry& telemetry() override { return telemetry_; }
  TelemetryCounts telemetry_counts() const override { return telemetry_.counts(); }
  void attach(Network& network, std::function<void()> open_turn) override;
  absl::Status start() override;
  void sample_clock() override { clock_.refresh(); }
  void submit(ClientRequest&& request) override;
  void on_message(Envelope&& envelope) override;
  void on_peer_message(ReceivedMessage& received) override;
  void change_cluster(const ClusterChange& change) override;
  void tick() override;
  void end_turn() override;
  void after_turn() override;

  // Called on the store's threads.
  void post_disk_events(std::vector<DiskEvent> events, ReadPool& read_pool);
  // Returns the Env to use for a call into shard_. If the flight recorder is enabled, it first
  // records the call's arguments.
  template <typename... T>
  Env& env_for(const T&... arguments) {
    return recorder_ ? recorder_->record_call(arguments...) : *env_;
  }

  const Options options_;
  const std::shared_ptr<spdlog::logger> logger_;
  AsioLoop loop_;
  TlsAcceptor tls_;
  SystemClock clock_;
  SystemRandom random_;
  LogTelemetry telemetry_;
  RocksDisk disk_;
  std::optional<Env> env_;  // set by start()
  Shard shard_;
  std::unique_ptr<FlightRecorder> recorder_;
  std::function<void()> open_turn_;
  std::thread thread_;
};

}  // namespace vordb::io
