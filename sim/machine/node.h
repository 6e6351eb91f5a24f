// A simulated machine that runs one node: the real shards on simulated interfaces, a disk that
// survives crashes, a local clock, and a listener for the binary client protocol. Like the
// production event loop, it delivers events to a shard in turns (batches that commit together).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/api/messages.h"
#include "core/base/box.h"
#include "core/env/buggify.h"
#include "core/env/knob_refs.h"
#include "core/shard/shard.h"
#include "core/wire/client_codec.h"
#include "sim/checkers/access_oracle.h"
#include "sim/checkers/findings.h"
#include "sim/machine/cpu_cost.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/message_coverage.h"
#include "sim/machine/sim_clock.h"
#include "sim/machine/sim_disk.h"
#include "sim/machine/sim_disk_image.h"
#include "sim/machine/sim_network.h"
#include "sim/machine/sim_random.h"
#include "sim/machine/sim_telemetry.h"
#include "sim/random/bound_ref.h"
#include "sim/random/fault_kinds.h"

namespace vordb::sim {

// The display name of an actor, such as "vnode 3/17" (replication factor 3, partition 17).
std::string name_of(const ActorId& actor);
// Describe the input of a shard, such as "key_read for vnode 3/5".
std::string text_of(const Envelope& envelope);
std::string text_of(const DiskEvent& event);

// The initial peer address of machine `index`.
std::string address_of(uint32_t index);

// The services that the simulation provides to a node.
class NodeHost {
 public:
  virtual ~NodeHost() = default;
  virtual Chooser& chooser() = 0;
  virtual const uint64_t& now_us() const = 0;
  virtual Trace& trace() = 0;
  virtual Findings& findings() = 0;
  virtual void schedule(Event event) = 0;
  // Sends a serialized response over the client's connection.
  virtual void send_to_client(uint32_t node, uint32_t client, std::string bytes) = 0;
  // Reports that a shard has switched from epoch `previous_epoch` to `configuration`.
  virtual void on_configuration_change(uint32_t node, uint64_t previous_epoch,
                                       const Configuration& configuration) = 0;
  virtual void send_to_peer(uint32_t from, const std::string& address, PeerBytes message) = 0;
  // Takes the payload of a kPeerMessage event; nullopt if it was lost. Call once per event.
  virtual std::optional<PeerBytes> take_peer_message(const Event& event) = 0;
  virtual void on_redis_reply(uint32_t client, uint32_t tag, const ClientReply& reply) = 0;
  virtual void on_broadcast(uint32_t node, const Broadcast& message) = 0;
  // Reports that a node has counted a fallback (Telemetry::record_fallback).
  virtual void on_fallback(uint32_t node, uint64_t key_hash) = 0;
  virtual void on_operator_response(uint32_t node, ClusterChangeReply&& reply) = 0;
  // Reports that the node has reached a crash point (a step at which crashes are injected).
  virtual void on_crash_point(uint32_t node, CrashPoint point) = 0;
  // The knobs (internal tuning constants) for a process that is starting now.
  virtual std::shared_ptr<const Knobs> knobs_at_start(uint32_t node) = 0;
  // Whether the fault point (a hook that triggers rare behavior) fires this time.
  virtual bool should_fire(FaultPoint fault_point) = 0;
  virtual void record_mark(Mark mark) = 0;
  // Reports that the process exited after a failed write, or failed to start.
  virtual void on_process_exit(uint32_t node) = 0;
};

class SimNode : public SimNetworkHost, private Buggify {
 public:
  SimNode(uint32_t number, NodeOptions options, NodeHost& host);
  SimNode(const SimNode&);
  ~SimNode() override;
  // Rebinds the references after the simulation has been copied (see BoundRef).
  void attach(NodeHost& host);

  void boot();
  // Ends the process and drops its pending events. `kind` determines which writes survive.
  void crash(SimDiskImage::CrashKind kind);
  // Suspends the process. A pause is never shortened, so new events cannot overtake deferred ones.
  void pause(uint64_t until_us) { paused_until_us_ = std::max(paused_until_us_, until_us); }

  // Handles an event of kind kBoot to kRequest, or kCpuFree, that is addressed to this node.
  void handle(const Event& event);
  // Describes the payload of a pending event; empty if it has none.
  std::string describe_payload(const Event& scheduled) const;

