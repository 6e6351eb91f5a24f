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
constexpr size_t kKeptMax = 40;
constexpr size_t kDiskCopiesMax = 3;
constexpr size_t kBucketsMax = 4;
constexpr uint32_t kOddKnobsMax = 5;

Knobs some_knobs(Chooser& choose) {
  return choose.below(2) == 0 ? Knobs{}
                              : draw_knobs(choose.stream(StreamKind::kKnobs), kOddKnobsMax);
}

}  // namespace

bool HistoryProfile::has(HistoryAct act) const {
  return std::any_of(acts.begin(), acts.end(), [&](const auto& row) { return row.first == act; });
}

bool HistoryProfile::loses_disks() const {
  return has(HistoryAct::kWipe) || has(HistoryAct::kWipeTwo) || has(HistoryAct::kRestoreDisk);
}

VnodeHistory::VnodeHistory(const HistoryProfile& profile, uint64_t seed)
    : profile_(profile),
      choose_(seed),
      knobs_(std::make_shared<const Knobs>(some_knobs(choose_))),
      // Without a cache, every task reads from the disk, which may be slow or fail.
      lab_(kOwners, choose_.below(2) == 0 ? 0 : VnodeLab::kCacheBytes, *knobs_) {
  mutations_ = std::make_unique<PeerMutations>(choose_.bits());
  lab_.quiesce(2);
}

VnodeHistory::~VnodeHistory() = default;

std::string VnodeHistory::run(uint32_t steps) {
  for (uint32_t i = 0; i < steps && wrong_.empty(); ++i) step(true);
  for (uint32_t i = 0; i < kQuietSteps && wrong_.empty(); ++i) step(false);
  if (wrong_.empty()) wrong_ = heal();
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    figures_.snapshots += lab_.snapshots_received(node);
  }
  return wrong_;
}

void VnodeHistory::step(bool mutates) {
  const HistoryAct what = HistoryProfile::pick(profile_.acts, choose_);
  const NodeNumber at = any_node();
  if (what == HistoryAct::kMutate) {
    if (mutates) {
      mutate(at);
    } else {
      network();
    }
  } else {
    act(what, at);
  }
  while (lab_.packets.size() > kPacketsMax) {
    const size_t lost = choose_.below(lab_.packets.size());
    lab_.packets.erase(lab_.packets.begin() + std::ptrdiff_t(lost));
    ++figures_.lost_packets;
  }
  const bool checks =
      what == HistoryAct::kSettle || what == HistoryAct::kFlush || what == HistoryAct::kPurge;
  if (!checks || profile_.loses_disks()) return;
  // A delta or gossip message that renews a set must also carry the removals that preceded the
  // renewal.
  const auto live = lab_.live_elements(at, "u", VnodeLab::kTtlSet);
  wrong_ = record_.expired_shown({live.begin(), live.end()});
}

