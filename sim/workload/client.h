// A simulated client. The client has one call (an operation, including its retries) in flight at a
// time, and occasionally pipelines a second call on the same connection. After an unknown outcome,
// the client retries with the same idempotency key. It also sometimes disconnects before the
// response, or resends an acknowledged request. Sticky clients stay with one node; other clients
// switch nodes after an error or a timeout, or at random.
//
// The oracles (checkers) treat a call with an unknown outcome as in flight until on_settled().
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/call.h"
#include "sim/machine/binary_clients.h"
#include "sim/random/chooser.h"
#include "sim/workload/client_wire.h"
#include "sim/workload/malicious_client.h"
#include "sim/workload/workload.h"

namespace vordb::sim {

struct ErrorCauses;
class OracleDispatcher;

// The services that the simulation provides to a client.
class ClientHost {
 public:
  virtual ~ClientHost() = default;
  // The number of nodes, including those that are down, have left or have not joined yet. Never
  // decreases during a run.
  virtual uint32_t node_count() const = 0;
  // Sends a request to a node. Returns false if the connection is refused and nothing was sent.
  virtual bool send_request(uint32_t node, const BinaryRequest& request) = 0;
  // Chooses the user for a generated call.
  virtual UserId pick_user(const ChoiceStream& choices) const = 0;
  // Schedules a call to the client's on_wakeup().
  virtual void schedule_wakeup(uint32_t client, uint64_t delay_us) = 0;
  virtual uint64_t next_call_id() = 0;
  virtual Step step() const = 0;
  virtual const uint64_t& now_us() const = 0;
  // Returns bounds on the current time of all nodes' clocks (see ClockBounds).
  virtual ClockBounds clock_bounds() const = 0;
  // Returns the total number of wall-clock steps on all nodes.
  virtual uint32_t clock_steps() const = 0;
  // The conditions that could justify an error from `node` for a request sent at or after
  // `since_us`.
  virtual ErrorCauses error_causes(uint32_t node, uint64_t since_us) const = 0;
  // Requests sent before this time are no longer queued at any coordinator or vnode. Their effects
  // may still be propagating.
  virtual uint64_t drained_before_us() const = 0;
  // Adds a line to the trace without affecting its hash. Useful only if is_tracing().
  virtual void note(uint32_t client, const std::string& text) = 0;
  virtual bool is_tracing() const = 0;
  // Checks the response, which may be an error, to an attempt that was sent at `sent_at_us`.
  virtual void check_response(const Call& call, const ClientReply& reply, uint64_t sent_at_us) = 0;
  // Called for an acknowledged mutation, after the oracles have recorded it.
  virtual void on_acknowledged(const Call& call, const ClientReply& reply) = 0;
  // Reports a response that is malformed or matches no open request.
  virtual void report_bad_response(uint32_t client, const std::string& text) = 0;
};

// Totals over all clients of a run.
struct ClientStats {
  uint64_t calls = 0;
  uint64_t acknowledged_mutations = 0;
  // Writes that were acknowledged during the load. Writes that complete only after the
  // faults have stopped say nothing about the cluster's progress under faults.
  uint64_t load_writes = 0;
  uint64_t reads = 0;
  uint64_t rejected = 0;
  uint64_t unknown = 0;  // calls that ended with an unknown outcome
  uint64_t retries = 0;
  uint64_t abandoned = 0;       // calls whose client disconnected on purpose
  uint64_t resends = 0;         // acknowledged calls that were sent again
  uint64_t pipelined = 0;       // calls sent before the previous response
  uint64_t pipeline_waits = 0;  // pipelined calls that had to wait for the previous one
  uint64_t contexts_sent = 0;   // calls with a causal context
  uint64_t timeouts = 0;        // calls abandoned after a client timeout
  uint64_t node_switches = 0;
  uint64_t skipped = 0;  // calls that an edited recording omits
  std::array<uint64_t, kOperationCount> by_operation{};
};

// The latest wake-up time of an idle client. It is after the end of any run.
inline constexpr uint64_t kMaxIdleUs = uint64_t{1} << 37;

class SimClient {
 public:
  // An idle client makes no calls. kLoad generates random calls, and kScript follows set_script().
  enum class Mode : uint8_t { kIdle, kLoad, kScript };

  SimClient(uint32_t index, const WorkloadPlan& plan, const WorkloadKeyspace& keyspace,
            const Workload& workload, Chooser& chooser, OracleDispatcher& oracles,
            ClientStats& stats, ClientHost& host);

  void set_mode(Mode mode) { mode_ = mode; }
  // Sets the calls to make, in order, in mode kScript. Each is retried until it gets a final
  // response.
  void set_script(std::vector<Call> calls) { script_.assign(calls.begin(), calls.end()); }

