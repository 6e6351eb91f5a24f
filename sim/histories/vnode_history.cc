// The steps of a random history: time, network, disks, restarts and configuration changes.
#include "sim/histories/vnode_history.h"

#include <algorithm>

#include "core/env/knobs.h"
#include "core/storage/codec.h"
#include "proto/peer.pb.h"
#include "sim/random/knob_reach.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kQuietSteps = 100;
constexpr size_t kPacketsMax = 80;  // the network drops any excess
constexpr size_t kSavedMax = 40;
constexpr size_t kDiskClonesMax = 3;
constexpr size_t kBucketsMax = 4;
constexpr uint32_t kRandomKnobsMax = 5;

Knobs random_knobs(Chooser& chooser) {
  return chooser.below(2) == 0 ? Knobs{}
                               : draw_knobs(chooser.stream(StreamKind::kKnobs), kRandomKnobsMax);
}

}  // namespace

bool HistoryProfile::has(HistoryAction action) const {
  return std::any_of(actions.begin(), actions.end(),
                     [&](const auto& row) { return row.first == action; });
}

bool HistoryProfile::loses_disks() const {
  return has(HistoryAction::kWipe) || has(HistoryAction::kWipeTwo) ||
         has(HistoryAction::kRestoreDisk);
}

VnodeHistory::VnodeHistory(const HistoryProfile& profile, uint64_t seed)
    : profile_(profile),
      chooser_(seed),
      knobs_(std::make_shared<const Knobs>(random_knobs(chooser_))),
      // Without a cache, every task reads from the disk, which may be slow or fail.
      harness_(kOwners, chooser_.below(2) == 0 ? 0 : VnodeHarness::kCacheBytes, *knobs_) {
  fuzzer_ = std::make_unique<PeerMessageFuzzer>(chooser_.bits());
  harness_.quiesce(2);
}

VnodeHistory::~VnodeHistory() = default;

std::string VnodeHistory::run(uint32_t steps) {
  for (uint32_t i = 0; i < steps && error_.empty(); ++i) step(true);
  for (uint32_t i = 0; i < kQuietSteps && error_.empty(); ++i) step(false);
  if (error_.empty()) error_ = heal();
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    stats_.snapshots += harness_.snapshots_received(node);
  }
  return error_;
}

void VnodeHistory::step(bool mutates) {
  const HistoryAction action = HistoryProfile::pick(profile_.actions, chooser_);
  const NodeNumber at = any_node();
  if (action == HistoryAction::kMutate) {
    if (mutates) {
      mutate(at);
    } else {
      network_step();
    }
  } else {
    perform(action, at);
  }
  while (harness_.packets.size() > kPacketsMax) {
    const size_t lost = chooser_.below(harness_.packets.size());
    harness_.packets.erase(harness_.packets.begin() + std::ptrdiff_t(lost));
    ++stats_.lost_packets;
  }
  const bool checks = action == HistoryAction::kSettle || action == HistoryAction::kFlush ||
                      action == HistoryAction::kPurge;
  if (!checks || profile_.loses_disks()) return;
  // A delta or gossip message that renews a set must also carry the removals that preceded the
  // renewal.
  const auto live = harness_.live_elements(at, "u", VnodeHarness::kTtlSet);
  error_ = record_.check_expiry({live.begin(), live.end()});
}