void VnodeHistory::act(HistoryAct what, NodeNumber at) {
  switch (what) {
    case HistoryAct::kMutate:
      break;
    case HistoryAct::kSettle:
      lab_.settle(at);
      break;
    case HistoryAct::kFlush:
      lab_.flush(at);
      if (choose_.below(2) == 0) lab_.make_one_durable(at);
      break;
    case HistoryAct::kNetwork:
      network();
      break;
    case HistoryAct::kPart:
      lose_an_entry();
      break;
    case HistoryAct::kPass:
      lab_.advance(choose_.below(3000));
      lab_.pulse(at);
      lab_.tick(at);
      break;
    case HistoryAct::kPassTtl:
      lab_.advance(VnodeLab::kTtlMs + choose_.below(60'000));
      break;
    case HistoryAct::kStepClock:
      lab_.skew(at, int64_t(choose_.below(4000)) - 2000);
      break;
    case HistoryAct::kStepClockFar:
      lab_.skew(at, int64_t(choose_.below(2 * kHourMs)) - kHourMs);
      break;
    case HistoryAct::kRestart:
      restart(at);
      break;
    case HistoryAct::kRepair:
      repair(at);
      break;
    case HistoryAct::kMeet:
      lab_.quiesce();
      lab_.sweep_all();
      break;
    case HistoryAct::kMeetWithout:
      meet_without(at);
      break;
    case HistoryAct::kSweep:
      lab_.sweep(at);
      break;
    case HistoryAct::kPurge:
      purge(at);
      break;
    case HistoryAct::kPurgeAlone:
      purge_alone(at);
      break;
    case HistoryAct::kSlowReads:
      lab_.disk(at).reads_wait = choose_.below(2) == 0;
      break;
    case HistoryAct::kFailReads:
      lab_.disk(at).fail_reads = 1 + uint32_t(choose_.below(6));
      break;
    case HistoryAct::kWipe:
      if (others_whole(at)) wipe(at);
      break;
    case HistoryAct::kWipeTwo:
      if (!whole(at)) break;
      for (NodeNumber node = 1; node <= kOwners; ++node) {
        if (node == at) continue;
        wipe(node);
        for (uint64_t i = choose_.below(4); i > 0; --i) network();
      }
      break;
    case HistoryAct::kCopyDisk:
      if (copies_.size() < kDiskCopiesMax) copies_.push_back({at, lab_.disk(at).records()});
      break;
    case HistoryAct::kRestoreDisk: {
      if (copies_.empty()) break;
      const size_t index = choose_.below(copies_.size());
      if (!others_whole(copies_[index].node)) break;
      ++figures_.disks;
      // Drop all messages of earlier generations: an old disk has no record of later retirements.
      lab_.lose_all();
      lab_.restore(copies_[index].node, copies_[index].records);
      copies_.erase(copies_.begin() + std::ptrdiff_t(index));
      break;
    }
    case HistoryAct::kCreateBucket:
      create_bucket();
      break;
    case HistoryAct::kDropBucket:
      drop_bucket();
      break;
    case HistoryAct::kLearn:
      lab_.learn_configuration(at);
      break;
    case HistoryAct::kKeep:
      if (lab_.packets.empty()) break;
      if (kept_.size() == kKeptMax) {
        kept_.erase(kept_.begin() + std::ptrdiff_t(choose_.below(kKeptMax)));
      }
      kept_.push_back(lab_.packets[choose_.below(lab_.packets.size())]);
      break;
    case HistoryAct::kDeliver:
      deliver_kept(false);
      break;
    case HistoryAct::kHostile:
      deliver_kept(true);
      break;
  }
}

void VnodeHistory::network() {
  if (lab_.packets.empty()) return;
  const size_t index = choose_.below(lab_.packets.size());
  const uint64_t fate = choose_.below(10);
  if (fate < 6) {
    lab_.deliver(index);
  } else if (fate < 8 && lab_.packets.size() < kPacketsMax) {
    lab_.deliver_copy(index);
  } else {
    ++figures_.lost_packets;
    lab_.packets.erase(lab_.packets.begin() + std::ptrdiff_t(index));
  }
}

// Simulates a peer of another version that omits an entry it does not understand. The receiver must
// not treat the remaining entries as complete.
void VnodeHistory::lose_an_entry() {
  if (lab_.packets.empty()) return;
  VnodeLab::Packet& packet = lab_.packets[choose_.below(lab_.packets.size())];
  pb::PeerMessage message = parsed(packet);
  pb::Updates* updates = message.has_delta()    ? message.mutable_delta()
                         : message.has_gossip() ? message.mutable_gossip()
                                                : nullptr;
  if (!updates || updates->keys().empty()) return;
  // step() requires that a renewal of this key arrives together with its removals.
  if (updates->keys(0).key() == "u") return;
  auto* entries = updates->mutable_keys(0)->mutable_entries();
  if (entries->empty()) return;
  entries->DeleteSubrange(int(choose_.below(uint64_t(entries->size()))), 1);
  packet.bytes = message.SerializeAsString();
}

void VnodeHistory::restart(NodeNumber node) {
  ++figures_.restarts;
  lab_.flush(node);
  for (uint64_t kept = choose_.below(3); kept > 0; --kept) lab_.make_one_durable(node);
  lab_.restart(node);
  purged_.erase(node);
}

// Returns whether the owner is fenced, synced and complete, so that the others can recover from it
// alone. Losing a disk while no owner is healthy amounts to losing all three in turn, which only an
// operator can repair (D16).
bool VnodeHistory::whole(NodeNumber node) {
  const vnode::ReplicaStatus& status = lab_.vnode(node).state().status;
  return status.fenced && status.synced && status.complete;
}

bool VnodeHistory::others_whole(NodeNumber node) {
  for (NodeNumber other = 1; other <= kOwners; ++other) {
    if (other != node && !whole(other)) return false;
  }
  return true;
}

void VnodeHistory::wipe(NodeNumber node) {
  ++figures_.disks;
  const NodeNumber other = any_node();
  // Choose a concurrent fault for the other owner, if any.
  const uint64_t fate = other == node ? 0 : choose_.below(8);
  const bool reads_wait = fate == 1 || fate == 2;
  const bool writes_wait = fate == 3 || fate == 4;
  const bool gives_alone = fate == 5;
  if (reads_wait) lab_.disk(other).reads_wait = true;
  // Peers may receive only the last few messages that the node sent.
  if (choose_.below(2) == 0) {
    lab_.lose_from(node, choose_.below(3));
    for (size_t left = kDeliveriesMax; left > 0; --left) network();
  }
  std::vector<VnodeLab::Packet> unheard;
  if (writes_wait) {
    mutate(node);
    lab_.settle(node);
    for (const VnodeLab::Packet& packet : lab_.packets) {
      if (packet.from == node && packet.to == other) unheard.push_back(packet);
    }
    lab_.lose_from(node, 0);
  }
  lab_.wipe(node, !profile_.has(HistoryAct::kLearn) || choose_.below(2) == 0);
  // One owner's reads stall, so it processes the lost generation's messages only after the others
  // have finished with that generation.
  if (reads_wait) meet({.apart = other, .hears = Hears::kAll, .reads_wait = true});
  if (gives_alone) fill_from_one(node, other);
  if (!writes_wait) return;
  // One owner restarts before it has persisted the disk loss, and only then receives the last
  // messages of the lost generation.
  meet({.apart = other, .hears = Hears::kAll, .writes_wait = true});
  lab_.restart(other);
  lab_.packets.insert(lab_.packets.begin(), unheard.begin(), unheard.end());
  for (size_t left = unheard.size(); left > 0; --left) lab_.deliver(0);
}

void VnodeHistory::repair(NodeNumber from) {
  const NodeNumber to = any_node();
  if (to == from || !whole(from)) return;
  static const std::pair<const char*, BucketId> kKeys[] = {
      {"s", kDefaultSet},     {"w", kDefaultSet},           {"r", kDefaultLww},
      {"d", kDefaultCounter}, {"t", VnodeLab::kTtlSet},     {"u", VnodeLab::kTtlSet},
      {"q", kDefaultLww},     {"m", VnodeLab::kTtlCounter}, {"c", kDefaultCounter}};
  const auto& [key, bucket] = kKeys[choose_.below(std::size(kKeys))];
  lab_.repair(from, to, key, bucket);
}

void VnodeHistory::deliver_kept(bool hostile) {
  if (kept_.empty()) return;
  const size_t index = choose_.below(kept_.size());
  VnodeLab::Packet packet = kept_[index];
  if (hostile) {
    // A forged message from a trusted owner can do arbitrary harm, but one from a retired replica
    // ID must have no effect.
    pb::PeerMessage message = parsed(packet);
    const pb::ReplicaId from = message.from_replica();
    if (!lab_.knows_retired(packet.to, from_pb(from))) return;
    mutations_->learn(message);
    if (!mutations_->mutate(&message)) return;
    *message.mutable_from_replica() = from;
    message.set_from_node(NodeNumber(from.node()));
    packet.bytes = message.SerializeAsString();
    if (!message.ParseFromString(packet.bytes)) return;
    ++figures_.hostile;
  } else if (choose_.below(3) == 0) {
    kept_.erase(kept_.begin() + std::ptrdiff_t(index));
  }
  ++figures_.late;
  lab_.packets.push_back(std::move(packet));
  lab_.deliver(lab_.packets.size() - 1);
}

void VnodeHistory::create_bucket() {
  if (buckets_.size() >= kBucketsMax) return;
  buckets_.push_back(lab_.create_bucket(BucketType::kOrswot, 0));
}

void VnodeHistory::drop_bucket() {
  if (buckets_.empty()) return;
  const size_t index = choose_.below(buckets_.size());
  ++figures_.dropped_buckets;
  lab_.drop_bucket(buckets_[index]);
  dropped_.push_back(buckets_[index]);
  buckets_.erase(buckets_.begin() + std::ptrdiff_t(index));
}

std::string run_history(const HistoryProfile& profile, uint64_t seed, HistoryFigures* figures) {
  VnodeHistory whole(profile, seed);
  const std::string wrong = whole.run(kHistorySteps);
  *figures = whole.figures();
  if (wrong.empty()) return {};
  for (uint32_t steps = 0;; ++steps) {
    const std::string shorter = VnodeHistory(profile, seed).run(steps);
    if (shorter.empty() && steps < kHistorySteps) continue;
    return std::string(profile.name) + ", seed " + std::to_string(seed) + ", " +
           std::to_string(steps) + " steps: " + (shorter.empty() ? wrong : shorter);
  }
}

}  // namespace vordb::sim
