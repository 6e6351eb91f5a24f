// Attacks by a simulated malicious client: tampered causal contexts and colliding idempotency keys.
// The client knows the encoding of contexts, but not the secret key that signs them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/checkers/call.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

// Returns a copy of `valid_context` with an altered timestamp, mutation IDs, partition or
// signature.
std::string tamper_with_context(const std::string& valid_context, const ChoiceStream& choices);

// Generates idempotency keys that deliberately repeat across users and buckets.
class CollidingKeyGenerator {
 public:
  std::string next(const Call& call) {
    return std::to_string(++key_counts_[{call.user, call.bucket}]);
  }

 private:
  std::map<std::pair<UserId, uint32_t>, uint64_t> key_counts_;
};

}  // namespace vordb::sim
