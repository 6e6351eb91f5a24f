// Generates random client calls (operations) on a scenario's buckets and keys. Most calls go to a
// few hot keys, so that they conflict. All randomness is drawn from the stream that is passed in.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "core/base/fields.h"
#include "sim/checkers/call.h"
#include "sim/checkers/workload_keyspace.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

// The client settings of a scenario. Each `*_per_million` field is a probability.
struct WorkloadPlan {
  std::vector<WorkloadBucket> buckets;
  std::array<uint32_t, kOperationCount> weights{};  // by Operation; relative within a bucket's type
  uint32_t clients = 8;
  uint32_t max_think_us = 2000;            // pause between two calls of one client
  uint32_t hot_key_per_million = 800'000;  // calls that go to the first hot_keys of a bucket
  uint32_t hot_keys = 3;
  uint32_t idempotency_key_per_million = 300'000;  // mutations with an idempotency key
  uint32_t causal_context_per_million = 200'000;   // calls that send a saved causal context
  uint32_t quorum_per_million = 10'000;            // calls that raise W and R to at least 2
  uint32_t all_replicas_per_million = 0;           // reads and listings that wait for all replicas
  uint32_t expires_at_per_million = 0;             // writes with an explicit expiration time
  uint32_t disconnect_per_million = 5'000;  // calls whose client disconnects before the response
  uint32_t pipeline_per_million = 100'000;  // calls followed by a pipelined call
  // Acknowledged calls with an idempotency key that are resent.
  uint32_t resend_per_million = 50'000;
  uint64_t response_deadline_ms = 13'000;  // a slower response is a violation
  // Clusters only: the fraction of clients that stay with one node.
  uint32_t sticky_per_million = 400'000;
  uint32_t switch_node_per_million = 100'000;  // calls of other clients that switch nodes
  uint32_t timeout_per_million = 100'000;      // calls that are abandoned after timeout_ms
  uint64_t timeout_ms = 1'000;
  uint32_t users = 0;  // user names that are created, changed and deleted (user_workload.h)
  uint32_t malicious_clients = 0;  // see malicious_client.h
  uint32_t sites = 1;              // node n is in site n % sites
  bool can_lose_sites = false;
  VORDB_FIELDS(WorkloadPlan, buckets, weights, clients, max_think_us, hot_key_per_million, hot_keys,
               idempotency_key_per_million, causal_context_per_million, quorum_per_million,
               all_replicas_per_million, expires_at_per_million, disconnect_per_million,
               pipeline_per_million, resend_per_million, response_deadline_ms, sticky_per_million,
               switch_node_per_million, timeout_per_million, timeout_ms, users, malicious_clients,
               sites, can_lose_sites)
};

class Workload {
 public:
  Workload(const WorkloadPlan& plan, const WorkloadKeyspace& keyspace);

  // Returns true if the random clients have a bucket to use, which next() requires.
  bool has_buckets() const { return !buckets_.empty(); }
  // Returns a random call. The client fills in its ID, client number, timing and causal context.
  Call next(const ChoiceStream& choices) const;
  // Returns a call to pipeline after `first`, usually on the same key.
  Call next_after(const Call& first, const ChoiceStream& choices) const;

  // Returns the calls of the final audit, which read and list every key through each of `nodes`.
  std::vector<Call> audit_calls(const std::vector<uint32_t>& nodes) const;

 private:
  void pick_operation_and_args(Call& call, const ChoiceStream& choices) const;
  Operation pick_operation(const WorkloadBucket& plan, const ChoiceStream& choices) const;
  uint32_t pick_key(const WorkloadBucket& plan, const ChoiceStream& choices) const;

  const WorkloadPlan& plan_;
  const WorkloadKeyspace& keyspace_;
  std::vector<std::vector<Operation>> operations_;  // by BucketType
  std::vector<uint32_t> buckets_;                   // indices of the buckets to use
};

}  // namespace vordb::sim
