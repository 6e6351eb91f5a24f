#include "sim/flight/call_collector.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/describe.h"
#include "core/wire/peer_wire.h"
#include "sim/machine/node.h"

namespace vordb::sim {

namespace {

using recorder::RecordedCall;
using recorder::RecordKind;

constexpr size_t kMaxValueText = 60;

template <typename... T>
Transfer transfer_of(const T&... identity) {
  ByteWriter out;
  (encode_fields(identity, out), ...);
  return {digest_of(out.bytes())};
}

Transfer peer_transfer(NodeNumber to, std::string peer, const pb::PeerMessage& message) {
  const std::string bytes = message.SerializeAsString();
  return {digest_of(bytes), to, std::move(peer), make_timeline_message({.bytes = bytes})};
}

EventKind event_kind(RecordKind kind) {
  switch (kind) {
    case RecordKind::kStart:
      return EventKind::kBoot;
    case RecordKind::kSubmit:
      return EventKind::kRequest;
    case RecordKind::kMessage:
      return EventKind::kLocalMessage;
    case RecordKind::kPeerMessage:
      return EventKind::kPeerMessage;
    case RecordKind::kDiskEvent:
      return EventKind::kCompletion;
    case RecordKind::kTick:
      return EventKind::kTick;
    case RecordKind::kEndTurn:
      return EventKind::kEndTurn;
    default:
      return EventKind::kOperator;
  }
}

std::string summary_of(const ClientReply& reply) {
  switch (reply.kind) {
    case ClientReply::Kind::kValue:
      return debug_string(reply.value, kMaxValueText);
    case ClientReply::Kind::kNotFound:
      return "not found";
    case ClientReply::Kind::kMembers:
    case ClientReply::Kind::kKeys:
      return debug_string(reply.items, kMaxValueText);
    case ClientReply::Kind::kContains:
      return reply.contains ? "true" : "false";
    case ClientReply::Kind::kCounter:
      return absl::StrCat(reply.counter);
    case ClientReply::Kind::kError:
      return absl::StrCat(http_error_code(reply.error.code), ": ", reply.error.message);
    default:
      return reply.value.empty() ? "ok"
                                 : debug_string(reply.value, kMaxValueText);  // of a Redis write
  }
}

}  // namespace

CallCollector::CallCollector(const CallSelection& selection, uint32_t process, uint16_t shard)
    : selection_(selection), process_(process), shard_index_(shard) {
  if (selection.key) filter_.emplace(*selection.key);
}

// The wall clock has only milliseconds, so the monotonic clock supplies the microseconds. Their
// offset is corrected whenever the result would leave the recorded millisecond.
void CallCollector::update_time(const Instant& time) {
  const auto wall_us = int64_t(time.wall_ms * 1000);
  const auto monotonic_us = int64_t(time.monotonic_us);
  clock_offset_us_ =
      std::clamp(clock_offset_us_, wall_us - monotonic_us, wall_us + 999 - monotonic_us);
  now_us_ = uint64_t(monotonic_us + clock_offset_us_);
}

CollectedEvent CallCollector::make_event(Lane::Kind lane, EventKind kind) const {
  CollectedEvent collected;
  collected.event.time_us = now_us_;
  collected.event.lane.kind = lane;
  collected.event.start_id = process_;
  collected.event.shard = lane == Lane::Kind::kNode ? shard_index_ : 0;
  collected.event.kind = kind;
  collected.event.phase = "recorded";
  return collected;
}

bool CallCollector::before_call(const RecordedCall& call, const Shard& shard) {
  update_time(call.time);
  const uint64_t now_ms = call.time.wall_ms;
  if (now_ms > selection_.to_ms + kArrivalMarginMs || events.size() > selection_.max_events)
    return false;
  if (now_ms + kArrivalMarginMs < selection_.from_ms) return true;
  const bool is_in_span = selection_.from_ms <= now_ms && now_ms <= selection_.to_ms;
  is_selected_ = is_in_span && (!filter_ || filter_->matches_call(call));
  const auto* peer = std::get_if<recorder::PeerInput>(&call.arguments);
  if (peer != nullptr && !is_selected_)
    hidden_arrivals.push_back(digest_of(peer->message.SerializeAsString()));
  if (!is_in_span) return true;
  shard_ = &shard;
  current_ = make_event(Lane::Kind::kNode, event_kind(call.kind()));
  current_->event.call = call.number;
  current_->event.input = describe_call(call, shard);
  if (!is_selected_) return true;
  describe_input(call);
  if (selection_.include_values) before_ = shard.checkpoint();
  return true;
}

void CallCollector::describe_input(const RecordedCall& call) {
  if (const auto* request = std::get_if<ClientRequest>(&call.arguments)) {
    current_->received = transfer_of('q', process_, shard_index_, request->client);
    request_ = make_event(Lane::Kind::kClient, EventKind::kThink);
    request_->event.notes.push_back({EventSource::client(0), current_->event.input});
    request_->sent.push_back(*current_->received);
  } else if (const auto* envelope = std::get_if<Envelope>(&call.arguments)) {
    current_->received = transfer_of('l', process_, *envelope);
  } else if (const auto* event = std::get_if<DiskEvent>(&call.arguments)) {
    current_->received = transfer_of('d', process_, shard_index_, event->actor, event->op);
  } else if (const auto* peer = std::get_if<recorder::PeerInput>(&call.arguments)) {
    current_->received = peer_transfer(
        peer->addressing.to, member_name(peer->message.from_node(), *shard_), peer->message);
    current_->event.input = current_->received->message->name;
  }
  if (current_->received) current_->event.digest = current_->received->digest;
}

void CallCollector::after_call(const Shard& shard) {
  if (before_) {
    for (auto& [actor, changes] : diff_shards(*before_, shard)) {
      add_note(text_of(name_of(actor), changes));
      current_->event.notes.back().changes = std::move(changes);
    }
  }
  if (!is_selected_) current_.reset();
  finish();
}

void CallCollector::finish() {
  if (request_) events.push_back(*std::move(request_));
  if (current_) events.push_back(*std::move(current_));
  for (CollectedEvent& response : responses_) events.push_back(std::move(response));
  request_.reset();
  current_.reset();
  responses_.clear();
  before_.reset();
}

// Returns whether an output is to be shown. Its call is then shown too.
bool CallCollector::select(bool matches) {
  is_selected_ |= matches;
  return matches;
}

void CallCollector::add_note(const std::string& text, const char* name) {
  current_->event.notes.push_back({{EventSource::Kind::kNode, 0, name}, text});
}

void CallCollector::on_send(NodeNumber to, const pb::PeerMessage& message) {
  if (!current_ || !select(!filter_ || filter_->matches_message(message))) return;
  // The receiver records the full form.
  pb::PeerMessage full = message;
  convert_to_form(WireForm::kFull, &full);
  current_->sent.push_back(peer_transfer(to, to == 0 ? "" : member_name(to, *shard_), full));
}

void CallCollector::on_send_local(const Envelope& envelope) {
  if (current_ && select(!filter_ || filter_->matches_envelope(envelope)))
    current_->sent.push_back(transfer_of('l', process_, envelope));
}

void CallCollector::on_reply(ClientId client, const ClientReply& reply) {
  if (!current_ || !select(!filter_ || filter_->matches_reply(client))) return;
  CollectedEvent response = make_event(Lane::Kind::kClient, EventKind::kReply);
  response.received = transfer_of('r', process_, shard_index_, client);
  response.event.notes.push_back(
      {EventSource::client(0), absl::StrCat(to_string(reply.operation), ": ", summary_of(reply))});
  current_->sent.push_back(*response.received);
  responses_.push_back(std::move(response));
}

void CallCollector::on_commit(ActorId actor, OpId op, const Batch& batch) {
  if (current_ && select(!filter_ || filter_->matches_commit(actor, op, batch)))
    current_->sent.push_back(transfer_of('d', process_, shard_index_, actor, op));
}

void CallCollector::on_read(ActorId actor, OpId op, const ReadRequest& request,
                            const ReadResult* result) {
  const bool is_pending = result == nullptr;
  if (current_ && select(!filter_ || filter_->matches_read(actor, op, request, is_pending)) &&
      is_pending)
    current_->sent.push_back(transfer_of('d', process_, shard_index_, actor, op));
}

void CallCollector::on_log(std::string_view text) {
  if (current_) add_note(std::string(text), "log");
}

}  // namespace vordb::sim
