#include "core/cluster/node/records.h"

#include <string>

#include "core/storage/codec.h"
#include "core/storage/migration.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

pb::NodeRecord node_record(const NodeOptions& options, uint64_t boot, uint64_t nonce) {
  pb::NodeRecord node;
  node.set_node_id(options.node_id);
  node.set_boot(boot);
  node.set_column_families(options.column_families);
  node.set_ring_size(options.ring_size);
  node.set_format(kDataFormat);
  node.set_nonce(nonce);
  return node;
}

void put_node(const pb::NodeRecord& node, Batch* batch) {
  const std::string key = vnode::node_record_key();
  batch->put(kMetaFamily, key, encode_record(key, node));
}

void put_configuration(const Configuration& configuration, Batch* batch) {
  const std::string key = vnode::configuration_record_key();
  pb::Configuration record;
  to_pb(configuration, &record);
  batch->put(kMetaFamily, key, encode_record(key, record));
}

ProcessRecord from_pb(const pb::ProcessRecord& point) {
  return {point.start_id(), point.boot(), point.position()};
}

void to_pb(const ProcessRecord& from, pb::ProcessRecord* to) {
  to->set_start_id(from.id);
  to->set_boot(from.boot);
  to->set_position(from.position);
}

}  // namespace vordb::cluster
