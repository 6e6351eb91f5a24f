#include "core/coordinator/broadcaster.h"

#include <algorithm>
#include <utility>

#include "core/base/tick.h"

namespace vordb::coordinator {

namespace {

// A node's unacknowledged publications may fill this much of the send queue to a member. The rest
// remains for replication and heartbeats.
constexpr uint64_t kBroadcastWindowBytes = 8 << 20;
// An unreachable member is sent about this much per tick, because it may have returned already.
constexpr uint64_t kUnavailableWindowBytes = 32 << 10;
// Part of the peer protocol, because senders and receivers both compute offsets with it.
constexpr uint64_t kPublicationOverheadBytes = 64;
constexpr uint64_t kBroadcastTimeoutUs = 1'000'000;
// A silent member delays each publisher of its site by this, until it is suspected.
constexpr uint64_t kSiteQueryTimeoutUs = 250'000;
constexpr uint64_t kQueryRetryUs = 200'000;
// The time for which a process may be unavailable or removed before it is reported as failed. It
// allows for a broken connection to reopen, and for a node that has left to end its stream.
constexpr uint32_t kMaxAbsentTicks = 2'000 / kTickMs;
// Per shard. It bounds the memory for responses, each of which can have 8 MB.
constexpr size_t kMaxQueriesInFlight = 4;
// Per sender. Until this node has accepted a process of the sender, Shard::Impl::rejection_reason()
// admits messages from any, so those of an earlier process can arrive after those of its successor.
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

// Reports a loss to the driver, because the process may have published something that never came.
void report_failed_process(NodeNumber node, Turn& turn) {
  turn.env.network.deliver_broadcast({.from = node, .follows_loss = true});
}

}  // namespace

void Broadcaster::submit(ClientRequest&& request, Turn& turn) {
  if (!request.all_replicas) {
    if (shard_ == 0) return enqueue(request.client, shard_, std::move(request.value), turn);
    if (!turn.configuration.has_other_members(turn.node))
      return finish_broadcast(request.client, {}, turn);
    // Pass it to shard 0 of this node (node number 0), which sends the stream.
    return send_broadcast(
        /*to=*/0, {.shard = shard_, .command = std::move(request.value), .client = request.client},
        turn);
  }
  Request query{request.client, std::move(request.value), 0, shard_, request.is_site_query};
  if (query.is_site_query) return start_query(std::move(query), turn);
  waiting_queries_.push_back(std::move(query));
  start_queries(turn);
}

void Broadcaster::tick(Turn& turn) {
  // Forget removed members, but keep their streams, whose last publications may still arrive. Also
  // forget this node's own number: after a rejoin, it may have recorded its new one as a peer's.
  std::erase_if(receivers_, [&](const auto& row) {
    return row.first == turn.node || !turn.configuration.is_member(row.first);
  });
  std::erase_if(inbound_, [&](const auto& row) {
    return row.first == turn.node || !turn.configuration.member(row.first);
  });
  if (shard_ == 0) {
    check_processes(turn);
    check_absences(turn);
    advance_end(/*sends_probes=*/true, turn);
  }
  for (auto& [node, progress] : receivers_) {
    const bool is_awaited = !progress.is_confirmed && !waiting_.empty();
    // No acknowledgement frees the small window of an unreachable member, so each tick does.
    if (!is_reachable(node, turn)) progress.released = offset_;
    // Probe a member whose first acknowledgement a publisher awaits, even if it is unreachable.
    // Probe a reachable one also while it is behind or busy, to learn when that ends.
    if (is_reachable(node, turn) ? progress.acknowledged < offset_ || progress.is_busy || is_awaited
                                 : is_awaited)
      probe(node, turn);
  }
  send_waiting(turn);
  for (auto next = queries_.begin(); next != queries_.end();) advance_query(next++->first, turn);
  start_queries(turn);
}

// ---- sending publications

Broadcaster::Receiver& Broadcaster::receiver(NodeNumber node) {
  return receivers_.try_emplace(node, Receiver{.released = offset_}).first->second;
}

// A member that has just started can respond before the failure detector knows of it.
bool Broadcaster::is_reachable(NodeNumber node, const Turn& turn) {
  return turn.peers.is_available(node) ||
         turn.env.clock.monotonic_us() < receiver(node).responsive_until_us;
}

bool Broadcaster::has_room(NodeNumber node, const Turn& turn) {
  return offset_ - receiver(node).released <
         (is_reachable(node, turn) ? kBroadcastWindowBytes : kUnavailableWindowBytes);
}

// From `previous_age_us`, a receiver that sees a gap learns when the last lost publication was
// sent, so that it need not disconnect the clients that have subscribed since.
Broadcast Broadcaster::stream_position(const Turn& turn) const {
  return {.shard = shard_,
          .stream = stream_,
          .offset = offset_,
          .previous_age_us = turn.env.clock.monotonic_us() - last_publication_us_};
}

// The probe's offset also reveals the loss of the last publications, which no later one would.
void Broadcaster::probe(NodeNumber node, Turn& turn) const {
  Broadcast message = stream_position(turn);
  message.wants_ack = true;
  message.is_last = end_.has_value();
  send_broadcast(node, std::move(message), turn);
}

void Broadcaster::enqueue(ClientId client, uint16_t shard, std::string command, Turn& turn) {
  // Request the first acknowledgements now, so that the publisher need not wait for a tick.
  for (const NodeNumber node : other_members(turn)) {
    const Receiver& progress = receiver(node);
    if (waiting_.empty() && !progress.is_confirmed && !progress.is_stalled &&
        !turn.peers.is_suspected(node))
      probe(node, turn);
  }
  waiting_.push_back(
      {client, std::move(command), turn.env.clock.monotonic_us() + kBroadcastTimeoutUs, shard});
  send_waiting(turn);
}

bool Broadcaster::must_wait(NodeNumber node, const Turn& turn) {
  Receiver& progress = receiver(node);
  // A member that has timed out, or is suspected to have failed, must not delay every publisher.
  if (progress.is_stalled || turn.peers.is_suspected(node)) return false;
  // An unconfirmed member may be starting, or may still accept only this node's previous process.
  // It would discard the publication, so it is awaited even while it is unreachable.
  const bool is_ready = progress.is_confirmed && !progress.is_busy;
  // A confirmed member that is unreachable has lost its connection, so waiting would not help.
  if (progress.is_confirmed && !is_reachable(node, turn)) return false;
  if (is_ready && has_room(node, turn)) return false;
  // A slow link to another site must not delay the publisher. That member later detects the loss.
  // Any other wait lasts until the publication's deadline has passed and the member is silent.
  const bool is_slow_link = is_ready && turn.configuration.site_of(node) != turn.site.id;
  progress.is_stalled =
      is_slow_link || turn.env.clock.monotonic_us() >=
                          std::max(waiting_.front().deadline_us, progress.responsive_until_us);
  return !progress.is_stalled;
}

void Broadcaster::send_waiting(Turn& turn) {
  while (!waiting_.empty()) {
    for (const NodeNumber node : other_members(turn)) {
      if (!end_ && must_wait(node, turn)) return;
    }
    Request request = std::move(waiting_.front());
    waiting_.pop_front();
    publish(std::move(request), turn);
  }
}

void Broadcaster::publish(Request&& request, Turn& turn) {
  if (end_) return finish_publication(request, /*has_ended=*/true, turn);
  const uint64_t end = offset_ + stream_bytes(request.command);
  const uint64_t ack_interval = kBroadcastWindowBytes / 4;
  Broadcast message = stream_position(turn);
  message.wants_ack = end / ack_interval != offset_ / ack_interval;
  message.command = std::move(request.command);
  // A member without room, which must_wait() has not waited for, misses it and later sees the gap.
  for (const NodeNumber node : other_members(turn)) {
    if (has_room(node, turn)) send_broadcast(node, message, turn);
  }
  offset_ = end;
  last_publication_us_ = turn.env.clock.monotonic_us();
  finish_publication(request, /*has_ended=*/false, turn);
}

void Broadcaster::finish_publication(const Request& request, bool has_ended, Turn& turn) {
  turn.outbox.push_back({{ActorKind::kCoordinator, request.shard, {}},
                         BroadcastReply{.has_ended = has_ended, .client = request.client}});
}

// Ends the stream while the node is exiting or has left its cluster. The exit may proceed once each
// reachable member has acknowledged the end or timed out. A node that rejoins resumes its stream.
void Broadcaster::advance_end(bool sends_probes, Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const bool has_left =
      turn.configuration.member(turn.node) && !turn.configuration.is_member(turn.node);
  if (!is_exiting_ && !has_left) return end_.reset();
  if (!end_) end_ = End{now_us + kBroadcastTimeoutUs};
  bool is_waiting = false;
  for (const NodeNumber node : other_members(turn)) {
    if (end_->informed.contains(node) ||
        now_us >= std::max(end_->deadline_us, receiver(node).responsive_until_us))
      continue;
    if (sends_probes) probe(node, turn);
    is_waiting |= is_reachable(node, turn);
  }
  if (exit_client_ && !is_waiting)
    finish_broadcast(*std::exchange(exit_client_, std::nullopt), {}, turn);
}

// ---- queries

void Broadcaster::start_queries(Turn& turn) {
  const auto is_large = [](const auto& row) { return !row.second.request.is_site_query; };
  while (!waiting_queries_.empty() &&
         size_t(std::ranges::count_if(queries_, is_large)) < kMaxQueriesInFlight) {
    Request request = std::move(waiting_queries_.front());
    waiting_queries_.pop_front();
    start_query(std::move(request), turn);
  }
}

void Broadcaster::start_query(Request&& request, Turn& turn) {
  request.deadline_us = turn.env.clock.monotonic_us() +
                        (request.is_site_query ? kSiteQueryTimeoutUs + turn.peers.site_round_trip_us
                                               : kBroadcastTimeoutUs);
  if (++next_query_ == 0) ++next_query_;
  queries_.emplace(next_query_, Query{std::move(request)});
  advance_query(next_query_, turn);
}

void Broadcaster::advance_query(uint64_t id, Turn& turn) {
  Query& query = queries_.at(id);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const bool is_due = now_us >= query.retry_us;
  if (is_due) query.retry_us = now_us + kQueryRetryUs;
  bool is_waiting = false;
  for (const NodeNumber node : other_members(turn)) {
    if (query.responses.contains(node) ||
        (query.request.is_site_query && turn.configuration.site_of(node) != turn.site.id))
      continue;
    is_waiting |= turn.peers.is_available(node);
    if (is_due)
      send_broadcast(node, {.shard = shard_, .query = id, .command = query.request.command}, turn);
  }
  if (is_waiting && now_us < query.request.deadline_us) return;
  std::vector<std::string> responses;
  responses.reserve(query.responses.size());
  for (auto& [node, response] : query.responses) responses.push_back(std::move(response));
  const ClientId client = query.request.client;
  queries_.erase(id);
  finish_broadcast(client, std::move(responses), turn);
}

void Broadcaster::receive(BroadcastReply&& reply, Turn& turn) {
  // From shard 0 of this node: a client's publication was rejected (`has_ended`) or sent.
  if (reply.client && reply.has_ended) {
    ClientReply error = ClientReply::from_error(
        {ErrorCode::kNotReady, Outcome::kRejected,
         "the node is shutting down or has left its cluster", "retry on another node"});
    error.operation = Operation::kRedisBroadcast;
    return turn.env.network.reply(*reply.client, std::move(error));
  }
  if (reply.client) return finish_broadcast(*reply.client, {}, turn);
  // A member's response to a query.
  if (const auto query = queries_.find(reply.query); query != queries_.end()) {
    query->second.responses.try_emplace(reply.from, std::move(reply.result));
    advance_query(reply.query, turn);
    return start_queries(turn);
  }
  // From the driver: this node has become busy, or is no longer busy. Notify the senders.
  if (reply.from == 0) {
    is_busy_ = reply.is_busy;
    for (const auto& [node, streams] : inbound_) acknowledge(node, streams.back(), turn);
    return;
  }
  // A member's acknowledgement. Ignore responses to finished queries, and to other streams.
  if (reply.query != 0 || reply.stream != stream_ || reply.offset > offset_) return;
  Receiver& progress = receiver(reply.from);
  progress.acknowledged = std::max(progress.acknowledged, reply.offset);
  progress.released = std::max(progress.released, reply.offset);
  progress.responsive_until_us = turn.env.clock.monotonic_us() + kBroadcastTimeoutUs;
  progress.is_stalled = false;
  progress.is_confirmed = true;
  progress.is_busy = reply.is_busy;
  if (end_ && reply.has_ended) {
    end_->informed.insert(reply.from);
    advance_end(/*sends_probes=*/false, turn);
  }
  send_waiting(turn);
}

// ---- receiving

void Broadcaster::check_processes(Turn& turn) {
  if (!turn.endpoints) return;
  for (const auto& [node, endpoint] : *turn.endpoints) {
    Process& process = processes_[node];
    if (process.start_id == endpoint.start_id) continue;
    // The predecessor may have run, and published, entirely behind a partition. A node that is
    // starting has no subscribers yet.
    if (endpoint.predecessor_id != 0 && !has_stream_ended(node, endpoint.predecessor_id) &&
        (process.start_id != 0 || turn.service == ServiceLevel::kNormal))
      report_failed_process(node, turn);
    process = {endpoint.start_id};
    if (const auto found = receivers_.find(node); found != receivers_.end())
      found->second = {.released = offset_};
  }
}

// Reports a loss after kMaxAbsentTicks, because a failed process may never be replaced. A removal
// restarts the count, because the member may have kept publishing while it was unreachable.
void Broadcaster::check_absences(Turn& turn) {
  for (const NodeNumber node : other_members(turn)) processes_[node].was_member = true;
  for (auto& [node, process] : processes_) {
    if (!turn.configuration.is_member(node) && std::exchange(process.was_member, false) &&
        node != turn.node) {
      process.was_available = true;
      process.absent_ticks = 0;
    }
    if (turn.configuration.is_member(node) && turn.peers.is_available(node)) {
      // A starting node discards publications and may not suspect any member yet, so only normal
      // service counts. Otherwise it would report a loss for a member that was down all along.
      process.was_available |= turn.service == ServiceLevel::kNormal;
      process.absent_ticks = 0;
    } else if (process.was_available && !has_stream_ended(node, process.start_id) &&
               process.absent_ticks < kMaxAbsentTicks &&
               ++process.absent_ticks == kMaxAbsentTicks) {
      report_failed_process(node, turn);
    }
  }
}

Broadcaster::InboundStream& Broadcaster::inbound_stream(const Broadcast& message) {
  std::vector<InboundStream>& streams = inbound_[message.from];
  for (InboundStream& stream : streams) {
    if (stream.id == message.stream) return stream;
  }
  if (streams.size() == kRememberedStreams) streams.erase(streams.begin());
  return streams.emplace_back(InboundStream{message.stream});
}

// A stream can end before the handshake has identified its process.
bool Broadcaster::has_stream_ended(NodeNumber node, uint64_t start_id) const {
  const auto streams = inbound_.find(node);
  if (streams == inbound_.end()) return false;
  if (start_id == 0) return streams->second.back().has_ended;
  return std::ranges::any_of(streams->second, [&](const InboundStream& stream) {
    return stream.id == start_id && stream.has_ended;
  });
}

void Broadcaster::receive(Broadcast&& message, Turn& turn) {
  // From the driver: the node is about to exit.
  if (message.client && message.is_last) {
    is_exiting_ = true;
    exit_client_ = message.client;
    return advance_end(/*sends_probes=*/true, turn);
  }
  // From another shard of this node: a client's publication.
  if (message.client)
    return enqueue(*message.client, message.shard, std::move(message.command), turn);
  // A member's query, to which the driver responds.
  if (message.query != 0) return turn.env.network.deliver_broadcast(message);
  // This node's own messages, which occur after a rejoin (see tick()), arrive with `from` 0. So
  // would their acknowledgement, which would be taken for the driver's report and be acknowledged
  // again.
  if (message.from == 0 || message.from == turn.node) return;
  // A member's publication or probe. One with an offset that was already passed is not delivered.
  processes_[message.from].was_available = true;
  InboundStream& stream = inbound_stream(message);
  if (message.offset >= stream.next_offset) {
    message.follows_loss = message.offset > stream.next_offset;
    stream.next_offset = message.offset + stream_bytes(message.command);
    if (message.follows_loss || !message.command.empty())
      turn.env.network.deliver_broadcast(message);
  }
  stream.has_ended |= message.is_last;
  if (message.wants_ack) acknowledge(message.from, stream, turn);
}

void Broadcaster::acknowledge(NodeNumber node, const InboundStream& stream, Turn& turn) const {
  turn.outbox.push_back({{ActorKind::kCoordinator, 0, {}},
                         BroadcastReply{.stream = stream.id,
                                        .offset = stream.next_offset,
                                        .is_busy = is_busy_,
                                        .has_ended = stream.has_ended},
                         node});
}

}  // namespace vordb::coordinator
