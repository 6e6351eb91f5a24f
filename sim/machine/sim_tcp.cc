#include "sim/machine/sim_tcp.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/host_port.h"
#include "core/node/peer/peer_frames.h"

namespace vordb::sim {
namespace {

constexpr size_t kWindowBytes = 256 << 10;
constexpr size_t kWanWindowBytes = 4 << 20;
constexpr size_t kFragmentedWindowBytes = 2 << 10;
constexpr uint32_t kFragmentedPerMillion = 100'000;
constexpr uint32_t kSilencedPerMillion = 50'000;
constexpr uint64_t kMinClientDelayUs = 25;  // a node has adopted a connection within this time
constexpr uint64_t kMaxExtraClientDelayUs = 80;
constexpr uint64_t kResetDelayUs = 100;
// Random streams are stored densely, and the simulator's own clients have very high numbers.
constexpr uint32_t kLastConnectionStream = 255;

}  // namespace

struct SimTcp::End {
  uint64_t id = 0;
  uint32_t machine = 0;
  SimLoop* loop = nullptr;  // null for a client, and for an end that is not open
  bool is_closed = false;
  bool is_reset = false;
  int64_t balance = 0;  // bytes read minus bytes written

  std::string input;     // received, but not read
  bool has_end = false;  // follows `input`
  std::span<char> read_buffer;
  ByteStream::Handler on_read;

  size_t outstanding_bytes = 0;  // sent, but not read by the peer
  size_t unsent_limit = 0;       // see ByteStream::limit_unsent_bytes()
  uint64_t transmitted_us = 0;   // when the last byte has left for another site
  uint64_t last_arrival_us = 0;
  bool has_sent_end = false;
  bool is_broken = false;  // a segment was dropped
  bool is_retransmitting = false;
  bool awaits_window = false;
  std::vector<std::string_view> write_parts;
  ByteStream::Handler on_write;
  ByteStream::Handler on_connect;
};

struct SimTcp::Connection {
  std::array<End, 2> ends;
  size_t window = kWindowBytes;
  bool is_fragmented = false;
  bool is_accepted = false;
  Port port;
  std::string address;  // that a node connects to

  // The remaining fields are for a connection whose end 0 is a client.
  std::optional<uint32_t> client;
  bool has_lane = false;
  ClientObserver observer;
  bool is_observed = true;  // the ClientSocket exists
  std::string output;
  bool is_reading = true;
  bool is_closing = false;
  bool has_reported_end = false;
};

SimTcp::End& SimTcp::Ref::end() const { return connection->ends[size_t(side)]; }

class SimTcp::NodeStream final : public ByteStream {
 public:
  NodeStream(SimTcp& tcp, uint32_t machine, SimLoop& loop, Ref ref = {})
      : tcp_(tcp), machine_(machine), loop_(loop), ref_(std::move(ref)) {}
  ~NodeStream() override {
    close();
    if (!observer_) return;
    tcp_.machines_[machine_].node->identify(loop_, connection_id_, nullptr);
    observer_->on_release();
  }

