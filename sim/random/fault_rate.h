// Verifies the fault injector: compares how often each fault occurred with the count expected for
// the time during which the fault was armed (able to occur).
//
// The wait for a fault is uniform in (0, longest], where longest is twice the mean. After waiting
// for `age`, the hazard rate is therefore 1 / (longest - age). The integral of this rate over the
// time waited is the exact expected count, even if a run ends early. The observed count varies
// around the expected count like a Poisson variable. The wait is measured independently of the
// scheduler, in order to detect an injector that has stopped scheduling faults.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "sim/random/fault_kinds.h"

namespace vordb::sim {

struct FaultRate {
  uint64_t occurrences = 0;          // times the fault was due, even if it could not be injected
  uint64_t expected_millionths = 0;  // the expected number of occurrences, times 1,000,000
  uint64_t waited_us = 0;            // the time for which the fault was armed
  uint64_t overdue_us = 0;  // time beyond the longest wait; nonzero if scheduling has stopped
};

// Maps the fields of FaultRate to their names in reports.
struct FaultRateField {
  const char* name;
  uint64_t FaultRate::* field;
};
inline constexpr FaultRateField kFaultRateFields[] = {
    {"occurred", &FaultRate::occurrences},
    {"expected_millionths", &FaultRate::expected_millionths},
    {"waited_us", &FaultRate::waited_us},
    {"overdue_us", &FaultRate::overdue_us}};

class FaultRateTracker {
 public:
  explicit FaultRateTracker(const FaultPlan& plan) : plan_(plan) {}

  // Starts a wait: the fault may occur from `from_us` on.
  void arm(FaultKind kind, uint64_t from_us) { armed_since_us_[size_t(kind)] = from_us; }
  // Counts an occurrence and ends the wait. Has no effect unless the fault is armed.
  void record_due(FaultKind kind, uint64_t now_us);
  // Records an opportunity at which the fault occurs with probability `per_million`.
  void record_trial(FaultKind kind, uint64_t per_million) {
    rates_[size_t(kind)].expected_millionths += per_million;
  }
  // Counts an occurrence at an opportunity that was recorded with record_trial().
  void record_hit(FaultKind kind) { ++rates_[size_t(kind)].occurrences; }
  // Ends all waits.
  void disarm_all(uint64_t now_us);

  const std::array<FaultRate, kFaultKinds>& rates() const { return rates_; }

 private:
  void end_wait(FaultKind kind, uint64_t now_us);

  const FaultPlan& plan_;
  std::array<std::optional<uint64_t>, kFaultKinds> armed_since_us_{};
  std::array<FaultRate, kFaultKinds> rates_{};
};

// The expected number of faults, in millionths, during a wait of `age_us` out of `longest_us`.
uint64_t expected_in_wait(uint64_t age_us, uint64_t longest_us);

}  // namespace vordb::sim
