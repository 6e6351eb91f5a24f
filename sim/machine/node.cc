#include "sim/machine/node.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/field_codec.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/key_state.h"
#include "core/env/knobs.h"
#include "core/storage/causal_token.h"
#include "core/wire/message_names.h"
#include "core/wire/peer_codec.h"
#include "core/wire/peer_wire.h"
#include "proto/peer.pb.h"
#include "sim/machine/message_table.h"
#include "sim/machine/sim_disk.h"
#include "sim/machine/sim_random.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kMaxCompletionUs = 20;
constexpr uint64_t kLinkReportUs = 100;
constexpr uint64_t kOverloadDelayUs = 50'000;
constexpr uint64_t kMaxTurnUs = 40;
constexpr uint64_t kMaxTickJitterUs = 5'000;

SimDiskOptions disk_options(const NodeOptions& options, uint32_t machine) {
  SimDiskOptions disk;
  disk.column_families = options.column_families;
  disk.is_buffered = options.durability_buffered;
  disk.machine = machine;
  return disk;
}

std::optional<CrashPoint> crash_point_of(const pb::PeerMessage& message) {
  using Body = pb::PeerMessage::BodyCase;
  switch (message.body_case()) {
    case Body::kGossip:
      return CrashPoint::kGossipSent;
    case Body::kSnapshotPart:
      return CrashPoint::kSnapshotPartSent;
    case Body::kPushRequest:
      return CrashPoint::kPushRequestSent;
    case Body::kClusterMessage:
      break;
    default:
      return std::nullopt;
  }
  switch (message.cluster_message().body_case()) {
    case pb::ClusterMessage::kPromise:
      return CrashPoint::kPaxosPromiseSent;
    case pb::ClusterMessage::kAccepted:
      return CrashPoint::kPaxosAcceptedSent;
    case pb::ClusterMessage::kConfigUpdate:
      return message.cluster_message().config_update().has_configuration()
                 ? std::optional(CrashPoint::kPaxosChosenSent)
                 : std::nullopt;
    case pb::ClusterMessage::kMoves:
      return CrashPoint::kMoveReportSent;
    case pb::ClusterMessage::kForceRequest:
    case pb::ClusterMessage::kForceReport:
      return CrashPoint::kForceStepSent;
    default:
      return std::nullopt;
  }
}

}  // namespace

std::string name_of(const ActorId& actor) {
  switch (actor.kind) {
    case ActorKind::kMembership:
      return "membership";
    case ActorKind::kCoordinator:
      return "coordinator " + std::to_string(actor.shard);
    case ActorKind::kVnode:
      return "vnode " + std::to_string(actor.placement.n) + "/" +
             std::to_string(actor.placement.partition);
  }
  return "";
}

std::string text_of(const Envelope& envelope) {
  return std::string(kEventNames[kLoopEventCount + envelope.message.index()]) + " for " +
         name_of(envelope.to);
}

std::string text_of(const DiskEvent& event) {
  const bool read = event.kind == DiskEvent::Kind::kRead;
  return std::string(read ? "read" : "durable batch") + " of " + name_of(event.actor);
}

std::string address_of(uint32_t index) { return "n" + std::to_string(index) + ":7001"; }

SimNode::SimNode(uint32_t number, NodeOptions options, NodeHost& host)
    : number_(number),
      name_("n" + std::to_string(number)),
      options_(std::move(options)),
      host_(host),
      time_(host.now_us()),
      knobs_(std::make_shared<const Knobs>()),
      disk_(disk_options(options_, number), host.chooser(), host.now_us()),
      last_completion_us_(options_.shards, 0),
      turn_end_scheduled_(options_.shards, false) {}

void SimNode::attach(NodeHost& host) {
  host_.bind(host);
  time_.attach(host.now_us());
  disk_.attach(host.chooser(), host.now_us());
  for (ShardInterfaces& interfaces : interfaces_) {
    interfaces.clock.attach(time_);
    interfaces.network.attach(*this);
    interfaces.disk.attach(disk_);
    interfaces.random.attach(host.chooser());
    interfaces.telemetry.attach(host.trace(), telemetry_stats_, host.now_us());
  }
}

