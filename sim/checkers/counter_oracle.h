// Checks counters in strict buckets (W + R > N). A value must be the sum of all acknowledged
// increments and some with an unknown outcome, excluding those cleared by a delete or by expiry.
#pragma once

#include <vector>

#include "sim/checkers/counter_model.h"
#include "sim/checkers/key_expiry.h"
#include "sim/checkers/oracle.h"

namespace vordb::sim {

class CounterOracle : public Oracle {
 public:
  explicit CounterOracle(OracleContext& context);

  void on_begin(const Call& call) override;
  void on_response(const Call& call, const ClientReply& reply) override;
  void on_rejected(const Call& call) override;
  void on_indeterminate(const Call& call, Step end) override;
  void on_no_longer_queued(const Call& call, Step end) override;
  void on_bucket_drop_begin(const Call& call) override;
  void on_bucket_drop_end(const Call& call, bool rejected) override;
  void on_bucket_drop_indeterminate(const Call& call, Step end) override;
  bool listing_may_include(const Call& call, uint32_t key_index) const override;
  bool listing_may_omit(const Call& call, uint32_t key_index) const override;

 private:
  struct Key {
    CounterModel model;
    KeyExpiry expiry;
    Step last_write = 0;
    uint32_t last_node = 0;  // the node that acknowledged `last_write`
  };

  Key& key_of(const Call& call) { return keys_[call.bucket][call.key]; }
  uint64_t ttl_ms(const Call& call) const;
  void acknowledge(const Call& call, const ClientReply& reply);
  void read(const Call& call, const ClientReply& reply);

  OracleContext& context_;
  std::vector<std::vector<Key>> keys_;
};

}  // namespace vordb::sim
