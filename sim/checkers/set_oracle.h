// Checks sets in strict buckets (W + R > N). Once added, an element must be present until a remove,
// delete or expiry that observed the add, including across crashes. A read of a set or a page is
// checked as an independent observation of each element, not as a snapshot.
#pragma once

#include <vector>

#include "sim/checkers/key_expiry.h"
#include "sim/checkers/oracle.h"
#include "sim/checkers/presence_model.h"

namespace vordb::sim {

class SetOracle : public Oracle {
 public:
  explicit SetOracle(OracleContext& context);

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
  struct Element {
    PresenceModel presence;
    bool was_ever_added = false;
    // True if the last acknowledged change was a remove that carried a causal context.
    bool was_removed_by_context = false;
  };
  struct Key {
    std::vector<Element> elements;
    KeyExpiry expiry;
    Step last_write = 0;
    uint32_t last_node = 0;  // the node that acknowledged `last_write`
  };

  Key& key_of(const Call& call) { return keys_[call.bucket][call.key]; }
  uint64_t ttl_ms(const Call& call) const;
  // In a cluster, a mutation may find the key expired and clear the old elements first, and their
  // removal may become visible much later. The mutation therefore counts as an in-flight removal
  // of every element that is not in `call.elements`. Calls visit(presence) for each such element.
  template <typename Visitor>
  void for_each_cleared(const Call& call, Key& key, Visitor&& visit);
  void acknowledge(const Call& call, const ClientReply& reply);
  void check_page(const Call& call, const ClientReply& reply);
  void check_element(const Call& call, Key& key, uint32_t element_index, bool present);
  bool differs_from_last_writer(const Call& call, const Key& key) const;
  void report_violation(const Call& call, const Key& key, uint32_t element_index, bool present);

  OracleContext& context_;
  std::vector<std::vector<Key>> keys_;
};

}  // namespace vordb::sim