SimNode::SimNode(const SimNode&) = default;
SimNode::~SimNode() = default;

Event SimNode::make_event(EventKind kind, uint16_t shard, uint64_t delay_us) const {
  Event event;
  event.time_us = host_->now_us() + delay_us;
  event.actor = number_;
  event.start_id = start_id_;
  event.shard = shard;
  event.kind = kind;
  return event;
}

void SimNode::boot() {
  VORDB_ASSERT(!is_up_, "boot() on a running node");
  ++start_id_;
  ++boot_count_;
  const auto fail_start = [&](const absl::Status& status) {
    host_->trace().note(host_->now_us(), EventSource::node(number_),
                        "failed to start: " + status.ToString());
    shards_.clear();
    epochs_.clear();
    interfaces_.clear();
    host_->on_process_exit(number_);
  };
  if (const absl::Status opened = disk_.open(); !opened.ok()) return fail_start(opened);
  knobs_ = host_->knobs_at_start(number_);
  for (uint16_t shard = 0; shard < options_.shards; ++shard) {
    interfaces_.push_back(
        {SimClock(time_, cpu_cost_.script_step_us),
         SimNetwork(*this, options_.shards, stream_index(shard)), SimDisk(disk_, shard),
         SimRandom(host_->chooser(), stream_index(shard)),
         SimTelemetry(host_->trace(), telemetry_stats_, host_->now_us(), number_)});
  }
  is_up_ = true;
  booted_at_us_ = host_->now_us();
  for (uint16_t shard = 0; shard < options_.shards; ++shard) {
    Env env = this->env(shard);
    shards_.emplace_back(shard, options_);
    epochs_.push_back(0);
    if (const absl::Status started = shards_.back().start(env); !started.ok()) {
      is_up_ = false;
      return fail_start(started);
    }
    report_configuration(shard);
    host_->on_crash_point(number_, CrashPoint::kStartup);
    schedule_tick(shard);
  }
  for (uint16_t shard = 0; shard < options_.shards; ++shard) end_turn(shard);
}

void SimNode::crash(SimDiskImage::CrashKind kind) {
  keys_purged_ = 0;
  is_up_ = false;
  ++start_id_;
  shards_.clear();
  epochs_.clear();
  interfaces_.clear();
  open_requests_.clear();
  last_request_us_.clear();
  std::fill(turn_end_scheduled_.begin(), turn_end_scheduled_.end(), false);
  std::fill(last_completion_us_.begin(), last_completion_us_.end(), 0);
  disk_scheduled_us_ = SimDiskImage::kNever;
  paused_until_us_ = busy_until_ns_ = 0;
  for (const Event& lost : std::exchange(run_queue_, {})) handle(lost);
  disk_.crash(kind);
}

bool SimNode::submit_request(uint32_t client, UserId user, std::string bytes) {
  if (!is_up_) return false;
  const uint64_t digest = digest_of(bytes) + user;
  schedule_request({client, user, std::move(bytes)}, digest);
  return true;
}

void SimNode::submit_redis_request(uint32_t client, uint32_t tag, ClientRequest request) {
  const uint64_t digest = digest_of(request.value);
  schedule_request({client, kAdminUser, {}, Box<ClientRequest>(std::move(request)), tag}, digest);
}

void SimNode::schedule_request(SentRequest request, uint64_t digest) {
  const uint32_t client = request.client;
  // A connection stays on the shard that accepted it.
  const uint16_t shard = uint16_t(client % options_.shards);
  // Streams are stored densely, and the simulator's own clients have very high numbers.
  constexpr uint32_t kLastStream = 255;
  const ChoiceStream choices =
      host_->chooser().stream(StreamKind::kConnection, std::min(client, kLastStream));
  const uint64_t delay_us = 5 + choices.below(Decision::kRequestDelay, 100);
  Event scheduled =
      make_event(EventKind::kRequest, shard, ordered_delay(last_request_us_[client], delay_us));
  scheduled.digest = digest;
  scheduled.payload = requests_.put(std::move(request));
  host_->schedule(scheduled);
}