  // Schedules the arrival of a client request. Returns false if the node is down.
  bool submit_request(uint32_t client, UserId user, std::string bytes);
  // Like submit_request(), for a request of a Redis session. The node must be up.
  void submit_redis_request(uint32_t client, uint32_t tag, ClientRequest request);
  // The configuration of the shard that serves the client's connection. The node must be up.
  std::shared_ptr<const Configuration> configuration_for(uint32_t client) const {
    return shards_[client % options_.shards].configuration();
  }
  // Submits an administrative request to shard 0. Returns false if the node is down.
  bool change_cluster(const ClusterChange& change);
  // Informs the process that its connection to a peer has changed. The node must be up.
  void report_link(LinkChanged link);
  // The ID with which the process identifies itself to peers. The node must be up.
  uint64_t peer_start_id() const { return interfaces_[0].network.start_id(); }
  // Starts a scrub, which compares all partitions with their other owners. The copies of
  // `trusted_node` win, unless it is 0. The node must be up.
  void start_scrub(NodeNumber trusted_node = 0);

  bool is_up() const { return is_up_; }
  uint64_t booted_at_us() const { return booted_at_us_; }
  // Identifies the current process. Changes whenever a process starts or ends.
  uint32_t start_id() const { return start_id_; }
  uint64_t boot_count() const { return boot_count_; }
  uint32_t number() const { return number_; }
  NodeTime& time() { return time_; }
  const NodeTime& time() const { return time_; }
  SimDiskImage& disk() { return disk_; }
  const SimDiskImage& disk() const { return disk_; }
  const NodeOptions& options() const { return options_; }
  const Knobs& knobs() const { return *knobs_; }
  void set_knobs(std::shared_ptr<const Knobs> knobs) { knobs_ = std::move(knobs); }
  // Takes effect when the next process starts on an empty disk.
  void set_seeds(std::vector<std::string> seeds) {
    options_.seed_nodes = std::move(seeds);
    options_.initial_members.clear();
  }
  // These setters take effect when the next process starts.
  void set_address(std::string address) { options_.address = std::move(address); }
  void set_node_id(std::string node_id) { options_.node_id = std::move(node_id); }
  // The features of the version that an upgrade installs: the real ones and an additional one.
  static Features upgraded_features();
  bool is_upgraded() const { return options_.features == upgraded_features(); }
  // Applies to the next process.
  void upgrade() { options_.features = upgraded_features(); }
  const TelemetryStats& telemetry() const { return telemetry_stats_; }
  const MessageCoverage& message_coverage() const { return message_coverage_; }
  const std::vector<Shard>& shards() const { return shards_; }
  // Replaces each shard with the result of encoding and decoding its checkpoint.
  void reload_shards();
  bool is_idle() const;  // true if every shard is idle
  uint64_t paused_until_us() const { return paused_until_us_; }
  void set_cpu_cost(const CpuCost& cost) { cpu_cost_ = cost; }
  // The CPU time of all processes that have run on this machine.
  uint64_t cpu_us() const { return cpu_ns_ / 1000; }
  // When the node last had more requests than it admits at once, or a backlog for its CPU.
  uint64_t last_overloaded_us() const { return last_overloaded_us_; }
  // How long the oldest event in the run queue has waited.
  uint64_t run_queue_delay_us() const {
    return run_queue_.empty() ? 0 : now_us() - run_queue_.front().time_us;
  }

 private:
  struct SentRequest {
    uint32_t client = 0;
    UserId user = kAdminUser;
    std::string bytes;
    Box<ClientRequest> redis = {};  // if set, a Redis request that is used instead of `bytes`
    uint32_t redis_tag = 0;
  };
  struct OpenRequest {
    uint32_t client = 0;
    uint32_t request_id = 0;
    std::string key;
    uint16_t shard = 0;
    std::optional<AccessOracle> access = {};  // checks authorization; not set for the admin user
    bool is_redis = false;
  };
  struct ShardInterfaces {
    SimClock clock;
    SimNetwork network;
    SimDisk disk;
    SimRandom random;
    SimTelemetry telemetry;
  };

  // ---- SimNetworkHost
  Chooser& chooser() override { return host_->chooser(); }
  uint32_t stream_index(uint16_t shard) const { return number_ * options_.shards + shard; }
  ChoiceStream shard_choices(uint16_t shard) {
    return host_->chooser().stream(StreamKind::kShard, stream_index(shard));
  }
  const uint64_t& now_us() const override { return host_->now_us(); }
  void deliver_local(Envelope&& envelope, uint64_t at_us) override;
  void deliver_reply(ClientId client, ClientReply reply) override;
  void deliver_operator_reply(ClusterChangeReply&& reply) override;
  void deliver_broadcast(const Broadcast& message) override;
  void on_send(const pb::PeerMessage& message) override;
  void deliver_remote(const std::string& address, PeerBytes message) override;

