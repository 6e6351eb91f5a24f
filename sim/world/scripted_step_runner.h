// Executes the scripted steps of the load phase: those of the scenario's timeline, and those that
// the user types in a served run. A step with a time begins then, whether or not earlier ones have
// finished. Any other step follows the previous one.
//
// The random clients do not use the scripted buckets, because the consistency checkers would not
// know about the scripted writes. Only the steps' expectations check those buckets.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/checkers/findings.h"
#include "sim/machine/http_clients.h"
#include "sim/scenario/scenario.h"
#include "sim/workload/loads/application.h"
#include "sim/world/fault_injector.h"

namespace vordb::sim {

// The services that the simulation provides to scripted steps, in addition to those of FaultHost.
class ScriptedStepHost : public FaultHost {
 public:
  virtual const uint64_t& now_us() const = 0;
  virtual Findings& findings() = 0;
  virtual FaultInjector& faults() = 0;
  virtual Application& application() = 0;
  virtual HttpClients& http() = 0;
  // False while the machine waits to be admitted to the cluster.
  virtual bool is_admitted(uint32_t machine) const = 0;
  // Why a membership change is pending, or a node is down or stopping; otherwise empty.
  virtual std::string why_not_stable() const = 0;
  // Schedules a call to ScriptedStepRunner::run_step().
  virtual void schedule_step(uint32_t step, uint64_t time_us) = 0;
  // Restarts the machines with empty disks. Returns false if no intact member would remain.
  virtual bool replace_disks(const std::vector<uint32_t>& machines) = 0;
  // Like change_membership(), for this machine or its site.
  virtual bool change_member(FaultKind kind, uint32_t machine) = 0;
  virtual void trace_step(const std::string& text) = 0;
};

class ScriptedStepRunner {
 public:
  // The arguments must outlive the object.
  ScriptedStepRunner(const Scenario& scenario, ScriptedStepHost& host);

  void start();
  // Adds a line that the user has typed. It follows the previous such line, and its failure is
  // shown instead of ending the run.
  void add_line(const std::string& line);
  void run_step(uint32_t index);
  // The client number of a native request is its index plus the number of random clients.
  void record_response(uint32_t client, std::string_view bytes);
  void record_crash(uint32_t machine);
  // Reports requests that have waited longer than the clients' response deadline.
  void check_deadlines() const;
  // Abandons the remaining steps, and restarts the nodes that are still down.
  void stop();

  bool blocks_restart(uint32_t machine) const { return stopped_nodes_.contains(machine); }
  bool is_done() const { return lines_.size() == steps_.size(); }
  // One line per finished step, in the order in which they finished.
  const std::vector<std::string>& lines() const { return lines_; }
  const std::map<size_t, StepResult>& results() const { return results_; }  // by index
  // The typed lines that were invalid, could not run or missed their expectation, with the reason.
  const std::vector<std::string>& failed_lines() const { return failed_lines_; }
  std::vector<std::string> unfinished_steps() const;

 private:
  struct Step : ScriptedStep {
    bool is_finished = false;
    uint64_t start_us = 0;
    // Replaces the action once the step has begun. Called periodically until the step finishes.
    std::function<void()> poll = {};
  };

  void begin(uint32_t index);
  void inject_fault(uint32_t index, const std::vector<uint32_t>& machines);
  void change_processes(uint32_t index, const std::vector<uint32_t>& machines);
  // Finishes the step once `obstacle` returns an empty string.
  void await(uint32_t index, std::function<std::string()> obstacle);
  std::string why_not_serving(uint32_t machine) const;
  void send_command(uint32_t index);
  void send_http(uint32_t index);
  void send_request(uint32_t index);
  void check_response(uint32_t index, const ClientReply& reply);
  // Returns false if the step's `within_ms` does not allow another attempt.
  bool schedule_retry(uint32_t index);
  void postpone(uint32_t index, const std::string& reason);
  // `unmet` is an expectation of the object form.
  void finish(uint32_t index, const StepResult& result = {}, std::string unmet = "");
  void report(Property property, uint32_t index, const std::string& problem);

  const Scenario& scenario_;
  ScriptedStepHost& host_;
  std::deque<Step> steps_;
  uint64_t start_us_ = 0;
  bool is_stopped_ = false;
  std::set<uint32_t> stopped_nodes_;
  std::map<uint32_t, uint64_t> pending_requests_;  // step -> time at which it was sent
  std::vector<std::string> lines_;
  std::vector<std::string> failed_lines_;
  std::map<size_t, StepResult> results_;
};

}  // namespace vordb::sim
