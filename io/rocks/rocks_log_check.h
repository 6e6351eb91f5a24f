// Verifies before a store is opened that its write-ahead log (WAL) has lost no synced writes.
// RocksDB silently drops everything after the first invalid byte, which is correct for a torn final
// write but hides corruption at rest.
//
// The check fails if:
// - a part of the WAL that is known to be synced (io/rocks/rocks_log_mark.h) is corrupt or missing;
// - intact records follow a corrupt one. This is tolerated in `buffered` (periodic sync) mode if
//   the machine has rebooted since, because the device may have persisted pages out of order.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "io/rocks/rocks_store.h"

namespace vordb::io {

// Returns DataLoss if the manifest is older than the log mark records, or its synced part is
// truncated or corrupt. RocksDB can take that for a torn write, open an earlier state of the store,
// and delete all newer tables. Returns Unavailable if the file cannot be read.
absl::Status check_manifest(const std::string& directory);

// Returns the number of the oldest WAL file that is not fully flushed to tables. Opens the store
// read-only; it must not be open elsewhere. Returns DataLoss if the manifest or a file that it
// lists is missing or corrupt, and Unavailable for other failures.
absl::StatusOr<uint64_t> oldest_needed_log(const RocksStoreOptions& options);

// Checks the WAL files in `directory` that are numbered `oldest_log` or higher. Returns a
// description of the torn tail that RocksDB will discard, or an empty string if there is none. A
// DataLoss error names the file, the offset and the lost writes. Returns Unavailable if a file
// cannot be read. `buffered` is used only if the mode is not recorded with the synced position.
absl::StatusOr<std::string> check_logs(const std::string& directory, uint64_t oldest_log,
                                       bool buffered);

}  // namespace vordb::io