void SimNode::report_configuration(uint16_t shard) {
  const std::shared_ptr<const Configuration> configuration = shards_[shard].configuration();
  const uint64_t before = std::exchange(epochs_[shard], configuration->epoch);
  if (before == configuration->epoch) return;
  host_->on_configuration_change(number_, before, *configuration);
  for (auto& [id, open] : open_requests_) {
    if (open.access && open.shard == shard) open.access->on_configuration(configuration);
  }
}

void SimNode::report_fallbacks() {
  for (const uint64_t key_hash : telemetry_stats_.new_fallbacks)
    host_->on_fallback(number_, key_hash);
  telemetry_stats_.new_fallbacks.clear();
}

void SimNode::report_link(LinkChanged link) {
  deliver_local({ActorId{ActorKind::kMembership, 0, {}}, std::move(link)},
                host_->now_us() + kLinkReportUs);
}

bool SimNode::change_cluster(const ClusterChange& change) {
  if (!is_up_) return false;
  call_shard(0, [&](Shard& shard, Env& env) { shard.change_cluster(change, env); });
  after_call(0);
  return true;
}

void SimNode::start_scrub(NodeNumber trusted_node) {
  for (size_t index = 0; index < shards_.size(); ++index) {
    const auto shard = uint16_t(index);
    call_shard(shard, [&](Shard& target, Env& env) {
      target.on_message({{ActorKind::kCoordinator, shard, {}}, ScrubCommand{trusted_node}}, env);
    });
    after_call(shard);
  }
}

uint64_t SimNode::ordered_delay(uint64_t& last_us, uint64_t delay_us) {
  last_us = std::max(last_us, host_->now_us() + delay_us);
  return last_us - host_->now_us();
}

void SimNode::deliver_local(Envelope&& envelope, uint64_t at_us) {
  Event scheduled =
      make_event(EventKind::kLocalMessage, envelope.to.shard, at_us - host_->now_us());
  scheduled.digest = digest_of_fields(envelope.message).first;
  const bool configuration = std::holds_alternative<ConfigurationChosen>(envelope.message);
  scheduled.payload = local_messages_.put(std::move(envelope));
  host_->schedule(scheduled);
  if (configuration) host_->on_crash_point(number_, CrashPoint::kConfigurationChange);
}

void SimNode::on_send(const pb::PeerMessage& message) {
  const bool held = std::all_of(shards_.begin(), shards_.end(), [](const Shard& shard) {
    return is_waiting_to_serve(shard.service());
  });
  if (held && !message.has_cluster_message())
    host_->findings().record_violation(Property::kCloneRejected,
                                       name_ +
                                           " sent a data message before passing the startup checks "
                                           "(clone detection, clock check)");
  if (const std::optional<CrashPoint> point = crash_point_of(message))
    host_->on_crash_point(number_, *point);
}

void SimNode::deliver_remote(const std::string& address, PeerBytes message) {
  charge_cpu(cpu_cost_.byte_ns * message.bytes.size());
  host_->send_to_peer(number_, address, std::move(message));
}

// The simulated clients send no queries, so there is no result to return.
void SimNode::deliver_broadcast(const Broadcast& message) { host_->on_broadcast(number_, message); }

void SimNode::deliver_operator_reply(ClusterChangeReply&& reply) {
  host_->on_operator_response(number_, std::move(reply));
}