void VnodeHistory::perform(HistoryAction action, NodeNumber at) {
  switch (action) {
    case HistoryAction::kMutate:
      break;
    case HistoryAction::kSettle:
      harness_.settle(at);
      break;
    case HistoryAction::kFlush:
      harness_.flush(at);
      if (chooser_.below(2) == 0) harness_.make_one_durable(at);
      break;
    case HistoryAction::kNetwork:
      network_step();
      break;
    case HistoryAction::kDropEntry:
      drop_entry();
      break;
    case HistoryAction::kAdvance:
      harness_.advance(chooser_.below(3000));
      harness_.pulse(at);
      harness_.tick(at);
      break;
    case HistoryAction::kAdvancePastTtl:
      harness_.advance(VnodeHarness::kTtlMs + chooser_.below(60'000));
      break;
    case HistoryAction::kStepClock:
      harness_.skew(at, int64_t(chooser_.below(4000)) - 2000);
      break;
    case HistoryAction::kStepClockFar:
      harness_.skew(at, int64_t(chooser_.below(2 * kHourMs)) - kHourMs);
      break;
    case HistoryAction::kRestart:
      restart(at);
      break;
    case HistoryAction::kRepair:
      repair(at);
      break;
    case HistoryAction::kSync:
      harness_.quiesce();
      harness_.sweep_all();
      break;
    case HistoryAction::kSyncWithLaggard:
      sync_with_laggard(at);
      break;
    case HistoryAction::kSweep:
      harness_.sweep(at);
      break;
    case HistoryAction::kPurge:
      purge(at);
      break;
    case HistoryAction::kPurgeAlone:
      purge_alone(at);
      break;
    case HistoryAction::kSlowReads:
      harness_.disk(at).async_reads = chooser_.below(2) == 0;
      break;
    case HistoryAction::kFailReads:
      harness_.disk(at).fail_reads = 1 + uint32_t(chooser_.below(6));
      break;
    case HistoryAction::kWipe:
      if (are_others_healthy(at)) wipe(at);
      break;
    case HistoryAction::kWipeTwo:
      if (!is_healthy(at)) break;
      for (NodeNumber node = 1; node <= kOwners; ++node) {
        if (node == at) continue;
        wipe(node);
        for (uint64_t i = chooser_.below(4); i > 0; --i) network_step();
      }
      break;
    case HistoryAction::kCloneDisk:
      if (clones_.size() < kDiskClonesMax) clones_.push_back({at, harness_.disk(at).records()});
      break;
    case HistoryAction::kRestoreDisk: {
      if (clones_.empty()) break;
      const size_t index = chooser_.below(clones_.size());
      if (!are_others_healthy(clones_[index].node)) break;
      ++stats_.disks;
      // Drop all messages of earlier generations: an old disk has no record of later retirements.
      harness_.drop_packets();
      harness_.restore(clones_[index].node, clones_[index].records);
      clones_.erase(clones_.begin() + std::ptrdiff_t(index));
      break;
    }
    case HistoryAction::kCreateBucket:
      create_bucket();
      break;
    case HistoryAction::kDropBucket:
      drop_bucket();
      break;
    case HistoryAction::kLearnConfig:
      harness_.apply_configuration(at);
      break;
    case HistoryAction::kSaveMessage:
      if (harness_.packets.empty()) break;
      if (saved_.size() == kSavedMax) {
        saved_.erase(saved_.begin() + std::ptrdiff_t(chooser_.below(kSavedMax)));
      }
      saved_.push_back(harness_.packets[chooser_.below(harness_.packets.size())]);
      break;
    case HistoryAction::kDeliverSaved:
      deliver_saved(false);
      break;
    case HistoryAction::kDeliverFuzzed:
      deliver_saved(true);
      break;
  }
}

void VnodeHistory::network_step() {
  if (harness_.packets.empty()) return;
  const size_t index = chooser_.below(harness_.packets.size());
  const uint64_t roll = chooser_.below(10);
  if (roll < 6) {
    harness_.deliver(index);
  } else if (roll < 8 && harness_.packets.size() < kPacketsMax) {
    harness_.deliver_copy(index);
  } else {
    ++stats_.lost_packets;
    harness_.packets.erase(harness_.packets.begin() + std::ptrdiff_t(index));
  }
}

// Simulates a peer of another version that omits an entry it does not understand. The receiver must
// not treat the remaining entries as complete.
void VnodeHistory::drop_entry() {
  if (harness_.packets.empty()) return;
  VnodeHarness::Packet& packet = harness_.packets[chooser_.below(harness_.packets.size())];
  pb::PeerMessage message = parse_packet(packet);
  pb::Updates* updates = message.has_delta()    ? message.mutable_delta()
                         : message.has_gossip() ? message.mutable_gossip()
                                                : nullptr;
  if (!updates || updates->keys().empty()) return;
  // step() requires that a renewal of this key arrives together with its removals.
  if (updates->keys(0).key() == "u") return;
  auto* entries = updates->mutable_keys(0)->mutable_entries();
  if (entries->empty()) return;
  entries->DeleteSubrange(int(chooser_.below(uint64_t(entries->size()))), 1);
  packet.bytes = message.SerializeAsString();
}

void VnodeHistory::restart(NodeNumber node) {
  ++stats_.restarts;
  harness_.flush(node);
  for (uint64_t kept = chooser_.below(3); kept > 0; --kept) harness_.make_one_durable(node);
  harness_.restart(node);
  purged_.erase(node);
}

// Returns whether the owner is fenced, synced and complete, so that the others can recover from it
// alone. Losing a disk while no owner is healthy amounts to losing all three in turn, which only an
// operator can repair (D16).
bool VnodeHistory::is_healthy(NodeNumber node) {
  const vnode::ReplicaStatus& status = harness_.vnode(node).state().status;
  return status.fenced && status.synced && status.complete;
}

bool VnodeHistory::are_others_healthy(NodeNumber node) {
  for (NodeNumber other = 1; other <= kOwners; ++other) {
    if (other != node && !is_healthy(other)) return false;
  }
  return true;
}

void VnodeHistory::wipe(NodeNumber node) {
  ++stats_.disks;
  const NodeNumber other = any_node();
  // Choose a concurrent fault for the other owner, if any.
  const uint64_t roll = other == node ? 0 : chooser_.below(8);
  const bool reads_wait = roll == 1 || roll == 2;
  const bool writes_wait = roll == 3 || roll == 4;
  const bool is_only_source = roll == 5;
  if (reads_wait) harness_.disk(other).async_reads = true;
  // Peers may receive only the last few messages that the node sent.
  if (chooser_.below(2) == 0) {
    harness_.drop_packets_from(node, chooser_.below(3));
    for (size_t left = kDeliveriesMax; left > 0; --left) network_step();
  }
  std::vector<VnodeHarness::Packet> undelivered;
  if (writes_wait) {
    mutate(node);
    harness_.settle(node);
    for (const VnodeHarness::Packet& packet : harness_.packets) {
      if (packet.from == node && packet.to == other) undelivered.push_back(packet);
    }
    harness_.drop_packets_from(node, 0);
  }
  harness_.wipe(node, !profile_.has(HistoryAction::kLearnConfig) || chooser_.below(2) == 0);
  // One owner's reads stall, so it processes the lost generation's messages only after the others
  // have finished with that generation.
  if (reads_wait) run_sync({.laggard = other, .receives = Receives::kAll, .reads_wait = true});
  if (is_only_source) rebuild_from(node, other);
  if (!writes_wait) return;
  // One owner restarts before it has persisted the disk loss, and only then receives the last
  // messages of the lost generation.
  run_sync({.laggard = other, .receives = Receives::kAll, .writes_wait = true});
  harness_.restart(other);
  harness_.packets.insert(harness_.packets.begin(), undelivered.begin(), undelivered.end());
  for (size_t left = undelivered.size(); left > 0; --left) harness_.deliver(0);
}

void VnodeHistory::repair(NodeNumber from) {
  const NodeNumber to = any_node();
  if (to == from || !is_healthy(from)) return;
  static const std::pair<const char*, BucketId> kKeys[] = {
      {"s", kDefaultSet},           {"w", kDefaultSet},
      {"r", kDefaultLww},           {"d", kDefaultCounter},
      {"t", VnodeHarness::kTtlSet}, {"u", VnodeHarness::kTtlSet},
      {"q", kDefaultLww},           {"m", VnodeHarness::kTtlCounter},
      {"c", kDefaultCounter}};
  const auto& [key, bucket] = kKeys[chooser_.below(std::size(kKeys))];
  harness_.repair(from, to, key, bucket);
}

void VnodeHistory::deliver_saved(bool fuzzed) {
  if (saved_.empty()) return;
  const size_t index = chooser_.below(saved_.size());
  VnodeHarness::Packet packet = saved_[index];
  if (fuzzed) {
    // A forged message from a trusted owner can do arbitrary harm, but one from a retired replica
    // ID must have no effect.
    pb::PeerMessage message = parse_packet(packet);
    const pb::ReplicaId from = message.from_replica();
    if (!harness_.is_retired_at(packet.to, from_pb(from))) return;
    fuzzer_->add_to_corpus(message);
    if (!fuzzer_->mutate(&message)) return;
    *message.mutable_from_replica() = from;
    message.set_from_node(NodeNumber(from.node()));
    packet.bytes = message.SerializeAsString();
    if (!message.ParseFromString(packet.bytes)) return;
    ++stats_.fuzzed;
  } else if (chooser_.below(3) == 0) {
    saved_.erase(saved_.begin() + std::ptrdiff_t(index));
  }
  ++stats_.late;
  harness_.packets.push_back(std::move(packet));
  harness_.deliver(harness_.packets.size() - 1);
}

void VnodeHistory::create_bucket() {
  if (buckets_.size() >= kBucketsMax) return;
  buckets_.push_back(harness_.create_bucket(BucketType::kOrswot, 0));
}

void VnodeHistory::drop_bucket() {
  if (buckets_.empty()) return;
  const size_t index = chooser_.below(buckets_.size());
  ++stats_.dropped_buckets;
  harness_.drop_bucket(buckets_[index]);
  dropped_.push_back(buckets_[index]);
  buckets_.erase(buckets_.begin() + std::ptrdiff_t(index));
}

std::string run_history(const HistoryProfile& profile, uint64_t seed, HistoryStats* stats) {
  VnodeHistory full(profile, seed);
  const std::string error = full.run(kHistorySteps);
  *stats = full.stats();
  if (error.empty()) return {};
  for (uint32_t steps = 0;; ++steps) {
    const std::string shorter = VnodeHistory(profile, seed).run(steps);
    if (shorter.empty() && steps < kHistorySteps) continue;
    return std::string(profile.name) + ", seed " + std::to_string(seed) + ", " +
           std::to_string(steps) + " steps: " + (shorter.empty() ? error : shorter);
  }
}

}  // namespace vordb::sim
