// The oracles (correctness checkers) for client-visible behavior. Simulated clients report the
// start and end of every call (a request with its retries), and each response is checked
// immediately against the history so far. The oracles never see the state of a node.
//
// A call begins once, regardless of retries, and has one of three outcomes: acknowledged, rejected
// (guaranteed to have had no effect), or indeterminate (either it took effect before a given step,
// or it never will).
//
// The checks depend on the bucket's consistency level:
// - Strict (W+R > N, or a single node): a read through any node sees every write that was
//   acknowledged before the read began. With several sites, this requires that only one uses the
//   bucket.
// - Weak: a read may be stale, but returns only data that was written. The read sees the writes
//   covered by its causal context and the writes that the serving node acknowledged. The final
//   audit, which reads all keys after the replicas have converged, must be up to date.
#pragma once

#include <map>
#include <memory>
#include <utility>

#include "sim/checkers/call.h"
#include "sim/checkers/findings.h"
#include "sim/checkers/workload_keyspace.h"

namespace vordb::sim {

struct ErrorCauses;

// The attributes of a run's cluster that the guarantees depend on.
struct ClusterShape {
  uint32_t nodes = 1;  // including those that join or leave
  // No node joins or leaves during the run, and no disk is lost or corrupted.
  bool is_stable = true;
  uint32_t sites = 1;  // the nodes are assigned round-robin

  uint32_t nodes_per_site() const { return (nodes + sites - 1) / sites; }
};

// What a fault has done to the writes of a key.
enum class KeyLoss : uint8_t {
  kInSite,      // some remain only in other sites
  kEverywhere,  // some are on no surviving disk
  kDamaged,     // a replica has wrong contents, which the other replicas must outvote (D24)
  kUnknown,     // its contents are unpredictable
};

inline constexpr uint32_t kNodeUnknown = UINT32_MAX;

// State shared by all oracles: the keyspace, the check results and the progress of the run.
struct OracleContext {
  OracleContext(const WorkloadKeyspace& workload, Findings& results, ClusterShape cluster);

  const WorkloadKeyspace& keyspace;
  Findings& findings;
  const ClusterShape shape;
  Step last_crash = 0;  // the step at which a node last crashed
  // Whether the call being checked may have been forwarded to another owner, for example because
  // its node was starting, low on space or corrupted.
  bool may_be_forwarded = false;
  Step horizon = 0;  // no call in flight began before this step
  // All bucket creations and deletions before this step have reached every node.
  Step table_propagation_step = 0;

  struct BucketLossState {         // events that may have removed data from one bucket
    uint32_t drops_in_flight = 0;  // a drop is a deletion of the whole bucket
    Step last_drop_end = 0;
    // The step by which all deletions of the bucket had reached every node, or kNever if not yet.
    Step drop_propagation_step = 0;
    bool is_excused = false;     // a creation or drop may have been undone
    Step last_table_change = 0;  // step of the last creation or drop
  };
  std::vector<BucketLossState> losses;  // by bucket index

  struct KeyLossState {
    Step last_loss = 0;
    bool has_lost_writes = false;
    bool is_damaged = false;
    bool is_excused = false;  // at most the agreement of the final reads is checked
  };
  std::map<std::pair<uint32_t, uint32_t>, KeyLossState> key_losses;  // by bucket and key index

