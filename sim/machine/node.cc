#include "sim/machine/node.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/base/field_codec.h"
#include "core/cluster/config/configuration.h"
#include "core/env/knobs.h"
#include "core/node/runtime/shutdown.h"
#include "core/wire/message_names.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"
#include "sim/machine/message_table.h"
#include "sim/machine/sim_disk.h"
#include "sim/machine/sim_random.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kMaxCompletionUs = 20;
constexpr uint64_t kMaxWakeUs = 20;
// The top bits of a ClientId that belongs to no protocol.
constexpr ClientId kDirectClient = ClientId{3} << 62;
constexpr int kMaxImmediateRounds = 4;
constexpr uint64_t kOverloadDelayUs = 50'000;
constexpr uint64_t kMaxMatchingUs = 100'000;
constexpr uint64_t kMaxTurnUs = 40;
constexpr uint64_t kMaxPreemptionUs = 6'000;
constexpr uint64_t kMaxIdleBufferBytes = 128 << 10;  // of a connection
constexpr uint64_t kMaxTickJitterUs = 5'000;

SimDiskOptions disk_options(const NodeOptions& options, uint32_t machine) {
  SimDiskOptions disk;
  disk.column_families = options.column_families;
  disk.is_buffered = options.durability_buffered;
  disk.machine = machine;
  return disk;
}

