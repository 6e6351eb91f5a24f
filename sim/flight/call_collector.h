// Turns a time span of one shard's replay into timeline events. flight_timeline.cc merges those of
// all shards.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/flight/key_filter.h"
#include "sim/flight/shard_replay.h"
#include "sim/replay/timeline.h"

namespace vordb::sim {

// One end of a transfer between two events: a message, a disk operation, a request or a response.
// Both ends compute the same digest from its content, so the wire format needs no message IDs.
struct Transfer {
  uint64_t digest = 0;
  // For peer messages only:
  NodeNumber to = 0;  // 0: any node
  std::string peer;   // the node ID at the other end
  std::optional<TimelineMessage> message;
};

struct CollectedEvent {
  TimelineEvent event;  // `time_us` is Unix time; `lane.index`, `number` and `cause` are not set
  std::optional<Transfer> received;
  std::vector<Transfer> sent;
};

struct CallSelection {
  uint64_t from_ms = 0;  // Unix times, inclusive
  uint64_t to_ms = 0;
  std::optional<std::string> key;
  bool include_values = false;
  uint64_t max_events = 0;  // the replay ends once there are more
};

class CallCollector final : public ReplayObserver {
 public:
  // A message counts as lost unless it arrives within the span, widened by this much on both sides
  // to allow for delays and clock skew.
  static constexpr uint64_t kArrivalMarginMs = 2'000;

  // `process` distinguishes the recordings' directories.
  CallCollector(const CallSelection& selection, uint32_t process, uint16_t shard);

  bool before_call(const recorder::RecordedCall& call, const Shard& shard) override;
  void after_call(const Shard& shard) override;
  void on_send(NodeNumber to, const pb::PeerMessage& message) override;
  void on_send_local(const Envelope& envelope) override;
  void on_reply(ClientId client, const ClientReply& reply) override;
  void on_commit(ActorId actor, OpId op, const Batch& batch) override;
  void on_read(ActorId actor, OpId op, const ReadRequest& request,
               const ReadResult* result) override;
  void on_log(std::string_view text) override;
  // Ends a call that failed or was cut short. It is included even if it does not match the key.
  void finish();

  std::vector<CollectedEvent> events;
  std::vector<uint64_t> hidden_arrivals;  // digests of peer messages that arrived but are not shown

 private:
  void update_time(const Instant& time);
  bool select(bool matches);
  CollectedEvent make_event(Lane::Kind lane, EventKind kind) const;
  void describe_input(const recorder::RecordedCall& call);
  void add_note(const std::string& text, const char* name = "");

  const CallSelection& selection_;
  const uint32_t process_;
  const uint16_t shard_index_;
  std::optional<KeyFilter> filter_;
  int64_t clock_offset_us_ = 0;  // from monotonic to wall time
  uint64_t now_us_ = 0;

  // The current call, if it is within the span.
  const Shard* shard_ = nullptr;
  std::optional<CollectedEvent> current_;
  std::optional<CollectedEvent> request_;
  std::vector<CollectedEvent> responses_;
  std::optional<Shard> before_;
  bool is_selected_ = false;
};

}  // namespace vordb::sim
