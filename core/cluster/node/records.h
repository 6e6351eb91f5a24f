// Encodes the records in which a node persists its identity and its configuration.
#pragma once

#include <cstdint>

#include "core/api/node_options.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/node/process_history.h"
#include "core/env/batch.h"
#include "proto/storage.pb.h"

namespace vordb::cluster {

// Returns the node's identity record, with member number 0.
pb::NodeRecord node_record(const NodeOptions& options, uint64_t boot, uint64_t nonce);

// The put_ functions add a record to `batch`.
void put_node(const pb::NodeRecord& node, Batch* batch);
void put_configuration(const Configuration& configuration, Batch* batch);

ProcessRecord from_pb(const pb::ProcessRecord& point);
void to_pb(const ProcessRecord& from, pb::ProcessRecord* to);

}  // namespace vordb::cluster