NodeRuntimeOptions runtime_options(const NodeOptions& node, const ProcessOptions& process) {
  const ConnectionPlan& plan = process.connections;
  NodeRuntimeOptions options{.node = node, .version = "simulated"};
  options.descriptors = {.peer_connections = 256u * node.shards,
                         .tcp_connections = plan.max_connections,
                         .http_connections = plan.max_connections,
                         .redis_connections = plan.max_connections};
  options.max_held_bytes = plan.max_held_bytes;
  options.idle_timeout_ms = plan.idle_timeout_ms;
  options.peers = process.peers;
  return options;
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

// Passes the events of a ShardLoop to one shard, and its messages back.
class SimNode::Runner final : public ShardRunner, private Network {
 public:
  Runner(SimNode& node, uint16_t index)
      : node_(node),
        host_(node.host_),
        index_(index),
        shard_(node.shards_[index]),
        clock_(node.time_, node.cpu_cost_.script_step_us),
        disk_(node.disk_, index),
        random_(host_.chooser(), node.stream_index(index)),
        telemetry_(host_.trace(), node.telemetry_stats_, host_.now_us(), node.number_) {}

  // ---- ShardRunner
  const Shard& shard() const override { return shard_; }
  Telemetry& telemetry() override { return telemetry_; }
  void attach(Network& network, std::function<void()> open_turn) override {
    network_ = &network;
    open_turn_ = std::move(open_turn);
  }
  absl::Status start() override {
    Env env = make_env();
    absl::Status status = shard_.start(env);
    if (status.ok()) report_configuration();
    return status;
  }
  void submit(ClientRequest&& request) override;
  void on_message(Envelope&& envelope) override {
    if (host_.trace().has_observers()) trace_input(text_of(envelope));
    call([&](Env& env) { shard_.on_message(std::move(envelope), env); });
  }
  void on_peer_message(ReceivedMessage& received) override;
  void change_cluster(const ClusterChange& change) override {
    call([&](Env& env) { shard_.change_cluster(change, env); });
  }
  void tick() override {
    call([&](Env& env) { shard_.tick(env); });
    if (std::exchange(keys_purged_, shard_.keys_purged()) < keys_purged_)
      host_.on_crash_point(node_.number_, CrashPoint::kExpiredDataPurge);
    if (index_ == 0) node_.check_peer_counters();
  }
  void end_turn() override {
    const bool was_writing = node_.disk_.is_writing();
    call([&](Env& env) { shard_.end_turn(env); });
    if (!was_writing && node_.disk_.is_writing())
      host_.on_crash_point(node_.number_, CrashPoint::kCommitQueued);
  }
  void after_turn() override { turn_configuration = shard_.configuration(); }

  // ---- These run on the shard's loop.
  void submit_direct(uint32_t client, uint32_t tag, ClientRequest&& request) {
    request.client = kDirectClient | ++last_direct_request_;
    request.connection = kDirectClient | client;
    direct_requests_[request.client] = {client, tag};
    submit(std::move(request));
    open_turn_();
  }
  void deliver_completion(uint64_t slot) {
    DiskEvent event = completions.take(slot);
    if (host_.trace().has_observers()) trace_input(text_of(event));
    call([&](Env& env) { shard_.on_disk(std::move(event), env); });
    open_turn_();
  }
  void deliver_message(uint64_t slot);
  std::string describe_message(uint64_t slot) const {
    const PendingMessage& pending = messages_.peek(slot);
    return absl::StrCat(peer_message_name(pending.received.message->SerializeAsString()), " from n",
                        pending.from);
  }

  std::shared_ptr<const Configuration> turn_configuration = std::make_shared<Configuration>();
  std::map<uint64_t, std::shared_ptr<const ClientObserver>> observers;  // by connection
  Pool<DiskEvent> completions;
  uint64_t last_completion_us = 0;
  uint32_t messages_due = 0;  // those that have been read, and are not delayed
  // The steps after which the process may crash, once their output has been written.
  std::vector<CrashPoint> crash_points;

 private:
  struct OpenRequest {
    uint64_t connection = 0;
    std::optional<AccessOracle> access = {};  // checks authorization; not set for the admin user
  };
  struct PendingMessage {
    ReceivedMessage received;
    uint32_t from = 0;
    bool is_due = false;
  };

  // ---- Network
  void send(NodeNumber to, const pb::PeerMessage& message) override { send_all({&to, 1}, message); }
  void send_all(std::span<const NodeNumber> to, const pb::PeerMessage& message) override {
    record_sends(message, to.size());
    network_->send_all(to, message);
  }
  void send_to(std::string_view address, const pb::PeerMessage& message) override {
    record_sends(message, 1);
    network_->send_to(address, message);
  }
  void set_peers(const PeerDirectory& peers) override {
    host_.machines_by_process()[peers.start_id] = node_.number_;
    network_->set_peers(peers);
  }
  void send_local(Envelope&& envelope) override {
    if (std::holds_alternative<ConfigurationChosen>(envelope.message))
      crash_points.push_back(CrashPoint::kConfigurationChange);
    network_->send_local(std::move(envelope));
  }
  void reply(ClientId client, ClientReply&& reply) override;
  void deliver_broadcast(const Broadcast& message) override {
    network_->deliver_broadcast(message);
  }
  void reply_to_operator(ClusterChangeReply&& reply) override {
    network_->reply_to_operator(std::move(reply));
  }

  Env make_env() { return {clock_, *this, disk_, random_, telemetry_, *node_.knobs_, &node_}; }
  // Runs `body` with the shard's interfaces. If the trace has observers, also reports the state
  // changes that the call made.
  template <typename Body>
  void call(Body&& body) {
    VORDB_ASSERT(!is_in_call_, "the flight recorder cannot record a call from within another");
    is_in_call_ = true;
    Env env = make_env();
    const uint64_t records_read = node_.disk_.records_read();
    const uint64_t script_us = clock_.used_cpu_us();
    if (host_.trace().has_observers()) {
      const Shard before = shard_;
      body(env);
      trace_changes(before);
    } else {
      body(env);
    }
    is_in_call_ = false;
    const CpuCost& cost = node_.cpu_cost_;
    node_.charge_cpu(1000 *
                     (cost.event_us + cost.record_us * (node_.disk_.records_read() - records_read) +
                      clock_.used_cpu_us() - script_us));
    report_configuration();
    report_fallbacks();
  }
  void record_sends(const pb::PeerMessage& message, size_t count);
  void record_coverage(const pb::PeerMessage& message, ReceiverState state);
  void report_configuration();
  void report_fallbacks() {
    for (const uint64_t key_hash : std::exchange(node_.telemetry_stats_.new_fallbacks, {}))
      host_.on_fallback(node_.number_, key_hash);
  }
  void trace_changes(const Shard& before);
  void trace_input(const std::string& text) const {
    host_.trace().report_input(host_.now_us(), node_.number_, text);
  }
  void trace_delivery(const PendingMessage& pending, DeliveryResult result) const {
    if (!host_.trace().has_observers()) return;
    host_.trace().report_delivery(host_.now_us(), {pending.from, node_.number_, result,
                                                   pending.received.message->SerializeAsString()});
  }

  SimNode& node_;
  NodeHost& host_;
  const uint16_t index_;
  Shard& shard_;
  SimClock clock_;
  SimDisk disk_;
  SimRandom random_;
  SimTelemetry telemetry_;
  Network* network_ = nullptr;
  std::function<void()> open_turn_;
  uint64_t epoch_ = 0;        // of the configuration in use
  uint64_t keys_purged_ = 0;  // expired keys removed so far, to detect the next removal
  Pool<PendingMessage> messages_;
  std::map<ClientId, OpenRequest> open_requests_;
  std::map<ClientId, std::pair<uint32_t, uint32_t>> direct_requests_;  // their client and tag
  uint64_t last_direct_request_ = 0;
  bool is_in_call_ = false;
};

struct SimNode::Process final : System, NodePlatform {
  struct Loop {
    std::unique_ptr<SimLoop> loop;
    bool is_scheduled = false;  // an event will run its tasks
  };

  explicit Process(SimNode& machine) : node(machine) {}

  // ---- System
  // Includes the CPU time of the current event, so that a slice of work can run out.
  uint64_t steady_us() override {
    charge_matching();
    if (const uint32_t rate = node.cpu_cost_.preemption_per_million;
        rate != 0 && node.shard_choices(0).chance(Decision::kPreempt, rate))
      node.charge_cpu(1000 *
                      node.shard_choices(0).below(Decision::kPreemptionTime, kMaxPreemptionUs));
    const uint64_t busy_us = std::max(node.busy_until_ns_ / 1000, node.now_us()) - node.now_us();
    return last_steady_us =
               std::max(last_steady_us, 1'000'000 + node.time_.monotonic_us() + busy_us);
  }
  uint64_t unix_us() override { return 1000 * SimClock(node.time_).wall_ms(); }
  uint64_t random() override {
    return SimRandom(node.host_.chooser(), node.stream_index(0)).next();
  }
  void log(LogLevel, std::string_view text) override {
    if (node.is_up_) node.host_.trace().note(node.now_us(), EventSource::node(node.number_), text);
  }
  // A rejection is logged once per second. The limit leaves room for windows that are not aligned.
  void audit(std::string_view json) override {
    constexpr int kMaxRepetitions = 5;
    if (!node.is_up_ || json.contains(R"("outcome":"ok")") ||
        json.contains(R"("outcome":"unknown")"))
      return;
    const uint64_t second = node.now_us() / 1'000'000;
    if (std::exchange(audit_second, second) != second) audited_rejections.clear();
    node.host_.findings().record_check(Property::kConnectionLimits, /*relevant=*/false);
    if (++audited_rejections[std::string(json)] != kMaxRepetitions + 1) return;
    node.host_.findings().record_violation(
        Property::kConnectionLimits,
        absl::StrCat(node.name_, " floods its log with ", std::string(json)));
  }

  // ---- NodePlatform
  StoreStats store_stats() override {
    // In units of the reserve, which is all that the health rules compare with.
    constexpr uint64_t kReserveBytes = 192 << 20;
    const bool is_full = SimDisk(node.disk_, 0).free_space() != FreeSpace::kEnough;
    if (!is_full) node.last_free_space_us_ = node.now_us();
    return {.free_bytes = is_full ? kReserveBytes / 2 : 100 * kReserveBytes,
            .reserve_bytes = kReserveBytes,
            .has_corruption = node.disk_.corruption_detected()};
  }
  void stop_listening(bool keeps_http) override {
    is_listening = false;
    is_listening_for_http = keeps_http;
  }

  void charge_matching() {
    if (!runtime || node.cpu_cost_.match_step_ns == 0) return;
    const uint64_t steps = runtime->redis().match_steps();
    const uint64_t ns = node.cpu_cost_.match_step_ns * (steps - std::exchange(match_steps, steps));
    node.charge_cpu(ns);
    event_matching_ns += ns;
  }

  SimNode& node;
  uint64_t match_steps = 0;
  uint64_t event_matching_ns = 0;
  uint64_t last_steady_us = 0;
  uint64_t audit_second = 0;
  std::map<std::string, int> audited_rejections;  // repetitions of each entry in `audit_second`
  bool is_listening = true;
  bool is_listening_for_http = true;
  uint64_t open_requests = 0;
  uint64_t queue_full_drops = 0;  // these two have been added to the NetworkStats
  uint64_t unreachable_drops = 0;
  PeerEncryption peer_encryption;
  ClientEncryption client_encryption;
  AuditLog audit_log{*this};
  std::vector<std::unique_ptr<Runner>> runners;
  std::vector<Loop> loops;  // one per shard, and that of the shutdown
  std::optional<NodeRuntime> runtime;
  std::optional<Shutdown> shutdown;
  bool has_received_signal = false;
};

void SimNode::Runner::submit(ClientRequest&& request) {
  const auto observer = observers.find(request.connection);
  if (observer != observers.end()) observer->second->on_submit(request);
  if (host_.trace().has_observers())
    trace_input(absl::StrCat(to_string(request.operation), " of ",
                             observer == observers.end() ? "a checker" : observer->second->name));
  const auto [open, is_new] =
      open_requests_.try_emplace(request.client, OpenRequest{request.connection});
  VORDB_ASSERT(is_new, "two requests in flight must have different IDs");
  if (++node_.process_->open_requests > node_.options_.max_requests_in_flight)
    node_.last_overloaded_us_ = host_.now_us();
  if (request.user != kAdminUser) open->second.access.emplace(request, shard_.configuration());
  call([&](Env& env) { shard_.submit(std::move(request), env); });
}

void SimNode::Runner::reply(ClientId client, ClientReply&& reply) {
  // The end of the pub/sub stream is not a request.
  if (client == UINT64_MAX) return network_->reply(client, std::move(reply));
  report_fallbacks();  // the reply may be that of a fallback
  host_.findings().record_check(Property::kExactlyOneResponse, true);
  auto open = open_requests_.extract(client);
  if (!open) {
    return host_.findings().record_violation(
        Property::kExactlyOneResponse,
        "client id " + std::to_string(client) + " received a response without a pending request");
  }
  --node_.process_->open_requests;
  if (const auto direct = direct_requests_.extract(client))
    return host_.on_direct_reply(direct.mapped().first, direct.mapped().second, reply);
  if (std::optional<AccessOracle>& access = open.mapped().access) {
    // The shard may have switched configurations in the same call that produced the response.
    access->on_configuration(shard_.configuration());
    access->on_response(reply, host_.findings());
  }
  if (const auto observer = observers.find(open.mapped().connection); observer != observers.end())
    observer->second->on_reply(client, reply);
  if (reply.kind == ClientReply::Kind::kOk) crash_points.push_back(CrashPoint::kResponseSent);
  network_->reply(client, std::move(reply));
}

// Each message becomes an event, which the trace can show and a recording can drop.
void SimNode::Runner::on_peer_message(ReceivedMessage& received) {
  const auto sender = host_.machines_by_process().find(received.addressing.start_id);
  PendingMessage pending{std::move(received), sender == host_.machines_by_process().end()
                                                  ? node_.number_
                                                  : sender->second};
  const LinkMatrix::Copies copies = host_.links().copies_of_message(pending.from, node_.number_);
  if (copies.count == 0) return trace_delivery(pending, DeliveryResult::kLost);
  const auto enqueue = [&](PendingMessage&& copy, uint64_t delay_us) {
    Event event = node_.make_event(EventKind::kPeerMessage, index_, delay_us);
    const uint64_t cause = host_.tcp().last_sender_event(copy.from, node_.number_);
    messages_due += copy.is_due = delay_us == 0;
    event.digest = uint64_t(copy.received.message->body_case());
    event.payload = messages_.put(std::move(copy));
    host_.schedule(event, cause);
  };
  if (copies.count == 2) {
    ReceivedMessage copy{pending.received.addressing, std::make_unique<MessageArena>(1024)};
    copy.message = copy.arena->make<pb::PeerMessage>();
    *copy.message = *pending.received.message;
    enqueue({std::move(copy), pending.from}, copies.delay_us[1]);
  }
  enqueue(std::move(pending), copies.delay_us[0]);
}

void SimNode::Runner::deliver_message(uint64_t slot) {
  const PendingMessage pending = messages_.take(slot);
  messages_due -= pending.is_due;
  const bool is_delivered = host_.links().should_deliver(pending.from, node_.number_);
  trace_delivery(pending, is_delivered ? DeliveryResult::kArrived : DeliveryResult::kLost);
  if (!is_delivered) return;
  node_.charge_cpu(1000ull * node_.cpu_cost_.message_us);
  pb::PeerMessage& message = *pending.received.message;
  host_.on_peer_message(message);
  const ReceiverState before = shard_.receiver_state(pending.received.addressing, message);
  const uint64_t violations_before = node_.telemetry_stats_.violations;
  call([&](Env& env) { shard_.on_peer_message(pending.received.addressing, message, env); });
  record_coverage(
      message,
      classify_delivery(message, before, node_.telemetry_stats_.violations != violations_before));
  open_turn_();
}

void SimNode::Runner::record_coverage(const pb::PeerMessage& message, ReceiverState state) {
  const size_t row = message_type_index(message);
  const MessageSpec& entry = message_table()[row];
  node_.message_coverage_.record(row, state);
  host_.findings().record_check(Property::kProtocolConformance, true);
  if (entry.is_possible(state)) return;
  host_.findings().record_violation(Property::kProtocolConformance,
                                    node_.name_ + " received " + entry.name() +
                                        " in an impossible receiver state: " + to_string(state));
}

void SimNode::Runner::record_sends(const pb::PeerMessage& message, size_t count) {
  if (count == 0) return;
  host_.links().stats().sent += count;
  if (node_.cpu_cost_.byte_ns != 0)
    node_.charge_cpu(node_.cpu_cost_.byte_ns * message.ByteSizeLong() * count);
  const auto is_held = [](const Shard& shard) { return is_waiting_to_serve(shard.service()); };
  if (!message.has_cluster_message() && std::ranges::all_of(node_.shards_, is_held)) {
    host_.findings().record_violation(Property::kCloneRejected,
                                      node_.name_ +
                                          " sent a data message before passing the startup checks "
                                          "(clone detection, clock check)");
  }
  if (const std::optional<CrashPoint> point = crash_point_of(message))
    crash_points.insert(crash_points.end(), count, *point);
}

void SimNode::Runner::report_configuration() {
  const std::shared_ptr<const Configuration> configuration = shard_.configuration();
  const uint64_t before = std::exchange(epoch_, configuration->epoch);
  if (before == configuration->epoch) return;
  host_.on_configuration_change(node_.number_, before, *configuration);
  for (auto& [id, open] : open_requests_) {
    if (open.access) open.access->on_configuration(configuration);
  }
}

void SimNode::Runner::trace_changes(const Shard& before) {
  std::map<ActorId, std::vector<StateChange>> changed;
  shard_.diff_fields(before, [&](ActorId actor, std::string_view field, uint8_t index) {
    telemetry_.record_transition(actor.kind, index);
    changed[actor].push_back({std::string(field), "", ""});
  });
  if (host_.trace().wants_field_values()) changed = diff_shards(before, shard_);
  for (auto& [actor, changes] : changed)
    host_.trace().report_state_change(host_.now_us(), node_.number_, name_of(actor),
                                      std::move(changes));
}

// ---- The process

SimNode::SimNode(uint32_t number, NodeOptions options, ProcessOptions process, NodeHost& host)
    : number_(number),
      name_("n" + std::to_string(number)),
      options_(std::move(options)),
      process_options_(std::move(process)),
      host_(host),
      time_(host.now_us(), process_options_.start_time_ms),
      knobs_(std::make_shared<const Knobs>()),
      disk_(disk_options(options_, number), host.chooser(), host.now_us()),
      binary_clients_(host, *this, host.findings(), host.now_us()) {
  host.tcp().add_machine(*this);
}

SimNode::~SimNode() = default;

void SimNode::boot() {
  VORDB_ASSERT(!is_up_, "boot() on a running node");
  ++start_id_;
  ++boot_count_;
  host_.tcp().on_process_start(number_);
  const auto fail_start = [&](const absl::Status& status) {
    host_.trace().note(now_us(), EventSource::node(number_),
                       "failed to start: " + status.ToString());
    end_process(/*is_power_loss=*/false);
    host_.on_process_exit(number_);
  };
  if (const absl::Status opened = disk_.open(); !opened.ok()) return fail_start(opened);
  knobs_ = host_.knobs_at_start(number_);
  is_up_ = true;
  booted_at_us_ = now_us();
  process_ = std::make_unique<Process>(*this);
  shards_.reserve(options_.shards);
  std::vector<ShardPlatform> platforms;
  for (uint16_t index = 0; index <= options_.shards; ++index) {
    process_->loops.push_back(
        {std::make_unique<SimLoop>(*process_, static_cast<SimLoop::Host&>(*this), index)});
    if (index == options_.shards) break;
    shards_.emplace_back(index, options_);
    process_->runners.push_back(std::make_unique<Runner>(*this, index));
    platforms.push_back(
        {*process_->loops.back().loop, *process_->runners.back(), process_->client_encryption});
  }
  NodeRuntime& runtime =
      process_->runtime.emplace(runtime_options(options_, process_options_), *process_,
                                process_->peer_encryption, process_->audit_log, platforms);
  for (uint16_t index = 0; index < options_.shards; ++index) {
    absl::Status started;
    process_->loops[index].loop->run([&] {
      if (!admin_secret().empty()) runtime.shards()[index]->set_admin_secrets({admin_secret()});
      started = runtime.shards()[index]->start();
    });
    if (!started.ok()) return fail_start(started);
    host_.on_crash_point(number_, CrashPoint::kStartup);
  }
  for (uint16_t index = 0; index < options_.shards; ++index)
    after_event(index, /*is_arrival=*/false);
}

// The tasks own connections, which refer to the runners.
void SimNode::end_process(bool is_power_loss) {
  is_up_ = false;
  if (!process_) return;
  host_.tcp().on_process_end(number_, is_power_loss);
  process_->shutdown.reset();
  process_->runtime.reset();
  while (std::ranges::any_of(process_->loops,
                             [](const Process::Loop& each) { return each.loop->clear(); })) {
  }
  process_.reset();
  shards_.clear();
}

void SimNode::crash(SimDiskImage::CrashKind kind) {
  ++start_id_;
  end_process(kind != SimDiskImage::CrashKind::kKill);
  disk_scheduled_us_ = SimDiskImage::kNever;
  paused_until_us_ = busy_until_ns_ = 0;
  run_queue_.clear();
  disk_.crash(kind);
}

void SimNode::shut_down() {
  SimLoop& loop = *process_->loops.back().loop;
  const auto on_done = [this](bool is_complete) {
    Event exit = make_event(EventKind::kExit, 0, 0);
    exit.payload = exit.digest = is_complete;
    host_.schedule(exit, 0);
  };
  process_->shutdown.emplace(
      *process_->runtime, loop,
      Shutdown::Observer{[](uint64_t) {},
                         [this](const auto& error) { host_.on_handover(number_, error); },
                         on_done});
  loop.post([this] {
    process_->has_received_signal = true;
    process_->shutdown->begin(process_options_.connections.shutdown_delay_ms);
  });
}

bool SimNode::is_stopping() const { return is_up_ && process_->shutdown; }

bool SimNode::has_received_signal() const { return is_up_ && process_->has_received_signal; }

std::string SimNode::find_leak() const {
  for (const Port port :
       {Port(), Port(Protocol::kTcp), Port(Protocol::kHttp), Port(Protocol::kRedis)}) {
    uint64_t slots = 0, admitted = 0, bytes = 0;
    for (const auto& shard : process_->runtime->shards()) {
      slots += shard->connection_count(port);
      admitted += port ? shard->server(*port).admitted_count() : 0;
      bytes += port ? shard->server(*port).held_bytes() : 0;
    }
    const size_t open = host_.tcp().accepted_count(number_, port);
    if (std::max(slots, admitted) > open || bytes > open * kMaxIdleBufferBytes)
      return absl::StrCat(name_, " has ", open, " connections on a port, but counts ",
                          std::max(slots, admitted), " and ", bytes, " bytes");
  }
  for (const Member& member : shards()[0].configuration()->members) {
    const LinkStats link = process_->runtime->peers().stats(member.address);
    if (link.is_connected && link.queued_bytes != 0)
      return absl::StrCat(name_, " counts ", link.queued_bytes, " queued bytes for ",
                          member.node_id);
  }
  return "";
}

bool SimNode::has_open_requests() const { return process_->open_requests != 0; }

NodeAdmin& SimNode::admin() { return process_->runtime->admin(); }

bool SimNode::change_cluster(const ClusterChange& change) {
  if (!is_up_) return false;
  admin().change_cluster(change, [this, request = change.request](AdminOutcome outcome) {
    host_.on_operator_response(number_, {request, std::move(outcome.error)},
                               outcome.unconfirmed_members.value_or(std::vector<std::string>()));
  });
  return true;
}

void SimNode::submit_direct_request(uint32_t client, uint32_t tag, ClientRequest request) {
  const uint32_t shard = client % options_.shards;
  process_->loops[shard].loop->post(
      [&runner = *process_->runners[shard], client, tag, request = std::move(request)]() mutable {
        runner.submit_direct(client, tag, std::move(request));
      });
}

std::shared_ptr<const Configuration> SimNode::configuration_for(uint32_t client) const {
  return process_->runners[client % options_.shards]->turn_configuration;
}

void SimNode::check_peer_counters() {
  const PeerCounters& counters = process_->runtime->peers().shared().counters;
  NetworkStats& stats = host_.links().stats();
  stats.queue_full_drops += counters.dropped_queue_full -
                            std::exchange(process_->queue_full_drops, counters.dropped_queue_full);
  stats.unreachable_drops +=
      counters.dropped_unreachable -
      std::exchange(process_->unreachable_drops, counters.dropped_unreachable);
  if (counters.protocol_errors + counters.dropped_inbound + counters.connections_rejected != 0)
    host_.findings().record_violation(
        Property::kProtocolConformance,
        name_ + " has received a malformed, misplaced or rejected peer message");
}

// ---- Connections

bool SimNode::is_listening(Port port) const {
  return is_up_ &&
         (port == Protocol::kHttp ? process_->is_listening_for_http : process_->is_listening);
}

SimLoop* SimNode::accepting_loop(Port port, uint32_t client) {
  if (!is_listening(port)) return nullptr;
  const auto& shards = process_->runtime->shards();
  const auto emptiest = std::ranges::min_element(
      shards, {}, [&](const auto& shard) { return shard->connection_count(port); });
  return process_->loops[port ? client % options_.shards : size_t(emptiest - shards.begin())]
      .loop.get();
}

void SimNode::adopt(SimLoop& loop, Port port, StreamPtr stream) {
  loop.post([&shard = *process_->runtime->shards()[loop.index()], port,
             stream = std::move(stream)]() mutable { shard.adopt(port, std::move(stream)); });
}

void SimNode::identify(SimLoop& loop, uint64_t connection,
                       std::shared_ptr<const ClientObserver> observer) {
  auto& observers = process_->runners[loop.index()]->observers;
  observer ? void(observers[connection] = std::move(observer)) : void(observers.erase(connection));
}

void SimNode::resume(SimLoop& loop, const Event& event) {
  Event own = make_event(event.kind, loop.index(), 0);
  own.digest = event.digest;
  handle(own);
}

// ---- Events

Event SimNode::make_event(EventKind kind, uint16_t shard, uint64_t delay_us) const {
  Event event;
  event.time_us = host_.now_us() + delay_us;
  event.actor = number_;
  event.start_id = start_id_;
  event.shard = shard;
  event.kind = kind;
  return event;
}

void SimNode::schedule_disk() {
  const uint64_t due_us = disk_.next_due_us();
  if (due_us >= disk_scheduled_us_) return;
  disk_scheduled_us_ = due_us;
  Event scheduled = make_event(EventKind::kDisk, 0, 0);
  scheduled.time_us = std::max(due_us, host_.now_us());
  host_.schedule(scheduled, 0);
}

Features SimNode::upgraded_features() {
  Features features = supported_features();
  features.emplace_back("simulated-upgrade");
  std::sort(features.begin(), features.end());
  return features;
}

bool SimNode::has_corrupt_vnode() const {
  return std::ranges::any_of(shards_,
                             [](const Shard& shard) { return shard.stats(0).corrupt_vnodes != 0; });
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

void SimNode::charge_cpu(uint64_t ns) {
  if (ns == 0) return;
  cpu_ns_ += ns;
  busy_until_ns_ = std::max(busy_until_ns_, host_.now_us() * 1000) + ns;
}

void SimNode::schedule_cpu_free() {
  const uint64_t now_us = host_.now_us();
  host_.schedule(
      make_event(EventKind::kCpuFree, 0, std::max(busy_until_ns_ / 1000, now_us) - now_us), 0);
}

void SimNode::wake(SimLoop& loop) {
  if (!is_up_ || std::exchange(process_->loops[loop.index()].is_scheduled, true)) return;
  const uint64_t delay_us =
      1 + shard_choices(loop.index()).below(Decision::kLocalDelay, kMaxWakeUs);
  host_.schedule(make_event(EventKind::kLocalMessage, loop.index(), delay_us), 0);
}

void SimNode::schedule_timer(SimLoop& loop, uint64_t delay_ms, uint64_t timer) {
  if (!is_up_) return;
  const uint64_t jitter_us =
      shard_choices(loop.index()).below(Decision::kTickDelay, kMaxTickJitterUs);
  Event event = make_event(EventKind::kTick, loop.index(), delay_ms * 1000 + jitter_us);
  event.payload = timer;
  host_.schedule(event, 0);
}

// A turn either ends immediately or also covers events that arrive shortly after, as in production.
// It always covers all messages of one read.
void SimNode::after_event(uint16_t index, bool is_arrival) {
  Process::Loop& own = process_->loops[index];
  Runner* const runner = index < options_.shards ? process_->runners[index].get() : nullptr;
  const bool awaits_messages = is_arrival && runner->messages_due != 0;
  const bool is_busy = now_us() < busy_until_ns_ / 1000;
  if (own.loop->has_tasks() && !own.is_scheduled && (!awaits_messages || is_busy)) {
    if (!awaits_messages && shard_choices(index).chance(Decision::kEndTurnImmediately, 500'000)) {
      for (int round = 0; round < kMaxImmediateRounds && own.loop->has_tasks(); ++round)
        own.loop->run_tasks();
    }
    if (own.loop->has_tasks() && !std::exchange(own.is_scheduled, true))
      host_.schedule(make_event(EventKind::kEndTurn, index,
                                1 + shard_choices(index).below(Decision::kTurnLength, kMaxTurnUs)),
                     0);
  }
  if (runner && !own.loop->has_tasks()) {
    for (const CrashPoint point : runner->crash_points) host_.on_crash_point(number_, point);
    runner->crash_points.clear();
  }
  schedule_disk();
}

void SimNode::advance_disk() {
  disk_scheduled_us_ = SimDiskImage::kNever;
  if (disk_.next_due_us() > now_us()) return schedule_disk();
  device_events_.clear();
  if (!disk_.advance(device_events_)) {
    host_.trace().note(now_us(), EventSource::node(number_),
                       "the process exits because a disk write failed");
    return host_.on_process_exit(number_);
  }
  for (SimDiskEvent& completed : device_events_) {
    Runner& runner = *process_->runners[completed.shard];
    // Completions keep their order.
    runner.last_completion_us = std::max(
        runner.last_completion_us,
        now_us() +
            shard_choices(completed.shard).below(Decision::kCompletionDelay, kMaxCompletionUs));
    Event scheduled =
        make_event(EventKind::kCompletion, completed.shard, runner.last_completion_us - now_us());
    scheduled.digest = digest_of_fields(completed.event).first;
    scheduled.payload = runner.completions.put(std::move(completed.event));
    host_.schedule(scheduled, 0);
  }
  schedule_disk();
  if (!device_events_.empty()) host_.on_crash_point(number_, CrashPoint::kBatchDurable);
}

std::string SimNode::describe_payload(const Event& scheduled) const {
  if (!is_up_ || scheduled.start_id != start_id_) return "";
  if (scheduled.kind == EventKind::kCompletion)
    return text_of(process_->runners[scheduled.shard]->completions.peek(scheduled.payload));
  return scheduled.kind == EventKind::kPeerMessage
             ? process_->runners[scheduled.shard]->describe_message(scheduled.payload)
             : "";
}

void SimNode::handle(const Event& event) {
  if (!is_up_ || event.start_id != start_id_) return;
  if (now_us() < paused_until_us_) {
    // Defer the event until the pause ends. Deferred events keep their order.
    Event later = event;
    later.time_us = paused_until_us_;
    return host_.schedule(later, 0);
  }
  if (event.kind == EventKind::kCpuFree) {
    const Event next = run_queue_.front();
    run_queue_.pop_front();
    dispatch(next);
    if (!run_queue_.empty()) schedule_cpu_free();
    return;
  }
  const bool busy = !run_queue_.empty() || now_us() < busy_until_ns_ / 1000;
  if (!busy || event.kind == EventKind::kDisk) return dispatch(event);
  run_queue_.push_back(event);
  if (run_queue_delay_us() > kOverloadDelayUs) last_overloaded_us_ = now_us();
  if (run_queue_.size() == 1) schedule_cpu_free();
}

void SimNode::dispatch(const Event& event) {
  SimLoop& loop = *process_->loops[event.shard].loop;
  switch (event.kind) {
    case EventKind::kDisk:
      return advance_disk();
    case EventKind::kTick:
      loop.run_timer(event.payload);
      break;
    case EventKind::kEndTurn:
    case EventKind::kLocalMessage:
      process_->loops[event.shard].is_scheduled = false;
      loop.run_tasks();
      break;
    case EventKind::kPeerMessage:
      loop.run([&] { process_->runners[event.shard]->deliver_message(event.payload); });
      break;
    case EventKind::kCompletion:
      loop.run([&] { process_->runners[event.shard]->deliver_completion(event.payload); });
      break;
    default:  // a stream has completed an operation
      loop.run([] {});
  }
  after_event(event.shard,
              event.kind == EventKind::kPeerMessage || event.kind == EventKind::kSegment);
  check_turn_length();
}

void SimNode::check_turn_length() {
  process_->charge_matching();
  const uint64_t matching_us = std::exchange(process_->event_matching_ns, 0) / 1000;
  if (matching_us == 0) return;
  host_.findings().record_check(Property::kTurnsBounded, true);
  if (matching_us <= kMaxMatchingUs) return;
  host_.findings().record_violation(
      Property::kTurnsBounded, absl::StrCat(name_, " matched patterns for ", matching_us / 1000,
                                            " ms without handling any other event"));
}

}  // namespace vordb::sim
