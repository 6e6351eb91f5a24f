// The production implementation of Random (core/env/random.h). It buffers entropy from the kernel,
// so most calls need no system call.
#pragma once

#include <sys/random.h>

#include <array>

#include "core/base/assert.h"
#include "core/env/random.h"

namespace vordb::io {

class SystemRandom final : public Random {
 public:
  uint64_t next() override {
    if (index_ == words_.size()) refill();
    return words_[index_++];
  }

 private:
  // Once the entropy pool is initialized, getrandom() always returns requests of up to 256 bytes in
  // full.
  void refill() {
    const ssize_t bytes = getrandom(words_.data(), sizeof words_, 0);
    VORDB_ASSERT(bytes == ssize_t(sizeof words_), "getrandom() failed or returned too few bytes");
    index_ = 0;
  }

  std::array<uint64_t, 32> words_{};
  size_t index_ = words_.size();
};

}  // namespace vordb::io
