// Platform-independent 64-bit digests of event payloads, which feed the trace hash.
#pragma once

#include <cstdint>

#include "core/api/messages.h"
#include "core/env/disk.h"

namespace vordb::sim {

uint64_t digest_of(const Message& message);
uint64_t digest_of(const DiskEvent& event);

}  // namespace vordb::sim
