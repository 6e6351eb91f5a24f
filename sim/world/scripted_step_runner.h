// Executes a scenario's scripted steps: faults and requests at fixed times in the load phase. Each
// step begins at its own time, whether or not earlier requests have completed.
//
// The random clients do not use the scripted buckets, because the consistency checkers would not
// know about the scripted writes. Only the steps' expectations check those buckets.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/checkers/findings.h"
#include "sim/scenario/scenario.h"
#include "sim/world/fault_injector.h"

namespace vordb::sim {

// The services that the simulation provides to scripted steps.
class ScriptedStepHost {
 public:
  virtual ~ScriptedStepHost() = default;
  virtual const uint64_t& now_us() const = 0;
  virtual SimNode& machine(uint32_t index) = 0;
  virtual Findings& findings() = 0;
  virtual FaultInjector& faults() = 0;
  // Whether the machine is a member that clients may use, even if it is down at the moment.
  virtual bool is_serving_member(uint32_t machine) const = 0;
  // Schedules a call to ScriptedStepRunner::run_step().
  virtual void schedule_step(uint32_t step, uint64_t time_us) = 0;
  virtual void schedule_boot(uint32_t machine, uint64_t delay_us) = 0;
  virtual void crash(uint32_t machine, SimDiskImage::CrashKind kind, const char* reason) = 0;
  // Gives a stopped machine an empty disk, and the addresses of the others as seeds.
  virtual void replace_disk(uint32_t machine) = 0;
  virtual void trace_step(const std::string& text) = 0;
};

class ScriptedStepRunner {
 public:
  // `scenario` must outlive the object.
  explicit ScriptedStepRunner(const Scenario& scenario) : scenario_(scenario) {}

  void start(ScriptedStepHost& host);
  void run_step(ScriptedStepHost& host, uint32_t index);
  // The client number of a step is its index plus the number of random clients.
  void record_response(ScriptedStepHost& host, uint32_t client, std::string_view bytes);
  void record_crash(ScriptedStepHost& host, uint32_t machine);
  // Reports requests that have waited longer than the clients' response deadline.
  void check_deadlines(ScriptedStepHost& host) const;
  // Restarts the nodes that are still down at the end of the load.
  void stop(ScriptedStepHost& host);

  bool blocks_restart(uint32_t machine) const { return stopped_nodes_.contains(machine); }
  bool is_done() const { return results_.size() == scenario_.timeline.size(); }
  // One line per finished step, in the order in which they finished.
  const std::vector<std::string>& results() const { return results_; }

 private:
  uint32_t node_of(const std::string& name) const;
  void inject_fault(ScriptedStepHost& host, uint32_t index);
  void send_request(ScriptedStepHost& host, uint32_t index);
  void check_response(ScriptedStepHost& host, uint32_t index, const ClientReply& reply);
  // Returns false if the step's `within_ms` does not allow another attempt.
  bool schedule_retry(ScriptedStepHost& host, uint32_t index);
  void postpone(ScriptedStepHost& host, uint32_t index, const std::string& reason);
  void finish(ScriptedStepHost& host, uint32_t index, const std::string& result);

  const Scenario& scenario_;
  uint64_t start_us_ = 0;
  std::set<uint32_t> stopped_nodes_;
  std::map<uint32_t, uint64_t> pending_requests_;  // step -> time at which it was sent
  std::vector<std::string> results_;
};

}  // namespace vordb::sim
