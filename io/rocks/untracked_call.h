#pragma once

#include "absl/base/dynamic_annotations.h"

namespace vordb::io {

// A read may build a memtable's cache of range tombstones, which a writer frees through an atomic
// reference count. ThreadSanitizer does not see that count, and the library has no symbols for a
// suppression, so the allocations of this call are not tracked.
template <typename Call>
auto call_untracked(const Call& call) {
  ABSL_ANNOTATE_IGNORE_WRITES_BEGIN();
  auto result = call();
  ABSL_ANNOTATE_IGNORE_WRITES_END();
  return result;
}

}  // namespace vordb::io