  KeyLossState loss_of(uint32_t bucket, uint32_t key) const {
    const auto found = key_losses.find({bucket, key});
    return found == key_losses.end() ? KeyLossState{} : found->second;
  }
  bool is_single_node() const { return shape.nodes == 1; }
  // Whether reads of the bucket must see every write acknowledged before they began. In a cluster
  // this excludes buckets that are dropped and recreated, because a node with a stale bucket table
  // may respond from the old bucket.
  bool is_strict(uint32_t bucket) const;
  uint64_t ttl_ms(const Call& call) const {
    return keyspace.bucket(call.bucket).config.ttl_seconds * 1000;
  }
  // Returns the node that executed this mutation or served this read from its own replica. Returns
  // kNodeUnknown if the call may have run on a node other than `call.node`.
  uint32_t executing_node(const Call& call) const;
  // Whether the creation or deletion of the call's bucket may not have reached every node yet.
  bool may_have_stale_table(const Call& call) const {
    const Step changed = losses[call.bucket].last_table_change;
    return !is_single_node() && (changed >= call.span.begin || changed > table_propagation_step);
  }
  // Whether the bucket was dropped after `last_write`, so that no earlier write may be visible.
  bool dropped_since(const Call& call, Step last_write) const {
    return losses[call.bucket].last_drop_end > last_write;
  }
  // Whether the call's effect may have been lost with a dropped bucket or a lost disk.
  bool may_be_lost(const Call& call) const {
    return call.span.begin <= losses[call.bucket].drop_propagation_step ||
           call.span.begin <= loss_of(call.bucket, call.key).last_loss;
  }
};

// The checker for one data type and consistency level. It receives only the calls on buckets of
// that kind.
class Oracle {
 public:
  virtual ~Oracle() = default;
  virtual void on_begin(const Call& call) = 0;
  // The call succeeded.
  virtual void on_response(const Call& call, const ClientReply& reply) = 0;
  // The call had no effect and never will.
  virtual void on_rejected(const Call& call) = 0;
  // The outcome is unknown: the call either took effect by step `end` or never will.
  virtual void on_indeterminate(const Call& call, Step end) = 0;
  // Called when a mutation got no response and is no longer queued on any node. If the
  // mutation was executed, it ran before `end`, so it cannot affect later writes. Its effect may
  // still be propagating to other replicas until on_indeterminate() is called.
  virtual void on_no_longer_queued(const Call& call, Step end) = 0;

  // Returns the guarantee implied by the response's causal context, including `call.guarantee`.
  // Returns null if the oracle's other checks already imply the guarantee.
  virtual std::shared_ptr<const SessionGuarantee> implied_guarantee(const Call&,
                                                                    const ClientReply&) {
    return nullptr;
  }
  // The writes acknowledged so far for this bucket and key may have been lost.
  virtual void on_possible_loss(uint32_t, uint32_t) {}

  // `call` deletes its bucket, and with it all keys.
  virtual void on_bucket_drop_begin(const Call& call) = 0;
  virtual void on_bucket_drop_end(const Call& call, bool rejected) = 0;
  virtual void on_bucket_drop_indeterminate(const Call& call, Step end) = 0;

  // Returns true if a listing of all keys in the bucket during `call` may include the key.
  virtual bool listing_may_include(const Call& call, uint32_t key) const = 0;
  // Returns true if such a listing may omit the key.
  virtual bool listing_may_omit(const Call& call, uint32_t key) const = 0;
};

// Dispatches each call to the oracles that apply to it. See Oracle for the common methods.
class OracleDispatcher {
 public:
  OracleDispatcher(const WorkloadKeyspace& keyspace, Findings& findings, ClusterShape shape = {});
  ~OracleDispatcher();
  OracleDispatcher(const OracleDispatcher&) = delete;
  OracleDispatcher& operator=(const OracleDispatcher&) = delete;

  void on_begin(const Call& call);

  // Reports the final response: success, or an error that guarantees that the call has no effect.
  void on_response(const Call& call, const ClientReply& reply, const ErrorCauses& causes);

  void on_indeterminate(const Call& call, Step end);
  void on_no_longer_queued(const Call& call, Step end);
  std::shared_ptr<const SessionGuarantee> implied_guarantee(const Call& call,
                                                            const ClientReply& reply);
  void on_key_loss(Step step, uint32_t bucket, uint32_t key, KeyLoss loss);
  // Quorums no longer intersect, so the guarantees of strict buckets end.
  void excuse_strict_buckets();
  // Creations and deletions of buckets may have been undone.
  void excuse_recreated_buckets();

  // An attempt failed, but the call has not ended: it is retried, or its outcome is unknown.
  void on_attempt_failed(const Call& call, const ClientError& error, const ErrorCauses& causes);

  // Checks a resend of an acknowledged call with the same idempotency key. `first` is the original
  // response and `second` is the response to the resend.
  void on_duplicate(const Call& call, const ClientReply& first, const ClientReply& second);

  // Checks a listing of all keys in a bucket. `names` holds the keys from all pages.
  void on_listing(const Call& call, const std::vector<std::string>& names);

  void on_crash(uint32_t node, Step step);

  // Called several times per second. `quiescent` means that since the previous tick every node was
  // up and reachable, and no node was joining or leaving.
  void on_tick(Step step, uint64_t now_us, bool quiescent);

  // All writes have reached all their replicas, and the final audit begins.
  void on_converged(Step step);

  // Returns true if the register was written and no delete or drop can have followed the last put.
  bool is_certainly_present(uint32_t bucket, uint32_t key) const;

  // Allows old history to be discarded. No call in flight may have begun before `horizon`.
  void prune_before(Step horizon);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace vordb::sim
