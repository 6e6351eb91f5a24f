#include "core/coordinator/broadcaster.h"

#include <algorithm>

namespace vordb::coordinator {

namespace {

// A node's unacknowledged publications may fill this much of the send queue to a member. The rest
// remains for replication and heartbeats.
constexpr uint64_t kBroadcastWindowBytes = 8 << 20;
// An unavailable member is sent this much per tick, because it may have returned already.
constexpr uint64_t kUnavailableWindowBytes = 32 << 10;
constexpr uint64_t kPublicationOverheadBytes = 64;
constexpr uint64_t kBroadcastTimeoutUs = 1'000'000;
constexpr uint64_t kQueryRetryUs = 200'000;
// Per shard. Each member's response can have 8 MB.
constexpr size_t kMaxQueriesInFlight = 4;
// A message of an earlier process can arrive after those of its successor.
constexpr size_t kRememberedStreams = 4;

uint64_t stream_bytes(const std::string& command) {
  return command.empty() ? 0 : command.size() + kPublicationOverheadBytes;
}

std::vector<NodeNumber> other_members(const Turn& turn) {
  std::vector<NodeNumber> nodes;
  for (const Member& member : turn.configuration.members) {
    if (member.node != turn.node && member.status != MemberStatus::kRemoved)
      nodes.push_back(member.node);
  }
  return nodes;
}

// Members may differ in their number of shards, so shard 0 receives all broadcasts.
void send_broadcast(NodeNumber to, Broadcast message, Turn& turn) {
  turn.outbox.push_back({{ActorKind::kCoordinator, 0, {}}, std::move(message), to});
}

void finish_broadcast(ClientId client, std::vector<std::string> responses, Turn& turn) {
  ClientReply reply;
  reply.operation = Operation::kRedisBroadcast;
  reply.items = std::move(responses);
  turn.env.network.reply(client, std::move(reply));
}

}  // namespace

void Broadcaster::submit(ClientRequest&& request, Turn& turn) {
  if (!request.all_replicas) {
    if (shard_ == 0) return enqueue(request.client, shard_, std::move(request.value), turn);
    if (!turn.configuration.has_other_members(turn.node))
      return finish_broadcast(request.client, {}, turn);
    return send_broadcast(
        /*to=*/0, {.shard = shard_, .command = std::move(request.value), .client = request.client},
        turn);
  }
  waiting_queries_.push_back({request.client, std::move(request.value), 0, shard_});
  start_queries(turn);
}

void Broadcaster::tick(Turn& turn) {
  std::erase_if(receivers_,
                [&](const auto& row) { return !turn.configuration.is_member(row.first); });
  std::erase_if(inbound_,
                [&](const auto& row) { return !turn.configuration.is_member(row.first); });
  // An empty publication requests an acknowledgement, and reveals the loss of the last ones.
  for (auto& [node, progress] : receivers_) {
    if (!turn.peers.is_available(node)) {
      progress.released = offset_;
    } else if (progress.acknowledged < offset_ || progress.is_busy) {
      Broadcast probe = stream_position(turn);
      probe.wants_ack = true;
      send_broadcast(node, std::move(probe), turn);
    }
  }
  send_waiting(turn);
  for (auto next = queries_.begin(); next != queries_.end();) advance_query(next++->first, turn);
  start_queries(turn);
}

// ---- sending publications

Broadcaster::Receiver& Broadcaster::receiver(NodeNumber node) {
  return receivers_.try_emplace(node, Receiver{.released = offset_}).first->second;
}

bool Broadcaster::has_room(NodeNumber node, const Turn& turn) {
  return offset_ - receiver(node).released <
         (turn.peers.is_available(node) ? kBroadcastWindowBytes : kUnavailableWindowBytes);
}

Broadcast Broadcaster::stream_position(const Turn& turn) const {
  return {.shard = shard_,
          .stream = stream_,
          .offset = offset_,
          .previous_age_us = turn.env.clock.monotonic_us() - last_publication_us_};
}

void Broadcaster::enqueue(ClientId client, uint16_t shard, std::string command, Turn& turn) {
  waiting_.push_back(
      {client, std::move(command), turn.env.clock.monotonic_us() + kBroadcastTimeoutUs, shard});
  send_waiting(turn);
}

// Whether the first waiting publication must wait for this member.
bool Broadcaster::must_wait(NodeNumber node, const Turn& turn) {
  Receiver& progress = receiver(node);
  if (progress.is_stalled || !turn.peers.is_available(node)) return false;
  if (!progress.is_busy && has_room(node, turn)) return false;
  // A slow link to another site must not delay the publisher. Its subscribers learn of the loss.
  const bool is_slow_link = !progress.is_busy && turn.configuration.site_of(node) != turn.site.id;
  progress.is_stalled =
      is_slow_link || turn.env.clock.monotonic_us() >=
                          std::max(waiting_.front().deadline_us, progress.responsive_until_us);
  return !progress.is_stalled;
}

void Broadcaster::send_waiting(Turn& turn) {
  while (!waiting_.empty()) {
    for (const NodeNumber node : other_members(turn)) {
      if (must_wait(node, turn)) return;
    }
    Request request = std::move(waiting_.front());
    waiting_.pop_front();
    publish(std::move(request), turn);
  }
}

void Broadcaster::publish(Request&& request, Turn& turn) {
  const uint64_t end = offset_ + stream_bytes(request.command);
  const uint64_t ack_interval = kBroadcastWindowBytes / 4;
  Broadcast message = stream_position(turn);
  message.wants_ack = end / ack_interval != offset_ / ack_interval;
  message.command = std::move(request.command);
  for (const NodeNumber node : other_members(turn)) {
    if (has_room(node, turn)) send_broadcast(node, message, turn);
  }
  offset_ = end;
  last_publication_us_ = turn.env.clock.monotonic_us();
  if (request.shard == shard_) return finish_broadcast(request.client, {}, turn);
  turn.outbox.push_back(
      {{ActorKind::kCoordinator, request.shard, {}}, BroadcastReply{.client = request.client}});
}

// ---- queries

void Broadcaster::start_queries(Turn& turn) {
  while (!waiting_queries_.empty() && queries_.size() < kMaxQueriesInFlight) {
    Request request = std::move(waiting_queries_.front());
    waiting_queries_.pop_front();
    request.deadline_us = turn.env.clock.monotonic_us() + kBroadcastTimeoutUs;
    if (++next_query_ == 0) ++next_query_;
    queries_.emplace(next_query_, Query{std::move(request)});
    advance_query(next_query_, turn);
  }
}

void Broadcaster::advance_query(uint64_t id, Turn& turn) {
  Query& query = queries_.at(id);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const bool is_due = now_us >= query.retry_us;
  if (is_due) query.retry_us = now_us + kQueryRetryUs;
  bool is_waiting = false;
  for (const NodeNumber node : other_members(turn)) {
    if (query.responses.contains(node)) continue;
    is_waiting |= turn.peers.is_available(node);
    if (is_due)
      send_broadcast(node, {.shard = shard_, .query = id, .command = query.request.command}, turn);
  }
  if (is_waiting && now_us < query.request.deadline_us) return;
  std::vector<std::string> responses;
  for (auto& [node, response] : query.responses) responses.push_back(std::move(response));
  const ClientId client = query.request.client;
  queries_.erase(id);
  finish_broadcast(client, std::move(responses), turn);
}

void Broadcaster::receive(BroadcastReply&& reply, Turn& turn) {
  if (reply.client) return finish_broadcast(*reply.client, {}, turn);
  if (const auto query = queries_.find(reply.query); query != queries_.end()) {
    query->second.responses.try_emplace(reply.from, std::move(reply.result));
    advance_query(reply.query, turn);
    return start_queries(turn);
  }
  if (reply.from == 0) {
    is_busy_ = reply.is_busy;
    for (const auto& [node, streams] : inbound_) acknowledge(node, streams.back(), turn);
    return;
  }
  if (reply.query != 0 || reply.stream != stream_ || reply.offset > offset_) return;
  Receiver& progress = receiver(reply.from);
  progress.acknowledged = std::max(progress.acknowledged, reply.offset);
  progress.released = std::max(progress.released, reply.offset);
  progress.responsive_until_us = turn.env.clock.monotonic_us() + kBroadcastTimeoutUs;
  progress.is_stalled = false;
  progress.is_busy = reply.is_busy;
  send_waiting(turn);
}

// ---- receiving

Broadcaster::InboundStream& Broadcaster::inbound_stream(const Broadcast& message) {
  std::vector<InboundStream>& streams = inbound_[message.from];
  for (InboundStream& stream : streams) {
    if (stream.id == message.stream) return stream;
  }
  if (streams.size() == kRememberedStreams) streams.erase(streams.begin());
  return streams.emplace_back(InboundStream{message.stream});
}

void Broadcaster::receive(Broadcast&& message, Turn& turn) {
  if (message.client)
    return enqueue(*message.client, message.shard, std::move(message.command), turn);
  if (message.query != 0) return turn.env.network.deliver_broadcast(message);
  InboundStream& stream = inbound_stream(message);
  if (message.offset >= stream.next_offset) {
    message.follows_loss = message.offset > stream.next_offset;
    stream.next_offset = message.offset + stream_bytes(message.command);
    if (message.follows_loss || !message.command.empty())
      turn.env.network.deliver_broadcast(message);
  }
  if (message.wants_ack) acknowledge(message.from, stream, turn);
}

void Broadcaster::acknowledge(NodeNumber node, const InboundStream& stream, Turn& turn) const {
  turn.outbox.push_back(
      {{ActorKind::kCoordinator, 0, {}},
       BroadcastReply{.stream = stream.id, .offset = stream.next_offset, .is_busy = is_busy_},
       node});
}

}  // namespace vordb::coordinator
