// The record formats that this version opens, and the migration of the earlier one.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "core/env/disk.h"
#include "proto/storage.pb.h"

namespace vordb {

// The format version of the records that this version writes.
inline constexpr uint32_t kDataFormat = 9;

// Returns FailedPrecondition, with the remedy, for a format that this version cannot open.
absl::Status check_data_format(const pb::NodeRecord& node);

// Brings the records to kDataFormat, and sets that in `node`, which the caller then stores. An
// interrupted migration continues at the next start.
absl::Status migrate_records(Disk& disk, pb::NodeRecord& node);

}  // namespace vordb
