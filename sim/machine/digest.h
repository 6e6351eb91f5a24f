// Platform-independent 64-bit hashes of event payloads. They feed the hash that identifies a run.
#pragma once

#include <cstdint>

#include "core/api/messages.h"
#include "core/env/disk.h"

namespace vordb::sim {

uint64_t digest_of(const Message& message);
uint64_t digest_of(const DiskEvent& event);

}  // namespace vordb::sim