  Env env(uint16_t shard) {
    ShardInterfaces& interfaces = interfaces_[shard];
    return {interfaces.clock,
            interfaces.network,
            interfaces.disk,
            interfaces.random,
            interfaces.telemetry,
            *knobs_,
            this};
  }
  // ---- Buggify
  bool should_fire(FaultPoint fault_point) override { return host_->should_fire(fault_point); }
  void record_mark(Mark mark) override { host_->record_mark(mark); }

  // Runs `body` on the shard with its interfaces. If the trace has observers, also reports the
  // state changes that the call made.
  template <typename Body>
  void call_shard(uint16_t shard, Body&& body) {
    Env env = this->env(shard);
    const uint64_t records_read = disk_.records_read();
    const uint64_t script_us = interfaces_[shard].clock.used_cpu_us();
    if (host_->trace().has_observers()) {
      const Shard before = shards_[shard];
      body(shards_[shard], env);
      trace_changes(shard, before);
    } else {
      body(shards_[shard], env);
    }
    charge_cpu(1000 *
               (cpu_cost_.event_us + cpu_cost_.record_us * (disk_.records_read() - records_read)));
    charge_cpu(1000 * (interfaces_[shard].clock.used_cpu_us() - script_us));
    report_configuration(shard);
    report_fallbacks();
  }
  void charge_cpu(uint64_t ns);
  void schedule_cpu_free();
  void dispatch(const Event& event);
  void report_configuration(uint16_t shard);
  void report_fallbacks();
  void trace_changes(uint16_t shard, const Shard& before);
  void trace_input(const std::string& description) const;

  Event make_event(EventKind kind, uint16_t shard, uint64_t delay_us) const;
  // Keeps events in FIFO order. Returns `delay_us`, extended if necessary so that the event does
  // not precede the previous event at `last_us`. Sets `last_us` to the time of the new event.
  uint64_t ordered_delay(uint64_t& last_us, uint64_t delay_us);
  void schedule_disk();
  void schedule_tick(uint16_t shard);
  void after_call(uint16_t shard);
  void end_turn(uint16_t shard);
  void advance_disk();
  void deliver_completion(uint16_t shard, DiskEvent event);
  void schedule_request(SentRequest request, uint64_t digest);
  void handle_request(uint16_t shard, uint64_t slot);
  void handle_peer_message(const Event& event);
  void deliver_to_shard(const Addressing& addressing, const pb::PeerMessage& message,
                        uint16_t shard);
  void record_coverage(const pb::PeerMessage& message, ReceiverState state);
  void tick(uint16_t shard);

  const uint32_t number_;
  const std::string name_;  // in the trace
  NodeOptions options_;
  BoundRef<NodeHost> host_;
  NodeTime time_;
  std::shared_ptr<const Knobs> knobs_;  // the tuning constants of the current process
  SimDiskImage disk_;
  TelemetryStats telemetry_stats_;
  MessageCoverage message_coverage_;
  // The codec is stateless between calls, so copies of the node on one thread can share it.
  std::shared_ptr<ClientCodec> codec_ = std::make_shared<ClientCodec>();
  std::vector<ShardInterfaces> interfaces_;
  std::vector<Shard> shards_;
  std::vector<uint64_t> epochs_;  // the configuration epoch in use, by shard

  Pool<Envelope> local_messages_;
  Pool<DiskEvent> completions_;
  Pool<SentRequest> requests_;
  std::map<ClientId, OpenRequest> open_requests_;
  ClientId next_client_ = 1;
  std::vector<uint64_t> last_completion_us_;      // by shard
  std::map<uint32_t, uint64_t> last_request_us_;  // by client; keeps each connection in order
  std::vector<bool> turn_end_scheduled_;          // by shard
  std::vector<SimDiskEvent> device_events_;
  uint64_t disk_scheduled_us_ = SimDiskImage::kNever;  // time of the next kDisk event
  uint64_t paused_until_us_ = 0;
  CpuCost cpu_cost_;
  std::deque<Event> run_queue_;  // a kCpuFree is scheduled while it is not empty
  uint64_t busy_until_ns_ = 0;
  uint64_t cpu_ns_ = 0;
  uint64_t last_overloaded_us_ = 0;
  uint64_t booted_at_us_ = 0;
  uint64_t keys_purged_ = 0;  // expired keys removed so far, to detect the next removal
  uint64_t boot_count_ = 0;
  uint32_t start_id_ = 0;
  bool is_up_ = false;
};

}  // namespace vordb::sim
