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
  if (choose_.below(4) == 0) lab_.quiesce(1);
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    lab_.disk(node).reads_wait = false;
    lab_.disk(node).fail_reads = 0;
    lab_.learn_configuration(node);
    lab_.settle(node);
  }
  lab_.align_clocks();
  for (int again = 0; again < (kept_.empty() ? 1 : 2); ++again) {
    deliver_all_kept();
    const std::string wrong = come_to_rest();
    if (!wrong.empty()) return wrong;
  }
  if (choose_.below(4) == 0) {
    go_on();
    const std::string wrong = come_to_rest();
    if (!wrong.empty()) return wrong;
  }
  // The converged state must be stable.
  lab_.quiesce(1);
  lab_.sweep_all();
  return ended_well();
}

std::string VnodeHistory::come_to_rest() {
  lab_.advance(2 * VnodeLab::kTtlMs + 200'000);
  std::string wrong;
  for (int round = 0; round < kRounds; ++round) {
    lab_.quiesce(3);
    lab_.sweep_all();
    wrong = ended_well();
    if (wrong.empty()) break;
  }
  return wrong;
}

// Converged owners must also handle later mutations identically.
void VnodeHistory::go_on() {
  for (uint64_t left = 2 + choose_.below(4); left > 0; --left) {
    const NodeNumber at = any_node();
    mutate(at);
    lab_.settle(at);
  }
  while (!lab_.packets.empty()) {
    const size_t index = choose_.below(lab_.packets.size());
    const NodeNumber to = lab_.packets[index].to;
    lab_.disk(to).fail_reads = uint32_t(choose_.below(2));
    lab_.deliver(index);
    lab_.settle(to);
    lab_.disk(to).fail_reads = 0;
  }
}

// Delivers the saved messages, including those sent before convergence. The responses are dropped;
// later rounds retransmit their contents.
void VnodeHistory::deliver_all_kept() {
  for (const VnodeLab::Packet& packet : kept_) lab_.packets.push_back(packet);
  for (size_t left = lab_.packets.size(); left > 0; --left) {
    const NodeNumber to = lab_.packets[0].to;
    lab_.deliver(0);
    if (choose_.below(3) == 0) lab_.settle(to);
  }
  lab_.lose_all();
  for (NodeNumber node = 1; node <= kOwners; ++node) lab_.settle(node);
}

std::string VnodeHistory::ended_well() {
  std::string wrong = lab_.difference();
  for (NodeNumber node = 1; node <= kOwners && !wrong.empty(); ++node) {
    const size_t left = lab_.vnode(node).unstripped_entries();
    if (left != 0) {
      wrong += "; node " + std::to_string(node) + " has " + std::to_string(left) +
               " entries with an unstripped context";
    }
    if (!lab_.vnode(node).synced()) wrong += "; node " + std::to_string(node) + " is not synced";
  }
  if (wrong.empty()) wrong = left_behind();
  if (!wrong.empty()) return wrong;
  const bool kept = !profile_.loses_disks();
  const auto acknowledged = [&](OpId op) { return lab_.acknowledged(op); };
  for (const char* key : {"q", "r"}) {
    const std::optional<std::string> value = lab_.value(1, key);
    wrong = record_.wrong_value({kDefaultLww, key}, value ? &*value : nullptr, kept, acknowledged);
    if (!wrong.empty()) return wrong;
  }
  std::vector<HistoryRecord::Key> sets{{kDefaultSet, "s"}, {kDefaultSet, "w"}};
  for (const BucketId bucket : buckets_) sets.emplace_back(bucket, "b");
  for (const HistoryRecord::Key& set : sets) {
    const std::vector<std::string> members = lab_.members(1, set.second, set.first);
    wrong = record_.wrong_members(set, {members.begin(), members.end()}, kept, acknowledged);
    if (!wrong.empty()) return wrong;
  }
  if (!kept) return {};
  wrong = record_.wrong_total({kDefaultCounter, "c"}, lab_.total(1, "c"), acknowledged);
  if (!wrong.empty()) return wrong;
  return record_.wrong_bits({kDefaultCounter, "d"}, lab_.total(1, "d"), acknowledged);
}

// Describes state that should have been garbage-collected, or returns an empty string.
std::string VnodeHistory::left_behind() {
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    const std::string who = "node " + std::to_string(node) + ": ";
    if (!lab_.vnode(node).fenced()) return who + "not fenced";
    if (!lab_.vnode(node).synced()) return who + "not synced";
    if (lab_.vnode(node).unstripped_entries() != 0) return who + "unstripped contexts";
    if (lab_.logged_dots(node) != 0) return who + "dot log is not empty";
    for (const BucketId bucket :
         {VnodeLab::kTtlRegister, VnodeLab::kTtlSet, VnodeLab::kTtlCounter}) {
      if (lab_.entries_of(node, bucket) != 0)
        return who + "expired entries in bucket " + std::to_string(bucket);
    }
    for (const BucketId bucket : dropped_) {
      if (lab_.entries_of(node, bucket) != 0) return who + "entries of a dropped bucket";
    }
    size_t values = 0;
    for (const char* key : {"q", "r"}) values += lab_.value(node, key).has_value();
    if (lab_.entries_of(node, kDefaultLww) != values) return who + "tombstones remain";
    size_t elements = 0;
    for (const char* key : {"s", "w"}) elements += lab_.members(node, key).size();
    if (lab_.entries_of(node, kDefaultSet) != elements) return who + "entries without an element";
  }
  return {};
}

}  // namespace vordb::sim
