// Checks D19 in weak buckets (W + R <= N): a removal, deletion or overwrite without a causal
// context cancels every write that its node has returned or acknowledged before. The final audit
// must not show a cancelled write.
//
// A response identifies a write only if no other write explains it, so the oracle works best on
// keys that are rarely written. It stops tracking a key after kMaxWrites writes.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "sim/checkers/oracle.h"

namespace vordb::sim {

class RemovalOracle {
 public:
  explicit RemovalOracle(OracleContext& context)
      : context_(context), last_crashes_(context.shape.nodes) {}

  void on_begin(const Call& call);
  void on_response(const Call& call, const ClientReply& reply);
  void on_rejected(const Call& call);
  void on_crash(uint32_t node, Step step) { last_crashes_[node] = step; }

 private:
  static constexpr size_t kMaxWrites = 64;

  // A put, a counter update, or the addition of one element.
  struct Write {
    uint64_t call = 0;
    uint32_t element = 0;
    int64_t amount = 0;
    uint64_t timestamp_ms = 0;      // 0: not acknowledged
    std::map<uint32_t, Span> seen;  // by node: a call whose response showed the write
    uint64_t cancelled_by = 0;      // a call, or 0
    Step cancelled_at = 0;          // the step at which that call began
  };
  struct Key {
    std::vector<Write> writes;
    bool is_tracked = true;
  };

  // Returns null if the guarantee does not apply to the call's key, or the key is not tracked.
  Key* key_of(const Call& call);
  void mark_seen(Write& write, const Call& call) const;
  void cancel_seen_writes(Key& key, const Call& call, const ClientReply& reply);
  // Checks a response that shows at least one of `candidates`, or all of them if `shows_all`.
  void observe(const Call& call, const std::vector<Write*>& candidates, bool shows_all);

  OracleContext& context_;
  std::map<std::pair<uint32_t, uint32_t>, Key> keys_;  // by bucket and key
  std::vector<Step> last_crashes_;                     // by node
};

}  // namespace vordb::sim
