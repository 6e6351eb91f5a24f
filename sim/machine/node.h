// A simulated machine: a disk that survives crashes, a local clock, one CPU, and a process that
// runs the same NodeRuntime as the server, on simulated event loops and TCP. It observes the calls
// into each shard, for the trace and the oracles.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/api/messages.h"
#include "core/env/buggify.h"
#include "core/env/knob_refs.h"
#include "core/node/admin/node_admin.h"
#include "core/node/peer/shared_peer_state.h"
#include "core/shard/shard.h"
#include "sim/checkers/access_oracle.h"
#include "sim/checkers/findings.h"
#include "sim/machine/binary_clients.h"
#include "sim/machine/connection_plan.h"
#include "sim/machine/cpu_cost.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/message_coverage.h"
#include "sim/machine/sim_clock.h"
#include "sim/machine/sim_disk_image.h"
#include "sim/machine/sim_telemetry.h"
#include "sim/random/fault_kinds.h"

namespace vordb::sim {

// The display name of an actor, such as "vnode 3/17" (replication factor 3, partition 17).
std::string name_of(const ActorId& actor);
// Describe the input of a shard, such as "key_read for vnode 3/5".
std::string text_of(const Envelope& envelope);
std::string text_of(const DiskEvent& event);

// The initial peer address of machine `index`.
std::string address_of(uint32_t index);

// The settings of a process, apart from its NodeOptions.
struct ProcessOptions {
  PeerOptions peers;
  ConnectionPlan connections;
  uint64_t start_time_ms = NodeTime::kDefaultStartMs;
  std::string admin_secret;  // empty: authentication is disabled
};

// The services that the simulation provides to a node.
class NodeHost : public BinaryClients::Host {
 public:
  virtual Chooser& chooser() = 0;
  virtual const uint64_t& now_us() const = 0;
  virtual Trace& trace() = 0;
  virtual Findings& findings() = 0;
  // A `cause` other than 0 is the number of the event to which the trace attributes this one.
  virtual void schedule(Event event, uint64_t cause) = 0;
  virtual SimTcp& tcp() = 0;
  virtual LinkMatrix& links() = 0;
  // The machine of each process, by the ID that it presents to its peers.
  virtual std::map<uint64_t, uint32_t>& machines_by_process() = 0;
  // Reports that a shard has switched from epoch `previous_epoch` to `configuration`.
  virtual void on_configuration_change(uint32_t node, uint64_t previous_epoch,
                                       const Configuration& configuration) = 0;
  // Tests override it to modify a message that is about to be handled.
  virtual void on_peer_message(pb::PeerMessage& /*message*/) {}
  virtual void on_direct_reply(uint32_t client, uint32_t tag, const ClientReply& reply) = 0;
  // Reports that a node has counted a fallback (Telemetry::record_fallback).
  virtual void on_fallback(uint32_t node, uint64_t key_hash) = 0;
  virtual void on_operator_response(uint32_t node, ClusterChangeReply&& reply,
                                    const std::vector<std::string>& unconfirmed_members) = 0;
  // Reports that the node has reached a crash point (a step at which crashes are injected).
  virtual void on_crash_point(uint32_t node, CrashPoint point) = 0;
  // The knobs (internal tuning constants) for a process that is starting now.
  virtual std::shared_ptr<const Knobs> knobs_at_start(uint32_t node) = 0;
  // Whether the fault point (a hook that triggers rare behavior) fires this time.
  virtual bool should_fire(FaultPoint fault_point) = 0;
  virtual void record_mark(Mark mark) = 0;
  // Reports that a shutdown has ended its handover.
  virtual void on_handover(uint32_t node, const std::optional<ClientError>& error) = 0;
  // Reports that the process exited after a failed write, or failed to start.
  virtual void on_process_exit(uint32_t node) = 0;
};

class SimNode final : private TcpMachine,
                      private SimLoop::Host,
                      private BinaryClients::Machine,
                      private Buggify {
 public:
  SimNode(uint32_t number, NodeOptions options, ProcessOptions process, NodeHost& host);
  ~SimNode() override;
  SimNode(const SimNode&) = delete;
  SimNode& operator=(const SimNode&) = delete;

  void boot();
  // Ends the process and drops its pending events. `kind` determines which writes survive.
  void crash(SimDiskImage::CrashKind kind);
  // Ends the process at the end of a run. All machines must be off before one is destroyed.
  void power_off() { end_process(/*is_power_loss=*/true); }
  // Begins a graceful shutdown, as SIGTERM does. It ends with a kExit event, whose payload is 1 if
  // it was complete. The node must be up.
  void shut_down();
  // Suspends the process. A pause is never shortened, so new events cannot overtake deferred ones.
  void pause(uint64_t until_us) { paused_until_us_ = std::max(paused_until_us_, until_us); }

  // Handles an event of kind kBoot to kRequest, or kCpuFree, that is addressed to this node.
  void handle(const Event& event);
  // Describes the payload of a pending event; empty if it has none.
  std::string describe_payload(const Event& scheduled) const;

  // Sends a request to the binary port. Returns false if the connection is refused.
  bool submit_request(const BinaryRequest& request) { return binary_clients_.send(request); }
  // Returns null if the connection is refused.
  std::unique_ptr<ClientSocket> connect(uint32_t client, Protocol protocol, ClientObserver observer,
                                        bool has_lane) override {
    return host_.tcp().connect(client, number_, protocol, std::move(observer), has_lane);
  }
  // Passes a request of a checker to the client's shard, without a connection. The node must be up.
  void submit_direct_request(uint32_t client, uint32_t tag, ClientRequest request);
  // The node must be up.
  std::shared_ptr<const Configuration> configuration_for(uint32_t client) const override;

  // The admin service of the process, which must be up. A process that ends calls no callback.
  NodeAdmin& admin();
  // Passes the outcome to NodeHost::on_operator_response(). Returns false if the node is down.
  bool change_cluster(const ClusterChange& change);
  // Starts a scrub, which compares all partitions with their other owners. The node must be up.
  void start_scrub() {
    admin().start_scrub("", [](const AdminOutcome&) {});
  }

  bool is_up() const { return is_up_; }
  bool is_listening(Port port) const;
  uint64_t booted_at_us() const { return booted_at_us_; }
  // Identifies the current process. Changes whenever a process starts or ends.
  uint32_t start_id() const override { return start_id_; }
  bool is_stopping() const override;  // after shut_down()
  // A pause or a busy CPU delays the delivery of the signal of shut_down().
  bool has_received_signal() const;
  uint64_t boot_count() const { return boot_count_; }
  uint32_t number() const override { return number_; }
  NodeTime& time() { return time_; }
  const NodeTime& time() const { return time_; }
  SimDiskImage& disk() { return disk_; }
  const SimDiskImage& disk() const { return disk_; }
  const NodeOptions& options() const { return options_; }
  const ProcessOptions& process_options() const { return process_options_; }
  const std::string& admin_secret() const { return process_options_.admin_secret; }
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
  bool has_corrupt_vnode() const;
  // Whether the store or a vnode has detected corruption.
  bool has_detected_corruption() const {
    return disk().corruption_detected() || has_corrupt_vnode();
  }
  // Replaces each shard with the result of encoding and decoding its checkpoint.
  void reload_shards();
  // Names a resource that the process holds for more connections than are open; empty if none.
  std::string find_leak() const;
  bool has_open_requests() const;  // the node must be up
  bool is_idle() const;            // true if every shard is idle
  uint64_t paused_until_us() const { return paused_until_us_; }
  void set_cpu_cost(const CpuCost& cost) { cpu_cost_ = cost; }
  // The CPU time of all processes that have run on this machine.
  uint64_t cpu_us() const { return cpu_ns_ / 1000; }
  // When the node last had more requests than it admits at once, or a backlog for its CPU.
  uint64_t last_overloaded_us() const { return last_overloaded_us_; }
  // When the process last found enough free space on its disk.
  uint64_t last_free_space_us() const { return last_free_space_us_; }
  // How long the oldest event in the run queue has waited.
  uint64_t run_queue_delay_us() const {
    return run_queue_.empty() ? 0 : now_us() - run_queue_.front().time_us;
  }

 private:
  class Runner;
  struct Process;

  // ---- TcpMachine
  const std::string& address() const override { return options_.address; }
  SimLoop* accepting_loop(Port port, uint32_t client) override;
  void adopt(SimLoop& loop, Port port, StreamPtr stream) override;
  void resume(SimLoop& loop, const Event& event) override;
  void identify(SimLoop& loop, uint64_t connection,
                std::shared_ptr<const ClientObserver> observer) override;

  // ---- SimLoop::Host
  void wake(SimLoop& loop) override;
  void schedule_timer(SimLoop& loop, uint64_t delay_ms, uint64_t timer) override;
  StreamPtr new_stream(SimLoop& loop) override { return host_.tcp().new_stream(number_, loop); }

  // ---- Buggify
  bool should_fire(FaultPoint fault_point) override { return host_.should_fire(fault_point); }
  void record_mark(Mark mark) override { host_.record_mark(mark); }

  uint64_t now_us() const { return host_.now_us(); }
  // The loop of the shutdown uses the stream of shard 0.
  uint32_t stream_index(uint16_t loop) const {
    return number_ * options_.shards + loop % options_.shards;
  }
  ChoiceStream shard_choices(uint16_t loop) {
    return host_.chooser().stream(StreamKind::kShard, stream_index(loop));
  }

  void end_process(bool is_power_loss);
  void charge_cpu(uint64_t ns);
  void schedule_cpu_free();
  void dispatch(const Event& event);
  // Runs the loop's queued tasks now or a little later.
  void after_event(uint16_t index, bool is_arrival);
  Event make_event(EventKind kind, uint16_t shard, uint64_t delay_us) const;
  void schedule_disk();
  void advance_disk();
  void check_peer_counters();
  void check_turn_length();

  const uint32_t number_;
  const std::string name_;  // in the trace
  NodeOptions options_;
  const ProcessOptions process_options_;
  NodeHost& host_;
  NodeTime time_;
  std::shared_ptr<const Knobs> knobs_;  // the tuning constants of the current process
  SimDiskImage disk_;
  TelemetryStats telemetry_stats_;
  MessageCoverage message_coverage_;
  BinaryClients binary_clients_;
  std::vector<Shard> shards_;
  std::unique_ptr<Process> process_;  // null while the node is down
  std::vector<SimDiskEvent> device_events_;
  uint64_t disk_scheduled_us_ = SimDiskImage::kNever;  // time of the next kDisk event
  uint64_t paused_until_us_ = 0;
  CpuCost cpu_cost_;
  std::deque<Event> run_queue_;  // a kCpuFree is scheduled while it is not empty
  uint64_t busy_until_ns_ = 0;
  uint64_t cpu_ns_ = 0;
  uint64_t last_overloaded_us_ = 0;
  uint64_t last_free_space_us_ = 0;
  uint64_t booted_at_us_ = 0;
  uint64_t boot_count_ = 0;
  uint32_t start_id_ = 0;
  bool is_up_ = false;
};

}  // namespace vordb::sim
