// Checks sets in weak buckets (W + R <= N). A returned element must have been added and must not
// have expired. An add that the causal context covers or that the serving node acknowledged must be
// visible unless it may have been removed. After the replicas have converged, the same holds for
// every acknowledged add, and an element must be absent if removes observed all of its adds.
#pragma once

#include <vector>

#include "sim/checkers/key_expiry.h"
#include "sim/checkers/oracle.h"
#include "sim/checkers/weak_set_element_model.h"

namespace vordb::sim {

class WeakSetOracle : public Oracle {
 public:
  explicit WeakSetOracle(OracleContext& context);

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
    std::vector<WeakSetElementModel> elements;
    KeyExpiry expiry;
  };

  Key& key_of(const Call& call) { return keys_[call.bucket][call.key]; }
  void acknowledge(const Call& call, const ClientReply& reply);
  void observe(const Call& call, uint32_t element_index, bool present);
  void check_present(const Call& call, uint32_t element_index);
  void check_missing(const Call& call, uint32_t element_index,
                     const WeakSetElementModel::Add& required_add, Property property);

  OracleContext& context_;
  std::vector<std::vector<Key>> keys_;
};

}  // namespace vordb::sim
