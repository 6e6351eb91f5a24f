// Read repair for VnodeHarness. The test code builds the message from the sender's records.
#include <set>

#include "core/base/assert.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/testing/vnode_lab.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::sim {

void VnodeHarness::repair(NodeNumber from, NodeNumber to, const std::string& key, BucketId bucket) {
  pb::PeerMessage message;
  const PlacementId placement = vnode(from).id();
  message.set_partition(placement.partition);
  message.set_replication_n(placement.n);
  message.set_from_node(from);
  to_pb(vnode(from).self(), message.mutable_from_replica());
  pb::Updates* updates = message.mutable_gossip();
  to_pb(vnode(from).durable_clock().base(), updates->mutable_base());
  updates->set_hlc(vnode(from).highest_hlc().word);
  pb::KeyUpdate* update = updates->add_keys();
  update->set_bucket_id(bucket);
  update->set_key(key);
  std::set<std::string> subkeys;
  const std::string dots = vnode::table_begin(placement, vnode::Table::kDots);
  for (const auto& [name, value] : disk(from).records()) {
    pb::DotRecord record;
    crdt::Dot dot;
    if (name.second.substr(0, dots.size()) != dots) continue;
    VORDB_ASSERT(decode_record(name.second, value, &record).ok(), "corrupt dot log record");
    VORDB_ASSERT(vnode::parse_dot_name(name.second.substr(dots.size()), &dot),
                 "invalid dot log key");
    if (record.bucket_id() != bucket || record.key() != key) continue;
    pb::LoggedDot* logged = update->add_dots();
    to_pb(dot, logged->mutable_dot());
    *logged->mutable_subkeys() = record.subkeys();
    subkeys.insert(record.subkeys().begin(), record.subkeys().end());
  }
  const auto state = read(from, key, bucket).state;
  if (!state) return;  // the sender has dropped the bucket or does not have it yet
  for (const KeyEntry& e : state->entries) subkeys.insert(e.subkey);
  for (const std::string& subkey : subkeys) {
    const crdt::Entry* entry = state->find(subkey);
    pb::KeyEntry* out = update->add_entries();
    out->set_subkey(subkey);
    to_pb(entry ? *entry : crdt::Entry{}, out->mutable_entry());
  }
  packets.push_back({from, to, message.SerializeAsString()});
}

}  // namespace vordb::sim
