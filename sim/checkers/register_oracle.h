// Checks that registers in strict buckets (W + R > N) are linearizable, including across crashes,
// deletes and expiry.
#pragma once

#include <vector>

#include "sim/checkers/oracle.h"
#include "sim/checkers/register_model.h"

namespace vordb::sim {

class RegisterOracle : public Oracle {
 public:
  explicit RegisterOracle(OracleContext& context);

  void on_begin(const Call& call) override;
  void on_response(const Call& call, const ClientReply& reply) override;
  void on_rejected(const Call& call) override;
  void on_indeterminate(const Call& call, Step end) override;
  void on_no_longer_queued(const Call& call, Step end) override;
  void on_bucket_drop_begin(const Call& call) override;
  void on_bucket_drop_end(const Call& call, bool rejected) override;
  void on_bucket_drop_indeterminate(const Call& call, Step end) override;
  bool listing_may_include(const Call& call, uint32_t key) const override;
  bool listing_may_omit(const Call& call, uint32_t key) const override;
  bool is_certainly_present(uint32_t bucket, uint32_t key) const {
    return keys_[bucket][key].model.is_known_state(true);
  }

 private:
  struct Key {
    RegisterModel model;
    Step last_write = 0;
    uint32_t last_node = 0;  // the node that acknowledged `last_write`
  };

  Key& key_of(const Call& call) { return keys_[call.bucket][call.key]; }
  RegisterModel::ExpiryBounds expiry_bounds(const Call& call, const ClientReply* reply) const;
  // Returns the property that a wrong result violates: kQuorumReadYourWrites if the latest write
  // went through another node, otherwise `fallback`.
  Property violated_property(const Call& call, const Key& key, Property fallback) const;
  void record_checks(const Call& call, const Key& key);
  void read_value(const Call& call, const ClientReply& reply);
  void read_absent(const Call& call);

  OracleContext& context_;
  std::vector<std::vector<Key>> keys_;  // by bucket and key; empty for other types
};

}  // namespace vordb::sim