  void connect(const std::string& host, uint16_t port, Handler handler) override {
    const std::string address = format_address(host, port);
    const auto target = std::ranges::find_if(
        tcp_.machines_, [&](const Machine& machine) { return machine.node->address() == address; });
    if (target == tcp_.machines_.end() ||
        tcp_.now_us_ < tcp_.machines_[machine_].refused_until_us) {
      error_ = "No route to host";
      return loop_.post(
          [handler = std::move(handler)]() mutable { handler(StreamResult::kFailed, 0); });
    }
    error_ = "Connection refused or reset";
    ref_ = tcp_.open(machine_, uint32_t(target - tcp_.machines_.begin()), std::nullopt);
    ref_.connection->address = address;
    tcp_.bind(ref_, loop_);
    ref_.end().on_connect = std::move(handler);
    tcp_.start_connect(ref_);
  }
  void read(std::span<char> buffer, Handler handler) override {
    if (!is_usable(handler)) return;
    VORDB_ASSERT(!ref_.end().on_read && !buffer.empty(),
                 "a stream allows one read, of at least one byte");
    ref_.end().read_buffer = buffer;
    ref_.end().on_read = std::move(handler);
    tcp_.advance_read(ref_, /*is_arrival=*/false);
  }
  void write(std::span<const std::string_view> parts, Handler handler) override {
    if (!is_usable(handler)) return;
    VORDB_ASSERT(!ref_.end().on_write && !ref_.end().has_sent_end,
                 "a stream allows one write, before its shutdown");
    ref_.end().write_parts.assign(parts.begin(), parts.end());
    ref_.end().on_write = std::move(handler);
    tcp_.advance_write(ref_);
  }
  void try_write(std::string_view bytes) override {
    if (is_open()) tcp_.send(ref_, Segment::Kind::kData, std::string(bytes));
  }
  void limit_unsent_bytes(int bytes) override {
    if (is_open()) ref_.end().unsent_limit = size_t(bytes);
  }
  void shutdown_send() override {
    if (is_open() && !std::exchange(ref_.end().has_sent_end, true))
      tcp_.send(ref_, Segment::Kind::kEnd);
  }
  void cancel() override {
    if (is_open()) tcp_.cancel(ref_);
  }
  void close() override {
    if (is_open()) tcp_.close(ref_);
    ref_ = {};
  }
  StreamPtr release() override {
    shutdown_send();
    return std::make_unique<NodeStream>(tcp_, machine_, loop_, std::exchange(ref_, {}));
  }
  bool is_reset() override { return is_open() && ref_.end().is_reset; }
  std::string error_text() const override {
    return is_open() && ref_.end().has_end && !ref_.end().is_reset ? "End of file" : error_;
  }
  std::string remote_address() const override {
    if (!is_open()) return "";
    const std::optional<uint32_t> client = ref_.connection->client;
    return client ? absl::StrCat("c", *client) : absl::StrCat("n", ref_.peer().end().machine);
  }
  std::string remote_endpoint() const override {
    return is_open() ? absl::StrCat(remote_address(), ":", ref_.end().id % 65'536) : "";
  }
  void set_connection_id(uint64_t id) override {
    if (!is_open()) return;
    const std::shared_ptr<Connection> state = ref_.connection;
    const auto forward = [state](auto callback) {
      return [state, callback](const auto&... arguments) {
        if (state->is_observed && state->observer.*callback)
          (state->observer.*callback)(arguments...);
      };
    };
    observer_ = std::make_shared<ClientObserver>(
        ClientObserver{.on_submit = forward(&ClientObserver::on_submit),
                       .on_reply = forward(&ClientObserver::on_reply),
                       .on_release = forward(&ClientObserver::on_release),
                       .name = absl::StrCat("client ", state->client.value_or(0))});
    tcp_.machines_[machine_].node->identify(loop_, connection_id_ = id, observer_);
  }

 private:
  bool is_open() const { return ref_.connection && !ref_.end().is_closed; }
  // If the stream is closed, fails the operation of `handler`.
  bool is_usable(Handler& handler) {
    if (is_open()) return true;
    loop_.post([handler = std::move(handler)]() mutable { handler(StreamResult::kFailed, 0); });
    return false;
  }

  SimTcp& tcp_;
  const uint32_t machine_;
  SimLoop& loop_;
  Ref ref_;
  const char* error_ = "Connection reset by peer";
  uint64_t connection_id_ = 0;
  std::shared_ptr<const ClientObserver> observer_;
};

class SimTcp::Client final : public ClientSocket {
 public:
  Client(SimTcp& tcp, Ref ref) : tcp_(tcp), ref_(std::move(ref)) {}
  ~Client() override {
    ref_.connection->is_observed = false;
    close();
  }

  void send(std::string_view bytes) override {
    ref_.connection->output += bytes;
    tcp_.advance_write(ref_);
  }
  size_t unsent_bytes() const override { return ref_.connection->output.size(); }
  std::optional<int64_t> node_balance() const override {
    const End& node = ref_.peer().end();
    return node.is_closed || node.has_sent_end ? std::nullopt : std::optional(node.balance);
  }
  void set_reading(bool is_reading) override {
    ref_.connection->is_reading = is_reading;
    if (is_reading) tcp_.schedule({Segment::Kind::kWritable, ref_}, tcp_.now_us_);
  }
  void close() override {
    ref_.connection->is_closing = true;
    // Unread responses must not keep the node from reading the rest.
    if (!ref_.connection->output.empty()) set_reading(true);
    tcp_.advance_write(ref_);
  }

