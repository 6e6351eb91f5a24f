#include "core/vnode/replication/key_update.h"

#include <map>
#include <string>
#include <utility>

#include "core/storage/codec.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

void add_entry(std::string_view subkey, const crdt::Entry& entry, pb::KeyUpdate* update) {
  pb::KeyEntry* to = update->add_entries();
  to->set_subkey(std::string(subkey));
  to_pb(entry, to->mutable_entry());
}

void add_dot(const LoggedDot& logged_dot, pb::KeyUpdate* update) {
  pb::LoggedDot* to = update->add_dots();
  to_pb(logged_dot.dot, to->mutable_dot());
  for (const std::string& subkey : logged_dot.subkeys) to->add_subkeys(subkey);
  to->set_purge(logged_dot.is_purge);
  if (logged_dot.stored_result) to_pb(*logged_dot.stored_result, update->add_results());
}

absl::Status decode_dots(const pb::KeyUpdate& update, std::vector<LoggedDot>* dots) {
  for (const pb::LoggedDot& d : update.dots()) {
    if (d.dot().counter() == 0) return absl::InvalidArgumentError("a dot has the counter 0");
    LoggedDot& logged_dot = dots->emplace_back();
    logged_dot.dot = from_pb(d.dot());
    logged_dot.subkeys.assign(d.subkeys().begin(), d.subkeys().end());
    logged_dot.is_purge = d.purge();
  }
  // The message lists the results separately, and each names its dot.
  std::map<crdt::Dot, KeyedResult> results;
  for (const pb::KeyedResult& a : update.results()) {
    const StoredResult result = from_pb(a.result());
    results[result.dot] = {a.token(), result};
  }
  for (LoggedDot& logged_dot : *dots) {
    const auto result = results.find(logged_dot.dot);
    if (result != results.end()) logged_dot.stored_result = std::move(result->second);
  }
  return absl::OkStatus();
}

void add_ack_recipient(const Origin& origin, pb::KeyUpdate* update) {
  pb::Origin* to = update->add_origins();
  to->set_node(origin.node);
  to->set_shard(origin.shard);
  to->set_op(origin.op);
}

}  // namespace vordb::vnode
