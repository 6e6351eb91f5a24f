// Test parameters that depend on whether the build uses sanitizers, which make it much slower.
#pragma once

#include "absl/base/config.h"

namespace vordb {

#if defined(ABSL_HAVE_ADDRESS_SANITIZER) || defined(ABSL_HAVE_THREAD_SANITIZER)
inline constexpr bool kSanitized = true;
#else
inline constexpr bool kSanitized = false;
#endif

// Multiplier for timeouts in tests.
inline constexpr int kTimeoutScale = kSanitized ? 10 : 1;

}  // namespace vordb
