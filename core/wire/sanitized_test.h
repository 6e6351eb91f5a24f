// Test parameters that depend on whether the build uses sanitizers, which make it much slower.
#pragma once

namespace vordb {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
inline constexpr bool kSanitized = true;
#else
inline constexpr bool kSanitized = false;
#endif

// Multiplier for timeouts in tests.
inline constexpr int kTimeoutScale = kSanitized ? 10 : 1;

}  // namespace vordb