 private:
  SimTcp& tcp_;
  const Ref ref_;
};

SimTcp::SimTcp(LinkMatrix& links, Chooser& chooser, EventQueue& queue, Trace& trace,
               const uint64_t& now_us, uint64_t retransmit_us)
    : links_(links),
      chooser_(chooser),
      queue_(queue),
      trace_(trace),
      now_us_(now_us),
      retransmit_us_(retransmit_us) {}

SimTcp::~SimTcp() = default;

// ---- Opening and closing

StreamPtr SimTcp::new_stream(uint32_t machine, SimLoop& loop) {
  return std::make_unique<NodeStream>(*this, machine, loop);
}

ChoiceStream SimTcp::choices_of(const Ref& ref) const {
  const std::optional<uint32_t> client = ref.connection->client;
  return client ? chooser_.stream(StreamKind::kConnection, std::min(*client, kLastConnectionStream))
                : chooser_.stream(
                      StreamKind::kLink,
                      ref.peer().end().machine * links_.machine_count() + ref.end().machine);
}

SimTcp::Ref SimTcp::open(uint32_t from, uint32_t to, std::optional<uint32_t> client) {
  Ref ref{std::make_shared<Connection>()};
  Connection& connection = *ref.connection;
  connection.ends[0].id = ++last_id_;
  connection.ends[1].id = ++last_id_;
  connection.ends[0].machine = from;
  connection.ends[1].machine = to;
  connection.client = client;
  connection.is_fragmented =
      choices_of(ref).chance(Decision::kIsStreamFragmented, kFragmentedPerMillion);
  connection.window = links_.site_of(from) != links_.site_of(to)
                          ? kWanWindowBytes + links_.proxy_bytes(from, to)
                      : connection.is_fragmented ? kFragmentedWindowBytes
                                                 : kWindowBytes;
  return ref;
}

void SimTcp::bind(const Ref& ref, SimLoop& loop) {
  ref.end().loop = &loop;
  open_ends_[ref.end().id] = ref;
}

std::unique_ptr<ClientSocket> SimTcp::connect(uint32_t client, uint32_t machine, Protocol protocol,
                                              ClientObserver observer, bool has_lane) {
  TcpMachine& node = *machines_[machine].node;
  SimLoop* const loop = node.accepting_loop(protocol, client);
  if (loop == nullptr) return nullptr;
  const Ref ref = open(machine, machine, client);
  ref.connection->observer = std::move(observer);
  ref.connection->has_lane = has_lane;
  ref.connection->port = protocol;
  bind(ref.peer(), *loop);
  node.adopt(*loop, protocol, std::make_unique<NodeStream>(*this, machine, *loop, ref.peer()));
  return std::make_unique<Client>(*this, ref);
}

size_t SimTcp::accepted_count(uint32_t machine, Port port) const {
  return size_t(std::ranges::count_if(open_ends_, [&](const auto& row) {
    const Ref& ref = row.second;
    return ref.side == 1 && ref.end().machine == machine && ref.connection->port == port;
  }));
}

void SimTcp::start_connect(const Ref& ref) {
  ref.end().is_broken = false;
  send(ref, Segment::Kind::kConnect);
}

void SimTcp::accept(const Ref& ref) {
  const uint32_t machine = ref.end().machine;
  if (machines_[machine].is_powered_off) return schedule_retransmission(ref.peer(), retransmit_us_);
  TcpMachine& node = *machines_[machine].node;
  SimLoop* const loop =
      node.address() == ref.connection->address ? node.accepting_loop(std::nullopt, 0) : nullptr;
  ref.connection->is_accepted = true;
  if (loop == nullptr) return send(ref, Segment::Kind::kReset);
  bind(ref, *loop);
  send(ref, Segment::Kind::kAccept);
  node.adopt(*loop, std::nullopt, std::make_unique<NodeStream>(*this, machine, *loop, ref));
}

void SimTcp::cancel(const Ref& ref) {
  End& end = ref.end();
  for (ByteStream::Handler* handler : {&end.on_connect, &end.on_read, &end.on_write}) {
    if (!*handler) continue;
    end.loop->post([handler = std::exchange(*handler, nullptr)]() mutable {
      handler(StreamResult::kCancelled, 0);
    });
  }
}

void SimTcp::close(const Ref& ref) {
  End& end = ref.end();
  if (end.is_closed) return;
  const bool is_silent = end.is_reset || (end.loop && machines_[end.machine].is_powered_off);
  if (!is_silent && !end.input.empty()) send(ref, Segment::Kind::kReset);
  if (!is_silent && end.input.empty() && !end.has_sent_end) send(ref, Segment::Kind::kEnd);
  if (end.loop) cancel(ref);
  end.is_closed = true;
  end.loop = nullptr;
  open_ends_.erase(end.id);
}

void SimTcp::on_process_end(uint32_t machine, bool is_power_loss) {
  machines_[machine].is_powered_off = is_power_loss;
  machines_[machine].refused_until_us = 0;
  for (const auto& [id, ref] : std::map(open_ends_)) {
    if (ref.end().machine == machine) close(ref);
  }
}

void SimTcp::reset_peer_connections(uint32_t machine, uint64_t until_us) {
  machines_[machine].refused_until_us = until_us;
  ++links_.stats().resets;
  for (const auto& [id, ref] : open_ends_) {
    if (!ref.connection->client &&
        (ref.end().machine == machine || ref.peer().end().machine == machine))
      schedule({Segment::Kind::kReset, ref}, now_us_);
  }
}

// ---- Sending

void SimTcp::schedule(Segment segment, uint64_t time_us) {
  const Connection& connection = *segment.to.connection;
  Event event;
  event.kind = EventKind::kSegment;
  event.actor = segment.to.end().machine;
  if (connection.client && segment.kind == Segment::Kind::kData) {
    if (segment.to.side == 1) event.kind = EventKind::kRequest;
    if (segment.to.side == 0 && connection.has_lane) {
      event.kind = EventKind::kReply;
      event.actor = *connection.client;
    }
  }
  event.is_segment = true;
  event.time_us = time_us;
  event.digest = digest_of(segment.bytes) + uint64_t(segment.kind);
  event.payload = segments_.put(std::move(segment));
  queue_.push(event);
}

void SimTcp::send(const Ref& from, Segment::Kind kind, std::string bytes) {
  End& end = from.end();
  end.outstanding_bytes += bytes.size();
  end.balance -= int64_t(bytes.size());
  uint64_t arrival_us = now_us_ + kMinClientDelayUs;
  if (from.connection->client) {
    arrival_us += choices_of(from).below(
        from.side == 0 ? Decision::kRequestDelay : Decision::kReplyDelay, kMaxExtraClientDelayUs);
  } else {
    const uint32_t to = from.peer().end().machine;
    const LinkMatrix::Transit transit =
        end.is_broken ? LinkMatrix::Transit{DeliveryResult::kLinkCut}
                      : links_.send(end.machine, to, bytes.size(), &end.transmitted_us);
    if (transit.result != DeliveryResult::kArrived) {
      if (!std::exchange(end.is_broken, true) && from.connection->is_accepted &&
          transit.result == DeliveryResult::kLinkCut &&
          choices_of(from).chance(Decision::kSilenceConnection, kSilencedPerMillion)) {
        end.is_retransmitting = true;  // forever
        last_silenced_us_ = now_us_;
      }
      report_loss(from, bytes, transit.result);
      return schedule_retransmission(
          from, transit.result == DeliveryResult::kResetOnSend ? kResetDelayUs : retransmit_us_);
    }
    arrival_us = transit.arrival_us;
    if (observer_ && !bytes.empty()) observer_(end.machine, to, bytes.size(), arrival_us - now_us_);
  }
  end.last_arrival_us = std::max(end.last_arrival_us, arrival_us);
  schedule({kind, from.peer(), std::move(bytes)}, end.last_arrival_us);
}

// Traces the messages in lost data, unless that begins within a batch.
void SimTcp::report_loss(const Ref& from, std::string_view bytes, DeliveryResult result) {
  if (!trace_.has_observers() || from.side != 0 || from.connection->client) return;
  PeerBatch batch;
  size_t size = 0;
  const char* error = "";
  for (; read_batch(bytes, SIZE_MAX, &batch, &size, &error) == BatchParseResult::kBatch;
       bytes.remove_prefix(size)) {
    // The handshake is addressed to no member.
    for (std::string_view message; batch.to != 0 && next_message(&batch.payload, &message);)
      trace_.report_delivery(now_us_,
                             {from.end().machine, from.peer().end().machine, result, message});
  }
}

void SimTcp::schedule_retransmission(const Ref& ref, uint64_t delay_us) {
  if (!ref.end().is_closed && !std::exchange(ref.end().is_retransmitting, true))
    schedule({Segment::Kind::kRetransmit, ref}, now_us_ + delay_us);
}

void SimTcp::retransmit(const Ref& ref) {
  End& end = ref.end();
  end.is_retransmitting = false;
  if (end.on_connect && !ref.connection->is_accepted) return start_connect(ref);
  const uint32_t peer = ref.peer().end().machine;
  const bool is_reachable =
      links_.is_connected(end.machine, peer) && links_.is_connected(peer, end.machine);
  if (machines_[peer].is_powered_off || (!ref.connection->client && !is_reachable))
    return schedule_retransmission(ref, retransmit_us_);
  end.is_reset = true;
}

size_t SimTcp::writable_bytes(const Ref& ref) {
  End& end = ref.end();
  const size_t window = ref.connection->window;
  const uint32_t to = ref.peer().end().machine;
  if (end.unsent_limit != 0 && !ref.connection->client &&
      links_.proxy_bytes(end.machine, to) == 0) {
    const uint64_t limit_us = links_.transmission_us(end.machine, to, end.unsent_limit);
    if (end.transmitted_us > now_us_ + limit_us) {
      schedule({Segment::Kind::kWritable, ref}, end.transmitted_us - limit_us);
      return 0;
    }
  }
  end.awaits_window = end.outstanding_bytes >= window;
  return end.awaits_window ? 0 : window - end.outstanding_bytes;
}

void SimTcp::advance_write(const Ref& ref) {
  End& end = ref.end();
  Connection& connection = *ref.connection;
  if (end.is_closed) return;
  if (end.loop == nullptr) {
    std::string& output = connection.output;
    if (end.is_reset) output.clear();
    while (const size_t bytes = output.empty() ? 0 : std::min(output.size(), writable_bytes(ref))) {
      send(ref, Segment::Kind::kData, output.substr(0, bytes));
      output.erase(0, bytes);
    }
    if (output.empty() && connection.is_closing) close(ref);
    return;
  }
  if (!end.on_write) return;
  std::string bytes;
  if (!end.is_reset) {
    const size_t limit = writable_bytes(ref);
    if (limit == 0) return;
    for (const std::string_view part : end.write_parts)
      bytes += part.substr(0, limit - bytes.size());
  }
  const size_t size = bytes.size();
  if (size != 0) send(ref, Segment::Kind::kData, std::move(bytes));
  end.loop->complete([handler = std::exchange(end.on_write, nullptr), size]() mutable {
    handler(size == 0 ? StreamResult::kFailed : StreamResult::kOk, size);
  });
}

// ---- Receiving

void SimTcp::consume(const Ref& ref, size_t bytes) {
  ref.end().input.erase(0, bytes);
  ref.end().balance += int64_t(bytes);
  End& writer = ref.peer().end();
  writer.outstanding_bytes -= bytes;
  if (std::exchange(writer.awaits_window, false))
    schedule({Segment::Kind::kWritable, ref.peer()}, now_us_ + 1);
}

// As on Linux, data that has arrived before a reset can still be read.
void SimTcp::advance_read(const Ref& ref, bool is_arrival) {
  End& end = ref.end();
  if (!end.on_read || (end.input.empty() && !end.has_end && !end.is_reset)) return;
  size_t size = std::min(end.input.size(), end.read_buffer.size());
  if (ref.connection->is_fragmented && size > 1 && is_arrival)
    size -= choices_of(ref).below(Decision::kUnreadBytes, size);
  const StreamResult result = size != 0      ? StreamResult::kOk
                              : end.is_reset ? StreamResult::kFailed
                                             : StreamResult::kEnd;
  end.input.copy(end.read_buffer.data(), size);
  consume(ref, size);
  auto task = [handler = std::exchange(end.on_read, nullptr), result, size]() mutable {
    handler(result, size);
  };
  // A reader with a backlog takes turns with the loop's other tasks.
  is_arrival ? end.loop->complete(std::move(task)) : end.loop->post(std::move(task));
}

void SimTcp::advance_client(const Ref& ref) {
  End& end = ref.end();
  Connection& connection = *ref.connection;
  const auto is_listening = [&] { return connection.is_reading && !connection.is_closing; };
  if (connection.is_reading && !end.input.empty()) {
    const std::string bytes = end.input;
    consume(ref, bytes.size());
    if (is_listening() && connection.observer.on_data) connection.observer.on_data(bytes);
  }
  if (is_listening() && (end.has_end || end.is_reset) && connection.observer.on_end &&
      !std::exchange(connection.has_reported_end, true))
    connection.observer.on_end(end.is_reset);
}

void SimTcp::advance(const Ref& ref) {
  End& end = ref.end();
  if (end.on_connect && end.is_reset) {
    end.loop->complete([handler = std::exchange(end.on_connect, nullptr)]() mutable {
      handler(StreamResult::kFailed, 0);
    });
  }
  advance_write(ref);
  end.loop ? advance_read(ref, /*is_arrival=*/true) : advance_client(ref);
}

void SimTcp::receive(Segment& segment, const Event& event) {
  const Ref& ref = segment.to;
  End& end = ref.end();
  switch (segment.kind) {
    case Segment::Kind::kAccept:
      if (!end.on_connect) return;
      return end.loop->complete([handler = std::exchange(end.on_connect, nullptr)]() mutable {
        handler(StreamResult::kOk, 0);
      });
    case Segment::Kind::kData:
      if (!ref.connection->client) {
        if (ref.side == 1)
          machines_[end.machine].sender_events[ref.peer().end().machine] = event.cause;
        links_.stats().after_sender_exit += ref.peer().end().is_closed;
      }
      end.input.empty() ? end.input = std::move(segment.bytes) : end.input += segment.bytes;
      return;
    case Segment::Kind::kEnd:
      end.has_end = true;
      return;
    case Segment::Kind::kReset:
      end.is_reset = true;
      return;
    case Segment::Kind::kRetransmit:
      return retransmit(ref);
    default:
      return;
  }
}

void SimTcp::handle(const Event& event) {
  Segment segment = segments_.take(event.payload);
  const Ref& ref = segment.to;
  End& end = ref.end();
  if (segment.kind == Segment::Kind::kConnect) return accept(ref);
  const bool is_unopened = end.loop == nullptr && !ref.connection->client;
  if (end.is_closed || end.is_reset || is_unopened) {
    if (end.is_reset && !end.is_closed && !end.loop) advance(ref);  // a client may resume reading
    if (segment.kind != Segment::Kind::kData) return;
    links_.stats().reset_drops += !ref.connection->client;
    report_loss(ref.peer(), segment.bytes,
                end.is_reset ? DeliveryResult::kResetInFlight : DeliveryResult::kReceiverDown);
    if (ref.connection->client && !machines_[end.machine].is_powered_off)
      return send(ref, Segment::Kind::kReset);
    return schedule_retransmission(ref.peer(), kResetDelayUs);
  }
  receive(segment, event);
  advance(ref);
  if (end.loop && end.loop->has_completions())
    machines_[end.machine].node->resume(*end.loop, event);
}

std::string SimTcp::describe(const Event& event) const {
  constexpr const char* kNames[] = {"connect", "accept", "bytes",         "end",
                                    "reset",   "window", "retransmission"};
  const Segment& segment = segments_.peek(event.payload);
  const std::optional<uint32_t> client = segment.to.connection->client;
  return absl::StrCat(segment.bytes.empty() ? "" : absl::StrCat(segment.bytes.size(), " "),
                      kNames[int(segment.kind)],
                      client && segment.to.side == 1
                          ? absl::StrCat(" from client ", *client)
                          : absl::StrCat(" from n", segment.to.peer().end().machine));
}

uint64_t SimTcp::last_sender_event(uint32_t from, uint32_t to) const {
  const auto found = machines_[to].sender_events.find(from);
  return found == machines_[to].sender_events.end() ? 0 : found->second;
}

}  // namespace vordb::sim