void SimNode::deliver_reply(ClientId client, ClientReply reply) {
  report_fallbacks();  // the reply may be that of a fallback
  host_->findings().record_check(Property::kExactlyOneResponse, true);
  const auto found = open_requests_.find(client);
  if (found == open_requests_.end()) {
    host_->findings().record_violation(
        Property::kExactlyOneResponse,
        "client id " + std::to_string(client) + " received a response without a pending request");
    return;
  }
  OpenRequest open = std::move(found->second);
  open_requests_.erase(found);
  if (open.is_redis) return host_->on_redis_reply(open.client, open.request_id, reply);
  if (open.access) {
    // The shard may have switched configurations in the same call that produced the response.
    open.access->on_configuration(shards_[open.shard].configuration());
    open.access->on_response(reply, host_->findings());
  }
  const bool acknowledges = reply.kind == ClientReply::Kind::kOk;
  std::string frame;
  codec_->encode(open.request_id, open.key, std::move(reply), &frame);
  host_->send_to_client(number_, open.client, frame.substr(kFrameHeaderBytes));
  if (acknowledges) host_->on_crash_point(number_, CrashPoint::kResponseSent);
}

void SimNode::trace_changes(uint16_t shard, const Shard& before) {
  std::map<ActorId, std::vector<StateChange>> changed;
  shards_[shard].diff_fields(before, [&](ActorId actor, std::string_view field, uint8_t index) {
    interfaces_[shard].telemetry.record_transition(actor.kind, index);
    changed[actor].push_back({std::string(field), "", ""});
  });
  if (host_->trace().wants_field_values()) changed = diff_shards(before, shards_[shard]);
  for (auto& [actor, changes] : changed)
    host_->trace().report_state_change(host_->now_us(), number_, name_of(actor),
                                       std::move(changes));
}

void SimNode::schedule_disk() {
  const uint64_t due_us = disk_.next_due_us();
  if (due_us >= disk_scheduled_us_) return;
  disk_scheduled_us_ = due_us;
  Event scheduled = make_event(EventKind::kDisk, 0, 0);
  scheduled.time_us = std::max(due_us, host_->now_us());
  host_->schedule(scheduled);
}

void SimNode::schedule_tick(uint16_t shard) {
  host_->schedule(make_event(
      EventKind::kTick, shard,
      kTickMs * 1000 + shard_choices(shard).below(Decision::kTickDelay, kMaxTickJitterUs)));
}

