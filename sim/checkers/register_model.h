// A linearizability checker for one register.
//
// Every put writes a unique value, so the put and the reads that returned its value form a
// *cluster* of calls. Let s be the earliest end and f the latest begin among a cluster's calls. The
// history is linearizable if and only if no two clusters u, v have s(u) < f(v) and s(v) < f(u)
// (Gibbons and Korach, "Testing shared memories", 1997).
//
// Each delete, and each read that found nothing, is a cluster by itself. A read that found nothing
// also needs a cause (a delete, an expiry or the initial state) with no put known to be ordered
// between the cause and the read. This part of the check compares only pairs of calls, so it never
// rejects a valid history but may miss a violation.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

class RegisterModel {
 public:
  // Bounds on the expiry time of a value, in milliseconds; kNever if it does not expire.
  struct ExpiryBounds {
    uint64_t low_ms = kNever;
    uint64_t high_ms = kNever;
  };

  enum class Verdict : uint8_t {
    kOk,
    kNeverWritten,        // the put is unknown, rejected, or overwritten and pruned
    kStale,               // the value was overwritten or deleted before the read
    kStaleIndeterminate,  // like kStale, but one of the two writes is indeterminate
    kExpired,
    kMissing,  // not found, although an acknowledged value must exist
  };

  void on_put_begin(uint64_t call, Step begin, ExpiryBounds expiry);
  void on_delete_begin(uint64_t call, Step begin);
  void on_acknowledged(uint64_t call, Span span, ExpiryBounds expiry);
  // Records that the write had no effect. Returns false if a read has already returned its value.
  bool on_rejected(uint64_t call);
  // Sets the expiry bounds of a put that got no response and is no longer queued on any node.
  void on_no_longer_queued(uint64_t call, ExpiryBounds expiry);
  // Records that the write either took effect by step `end` or never will.
  void on_indeterminate(uint64_t call, Step end, ExpiryBounds expiry);

  // Records that the register's bucket was dropped within `span`. If `is_certain` is false, the
  // drop may or may not have taken effect.
  void on_dropped(Span span, bool is_certain);

  // Checks a read that returned the value written by the call with ID `put`.
  Verdict check_read(uint64_t put, Span span, ClockBounds now);
  // Checks a read that found no value.
  Verdict check_absent(Span span, ClockBounds now);

  // Returns true if a listing within `span` may include the key.
  bool may_be_present(Span span, ClockBounds now) const;
  // Returns true if a listing within `span` may omit the key.
  bool may_be_absent(Span span, ClockBounds now) const;

  void prune_before(Step horizon);  // discards history that no call since `horizon` needs

  // Returns true if the register's last known state matches `has_value` and no write of the
  // opposite state can have followed.
  bool is_known_state(bool has_value) const;
  // Whether the retained history includes a put or delete with an unknown outcome.
  bool has_unknown_outcome() const;
  // Returns true if the retained history has values and all are past their latest expiry time.
  bool is_certainly_expired(ClockBounds now) const;

  size_t size() const { return clusters_.size() + absences_.size(); }

 private:
  struct Cluster {
    uint64_t call;          // 0: an absence that was read or caused by a drop
    bool has_value;         // false: a delete or a read that found nothing
    bool is_indeterminate;  // its write is indeterminate
    bool is_in_flight;      // its write is in flight
    Step first_end;         // s, as defined above
    Step last_begin;        // f, as defined above
    Step latest_effect;     // its write took effect no later than this
    ExpiryBounds expiry;
  };
  struct Absence {  // a possible cause of a read that finds nothing
    uint64_t call;
    Step begin;
    Step end;
  };

  // Returns a cluster that cannot be ordered before or after `cluster`, or null.
  const Cluster* find_conflict(const Cluster& cluster, bool with_values_only) const;
  const Cluster* find(uint64_t put) const;
  bool has_absence_cause(Span span) const;
  void compact();

  std::vector<Cluster> clusters_;
  std::vector<Absence> absences_{{0, 0, 0}};
  Step horizon_ = 0;  // see prune_before()
  size_t compaction_threshold_ = 16;
};

}  // namespace vordb::sim
