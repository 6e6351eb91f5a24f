#include "sim/machine/trace.h"

#include <xxhash.h>

#include <cstdio>

namespace vordb::sim {

std::string TraceHash::hex() const {
  char text[33];
  std::snprintf(text, sizeof text, "%016llx%016llx", static_cast<unsigned long long>(high),
                static_cast<unsigned long long>(low));
  return text;
}

std::string EventSource::text() const {
  switch (kind) {
    case Kind::kNode:
      return "n" + std::to_string(index);
    case Kind::kClient:
      return "client " + std::to_string(index);
    default:
      return name;
  }
}

const char* to_string(DeliveryResult result) {
  switch (result) {
    case DeliveryResult::kArrived:
      return "arrived";
    case DeliveryResult::kLost:
      return "lost";
    case DeliveryResult::kLinkCut:
      return "lost, the link is cut";
    case DeliveryResult::kQueueFull:
      return "lost, the queue is full";
    case DeliveryResult::kResetOnSend:
      return "lost, connection reset on send";
    case DeliveryResult::kResetInFlight:
      return "lost, connection reset in flight";
    case DeliveryResult::kReceiverDown:
      return "lost, the receiver is down";
  }
  return "?";
}

void Trace::mix(const void* data, size_t size) {
  const XXH128_hash_t next = XXH3_128bits_withSeed(data, size, hash_.low ^ (hash_.high << 1));
  hash_ = {next.high64 ^ hash_.high, next.low64};
}

void Trace::record_event(const Event& event, uint64_t draws) {
  ++event_count_;
  const uint64_t words[5] = {
      event.time_us,
      uint64_t{event.actor} << 32 | uint64_t{event.shard} << 16 | uint64_t(event.kind),
      event.digest, event.start_id, draws};
  mix(words, sizeof words);
  if (listener_) listener_->on_event(event, draws);
  if (!sink_) return;
  char line[160];
  const int size = std::snprintf(
      line, sizeof line, "%llu %c%u/%u %s start=%u digest=%016llx draws=%llu\n",
      static_cast<unsigned long long>(event.time_us), is_client_event(event.kind) ? 'c' : 'n',
      event.actor, event.shard, to_string(event.kind), event.start_id,
      static_cast<unsigned long long>(event.digest), static_cast<unsigned long long>(draws));
  sink_(std::string_view(line, size_t(size)));
}

void Trace::note(uint64_t time_us, const EventSource& source, std::string_view text,
                 uint64_t duration_us) {
  mix(text.data(), text.size());
  comment(time_us, source, text, duration_us);
}

void Trace::comment(uint64_t time_us, const EventSource& source, std::string_view text,
                    uint64_t duration_us) {
  if (listener_) listener_->on_note(source, text, duration_us);
  if (sink_) write_line(time_us, source.text(), text);
}

void Trace::report_input(uint64_t time_us, uint32_t node, std::string_view text) {
  if (listener_) listener_->on_input(text);
  if (sink_) write_line(time_us, EventSource::node(node).text(), "receives " + std::string(text));
}

void Trace::report_delivery(uint64_t time_us, const PeerDelivery& delivery) {
  if (listener_) listener_->on_delivery(delivery);
  if (!sink_) return;
  write_line(time_us, EventSource::node(delivery.from).text(),
             "message to " + EventSource::node(delivery.to).text() + ", " +
                 std::to_string(delivery.bytes.size()) + " bytes: " + to_string(delivery.result));
}

void Trace::report_state_change(uint64_t time_us, uint32_t node, std::string_view actor,
                                std::vector<StateChange> changes) {
  const EventSource source = EventSource::node(node);
  if (sink_) write_line(time_us, source.text(), text_of(actor, changes));
  if (listener_) listener_->on_state_change(source, actor, std::move(changes));
}

void Trace::write_line(uint64_t time_us, std::string_view source, std::string_view text) {
  sink_(std::to_string(time_us) + " " + std::string(source) + ": " + std::string(text) + "\n");
}

uint64_t digest_of(std::string_view bytes) { return XXH3_64bits(bytes.data(), bytes.size()); }

}  // namespace vordb::sim
