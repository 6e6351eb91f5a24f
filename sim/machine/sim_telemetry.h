// The simulated implementation of Telemetry. It counts the messages, state transitions and
// constraint violations of a node's actors, and writes log lines to the run's trace.
#pragma once

#include <array>
#include <string_view>
#include <vector>

#include "core/env/telemetry.h"
#include "sim/machine/trace.h"

namespace vordb::sim {

struct TelemetryStats {
  static constexpr size_t kTags = 64;  // a tag identifies a message type
  std::array<std::array<uint64_t, kTags>, kActorKindCount> received{};
  std::array<std::array<uint64_t, kTags>, kActorKindCount> sent{};
  uint64_t transitions = 0;
  uint64_t violations = 0;
  std::vector<uint64_t> new_fallbacks;  // key hashes, until the node reports them
  std::array<uint64_t, 4> log_lines{};  // by level
};

class SimTelemetry : public Telemetry {
 public:
  SimTelemetry(Trace& trace, TelemetryStats& stats, const uint64_t& now_us, uint32_t node)
      : trace_(trace), stats_(stats), now_us_(now_us), node_(EventSource::node(node)) {}

  void record_received(ActorKind actor, uint8_t tag) override {
    ++stats_.received[size_t(actor)][tag % TelemetryStats::kTags];
  }
  void record_sent(ActorKind actor, uint8_t tag) override {
    ++stats_.sent[size_t(actor)][tag % TelemetryStats::kTags];
  }
  void record_transition(ActorKind, uint8_t) override { ++stats_.transitions; }
  void record_violation(std::string_view constraint) override {
    ++stats_.violations;
    trace_.note(now_us_, node_, constraint);
  }
  void record_fallback(uint64_t key_hash) override { stats_.new_fallbacks.push_back(key_hash); }
  void log(LogLevel level, std::string_view text) override {
    ++stats_.log_lines[size_t(level)];
    trace_.note(now_us_, node_, text);
  }

 private:
  Trace& trace_;
  TelemetryStats& stats_;
  const uint64_t& now_us_;
  EventSource node_;
};

}  // namespace vordb::sim