  // Performs the client's next action: a retry or a new call.
  void on_wakeup();
  // Handles a response. `before_crash` means that the node crashed after sending the response.
  void on_response(std::string_view bytes, bool before_crash);
  // Whether this response must be delivered without delay, because it starts a pipelined call.
  bool needs_immediate_delivery(uint32_t request_id) const {
    return pipelined_call_ && is_waiting_ && request_id == request_id_;
  }
  // Reports that a node crashed and will not respond to its open requests.
  void on_node_crash(uint32_t node);
  // Reports that the connection is closed.
  void on_disconnect();
  // Reports that every call without a response has taken effect on all nodes or never will: the
  // only node has crashed, or the cluster has been healthy and quiescent for long enough.
  void on_settled();
  // Checks the client's timeout, and reports abandoned calls that are no longer queued anywhere.
  void on_tick();

  bool is_busy() const { return current_call_.has_value(); }
  bool is_done() const { return !is_busy() && (mode_ != Mode::kScript || script_.empty()); }
  // Returns when the request in flight was sent, or nullopt if there is none.
  std::optional<uint64_t> waiting_since_us() const;
  // The step (event number) at which the current call began; kNever if there is none.
  Step current_call_step() const {
    return current_call_.has_value() ? current_call_->span.begin : kNever;
  }
  const Call* current() const { return current_call_.has_value() ? &*current_call_ : nullptr; }

 private:
  struct SavedContext {  // a causal context and the call that returned it
    uint32_t bucket;
    uint32_t key;
    std::string context;
    Span origin;
    bool covers_whole_key;  // the `origin` call read the whole key
    std::shared_ptr<const std::vector<uint32_t>> elements;
    std::shared_ptr<const SessionGuarantee> guarantee;
  };
  struct AbandonedCall {
    Call call;            // ID 0: nothing remains to be reported to the oracles
    uint32_t request_id;  // 0: no response can arrive any more
    uint64_t sent_at_us;
  };
  struct ResentCall {
    Call call;
    ClientReply first_reply;
  };

  // A call that was sent on the same connection before the response to `current_call_`.
  struct PipelinedCall {
    Call call;
    uint32_t request_id = 0;
    bool has_begun = false;  // reported to the oracles
                             // Set if the response arrived before the response to `current_call_`.
    std::optional<std::string> early_response;
  };

  void schedule_next_call();
  bool should_issue_call();
  void begin_call(Call call);
  void send_pipelined();
  void promote_pipelined();
  void drop_pipelined();
  void report_begin(Call& call, Step step);
  void report_unknown_outcome(Call call);
  void send();
  void choose_node(Call& call);
  void choose_site(Call& call, uint32_t node) const;
  uint32_t node_for(const Call& call) const;
  void switch_node();
  bool is_sticky() const;
  void finish(const ClientReply& reply);
  void finish_page(const ClientReply& reply);
  void on_error(const ClientError& error);
  void abandon(bool response_possible);
  void keep_unresolved(Call call);  // keeps the call open until on_settled()
  void on_late_response(uint32_t request_id, const ClientReply& reply);
  void save_context(const Call& call, const ClientReply& reply);
  void end_call();
  ClockBounds bounds_at_end(const Call& call) const;
  void add_request_options(Call& call, const ChoiceStream& choices);
  void trace_call(const Call& call, const std::string& status);

  const uint32_t index_;
  const WorkloadPlan& plan_;
  const WorkloadKeyspace& keyspace_;
  const Workload& workload_;
  ChoiceStream choices_;
  ChoiceStream call_choices_;      // generates calls
  ChoiceStream pipeline_choices_;  // generates pipelined calls
  OracleDispatcher& oracles_;
  ClientStats& stats_;
  ClientHost& host_;

  Mode mode_ = Mode::kIdle;
  std::optional<Call> current_call_;
  std::optional<PipelinedCall> pipelined_call_;
  std::optional<std::string> early_response_;  // for `current_call_`; handled next
  std::optional<ResentCall> current_resend_;   // set while `current_call_` is resent
  std::optional<ResentCall> next_resend_;
  std::vector<AbandonedCall> abandoned_calls_;
  std::vector<SavedContext> contexts_;
  CollidingKeyGenerator colliding_keys_;
  std::deque<Call> script_;
  uint32_t node_ = 0;
  uint32_t connect_failures_ = 0;         // consecutive refused connections
  bool has_node_ = false;                 // `node_` is initialized
  bool has_timeout_ = false;              // the current call has a client timeout
  std::vector<std::string> listed_keys_;  // the keys received so far for the current listing
  uint32_t request_id_ = 0;
  uint64_t sent_at_us_ = 0;
  uint32_t clock_steps_at_begin_ = 0;  // ClientHost::clock_steps() when the current call began
  Step crash_step_ = 0;             // when a node last crashed while this client was waiting for it
  Step settle_step_ = 0;            // when on_settled() was last called
  bool is_waiting_ = false;         // a response is expected
  bool is_disconnected_ = false;    // the node has crashed, but the client has not detected it yet
  bool should_disconnect_ = false;  // disconnect right after sending the current call
};

}  // namespace vordb::sim
