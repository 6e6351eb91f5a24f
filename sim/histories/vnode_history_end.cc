// The end of a random history: all faults stop, time advances and the owners synchronize.
// Afterwards there must be no divergence, uncollected garbage, lost write or resurrected data.
#include <set>

#include "sim/histories/vnode_history.h"

namespace vordb::sim {

namespace {

constexpr int kRounds = 100;  // with some knobs, a scan advances by one record per page

}  // namespace

std::string VnodeHistory::heal() {
  // Once all messages are delivered, only the owner itself can retry work that a failed read
  // aborted.
  if (chooser_.below(4) == 0) harness_.quiesce(1);
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    harness_.disk(node).async_reads = false;
    harness_.disk(node).fail_reads = 0;
    harness_.apply_configuration(node);
    harness_.settle(node);
  }
  harness_.align_clocks();
  for (int pass = 0; pass < (saved_.empty() ? 1 : 2); ++pass) {
    deliver_all_saved();
    const std::string error = converge();
    if (!error.empty()) return error;
  }
  if (chooser_.below(4) == 0) {
    mutate_after_convergence();
    const std::string error = converge();
    if (!error.empty()) return error;
  }
  // The converged state must be stable.
  harness_.quiesce(1);
  harness_.sweep_all();
  return check_final_state();
}

std::string VnodeHistory::converge() {
  harness_.advance(2 * VnodeHarness::kTtlMs + 200'000);
  std::string error;
  for (int round = 0; round < kRounds; ++round) {
    harness_.quiesce(3);
    harness_.sweep_all();
    error = check_final_state();
    if (error.empty()) break;
  }
  return error;
}

// Converged owners must also handle later mutations identically.
void VnodeHistory::mutate_after_convergence() {
  for (uint64_t left = 2 + chooser_.below(4); left > 0; --left) {
    const NodeNumber at = any_node();
    mutate(at);
    harness_.settle(at);
  }
  while (!harness_.packets.empty()) {
    const size_t index = chooser_.below(harness_.packets.size());
    const NodeNumber to = harness_.packets[index].to;
    harness_.disk(to).fail_reads = uint32_t(chooser_.below(2));
    harness_.deliver(index);
    harness_.settle(to);
    harness_.disk(to).fail_reads = 0;
  }
}

// Delivers the saved messages, including those sent before convergence. The responses are dropped;
// later rounds retransmit their contents.
void VnodeHistory::deliver_all_saved() {
  for (const VnodeHarness::Packet& packet : saved_) harness_.packets.push_back(packet);
  for (size_t left = harness_.packets.size(); left > 0; --left) {
    const NodeNumber to = harness_.packets[0].to;
    harness_.deliver(0);
    if (chooser_.below(3) == 0) harness_.settle(to);
  }
  harness_.drop_packets();
  for (NodeNumber node = 1; node <= kOwners; ++node) harness_.settle(node);
}

std::string VnodeHistory::check_final_state() {
  std::string error = harness_.divergence();
  for (NodeNumber node = 1; node <= kOwners && !error.empty(); ++node) {
    const size_t left = harness_.vnode(node).unstripped_entries();
    if (left != 0) {
      error += "; node " + std::to_string(node) + " has " + std::to_string(left) +
               " entries with an unstripped context";
    }
    if (!harness_.vnode(node).synced())
      error += "; node " + std::to_string(node) + " is not synced";
  }
  if (error.empty()) error = find_garbage();
  if (!error.empty()) return error;
  const bool no_disk_loss = !profile_.loses_disks();
  const auto acknowledged = [&](OpId op) { return harness_.acknowledged(op); };
  for (const char* key : {"q", "r"}) {
    const std::optional<std::string> value = harness_.value(1, key);
    error = record_.check_register({kDefaultLww, key}, value ? &*value : nullptr, no_disk_loss,
                                   acknowledged);
    if (!error.empty()) return error;
  }
  std::vector<HistoryChecker::Key> sets{{kDefaultSet, "s"}, {kDefaultSet, "w"}};
  for (const BucketId bucket : buckets_) sets.emplace_back(bucket, "b");
  for (const HistoryChecker::Key& set : sets) {
    const std::vector<std::string> members = harness_.members(1, set.second, set.first);
    error = record_.check_set(set, {members.begin(), members.end()}, no_disk_loss, acknowledged);
    if (!error.empty()) return error;
  }
  if (!no_disk_loss) return {};
  error =
      record_.check_counter({kDefaultCounter, "c"}, harness_.counter_value(1, "c"), acknowledged);
  if (!error.empty()) return error;
  return record_.check_bit_counter({kDefaultCounter, "d"}, harness_.counter_value(1, "d"),
                                   acknowledged);
}

// Describes state that should have been garbage-collected, or returns an empty string.
std::string VnodeHistory::find_garbage() {
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    const std::string prefix = "node " + std::to_string(node) + ": ";
    if (!harness_.vnode(node).fenced()) return prefix + "not fenced";
    if (!harness_.vnode(node).synced()) return prefix + "not synced";
    if (harness_.vnode(node).unstripped_entries() != 0) return prefix + "unstripped contexts";
    if (harness_.logged_dots(node) != 0) return prefix + "dot log is not empty";
    for (const BucketId bucket :
         {VnodeHarness::kTtlRegister, VnodeHarness::kTtlSet, VnodeHarness::kTtlCounter}) {
      if (harness_.entries_of(node, bucket) != 0)
        return prefix + "expired entries in bucket " + std::to_string(bucket);
    }
    for (const BucketId bucket : dropped_) {
      if (harness_.entries_of(node, bucket) != 0) return prefix + "entries of a dropped bucket";
    }
    size_t values = 0;
    for (const char* key : {"q", "r"}) values += harness_.value(node, key).has_value();
    if (harness_.entries_of(node, kDefaultLww) != values) return prefix + "tombstones remain";
    size_t elements = 0;
    for (const char* key : {"s", "w"}) elements += harness_.members(node, key).size();
    if (harness_.entries_of(node, kDefaultSet) != elements)
      return prefix + "entries without an element";
  }
  return {};
}

}  // namespace vordb::sim
