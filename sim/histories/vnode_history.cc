// The steps of a random history: time, network, disks, restarts and configuration changes.
#include "sim/histories/vnode_history.h"

#include <algorithm>
#include <set>

#include "core/env/knobs.h"
#include "core/storage/codec.h"
#include "proto/peer.pb.h"
#include "sim/random/knob_randomization.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kQuietSteps = 100;
constexpr size_t kMaxPackets = 80;  // the network drops any excess
constexpr size_t kMaxSaved = 40;
constexpr size_t kMaxDiskClones = 3;
constexpr size_t kMaxBuckets = 4;
constexpr uint32_t kMaxRandomKnobs = 5;

Knobs random_knobs(Chooser& chooser) {
  return chooser.below(2) == 0 ? Knobs{}
                               : draw_knobs(chooser.stream(StreamKind::kKnobs), kMaxRandomKnobs);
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

void VnodeHistory::step(bool allow_mutations) {
  const HistoryAction action = HistoryProfile::pick(profile_.actions, chooser_);
  const NodeNumber at = any_node();
  if (action == HistoryAction::kMutate) {
    if (allow_mutations) {
      mutate(at);
    } else {
      network_step();
    }
  } else {
    perform(action, at);
  }
  while (harness_.packets.size() > kMaxPackets) {
    const size_t lost = chooser_.below(harness_.packets.size());
    harness_.packets.erase(harness_.packets.begin() + std::ptrdiff_t(lost));
    ++stats_.lost_packets;
  }
  // No disk loses single records, so every removal has a mutation that explains it (D24).
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    if (harness_.vnode(node).state().needs_scrub) error_ = "a valid repair was rejected";
  }
  if (!error_.empty()) return;
  const bool checks = action == HistoryAction::kSettle || action == HistoryAction::kFlush ||
                      action == HistoryAction::kPurge;
  if (!checks || profile_.loses_disks()) return;
  // A delta or gossip message that renews a set must also carry the removals that preceded the
  // renewal.
  const auto live = harness_.live_elements(at, "u", VnodeHarness::kTtlSet);
  error_ = checker_.check_expiry({live.begin(), live.end()});
}

