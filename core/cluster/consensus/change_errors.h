// The errors returned to clients and operators when a configuration change fails.
#pragma once

#include "absl/status/status.h"
#include "core/api/client_api.h"
#include "core/cluster/consensus/config_operations.h"

namespace vordb::cluster {

// Converts a failure of apply() for an operation of this kind.
ClientError to_client_error(const absl::Status& status, ConfigOperation::Kind kind);

// The node is no longer a member, so it cannot propose changes.
ClientError left_cluster_error();

// No majority responded in time. The outcome is unknown unless `never_proposed`.
ClientError timeout_error(bool never_proposed);

// A leave has begun, but no majority has confirmed its end in time (C9). The outcome is unknown.
ClientError leave_timeout_error();

}  // namespace vordb::cluster
