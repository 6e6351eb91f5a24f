#include "core/base/fingerprint.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "core/base/split_mix.h"

namespace vordb {

void Fingerprint::add(std::string_view bytes) {
  const XXH128_hash_t hash = XXH3_128bits_withSeed(bytes.data(), bytes.size(), low_);
  high_ = (high_ ^ hash.high64) * 0x9e3779b97f4a7c15u + bytes.size();
  low_ = hash.low64 ^ (high_ >> 32);
}

void Fingerprint::add_word(uint64_t word) {
  uint64_t state = low_ + word;
  low_ = split_mix(state);
  high_ = (high_ << 7 | high_ >> 57) * 0xff51afd7ed558ccdu + low_;
}

}  // namespace vordb
