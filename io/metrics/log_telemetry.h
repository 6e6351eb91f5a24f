// The production implementation of Telemetry. It counts events in plain arrays and forwards log
// messages to the process log.
//
// Each shard (event loop thread) has its own instance, used only on the shard's thread. A metrics
// scrape copies the counts on that thread.
#pragma once

#include <array>
#include <cstdint>

#include "core/env/system.h"
#include "core/node/metrics/metrics.h"

namespace vordb::io {

class LogTelemetry final : public Telemetry {
 public:
  LogTelemetry(uint16_t shard, System& system) : shard_(shard), system_(system) {}

  void record_received(ActorKind actor, uint8_t tag) override {
    count(counts_.events_received, actor, tag);
  }
  void record_sent(ActorKind actor, uint8_t tag) override {
    count(counts_.messages_sent, actor, tag);
  }
  // State transitions are recorded only in tests.
  void record_transition(ActorKind, uint8_t) override {}
  void record_violation(std::string_view constraint) override;
  void record_fallback(uint64_t key_hash) override;
  void log(LogLevel level, std::string_view text) override;

  const TelemetryCounts& counts() const { return counts_; }

 private:
  using Table = std::array<std::array<uint64_t, TelemetryCounts::kTags>, kActorKindCount>;
  static void count(Table& table, ActorKind actor, uint8_t tag) {
    ++table[size_t(actor)][tag % TelemetryCounts::kTags];
  }

  uint16_t shard_;
  System& system_;
  TelemetryCounts counts_;
  uint64_t next_fallback_log_us_ = 0;
};

}  // namespace vordb::io
