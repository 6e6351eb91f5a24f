#include "sim/workload/malicious_client.h"

#include "core/storage/causal_token.h"

namespace vordb::sim {

std::string tamper_with_context(const std::string& valid_context, const ChoiceStream& choices) {
  enum Forgery : uint8_t { kFutureTime, kUnissuedDots, kOtherPartition, kOtherKey, kNoTag, kCount };
  const size_t body_bytes = valid_context.size() - kTokenTagBytes;
  std::string body = valid_context.substr(0, body_bytes);
  CausalToken token = decode_token(body).value();
  switch (choices.below(Decision::kTamperingKind, kCount)) {
    case kUnissuedDots: {
      const crdt::VnodeClock clock = token.past.clock();
      for (const auto& replica : clock.replicas())
        token.past.add({replica.id, clock.highest_of(replica.id) + 100});
      ++token.hlc.word;  // the clock may be empty
      break;
    }
    case kFutureTime:
      token.hlc = Hlc::from_ms(token.hlc.ms() + 4'000);
      break;
    case kOtherPartition:
      token.placement.partition ^= 1;
      break;
    case kOtherKey:
      sign_token("another cluster", &body);
      return body;
    default:
      return body;
  }
  return encode_token(token) + valid_context.substr(body_bytes);
}

}  // namespace vordb::sim
