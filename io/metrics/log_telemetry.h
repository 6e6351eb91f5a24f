// The production implementation of Telemetry. It counts events in plain arrays and forwards log
// messages to the process log.
//
// Each shard (event loop thread) has its own instance, used only on the shard's thread. A metrics
// scrape copies the counts on that thread.
#pragma once

#include <array>
#include <cstdint>
#include <memory>

#include "core/env/telemetry.h"

namespace spdlog {
class logger;
}

namespace vordb::io {

// Event counts, indexed by the kind of actor (one of the node's state machines) and by the number
// (tag) of the message type.
struct TelemetryCounts {
  static constexpr int kTags = 64;

  std::array<std::array<uint64_t, kTags>, kActorKindCount> events_received{};
  std::array<std::array<uint64_t, kTags>, kActorKindCount> messages_sent{};
  uint64_t constraint_violations = 0;
  uint64_t fallbacks = 0;
};

class LogTelemetry final : public Telemetry {
 public:
  LogTelemetry(uint16_t shard, std::shared_ptr<spdlog::logger> logger);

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
  std::shared_ptr<spdlog::logger> logger_;
  TelemetryCounts counts_;
  uint64_t next_fallback_log_us_ = 0;
};

}  // namespace vordb::io
