// Checks registers in weak buckets (W + R <= N). A read may be stale, but its value must have been
// written and must not have expired. The value must be at least as new as the writes that the
// causal context covers or that the serving node acknowledged. After the replicas have converged,
// the value must be at least as new as every acknowledged write.
#pragma once

#include <optional>
#include <vector>

#include "sim/checkers/oracle.h"
#include "sim/checkers/running_max.h"
#include "sim/checkers/weak_register.h"

namespace vordb::sim {

class WeakRegisterOracle : public Oracle {
 public:
  explicit WeakRegisterOracle(OracleContext& context);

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
  bool listing_may_include(const Call& call, uint32_t key) const override;
  bool listing_may_omit(const Call& call, uint32_t key_index) const override;
  // Returns true if a put was acknowledged and every delete has an earlier timestamp.
  bool is_certainly_present(uint32_t bucket, uint32_t key_index) const;

 private:
  struct AckedWrite {  // an acknowledged write that later reads must reflect
    uint64_t timestamp_ms = 0;
    bool is_delete = false;
    bool operator<(const AckedWrite& other) const { return timestamp_ms < other.timestamp_ms; }
  };
  struct Key {
    WeakRegister model;
    RunningMax<AckedWrite> acked_writes;
    std::vector<RunningMax<AckedWrite>> by_node;
  };

  Key& key_of(const Call& call) { return keys_[call.bucket][call.key]; }
  void acknowledge(const Call& call, const ClientReply& reply);
  void read(const Call& call, const ClientReply& reply);
  // `writer` is the call that wrote the returned value, or nullopt if the read found nothing.
  void check(const Call& call, std::optional<uint64_t> writer, AckedWrite required_write,
             Property property);
  void clear_acked_writes(uint32_t bucket);

  OracleContext& context_;
  std::vector<std::vector<Key>> keys_;  // by bucket and key; empty for other types
};

}  // namespace vordb::sim
