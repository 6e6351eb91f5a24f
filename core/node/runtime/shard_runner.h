// Owns a Shard and its Env (core/env/env.h), and passes it the events of a ShardLoop. The server's
// runner records each call for a replay; the simulator's checks and traces it. Used only on the
// shard's thread.
#pragma once

#include <functional>

#include "core/node/metrics/metrics.h"
#include "core/node/peer/peer_receiver.h"
#include "core/shard/shard.h"

namespace vordb {

class ShardRunner {
 public:
  virtual ~ShardRunner() = default;

  // The same object for the life of the runner.
  virtual const Shard& shard() const = 0;
  virtual Telemetry& telemetry() = 0;
  virtual TelemetryCounts telemetry_counts() const { return {}; }

  // The shard sends through `network`. The runner delivers the disk's events itself, and calls
  // `open_turn` after them.
  virtual void attach(Network& network, std::function<void()> open_turn) = 0;
  // Called once all shards are attached.
  virtual absl::Status start() = 0;
  // Called before each batch of the calls below, for a clock that is expensive to read.
  virtual void sample_clock() {}

  // These call the Shard method of the same name.
  virtual void submit(ClientRequest&& request) = 0;
  virtual void on_message(Envelope&& envelope) = 0;
  virtual void on_peer_message(ReceivedMessage& received) = 0;  // may move from it
  virtual void change_cluster(const ClusterChange& change) = 0;
  virtual void tick() = 0;
  virtual void end_turn() = 0;
  // Called once the messages of a turn have been sent.
  virtual void after_turn() {}
};

}  // namespace vordb