void VnodeHistory::perform(HistoryAction action, NodeNumber at) {
  switch (action) {
    case HistoryAction::kMutate:
      return;
    case HistoryAction::kSettle:
      return harness_.run_until_idle(at);
    case HistoryAction::kFlush:
      harness_.flush(at);
      if (chooser_.below(2) == 0) harness_.make_one_durable(at);
      return;
    case HistoryAction::kNetworkStep:
      return network_step();
    case HistoryAction::kDropEntry:
      return drop_entry();
    case HistoryAction::kAdvance:
      return advance_and_tick(at);
    case HistoryAction::kAdvancePastTtl:
      return harness_.advance_time(VnodeHarness::kTtlMs + chooser_.below(60'000));
    case HistoryAction::kStepClock:
      return harness_.skew_wall_clock(at, int64_t(chooser_.below(4000)) - 2000);
    case HistoryAction::kStepClockFar:
      return harness_.skew_wall_clock(at, int64_t(chooser_.below(2 * kHourMs)) - kHourMs);
    case HistoryAction::kRestart:
      return restart(at);
    case HistoryAction::kRepair:
      return repair(at);
    case HistoryAction::kSync:
      harness_.quiesce();
      harness_.sweep_all();
      return;
    case HistoryAction::kSyncWithSlowOwner:
      return sync_with_slow_owner(at);
    case HistoryAction::kSweep:
      return harness_.sweep(at);
    case HistoryAction::kPurge:
      return purge(at);
    case HistoryAction::kPurgeAlone:
      return purge_alone(at);
    case HistoryAction::kSlowReads:
      harness_.disk(at).async_reads = chooser_.below(2) == 0;
      return;
    case HistoryAction::kFailReads:
      harness_.disk(at).reads_to_fail = 1 + uint32_t(chooser_.below(6));
      return;
    case HistoryAction::kWipe:
      if (are_others_healthy(at)) wipe(at);
      return;
    case HistoryAction::kWipeTwo:
      return wipe_others(at);
    case HistoryAction::kCloneDisk:
      if (clones_.size() < kMaxDiskClones) clones_.push_back({at, harness_.disk(at).records()});
      return;
    case HistoryAction::kRestoreDisk:
      return restore_disk();
    case HistoryAction::kCreateBucket:
      return create_bucket();
    case HistoryAction::kDropBucket:
      return drop_bucket();
    case HistoryAction::kApplyConfig:
      return harness_.apply_configuration(at);
    case HistoryAction::kSaveMessage:
      return save_message();
    case HistoryAction::kDeliverSaved:
      return deliver_saved(false);
    case HistoryAction::kDeliverFuzzed:
      return deliver_saved(true);
  }
}

void VnodeHistory::advance_and_tick(NodeNumber at) {
  harness_.advance_time(chooser_.below(3000));
  harness_.poll(at);
  harness_.tick(at);
}

void VnodeHistory::wipe_others(NodeNumber at) {
  if (!is_healthy(at)) return;
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    if (node == at) continue;
    wipe(node);
    for (uint64_t i = chooser_.below(4); i > 0; --i) network_step();
  }
}

void VnodeHistory::restore_disk() {
  if (clones_.empty()) return;
  const size_t index = chooser_.below(clones_.size());
  if (!are_others_healthy(clones_[index].node)) return;
  ++stats_.lost_disks;
  // Drop all messages of earlier generations: an old disk has no record of later retirements.
  harness_.drop_packets();
  harness_.restore(clones_[index].node, clones_[index].records);
  clones_.erase(clones_.begin() + std::ptrdiff_t(index));
}

void VnodeHistory::save_message() {
  if (harness_.packets.empty()) return;
  if (saved_packets_.size() == kMaxSaved) {
    saved_packets_.erase(saved_packets_.begin() + std::ptrdiff_t(chooser_.below(kMaxSaved)));
  }
  saved_packets_.push_back(harness_.packets[chooser_.below(harness_.packets.size())]);
}

void VnodeHistory::network_step() {
  if (harness_.packets.empty()) return;
  const size_t index = chooser_.below(harness_.packets.size());
  const uint64_t roll = chooser_.below(10);
  if (roll < 6) {
    harness_.deliver(index);
  } else if (roll < 8 && harness_.packets.size() < kMaxPackets) {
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
  purged_elements_.erase(node);
}

// Returns whether the owner is fenced, synced and complete, so that the others can recover from it
// alone. Losing a disk while no owner is healthy amounts to losing all three in turn, which only an
// operator can repair (D16).
bool VnodeHistory::is_healthy(NodeNumber node) {
  const vnode::ReplicaStatus& status = harness_.vnode(node).state().status;
  return status.is_activated && status.can_serve_reads && status.is_complete;
}

bool VnodeHistory::are_others_healthy(NodeNumber node) {
  for (NodeNumber other = 1; other <= kOwners; ++other) {
    if (other != node && !is_healthy(other)) return false;
  }
  return true;
}

void VnodeHistory::wipe(NodeNumber node) {
  ++stats_.lost_disks;
  const NodeNumber other = any_node();
  // Choose a concurrent fault for the other owner, if any.
  const uint64_t roll = other == node ? 0 : chooser_.below(8);
  const bool stall_reads = roll == 1 || roll == 2;
  const bool stall_writes = roll == 3 || roll == 4;
  const bool is_only_source = roll == 5;
  if (stall_reads) harness_.disk(other).async_reads = true;
  // Peers may receive only the last few messages that the node sent.
  if (chooser_.below(2) == 0) {
    harness_.drop_packets_from(node, chooser_.below(3));
    for (size_t left = kMaxDeliveries; left > 0; --left) network_step();
  }
  std::vector<VnodeHarness::Packet> undelivered;
  if (stall_writes) {
    mutate(node);
    harness_.run_until_idle(node);
    for (const VnodeHarness::Packet& packet : harness_.packets) {
      if (packet.from == node && packet.to == other) undelivered.push_back(packet);
    }
    harness_.drop_packets_from(node, 0);
  }
  harness_.wipe(node, !profile_.has(HistoryAction::kApplyConfig) || chooser_.below(2) == 0);
  // One owner's reads stall, so it processes the lost generation's messages only after the others
  // have finished with that generation.
  if (stall_reads)
    run_sync(
        {.slow_owner = other, .received_messages = ReceivedMessages::kAll, .stall_reads = true});
  if (is_only_source) rebuild_from(node, other);
  if (!stall_writes) return;
  // One owner restarts before it has persisted the disk loss, and only then receives the last
  // messages of the lost generation.
  run_sync(
      {.slow_owner = other, .received_messages = ReceivedMessages::kAll, .stall_writes = true});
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

void VnodeHistory::deliver_saved(bool should_fuzz) {
  if (saved_packets_.empty()) return;
  const size_t index = chooser_.below(saved_packets_.size());
  VnodeHarness::Packet packet = saved_packets_[index];
  if (should_fuzz) {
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
    ++stats_.fuzzed_messages;
  } else if (chooser_.below(3) == 0) {
    saved_packets_.erase(saved_packets_.begin() + std::ptrdiff_t(index));
  }
  ++stats_.late_messages;
  harness_.packets.push_back(std::move(packet));
  harness_.deliver(harness_.packets.size() - 1);
}

void VnodeHistory::create_bucket() {
  if (buckets_.size() >= kMaxBuckets) return;
  buckets_.push_back(harness_.create_bucket(BucketType::kOrswot, 0));
}

void VnodeHistory::drop_bucket() {
  if (buckets_.empty()) return;
  const size_t index = chooser_.below(buckets_.size());
  ++stats_.dropped_buckets;
  harness_.drop_bucket(buckets_[index]);
  dropped_buckets_.push_back(buckets_[index]);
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

// Steps in which one owner is out of step with the others: it misses messages, has a slow disk, or
// purges before they do.

// Exposes rules that discard state or rely on it too early: the error shows when the laggard
// resumes.
void VnodeHistory::sync_with_slow_owner(NodeNumber slow_owner) {
  const SyncRound round{.slow_owner = slow_owner,
                        .received_messages = ReceivedMessages(chooser_.below(3)),
                        .stall_writes = chooser_.below(2) == 0,
                        .stall_reads = chooser_.below(4) == 0};
  if (chooser_.below(2) == 0) harness_.drop_packets();
  if (chooser_.below(4) == 0) {
    // Only the node's next generation can propagate its last mutation.
    const NodeNumber other = any_node();
    if (chooser_.below(2) == 0) {
      mutate(other);
      harness_.run_until_idle(other);
      harness_.drop_packets_from(other, 0);
    }
    restart(other);
  }
  if (chooser_.below(2) == 0) {
    mutate(slow_owner);
    harness_.advance_time(1 + chooser_.below(10));
    mutate(any_node());
  }
  if (round.stall_reads) harness_.disk(slow_owner).async_reads = true;
  run_sync(round);
  if (chooser_.below(4) == 0) {
    if (chooser_.below(2) == 0)
      harness_.skew_wall_clock(slow_owner, -int64_t(chooser_.below(kHourMs)));
    restart(slow_owner);
    if (chooser_.below(2) == 0) mutate(slow_owner);
  }
}

void VnodeHistory::run_sync(const SyncRound& round) {
  const NodeNumber slow_owner = round.slow_owner;
  const auto drain = [&](NodeNumber node) {
    if (node != slow_owner || !(round.stall_writes || round.stall_reads))
      return harness_.run_until_idle(node);
    harness_.flush(node);
    while (!round.stall_writes && harness_.disk(node).pending_batches() > 0)
      harness_.make_one_durable(node);
  };
  for (uint64_t rounds = 1 + chooser_.below(4); rounds > 0; --rounds) {
    harness_.advance_time(1000);
    for (NodeNumber node = 1; node <= kOwners; ++node) {
      harness_.tick(node);
      drain(node);
    }
    for (size_t left = kMaxDeliveries; left > 0; --left) {
      if (round.received_messages == ReceivedMessages::kNothing)
        harness_.drop_packets_to(slow_owner);
      if (round.received_messages == ReceivedMessages::kAnnouncements)
        harness_.drop_data_to(slow_owner);
      if (harness_.packets.empty()) break;
      const NodeNumber to = harness_.packets[0].to;
      harness_.deliver(0);
      drain(to);
    }
    for (NodeNumber node = 1; node <= kOwners; ++node) {
      harness_.sweep(node);
      drain(node);
    }
  }
}

// A wiped node is rebuilt from a single owner, whose snapshot represents removals only by absence.
// The third owner, which has missed the removals, then repairs the key on the rebuilt node.
void VnodeHistory::rebuild_from(NodeNumber node, NodeNumber source) {
  const NodeNumber other = 6 - node - source;
  const std::string key = chooser_.below(2) == 0 ? "s" : "w";
  for (uint64_t left = 1 + chooser_.below(4); left > 0; --left) {
    remove_observed(source, key, kDefaultSet);
    harness_.run_until_idle(source);
  }
  harness_.drop_packets();
  harness_.run_rounds(
      10, [other](const VnodeHarness::Packet& packet, const pb::PeerMessage& message) {
        return packet.from != other && packet.to != other && message.gossip().keys().empty();
      });
  if (!is_healthy(other)) return;
  harness_.repair(other, node, key, kDefaultSet);
  if (!harness_.packets.empty()) harness_.deliver(0);
}

// Exchanges only announcements (times and clocks) and drops all data.
void VnodeHistory::announce() {
  harness_.advance_time(1000);
  for (NodeNumber node = 1; node <= kOwners; ++node) harness_.tick(node);
  for (;;) {
    for (NodeNumber node = 1; node <= kOwners; ++node) {
      harness_.run_until_idle(node);
      harness_.drop_data_to(node);
    }
    if (harness_.packets.empty()) return;
    harness_.deliver(0);
  }
}

// One owner purges a whole expired set before it has received every addition and before the others
// have received any removal. Its disk may then be lost.
void VnodeHistory::purge_alone(NodeNumber at) {
  const NodeNumber first = NodeNumber(1 + at % kOwners);
  const NodeNumber second = NodeNumber(1 + first % kOwners);
  const std::string key = chooser_.below(2) == 0 ? "t" : "u";
  const BucketId bucket = VnodeHarness::kTtlSet;
  const auto add = [&](NodeNumber node) {
    add_new_element(node, key, bucket);
    harness_.run_until_idle(node);
  };
  if (chooser_.below(2) == 0) {
    add(first);
    harness_.drop_packets_to(at);
    harness_.deliver_all_except_to(at);
    add(second);
    harness_.deliver_all();
  }
  if (chooser_.below(2) == 0) harness_.quiesce();
  harness_.advance_time(VnodeHarness::kTtlMs + chooser_.below(60'000));
  for (uint64_t left = 1 + chooser_.below(4); left > 0; --left) {
    purge(at);
    if (chooser_.below(2) == 0) {
      harness_.drop_packets();
      announce();
    }
  }
  if (profile_.loses_disks() && chooser_.below(2) == 0 && are_others_healthy(at)) wipe(at);
}

// The client operations of a random history, and their recording for the final checks.

namespace {

constexpr size_t kMaxSavedContexts = 6;
constexpr uint32_t kMaxBits = 62;  // the counter total is signed

}  // namespace

void VnodeHistory::mutate(NodeNumber at) {
  switch (HistoryProfile::pick(profile_.targets, chooser_)) {
    case HistoryTarget::kRegister:
      put(at, "q", kDefaultLww);
      break;
    case HistoryTarget::kDeletedRegister: {
      const std::optional<std::string> observed = harness_.value(at, "r");
      if (chooser_.below(2) == 0) {
        put(at, "r", kDefaultLww);
      } else {
        const OpId op = harness_.erase(at, "r", kDefaultLww);
        checker_.record_delete({kDefaultLww, "r"}, op);
        if (observed) checker_.record_overwrite({kDefaultLww, "r"}, op, *observed);
      }
      break;
    }
    case HistoryTarget::kSet:
      if (chooser_.below(3) < 2) {
        add_new_element(at, "s", kDefaultSet);
      } else {
        remove_observed(at, "s", kDefaultSet);
      }
      break;
    case HistoryTarget::kContendedSet:
      change_contended_set(at, "w", kDefaultSet);
      break;
    case HistoryTarget::kCounter: {
      const int64_t by = int64_t(chooser_.below(9)) - 4;
      if (by != 0)
        checker_.record_increment({kDefaultCounter, "c"}, by, harness_.increment(at, "c", by));
      break;
    }
    case HistoryTarget::kResetCounter: {
      const HistoryChecker::Key key{kDefaultCounter, "d"};
      if (chooser_.below(3) == 0) {
        const int64_t observed = harness_.counter_value(at, "d");
        checker_.record_reset(key, harness_.erase(at, "d", kDefaultCounter), observed);
      } else if (used_bits_ < kMaxBits) {
        const int64_t bit = int64_t{1} << used_bits_++;
        checker_.record_increment(key, bit, harness_.increment(at, "d", bit));
      }
      break;
    }
    case HistoryTarget::kTtlRegister:
      if (chooser_.below(4) == 0) {
        harness_.erase(at, "k", VnodeHarness::kTtlRegister);
      } else {
        harness_.put(at, "k", "v" + std::to_string(++last_value_id_), VnodeHarness::kTtlRegister);
      }
      break;
    case HistoryTarget::kTtlSet:
      change_contended_set(at, "t", VnodeHarness::kTtlSet);
      break;
    case HistoryTarget::kRenewedSet:
      renew(at);
      break;
    case HistoryTarget::kTtlCounter:
      if (chooser_.below(5) == 0) {
        harness_.erase(at, "m", VnodeHarness::kTtlCounter);
      } else {
        harness_.increment(at, "m", 1 + int64_t(chooser_.below(3)), VnodeHarness::kTtlCounter);
      }
      break;
    case HistoryTarget::kTransientBucket:
      change_transient_bucket(at);
      break;
  }
}

void VnodeHistory::change_transient_bucket(NodeNumber at) {
  // Also write to dropped buckets, since an owner may have a stale configuration.
  const auto& from =
      dropped_buckets_.empty() || chooser_.below(3) > 0 ? buckets_ : dropped_buckets_;
  if (from.empty()) return;
  const BucketId bucket = from[chooser_.below(from.size())];
  if (chooser_.below(4) > 0) {
    add_new_element(at, "b", bucket);
  } else {
    change_contended_set(at, "b", bucket);
  }
}

void VnodeHistory::put(NodeNumber at, const std::string& key, BucketId bucket) {
  std::set<std::string> known;
  if (key == "q") known = observed_puts(at);
  const std::optional<std::string> observed = harness_.value(at, key, bucket);
  if (observed) known.insert(*observed);
  const std::string value = "v" + std::to_string(++last_value_id_);
  const OpId op = harness_.put(at, key, value, bucket);
  checker_.record_put({bucket, key}, value, op);
  for (const std::string& earlier : known) checker_.record_overwrite({bucket, key}, op, earlier);
}

// Returns the puts that causally precede this client's next one, even if this owner has not
// received them: the client observes elements that were added after those puts.
std::set<std::string> VnodeHistory::observed_puts(NodeNumber at) {
  std::set<std::string> known;
  for (const std::string& element : harness_.members(at, "s", kDefaultSet)) {
    if (const auto put = observed_values_.find(element); put != observed_values_.end())
      known.insert(put->second);
  }
  return known;
}

void VnodeHistory::add_new_element(NodeNumber at, const std::string& key, BucketId bucket) {
  std::vector<std::string> elements;
  for (uint64_t left = 1 + chooser_.below(3); left > 0; --left) {
    elements.push_back("e" + std::to_string(++last_value_id_));
  }
  stats_.additions += elements.size();
  const std::optional<std::string> value = harness_.value(at, "q");
  const OpId op = harness_.add(at, key, elements, bucket);
  for (const std::string& element : elements) {
    checker_.record_add({bucket, key}, element, op);
    if (value) observed_values_[element] = *value;
  }
}

void VnodeHistory::change_contended_set(NodeNumber at, const std::string& key, BucketId bucket) {
  const uint64_t roll = chooser_.below(10);
  if (roll < 6) {
    std::vector<std::string> elements{"w" + std::to_string(chooser_.below(4))};
    if (chooser_.below(2) == 0) elements.emplace_back("w4");
    stats_.additions += elements.size();
    const OpId op = harness_.add(at, key, elements, bucket);
    for (const std::string& element : elements) checker_.record_add({bucket, key}, element, op);
  } else if (roll < 9) {
    remove_observed(at, key, bucket);
  } else {
    erase_collection(at, key, bucket);
  }
}

void VnodeHistory::save_context(NodeNumber at, const std::string& key, BucketId bucket) {
  VnodeHarness::TokenPtr seen = harness_.causal_token(at, key, bucket);
  if (!seen) return;
  if (contexts_.size() == kMaxSavedContexts) contexts_.erase(contexts_.begin());
  contexts_.push_back({key, bucket, std::move(seen), checker_.next_time()});
}

// Sometimes uses the causal context of an earlier read, at this or another owner.
void VnodeHistory::remove_observed(NodeNumber at, const std::string& key, BucketId bucket) {
  const std::vector<std::string> observed = harness_.members(at, key, bucket);
  if (chooser_.below(3) == 0) save_context(at, key, bucket);
  if (observed.empty()) return;
  std::vector<std::string> victims{observed[chooser_.below(observed.size())]};
  if (chooser_.below(3) == 0) victims.push_back(observed[chooser_.below(observed.size())]);
  VnodeHarness::TokenPtr seen;
  uint64_t time = checker_.next_time();
  const auto by = std::find_if(contexts_.begin(), contexts_.end(), [&](const SavedContext& l) {
    return l.key == key && l.bucket == bucket;
  });
  if (by != contexts_.end() && chooser_.below(2) == 0) {
    seen = by->causal_context;
    time = by->time;
  }
  const bool uses_current_state = seen == nullptr;
  const OpId op = harness_.remove(at, key, victims, bucket, std::move(seen));
  for (const std::string& victim : victims) {
    checker_.record_remove({bucket, key}, victim, time);
    if (uses_current_state) checker_.record_observed_removal({bucket, key}, op, victim);
  }
}

void VnodeHistory::erase_collection(NodeNumber at, const std::string& key, BucketId bucket) {
  const std::vector<std::string> observed = harness_.members(at, key, bucket);
  const bool with_context = chooser_.below(3) == 0;
  VnodeHarness::TokenPtr seen = with_context ? harness_.causal_token(at, key, bucket) : nullptr;
  checker_.record_set_delete({bucket, key}, checker_.next_time());
  const OpId op = harness_.erase(at, key, bucket, std::move(seen));
  for (const std::string& member : observed)
    checker_.record_observed_removal({bucket, key}, op, member);
}

// Adds to a set whose elements are each added once. On any owner that has the renewing addition,
// the elements that the set held when it expired must be gone permanently.
void VnodeHistory::renew(NodeNumber at) {
  harness_.disk(at).reads_to_fail = 0;
  harness_.run_until_idle(at);
  const BucketId bucket = VnodeHarness::kTtlSet;
  const std::string element = "e" + std::to_string(++last_value_id_);
  std::set<std::string> purged = purged_elements_[at];
  if (harness_.is_expired(at, "u", bucket)) {
    for (const std::string& gone : harness_.live_elements(at, "u", bucket)) purged.insert(gone);
  }
  if (chooser_.below(2) == 0) harness_.drop_packets_from(at, 0);
  const OpId op = harness_.add(at, "u", {element}, bucket);
  harness_.run_until_idle(at);
  if (purged.empty() || !harness_.ack_timestamp(op)) return;
  purged_elements_[at] = purged;
  ++stats_.renewals;
  checker_.record_renewal(element, {purged.begin(), purged.end()});
}

// Elements that were live before the sweep and are not afterwards were purged by this owner.
void VnodeHistory::purge(NodeNumber at) {
  harness_.run_until_idle(at);
  const BucketId bucket = VnodeHarness::kTtlSet;
  const bool expired = harness_.is_expired(at, "u", bucket);
  const std::vector<std::string> before = harness_.live_elements(at, "u", bucket);
  harness_.sweep(at);
  harness_.run_until_idle(at);
  if (!expired) return;
  const std::vector<std::string> after = harness_.live_elements(at, "u", bucket);
  const std::set<std::string> left(after.begin(), after.end());
  for (const std::string& element : before) {
    if (!left.contains(element)) purged_elements_[at].insert(element);
  }
}

// The end of a random history: all faults stop, time advances and the owners synchronize.
// Afterwards there must be no divergence, uncollected garbage, lost write or resurrected data.

namespace {

constexpr int kRounds = 100;  // with some knobs, a scan advances by one record per page
// After this time, all keys with a TTL have expired and any owner may purge them.
constexpr uint64_t kCollectionDelayMs = 2 * VnodeHarness::kTtlMs + 200'000;

}  // namespace

std::string VnodeHistory::heal() {
  // Once all messages are delivered, only the owner itself can retry work that a failed read
  // aborted.
  if (chooser_.below(4) == 0) harness_.quiesce(1);
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    harness_.disk(node).async_reads = false;
    harness_.disk(node).reads_to_fail = 0;
    harness_.apply_configuration(node);
    harness_.run_until_idle(node);
  }
  harness_.align_clocks();
  if (const NodeNumber at = any_node(); chooser_.below(8) == 0 && is_healthy(at))
    return remove_other_owners(at);
  for (int pass = 0; pass < (saved_packets_.empty() ? 1 : 2); ++pass) {
    deliver_all_saved();
    std::string error = converge();
    if (!error.empty()) return error;
  }
  if (chooser_.below(4) == 0) {
    mutate_after_convergence();
    std::string error = converge();
    if (!error.empty()) return error;
  }
  // The converged state must be stable.
  harness_.quiesce(1);
  harness_.sweep_all();
  return check_final_state();
}

// The last owner must collect its garbage, although it may lack writes of the removed ones (D9).
std::string VnodeHistory::remove_other_owners(NodeNumber at) {
  for (NodeNumber node = 1; node <= kOwners; ++node) {
    if (node != at) harness_.remove_member(node);
  }
  harness_.apply_configuration(at);
  if (chooser_.below(2) == 0) harness_.restart(at);
  harness_.advance_time(kCollectionDelayMs);
  std::string error;
  for (int round = 0; round < kRounds; ++round) {
    harness_.poll(at);
    harness_.tick(at);
    harness_.run_until_idle(at);
    harness_.sweep(at);
    harness_.run_until_idle(at);
    error = find_garbage(at);
    if (error.empty()) return error;
  }
  return error + ", after the removal of the other owners";
}

std::string VnodeHistory::converge() {
  harness_.advance_time(kCollectionDelayMs);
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
    harness_.run_until_idle(at);
  }
  while (!harness_.packets.empty()) {
    const size_t index = chooser_.below(harness_.packets.size());
    const NodeNumber to = harness_.packets[index].to;
    harness_.disk(to).reads_to_fail = uint32_t(chooser_.below(2));
    harness_.deliver(index);
    harness_.run_until_idle(to);
    harness_.disk(to).reads_to_fail = 0;
  }
}

// Delivers the saved messages, including those sent before convergence. The responses are dropped;
// later rounds retransmit their contents.
void VnodeHistory::deliver_all_saved() {
  for (const VnodeHarness::Packet& packet : saved_packets_) harness_.packets.push_back(packet);
  for (size_t left = harness_.packets.size(); left > 0; --left) {
    const NodeNumber to = harness_.packets[0].to;
    harness_.deliver(0);
    if (chooser_.below(3) == 0) harness_.run_until_idle(to);
  }
  harness_.drop_packets();
  for (NodeNumber node = 1; node <= kOwners; ++node) harness_.run_until_idle(node);
}

std::string VnodeHistory::check_final_state() {
  std::string error = harness_.divergence();
  for (NodeNumber node = 1; node <= kOwners && !error.empty(); ++node) {
    const size_t left = harness_.vnode(node).unstripped_entries();
    if (left != 0) {
      error += "; node " + std::to_string(node) + " has " + std::to_string(left) +
               " entries with an unstripped context";
    }
    if (!harness_.vnode(node).can_serve_reads())
      error += "; node " + std::to_string(node) + " is not synced";
  }
  for (NodeNumber node = 1; node <= kOwners && error.empty(); ++node) error = find_garbage(node);
  if (!error.empty()) return error;
  const bool no_disk_loss = !profile_.loses_disks();
  const auto acknowledged = [&](OpId op) { return harness_.ack_timestamp(op); };
  for (const char* key : {"q", "r"}) {
    const std::optional<std::string> value = harness_.value(1, key);
    error = checker_.check_register({kDefaultLww, key}, value ? &*value : nullptr, no_disk_loss,
                                    acknowledged);
    if (!error.empty()) return error;
  }
  std::vector<HistoryChecker::Key> sets{{kDefaultSet, "s"}, {kDefaultSet, "w"}};
  for (const BucketId bucket : buckets_) sets.emplace_back(bucket, "b");
  for (const HistoryChecker::Key& set : sets) {
    const std::vector<std::string> members = harness_.members(1, set.second, set.first);
    error = checker_.check_set(set, {members.begin(), members.end()}, no_disk_loss, acknowledged);
    if (!error.empty()) return error;
  }
  if (!no_disk_loss) return {};
  error =
      checker_.check_counter({kDefaultCounter, "c"}, harness_.counter_value(1, "c"), acknowledged);
  if (!error.empty()) return error;
  return checker_.check_bit_counter({kDefaultCounter, "d"}, harness_.counter_value(1, "d"),
                                    acknowledged);
}

// Describes state that should have been garbage-collected, or returns an empty string.
std::string VnodeHistory::find_garbage(NodeNumber node) {
  const std::string prefix = "node " + std::to_string(node) + ": ";
  if (!harness_.vnode(node).is_activated())
    return prefix + "the table of current replica IDs (fence) is not established";
  if (!harness_.vnode(node).can_serve_reads()) return prefix + "the vnode is not synchronized";
  if (harness_.vnode(node).unstripped_entries() != 0)
    return prefix + "some causal contexts were not compacted";
  if (harness_.logged_dot_count(node) != 0) return prefix + "the dot log is not empty";
  for (const BucketId bucket :
       {VnodeHarness::kTtlRegister, VnodeHarness::kTtlSet, VnodeHarness::kTtlCounter}) {
    if (harness_.bucket_entry_count(node, bucket) != 0)
      return prefix + "expired entries remain in bucket " + std::to_string(bucket);
  }
  for (const BucketId bucket : dropped_buckets_) {
    if (harness_.bucket_entry_count(node, bucket) != 0)
      return prefix + "entries of a dropped bucket remain";
  }
  size_t values = 0;
  for (const char* key : {"q", "r"}) values += harness_.value(node, key).has_value();
  if (harness_.bucket_entry_count(node, kDefaultLww) != values) return prefix + "tombstones remain";
  size_t elements = 0;
  for (const char* key : {"s", "w"}) elements += harness_.members(node, key).size();
  if (harness_.bucket_entry_count(node, kDefaultSet) != elements)
    return prefix + "entries of removed set elements remain";
  return {};
}

}  // namespace vordb::sim