// A turn either ends immediately or also covers events that arrive shortly after, as in production.
void SimNode::after_call(uint16_t shard) {
  if (!is_up_) return;
  if (turn_end_scheduled_[shard]) return schedule_disk();
  if (shard_choices(shard).chance(Decision::kEndTurnImmediately, 500'000)) return end_turn(shard);
  turn_end_scheduled_[shard] = true;
  host_->schedule(make_event(EventKind::kEndTurn, shard,
                             1 + shard_choices(shard).below(Decision::kTurnLength, kMaxTurnUs)));
  schedule_disk();
}

void SimNode::end_turn(uint16_t shard) {
  turn_end_scheduled_[shard] = false;
  const bool was_writing = disk_.is_writing();
  call_shard(shard, [](Shard& target, Env& env) { target.end_turn(env); });
  if (!was_writing && disk_.is_writing()) host_->on_crash_point(number_, CrashPoint::kCommitQueued);
  schedule_disk();
}

void SimNode::advance_disk() {
  disk_scheduled_us_ = SimDiskImage::kNever;
  if (disk_.next_due_us() > host_->now_us()) return schedule_disk();
  device_events_.clear();
  if (!disk_.advance(device_events_)) {
    host_->trace().note(host_->now_us(), EventSource::node(number_),
                        "the process exits because a disk write failed");
    return host_->on_process_exit(number_);
  }
  for (SimDiskEvent& completed : device_events_) {
    const uint64_t delay_us =
        shard_choices(completed.shard).below(Decision::kCompletionDelay, kMaxCompletionUs);
    Event scheduled = make_event(EventKind::kCompletion, completed.shard,
                                 ordered_delay(last_completion_us_[completed.shard], delay_us));
    scheduled.digest = digest_of_fields(completed.event).first;
    scheduled.payload = completions_.put(std::move(completed.event));
    host_->schedule(scheduled);
  }
  schedule_disk();
  if (!device_events_.empty()) host_->on_crash_point(number_, CrashPoint::kBatchDurable);
}

void SimNode::deliver_completion(uint16_t shard, DiskEvent event) {
  if (host_->trace().has_observers()) trace_input(text_of(event));
  call_shard(shard, [&](Shard& target, Env& env) { target.on_disk(std::move(event), env); });
}

void SimNode::trace_input(const std::string& description) const {
  host_->trace().report_input(host_->now_us(), number_, description);
}

void SimNode::handle_request(uint16_t shard, uint64_t slot) {
  auto [client, user, bytes, redis, redis_tag] = requests_.take(slot);
  uint32_t request_id = redis_tag;
  ClientRequest request;
  if (redis) request = std::move(*redis);
  std::optional<ClientError> error =
      redis ? std::nullopt : codec_->decode(bytes, &request_id, &request);
  const ClientId id = next_client_++;
  open_requests_[id] = {client, request_id, request.key, shard, {}, bool(redis)};
  if (open_requests_.size() > options_.max_requests_in_flight) last_overloaded_us_ = now_us();
  if (error.has_value()) {
    ClientReply rejection = ClientReply::from_error(*std::move(error));
    rejection.operation = request.operation;
    return deliver_reply(id, std::move(rejection));
  }
  if (host_->trace().has_observers())
    trace_input(std::string(to_string(request.operation)) + " of client " + std::to_string(client));
  request.client = id;
  request.connection = client + 1;
  request.user = user;
  if (user != kAdminUser)
    open_requests_[id].access.emplace(request, shards_[shard].configuration());
  call_shard(shard, [&](Shard& target, Env& env) { target.submit(std::move(request), env); });
}

void SimNode::tick(uint16_t shard) {
  call_shard(shard, [](Shard& target, Env& env) { target.tick(env); });
  schedule_tick(shard);
  uint64_t purged = 0;
  for (const Shard& each : shards_) purged += each.keys_purged();
  if (purged > keys_purged_) host_->on_crash_point(number_, CrashPoint::kExpiredDataPurge);
  keys_purged_ = purged;
}

Features SimNode::upgraded_features() {
  Features features = supported_features();
  features.emplace_back("simulated-upgrade");
  std::sort(features.begin(), features.end());
  return features;
}

void SimNode::reload_shards() {
  for (Shard& shard : shards_) {
    ByteWriter bytes;
    shard.checkpoint().encode(bytes);
    std::optional<Shard> loaded = Shard::decode(bytes.bytes());
    VORDB_ASSERT(loaded && *loaded == shard, "a checkpoint must restore the shard");
    shard = *std::move(loaded);
  }
}

bool SimNode::is_idle() const {
  return std::all_of(shards_.begin(), shards_.end(),
                     [](const Shard& shard) { return shard.is_idle(); });
}

std::string SimNode::describe_payload(const Event& scheduled) const {
  switch (scheduled.kind) {
    case EventKind::kLocalMessage: {
      const Envelope& envelope = local_messages_.peek(scheduled.payload);
      return text_of(envelope);
    }
    case EventKind::kCompletion:
      return text_of(completions_.peek(scheduled.payload));
    case EventKind::kRequest:
      return "request of client " + std::to_string(requests_.peek(scheduled.payload).client);
    default:
      return "";
  }
}

void SimNode::handle(const Event& event) {
  if (!is_up_ || event.start_id != start_id_) {
    // The event is for an earlier process: release its payload.
    if (event.kind == EventKind::kLocalMessage) local_messages_.take(event.payload);
    if (event.kind == EventKind::kCompletion) completions_.take(event.payload);
    if (event.kind == EventKind::kRequest) requests_.take(event.payload);
    if (event.kind == EventKind::kPeerMessage) host_->take_peer_message(event);
    return;
  }
  if (host_->now_us() < paused_until_us_) {
    // Defer the event until the pause ends. Deferred events keep their order.
    Event later = event;
    later.time_us = paused_until_us_;
    return host_->schedule(later);
  }
  if (event.kind == EventKind::kCpuFree) {
    const Event next = run_queue_.front();
    run_queue_.pop_front();
    dispatch(next);
    if (!run_queue_.empty()) schedule_cpu_free();
    return;
  }
  const bool busy = !run_queue_.empty() || host_->now_us() < busy_until_ns_ / 1000;
  if (!busy || event.kind == EventKind::kDisk) return dispatch(event);
  run_queue_.push_back(event);
  if (run_queue_delay_us() > kOverloadDelayUs) last_overloaded_us_ = now_us();
  if (run_queue_.size() == 1) schedule_cpu_free();
}

void SimNode::charge_cpu(uint64_t ns) {
  if (ns == 0) return;
  cpu_ns_ += ns;
  busy_until_ns_ = std::max(busy_until_ns_, host_->now_us() * 1000) + ns;
}

void SimNode::schedule_cpu_free() {
  const uint64_t now_us = host_->now_us();
  host_->schedule(
      make_event(EventKind::kCpuFree, 0, std::max(busy_until_ns_ / 1000, now_us) - now_us));
}

void SimNode::dispatch(const Event& event) {
  switch (event.kind) {
    case EventKind::kTick:
      tick(event.shard);
      break;
    case EventKind::kEndTurn:
      return end_turn(event.shard);
    case EventKind::kLocalMessage: {
      Envelope envelope = local_messages_.take(event.payload);
      if (host_->trace().has_observers()) trace_input(text_of(envelope));
      call_shard(event.shard,
                 [&](Shard& shard, Env& env) { shard.on_message(std::move(envelope), env); });
      break;
    }
    case EventKind::kPeerMessage:
      return handle_peer_message(event);
    case EventKind::kDisk:
      return advance_disk();
    case EventKind::kCompletion:
      deliver_completion(event.shard, completions_.take(event.payload));
      break;
    case EventKind::kRequest:
      handle_request(event.shard, event.payload);
      break;
    default:
      VORDB_ASSERT(false, "event kind is not handled by a node");
  }
  after_call(event.shard);
}

// Routes peer messages to the shards of a SimNode and checks them against the message table.

void SimNode::handle_peer_message(const Event& event) {
  const std::optional<PeerBytes> arrived = host_->take_peer_message(event);
  pb::PeerMessage message;
  if (!arrived) return;
  charge_cpu(1000ull * cpu_cost_.message_us);
  if (const absl::Status read = read_peer_message(arrived->bytes, &message); !read.ok()) {
    return host_->findings().record_violation(Property::kProtocolConformance,
                                              name_ + ": " + std::string(read.message()));
  }
  const ShardRange to = destination_shards(message, options_.shards);
  if (to.empty()) return record_coverage(message, ReceiverState::kInvalidTarget);
  const uint32_t start_id = start_id_;
  for (uint16_t shard = to.begin; shard < to.end && start_id == start_id_; ++shard) {
    deliver_to_shard(arrived->addressing, message, shard);
    after_call(shard);
  }
}

void SimNode::deliver_to_shard(const Addressing& addressing, const pb::PeerMessage& message,
                               uint16_t shard) {
  const ReceiverState before = shards_[shard].receiver_state(addressing, message);
  const uint64_t violations_before = telemetry_stats_.violations;
  call_shard(shard,
             [&](Shard& target, Env& env) { target.on_peer_message(addressing, message, env); });
  const bool rejected = telemetry_stats_.violations != violations_before;
  record_coverage(message, classify_delivery(message, before, rejected));
}

void SimNode::record_coverage(const pb::PeerMessage& message, ReceiverState state) {
  const size_t row = message_type_index(message);
  const MessageSpec& entry = message_table()[row];
  message_coverage_.record(row, state);
  host_->findings().record_check(Property::kProtocolConformance, true);
  if (entry.is_possible(state)) return;
  host_->findings().record_violation(Property::kProtocolConformance,
                                     name_ + " received " + entry.name() +
                                         " in an impossible receiver state: " + to_string(state));
}

}  // namespace vordb::sim
