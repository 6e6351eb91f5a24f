// Converts between dump frames and JSON Lines (docs/operations/backup.md).
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "proto/dump.pb.h"

namespace vordb {

// Returns one line for a header or trailer, and one per record for a data frame.
std::string to_json_lines(const pb::DumpFrame& frame);

// Returns a header, a trailer, or a data frame with one record. Returns InvalidArgument for invalid
// JSON, an unknown field, or a field of the wrong type.
absl::StatusOr<pb::DumpFrame> from_json_line(const std::string& line);

}  // namespace vordb
