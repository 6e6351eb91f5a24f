// An incremental 128-bit hash that is identical on every compiler and platform. It is used to
// compare states and simulation runs.
#pragma once

#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>

namespace vordb {

class Fingerprint {
 public:
  // Never inlined, because field tables generate thousands of calls (core/base/fields.h).
  [[gnu::noinline]] void add(std::string_view bytes);
  template <typename Integer>
    requires(std::is_integral_v<Integer> && sizeof(Integer) <= sizeof(uint64_t))
  void add(Integer value) {
    add_word(uint64_t(value));
  }

  std::pair<uint64_t, uint64_t> digest() const { return {high_, low_}; }

 private:
  [[gnu::noinline]] void add_word(uint64_t word);

  uint64_t high_ = 0;
  uint64_t low_ = 0;
};

}  // namespace vordb
