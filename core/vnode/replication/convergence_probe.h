// Measures replication lag: the time until every owner has confirmed a mutation. The probe samples
// one of this vnode's own mutations at a time.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/fields.h"
#include "core/base/lag_histogram.h"
#include "core/crdt/dot.h"

namespace vordb::vnode {

class ConvergenceProbe {
 public:
  // Starts tracking a mutation that became durable locally, unless another is being tracked.
  void begin(const crdt::Dot& dot, uint64_t now_us) {
    if (dot_) return;
    dot_ = dot;
    start_us_ = now_us;
  }
  // The ID of the tracked mutation, if any.
  const std::optional<crdt::Dot>& dot() const { return dot_; }
  // Records the lag, once every owner has confirmed dot().
  void end(uint64_t now_us, LagHistogram& lags) {
    lags.record((now_us - start_us_) / 1000);
    dot_.reset();
  }

  // The probe does not affect behavior, so the simulator's state hashes exclude it.
  void add_to(Fingerprint&) const {}

 private:
  std::optional<crdt::Dot> dot_;
  uint64_t start_us_ = 0;
  VORDB_FIELDS(ConvergenceProbe, dot_, start_us_)
};

}  // namespace vordb::vnode
