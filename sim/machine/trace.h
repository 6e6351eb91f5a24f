// The trace is the event log of a simulation run, used to verify determinism and to debug. Every
// event is mixed into a rolling 128-bit hash, so two runs with equal hashes are identical. Two
// optional observers also receive the events: a sink gets lines of text, and a TraceListener gets
// structured data.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/machine/event_queue.h"
#include "sim/machine/state_change.h"

namespace vordb::sim {

struct TraceHash {
  uint64_t high = 0;
  uint64_t low = 0;
  bool operator==(const TraceHash&) const = default;
  std::string hex() const;
};

// The component that a trace line is about.
struct EventSource {
  // kProperty reports a violated correctness property, kOperator is the simulated administrator,
  // and kRun is the simulator itself.
  enum class Kind : uint8_t { kNode, kClient, kFault, kProperty, kOperator, kRun };
  Kind kind = Kind::kRun;
  uint32_t index = 0;  // the node or client number; 0 for other kinds
  // The name of a fault or property, or a label such as "phase" or kNodeStart. May be empty.
  const char* name = "";

  static EventSource node(uint32_t index) { return {Kind::kNode, index, ""}; }
  static EventSource client(uint32_t index) { return {Kind::kClient, index, ""}; }
  // Returns "n3" for a node, "client 3" for a client, and otherwise `name`.
  std::string text() const;
};

// Values of EventSource::name for a node that starts or stops. Other node events have no name.
inline constexpr const char* kNodeStart = "starts";
inline constexpr const char* kNodeStop = "stops";
// The name of the kRun source that reports a fault point that has fired during the current event.
inline constexpr const char* kFaultPointNote = "fault point";

// The outcome of sending a peer message.
enum class DeliveryResult : uint8_t {
  kArrived,
  kLost,  // dropped at random
  kLinkCut,
  kQueueFull,
  kResetOnSend,
  kResetInFlight,
  kReceiverDown,  // the receiver was down or had restarted
};
const char* to_string(DeliveryResult result);

// The arrival or loss of one serialized message between two nodes.
struct PeerDelivery {
  uint32_t from = 0;
  uint32_t to = 0;
  DeliveryResult result = DeliveryResult::kArrived;
  std::string_view bytes;
};

// Observes a run in progress. on_event() announces each event. The other callbacks describe the
// most recently announced event, or the start of the run if there has been none.
class TraceListener {
 public:
  virtual ~TraceListener() = default;
  // `draws` is the number of random decisions that the run made before this event.
  virtual void on_event(const Event& event, uint64_t draws) = 0;
  // Describes the request, disk completion or message from another shard that a node is handling.
  virtual void on_input(std::string_view text) = 0;
  // Called when a peer message arrives or is lost.
  virtual void on_delivery(const PeerDelivery& delivery) = 0;
  // Receives the arguments of Trace::note() and Trace::comment().
  virtual void on_note(const EventSource& source, std::string_view text, uint64_t duration_us) = 0;
  // Reports the fields that the event changed in one actor (a state machine, such as a vnode).
  virtual void on_state_change(const EventSource& source, std::string_view actor,
                               std::vector<StateChange> changes) = 0;
  // If false, the listener may not get the inputs, deliveries, changes and calls of this event.
  virtual bool wants_details() const { return true; }
  // Returns true if on_state_change() needs the old and new values, and not only the field names.
  virtual bool wants_field_values() const { return false; }
};

class Trace {
 public:
  using Sink = std::function<void(std::string_view)>;

  // `sink`, if any, receives complete lines.
  explicit Trace(Sink sink = nullptr) : sink_(std::move(sink)) {}

  void set_sink(Sink sink) { sink_ = std::move(sink); }
  // Pass null to remove the listener. The trace does not take ownership.
  void set_listener(TraceListener* listener) { listener_ = listener; }

  // Records an event from the queue. `draws` is the number of random decisions made before it.
  void record_event(const Event& event, uint64_t draws);

  // Records a fault, log line, violation or other occurrence that is not a queued event, and adds
  // `text` to the hash. `duration_us` is the duration of a fault, or 0.
  void note(uint64_t time_us, const EventSource& source, std::string_view text,
            uint64_t duration_us = 0);

  // comment() and the report_*() methods only notify the observers and do not change the hash.
  // Check has_observers() before building expensive arguments for them.
  bool has_observers() const {
    return sink_ != nullptr || (listener_ != nullptr && listener_->wants_details());
  }
  // Like note(), but does not add `text` to the hash.
  void comment(uint64_t time_us, const EventSource& source, std::string_view text,
               uint64_t duration_us = 0);
  void report_input(uint64_t time_us, uint32_t node, std::string_view text);
  void report_delivery(uint64_t time_us, const PeerDelivery& delivery);
  void report_state_change(uint64_t time_us, uint32_t node, std::string_view actor,
                           std::vector<StateChange> changes);
  bool wants_field_values() const {
    return listener_ != nullptr && listener_->wants_field_values();
  }

  uint64_t event_count() const { return event_count_; }
  TraceHash hash() const { return hash_; }

 private:
  void mix(const void* data, size_t size);

  void write_line(uint64_t time_us, std::string_view source, std::string_view text);

  Sink sink_;
  TraceListener* listener_ = nullptr;
  TraceHash hash_;
  uint64_t event_count_ = 0;
};

// A platform-independent 64-bit hash.
uint64_t digest_of(std::string_view bytes);

}  // namespace vordb::sim
