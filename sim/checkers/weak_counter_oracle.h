// Checks counters in weak buckets (W + R <= N). A read must return a value between the lowest and
// highest possible sums of the issued increments. Of the increments since the last reset, the value
// must include those that the causal context covers or that the serving node acknowledged. After
// the replicas have converged, the value must include every acknowledged increment since the last
// reset exactly once.
#pragma once

#include <vector>

#include "sim/checkers/key_expiry.h"
#include "sim/checkers/oracle.h"
#include "sim/checkers/weak_counter.h"

namespace vordb::sim {

class WeakCounterOracle : public Oracle {
 public:
  explicit WeakCounterOracle(OracleContext& context);

  void on_begin(const Call& call) override;
  void on_response(const Call& call, const ClientReply& reply) override;
  void on_rejected(const Call& call) override;
  void on_indeterminate(const Call& call, Step end) override;
  void on_no_longer_queued(const Call& call, Step end) override;
  std::shared_ptr<const SessionGuarantee> implied_guarantee(const Call& call,
                                                            const ClientReply& reply) override;
  void on_possible_loss(uint32_t bucket, uint32_t key) override;
  void on_bucket_drop_begin(const Call& call) override;
  void on_bucket_drop_end(const Call& call, bool rejected) override;
  void on_bucket_drop_indeterminate(const Call& call, Step end) override;
  bool listing_may_include(const Call& call, uint32_t key_index) const override;
  bool listing_may_omit(const Call& call, uint32_t key_index) const override;

 private:
  struct Key {
    WeakCounter model;
    KeyExpiry expiry;
    // Lowest timestamp acknowledged since the last possible expiry.
    uint64_t oldest_ms = UINT64_MAX;
    Step last_add_end = 0;
    Step last_drop_step = 0;
  };

  Key& key_of(const Call& call) { return keys_[call.bucket][call.key]; }
  void acknowledge(const Call& call, const ClientReply& reply);
  void read(const Call& call, const ClientReply& reply);
  void check(const Call& call, const ClientReply& reply, WeakCounter::Sum required_sum,
             Property property);
  WeakCounter::Sum session_required_sum(const Call& call) const;
  void clear_required_sums(const Call& call, Step end);

  OracleContext& context_;
  std::vector<std::vector<Key>> keys_;
};

}  // namespace vordb::sim
