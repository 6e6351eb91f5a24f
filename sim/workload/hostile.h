// The attacks of a hostile client. It knows the encoding of causal contexts, but not their key.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/checkers/call.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

// Returns a context that differs from `genuine` in its time, its dots, its partition or its tag.
std::string forge_context(const std::string& genuine, const Choices& choices);

// Idempotency keys that are unique only within one user and bucket.
class CollidingKeys {
 public:
  std::string next(const Call& call) { return std::to_string(++used_[{call.user, call.bucket}]); }

 private:
  std::map<std::pair<UserId, uint32_t>, uint64_t> used_;
};

}  // namespace vordb::sim
