// Builds timeline events from the replay of one shard's flight recording (shard_replay.h). A *call*
// is one recorded input to the shard, such as a request, a message or a timer tick.
// flight_timeline.cc then merges the events of all shards.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/flight/key_filter.h"
#include "sim/flight/shard_replay.h"
#include "sim/replay/timeline.h"

namespace vordb::sim {

// A message, disk operation, request or response, as seen by the event that sent or received it.
// Both events compute the same `digest`, which links them without any ID in the wire format.
struct Transfer {
  uint64_t digest = 0;
  // For peer messages only:
  NodeNumber to = 0;  // the addressee, or 0 if the message was sent to an address
  std::string peer;   // the node ID at the other end
  std::optional<TimelineMessage> message;
};

struct CollectedEvent {
  TimelineEvent event;  // `time_us` is Unix time; `lane.index`, `number` and `cause` are not set
  std::optional<Transfer> received;
  std::vector<Transfer> sent;
};

// Selects the calls that become events.
struct CallSelection {
  uint64_t from_ms = 0;            // start of the time range (Unix time, inclusive)
  uint64_t to_ms = 0;              // end of the time range (inclusive)
  std::optional<std::string> key;  // if set, only calls that concern this key are selected
  bool include_values = false;     // report the fields that each call changed, with their values
  uint64_t max_events = 0;         // the replay stops once it has collected more events than this
};

class CallCollector final : public ReplayObserver {
 public:
  // The collector looks for message arrivals this far outside the selected time range, to allow for
  // delays and clock skew. A message without an arrival is shown as lost.
  static constexpr uint64_t kArrivalMarginMs = 2'000;

  // `process` is a number that identifies the recorded process within the timeline.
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
  // Call after the replay. Emits the event of a last call that failed or was interrupted, even if
  // that call does not concern the selected key.
  void finish();

  std::vector<CollectedEvent> events;
  // The digests of peer messages that arrived in unselected calls and must not be shown as lost.
  std::vector<uint64_t> hidden_arrivals;

 private:
  void update_time(const Instant& time);
  // Selects the current call if one of its outputs `matches` the key. Returns `matches`.
  bool select(bool matches);
  CollectedEvent make_event(Lane::Kind lane, EventKind kind) const;
  void describe_input(const recorder::RecordedCall& call);
  void add_note(const std::string& text, const char* name = "");

  const CallSelection& selection_;
  const uint32_t process_;
  const uint16_t shard_index_;
  std::optional<KeyFilter> filter_;
  int64_t clock_offset_us_ = 0;  // wall time minus monotonic time
  uint64_t now_us_ = 0;

  // The state of the current call. Set only for calls within the selected time range.
  const Shard* shard_ = nullptr;
  std::optional<CollectedEvent> current_;
  std::optional<CollectedEvent> request_;  // the client's event, if the call is a request
  std::vector<CollectedEvent> responses_;
  std::optional<Shard> before_;  // a copy of the shard before the call, for `include_values`
  bool is_selected_ = false;
};

}  // namespace vordb::sim
