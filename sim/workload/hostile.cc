#include "sim/workload/hostile.h"

#include "core/storage/causal_token.h"

namespace vordb::sim {

std::string forge_context(const std::string& genuine, const Choices& choices) {
  enum Forgery : uint8_t { kFutureTime, kUnissuedDots, kOtherPartition, kOtherKey, kNoTag, kCount };
  const size_t body_bytes = genuine.size() - kTokenTagBytes;
  std::string body = genuine.substr(0, body_bytes);
  CausalToken token = decode_token(body).value();
  switch (choices.below(Decision::kForgery, kCount)) {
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
  return encode_token(token) + genuine.substr(body_bytes);
}

}  // namespace vordb::sim
