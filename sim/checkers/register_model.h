// A linearizability checker for one register.
//
// Every put writes a unique value, so the put and the reads that returned its value form a
// *cluster* of calls. Let s be the earliest end and f the latest begin among a cluster's calls. The
// history is linearizable if and only if no two clusters u, v have s(u) < f(v) and s(v) < f(u)
// (Gibbons and Korach, "Testing shared memories", 1997).
//
// Each delete, and each read that found nothing, is a cluster by itself. Such a read also needs a
// cause: a delete, the initial state or an expiry that no value certainly follows. That part
// compares only pairs, so it is sound but not complete.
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
    kNeverWritten,        // also if rejected, or overwritten and already pruned
    kStale,               // a later value or an absence certainly intervened
    kStaleIndeterminate,  // like kStale, but one of the two writes is indeterminate
    kExpired,
    kMissing,  // not found, although an acknowledged value must exist
  };

  void on_put_begin(uint64_t call, Step begin, ExpiryBounds expiry);
  void on_delete_begin(uint64_t call, Step begin);
  void on_acknowledged(uint64_t call, Span span, ExpiryBounds expiry);
  // The write had no effect and never will. Returns false if a read has already returned it.
  bool on_rejected(uint64_t call);
  // Fixes the expiry of a put that got no response and is no longer queued anywhere.
  void on_drained(uint64_t call, ExpiryBounds expiry);
  // The write took effect up to step `end`, or never.
  void on_indeterminate(uint64_t call, Step end, ExpiryBounds expiry);

  // The register's bucket was dropped within `span`; possibly, unless `is_certain`.
  void on_dropped(Span span, bool is_certain);

  Verdict check_read(uint64_t put, Span span, ClockBounds now);
  Verdict check_absent(Span span, ClockBounds now);

  // Whether a listing within `span` may include the key, or may omit it.
  bool may_be_present(Span span, ClockBounds now) const;
  bool may_be_absent(Span span, ClockBounds now) const;

  void prune_before(Step horizon);  // discards history that no call since `horizon` needs

  // Whether the latest certain state is a value (an absence if `has_value` is false), and no
  // opposite write can have followed.
  bool is_known_state(bool has_value) const;
  // Whether the retained history includes a put or delete with an unknown outcome.
  bool has_unknown_outcome() const;
  // Whether the retained history has values and all of them have certainly expired.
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
  Step horizon_ = 0;
  size_t compaction_threshold_ = 16;
};

}  // namespace vordb::sim
