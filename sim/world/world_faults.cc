// The part of World that tells the oracles what the injected faults explain: which writes are lost,
// which guarantees remain (fault_budget.h), and which errors and fallbacks have a cause.

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/cluster/config/ring.h"
#include "core/coordinator/load/admission.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "sim/checkers/expected_quorums.h"
#include "sim/machine/replica_reader.h"
#include "sim/world/world.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kStartingUs = 2'000'000;     // a starting node may report "not ready" this long
constexpr uint64_t kStartingHeartbeats = 30;    // extra heartbeats in a cluster, for silent peers
constexpr uint64_t kStallLagUs = 1'000'000;     // timeouts may be reported this long after a stall
constexpr uint64_t kSpaceLagUs = 1'000'000;     // a node may detect freed space this late
constexpr uint64_t kFullReportUs = 5'000'000;   // and reports a full disk for this much longer (H5)
constexpr uint64_t kClockMemoryHeartbeats = 8;  // peers remember a wrong clock this long
constexpr size_t kLargeValueBytes = 256;
// Besides three sweeps, a node may need this long to notice that a peer is away.
constexpr uint64_t kFreeingUs = 1'000'000;
constexpr uint64_t kFreeingHeartbeats = 6;

// Never 0, which stands for "never" in the times that it is compared with.
uint64_t earlier_by(uint64_t time_us, uint64_t duration_us) {
  return time_us > duration_us ? time_us - duration_us : 1;
}

const SimRecord* find_record(const SimRecordStore& records, Family family, std::string_view key) {
  const auto found = records.family(family).find(key);
  return found == records.family(family).end() ? nullptr : found->get();
}

bool has_live_value(const SimRecord* record) {
  crdt::Entry entry;
  return record && decode_entry(record->key, record->value, &entry).ok() && !entry.live.empty() &&
         !entry.live.back().payload.is_tombstone;
}

// Whether the record is intact, and belongs to a bucket that clients have opened.
bool can_damage(const Configuration& configuration, const SimRecord& record) {
  const std::optional<StoredKey> key = key_of_entry(configuration, record.key);
  return record.corruption == RecordCorruption::kNone && key &&
         configuration.bucket(std::string_view(key->bucket));
}

bool has_only_record_faults(const FaultPlan& plan) {
  for (size_t kind = 0; kind < kFaultKinds; ++kind) {
    if (plan.every_ms[kind] != 0 && !damages_record(FaultKind(kind))) return false;
  }
  return plan.targeted_crash_per_million + plan.max_random_knobs + plan.fault_points_per_million ==
         0;
}

// D24 applies if every request compares two replicas. H12 covers Redis strings, unless other faults
// make the owners lag.
bool detects_damage(const Configuration& configuration, const StoredKey& key,
                    const FaultPlan& plan) {
  const Bucket* bucket = configuration.bucket(std::string_view(key.bucket));
  if (!bucket) return false;
  const BucketConfig& config = bucket->config;
  const bool is_covered = !bucket->is_redis() ||
                          (key.key.contains(FencedOracle::kPrefix) && has_only_record_faults(plan));
  return config.replication_n == 3 && config.write_quorum >= 2 && config.read_quorum >= 2 &&
         is_covered && config.ttl_seconds == 0;
}

// Whether some partition has no owner in the node's site, which is being filled or is leaving.
bool has_unowned_partition(const SimNode& node) {
  const Configuration* configuration = node.shards()[0].configuration().get();
  if (!configuration) return false;
  const SiteId site = configuration->site_named(node.options().site);
  return std::ranges::any_of(configuration->partitions, [&](const Partition& partition) {
    return site < partition.sites.size() && partition.sites[site].owners.empty();
  });
}

}  // namespace

// ---- Lost disks

bool World::change_membership(FaultKind kind) {
  if (phase_ == Phase::kBootstrap) return false;
  if (damages_record(kind)) return damage_record(kind);
  return begin_change(kind, std::nullopt);
}

bool World::begin_change(FaultKind kind, std::optional<uint32_t> target) {
  if (!sim_operator_->begin(kind, target)) return false;
  job_queue_.record_disturbance();
  if (is_address_fault(kind)) return true;
  last_unsettled_us_ = now_us_;
  excuse_damaged_keys();
  return true;
}

void World::record_disk_loss(const std::vector<uint32_t>& machines) {
  fault_history_.lost_disks += uint32_t(machines.size());
  last_unsettled_us_ = now_us_;
  excuse_lost_writes(machines);
  excuse_damaged_keys();
  bucket_changes_.record_disk_loss();
}

void World::excuse_lost_writes(const std::vector<uint32_t>& machines) {
  for (const uint32_t lost : machines) {
    const Configuration* configuration = sim_operator_->configuration_of(lost);
    if (!configuration) continue;
    std::vector<const SimDiskImage*> in_site, everywhere;
    for (const uint32_t other : machines_in_service()) {
      if (std::ranges::contains(machines, other) || sim_operator_->has_doomed_disk(other)) continue;
      everywhere.push_back(&node(other).disk());
      if (site_of(other) == site_of(lost)) in_site.push_back(everywhere.back());
    }
    const auto record = [&](const std::vector<const SimDiskImage*>& survivors, KeyLoss loss) {
      for (const StoredKey& key : find_lost_keys(node(lost).disk(), *configuration, survivors)) {
        const Bucket* bucket = configuration->bucket(std::string_view(key.bucket));
        if (bucket &&
            expected_quorums(bucket->config, scenario_.nodes.min_serving).write >=
                owed().min_durable_quorum &&
            !redis_load_.changes_quorums_of(key.bucket)) {
          // The write was not acknowledged. But without a quorum read, a client may have seen it.
          const BucketConfig& config = bucket->config;
          if (config.write_quorum + config.read_quorum <= config.replication_n)
            record_key_loss(key, KeyLoss::kInSite);
          continue;
        }
        record_key_loss(key, loss);
        has_reportable_loss_ |=
            loss == KeyLoss::kEverywhere && !node(lost).is_up() && !faults_->is_corrupt(lost);
      }
    };
    if (in_site.size() != everywhere.size()) record(in_site, KeyLoss::kInSite);
    record(everywhere, KeyLoss::kEverywhere);
  }
}

void World::record_key_loss(const StoredKey& key, KeyLoss loss) {
  if (trace_.has_observers())
    trace_.comment(
        now_us_, {EventSource::Kind::kRun, 0, "loss"},
        absl::StrCat("a fault affects the key ", key.bucket, "/", absl::CEscape(key.key)));
  redis_load_.record_key_loss(key, loss, findings_);
  job_queue_.record_key_loss(key, loss);
  backup_drill_.record_key_loss(key.bucket);
  for (uint32_t bucket = 0; bucket < keyspace_->buckets().size(); ++bucket) {
    if (keyspace_->bucket(bucket).config.name != key.bucket) continue;
    for (uint32_t number = 0; number < keyspace_->bucket(bucket).keys; ++number) {
      if (WorkloadKeyspace::key_name(number) == key.key)
        oracles_->on_key_loss(step(), bucket, number, loss);
    }
  }
}

// A restored or corrupt disk may be discarded at any time, with the writes that only it holds.
void World::track_doomed_disk(uint32_t machine) {
  if (fault_history_.lost_disks == 0 || !sim_operator_->has_doomed_disk(machine)) return;
  const SimNode& doomed = node(machine);
  if (!fault_history_.has_stale_member && sim_operator_->is_restored(machine) && doomed.is_up() &&
      doomed.shards()[0].service() == ServiceLevel::kNormal) {
    trace_operator(machine_name(machine) + " serves from its backup");
    fault_history_.has_stale_member = true;
    oracles_->excuse_strict_buckets();
    oracles_->excuse_recreated_buckets();
    redis_load_.excuse_order(findings_);
    job_queue_.excuse();
    bucket_changes_.excuse();
  }
  const uint64_t groups = doomed.disk().records().group_count();
  if (std::exchange(machines_[machine].excused_groups, groups) != groups)
    excuse_lost_writes({machine});
}

void World::check_loss_report() {
  if (!has_reportable_loss_) return;
  findings_.record_check(Property::kLossReported, true);
  for (const SimNode* node : serving_nodes()) {
    if (node->shards()[0].configuration()->lost_members == 0)
      findings_.record_violation(Property::kLossReported,
                                 machine_name(node->number()) + " knows of no lost member");
  }
}

void World::track_lasting_faults() {
  track_wrong_clocks();
  check_site_times();
  if (!owed().keeps_configuration) {
    oracles_->excuse_recreated_buckets();
    bucket_changes_.excuse();
    redis_load_.excuse_configuration();
    job_queue_.excuse();
    backup_drill_.excuse();
  }
  // The writes of a lost site may be on a single disk of each other site.
  if (fault_history_.lost_disks != 0 && scenario_.workload.sites == 1 && phase_ == Phase::kLoad &&
      why_not_quiescent().empty())
    fault_history_.lost_disks = 0;
  const auto is_lagging = [&](uint32_t machine) {
    return std::ranges::any_of(node(machine).shards(), [](const Shard& shard) {
      return !shard.is_ready() || shard.stats(0).catching_up_vnodes != 0;
    });
  };
  if (was_disturbed_since(earlier_by(now_us_, recovery_time_us(scenario_))) &&
      std::ranges::any_of(machines_in_service(), is_lagging))
    last_lagging_us_ = now_us_;
  if (phase_ != Phase::kSettle || now_us_ < next_scrub_us_ ||
      std::ranges::none_of(damaged_keys_, [](const auto& key) { return key.second; }))
    return;
  next_scrub_us_ = now_us_ + 2 * recovery_time_us(scenario_);
  for (SimNode* node : serving_machines()) {
    if (node->is_up()) node->start_scrub();
  }
}

// D26: whatever has happened to its peers, a node frees the large values that have expired.
void World::check_expired_values() {
  const uint64_t patience_us =
      3'000 * (scenario_.node.ttl_sweep_interval_ms + scenario_.node.sync_interval_ms) +
      kFreeingUs + kFreeingHeartbeats * scenario_.node.heartbeat_us();
  if (now_us_ < expiry_checked_us_ + patience_us || has_random_knobs_) return;
  const uint64_t since_us = std::exchange(expiry_checked_us_, now_us_);
  const bool has_stalled = faults_->stalled_until_us() >= since_us ||
                           permanent_faults_.disks_drained_us() >= since_us ||
                           faults_->was_corrupt_since(since_us) || was_overloaded_since(since_us);
  const uint64_t now_ms = clock_bounds().low_ms;
  for (Machine& machine : machines_) {
    const SimNode& node = *machine.node;
    const auto earlier = std::exchange(machine.expired_values, {});
    if (!node.is_up() || !node.shards()[0].is_ready() || has_stalled) continue;
    const Configuration& configuration = *node.shards()[0].configuration();
    const std::pair process(node.start_id(), configuration.epoch);
    const bool is_due = std::exchange(machine.expired_values_since, process) == process;
    for (const auto& [id, clock] : stored_clocks(node.disk())) {
      if (configuration.partitions[id.partition].is_moving()) continue;
      for (const SimRecord* record : stored_entries(node.disk().records(), id)) {
        crdt::Entry entry;
        if (record->value.size() < kLargeValueBytes ||
            !decode_entry(record->key, record->value, &entry).ok() || entry.live.size() != 1)
          continue;
        const crdt::Payload& value = entry.live[0].payload;
        if (value.value.size() < kLargeValueBytes || value.expires_at_ms == 0 ||
            value.expires_at_ms >= now_ms)
          continue;
        // A reverted record has lost its row in the queue of the garbage collector.
        const std::optional<StoredKey> key = key_of_entry(configuration, record->key);
        if (key && damaged_keys_.contains(*key)) continue;
        machine.expired_values.emplace(record->key, value.hlc);
        if (!is_due || !earlier.contains({record->key, value.hlc})) continue;
        findings_.record_violation(
            Property::kExpiredValuesFreed,
            absl::StrCat(machine_name(node.number()), " still stores a value that expired ",
                         now_ms - value.expires_at_ms, " ms ago"));
      }
    }
    findings_.record_check(Property::kExpiredValuesFreed, is_due && !earlier.empty());
  }
}

// ---- Lost and reverted records

// The first attempt to revert a record on a disk saves its current records.
bool World::damage_record(FaultKind kind) {
  const ChoiceStream choices = chooser_.stream(StreamKind::kOperator, uint32_t(kind));
  const std::vector<uint32_t> candidates = machines_in_service();
  const uint32_t victim = candidates[choices.below(Decision::kMachine, candidates.size())];
  // A record of a dropped bucket would never be erased again.
  const Configuration* configuration = sim_operator_->configuration_of(victim);
  if (configuration && node(victim).is_up())
    configuration = node(victim).shards()[0].configuration().get();
  SimDiskImage& disk = machine(victim).disk();
  std::optional<SimRecordStore>& old = machines_[victim].old_records;
  const bool is_lost = kind == FaultKind::kLostRecord;
  if (!is_lost && !old) old = disk.copy();
  // A node that detects the damage needs an intact member to rebuild from.
  if (!configuration || (!is_single_node() && !sim_operator_->can_lose({victim}))) return false;
  const auto family_of = [&](PlacementId id) {
    return vnode::data_family(id, disk.records().family_count() - 1);
  };
  std::vector<std::pair<PlacementId, const SimRecord*>> records;
  for (const auto& [id, clock] : stored_clocks(disk)) {
    for (const SimRecord* record : stored_entries(is_lost ? disk.records() : *old, id)) {
      const SimRecord* current = find_record(disk.records(), family_of(id), record->key);
      if (can_damage(*configuration, *record) && (is_lost || !current || *current != *record))
        records.emplace_back(id, record);
    }
  }
  if (records.empty()) return false;
  // The damage of other records is only excused.
  const auto is_protected = [&](const auto& candidate) {
    const StoredKey key = *key_of_entry(*configuration, candidate.second->key);
    return detects_damage(*configuration, key, scenario_.faults);
  };
  if (std::ranges::any_of(records, is_protected) && choices.below(Decision::kBucket, 4) != 0)
    std::erase_if(records, std::not_fn(is_protected));
  const auto [placement, found] = records[choices.below(Decision::kKey, records.size())];
  const SimRecord record = *found;
  const StoredKey key = *key_of_entry(*configuration, record.key);
  const bool must_outvote = !has_trusted_scrub_ && !damaged_keys_.contains(key) &&
                            can_outvote_damage(victim, key, placement);
  // Usually waits until the replicas have caught up.
  if (!must_outvote && is_protected(std::pair(placement, found)) &&
      choices.chance(Decision::kInjectFault, 750'000))
    return false;
  damaged_keys_[key] = must_outvote;
  // Only a later value of a register proves that the reverted one is obsolete.
  const SimRecord* current = find_record(disk.records(), family_of(placement), record.key);
  const Bucket& bucket = *configuration->bucket(std::string_view(key.bucket));
  const bool is_superseded = bucket.config.type == BucketType::kLww && has_live_value(current);
  if (!is_lost && !is_superseded) unresolved_keys_.insert(key);
  fault_history_.has_damaged_record = true;
  disk_oracle_.excuse_summary(key.key);
  backup_drill_.record_key_loss(key.bucket);
  trace_fault(kind,
              absl::StrCat("a record of ", key.bucket, "/", absl::CEscape(key.key), " at ",
                           machine_name(victim)),
              0);
  record_key_loss(key, must_outvote ? KeyLoss::kDamaged : KeyLoss::kUnknown);
  bucket_changes_.excuse();
  // A record that was just repaired would look as if its earlier damage had lasted.
  forget_repaired_records();
  disk.tamper(family_of(placement), record.key,
              is_lost ? std::nullopt : std::optional(record.value));
  // The replicas of a Redis key have summaries that may differ.
  if (!bucket.is_redis()) watch_damage(victim, placement, family_of(placement), record.key);
  // The node's cache may hide the damage.
  if (choices.chance(Decision::kIsKill, 600'000))
    crash(victim, SimDiskImage::CrashKind::kKill, "crash");
  return true;
}

void World::watch_damage(uint32_t victim, PlacementId placement, Family family,
                         const std::string& key) {
  const auto live_dots = [&](const SimRecord* record) {
    crdt::Entry entry;
    std::vector<crdt::Dot> dots;
    // A counter that was reset may be dropped at any time.
    if (!record || !decode_entry(key, record->value, &entry).ok() ||
        entry.baseline.reset_hlc != Hlc{})
      return dots;
    for (const crdt::LiveDot& live : entry.live) {
      if (!live.payload.is_tombstone && live.payload.expires_at_ms == 0) dots.push_back(live.dot);
    }
    return dots;
  };
  const SimRecord* own = find_record(node(victim).disk().records(), family, key);
  const crdt::VnodeClock clock = stored_clocks(node(victim).disk())[placement];
  for (const uint32_t witness : machines_in_service()) {
    const SimRecord* copy = find_record(node(witness).disk().records(), family, key);
    if (!why_not_quiescent().empty() || site_of(witness) != site_of(victim) ||
        live_dots(copy).empty() || live_dots(copy) == live_dots(own) ||
        stored_clocks(node(witness).disk())[placement] != clock)
      continue;
    return damaged_records_.push_back({victim, witness, placement, family, key,
                                       own ? own->value : "", copy->value, now_us_,
                                       clock_bounds().high_ms});
  }
}

// The other two replicas must be intact and current. If both are new, they may be copies of the
// same replica, which have only one vote (D25).
bool World::can_outvote_damage(uint32_t machine, const StoredKey& key,
                               PlacementId placement) const {
  if (!detects_damage(*sim_operator_->configuration_of(machine), key, scenario_.faults) ||
      scenario_.workload.sites != 1 || fault_history_.has_stale_member ||
      !why_not_quiescent().empty())
    return false;
  const crdt::VnodeClock clock = stored_clocks(node(machine).disk())[placement];
  size_t others = 0, new_ones = 0;
  for (const uint32_t owner : machines_in_service()) {
    const auto clocks = stored_clocks(node(owner).disk());
    if (owner == machine || !clocks.contains(placement) || clocks.at(placement) != clock) continue;
    ++others;
    new_ones += !machines_[owner].initial_replicas.contains(placement);
  }
  return others == 2 && new_ones < 2;
}

// A damaged replica may become the source of a new one, or lose one of its two rivals.
void World::excuse_damaged_keys() {
  for (auto& [key, must_outvote] : damaged_keys_) {
    if (std::exchange(must_outvote, false)) record_key_loss(key, KeyLoss::kUnknown);
  }
}

// ---- Wrong clocks

// The correct clocks of a site outvote the wrong ones while they are an undisturbed majority (C33).
void World::track_wrong_clocks() {
  if (!faults_->has_wrong_clock() && wrong_time_until_us_ < now_us_) return;
  const uint64_t since_us =
      earlier_by(now_us_, kClockMemoryHeartbeats * scenario_.node.heartbeat_us());
  std::vector<int> majorities(scenario_.workload.sites);
  uint32_t affected_sites = 0, running_sites = 0, unfilled_sites = 0;
  for (const uint32_t machine : machines_in_service()) {
    const int64_t error_ms = faults_->has_wrong_clock() ? node(machine).time().error_ms() : 0;
    if (error_ms != 0) machines_[machine].wrong_clock_us = now_us_;
    fault_history_.max_clock_error_ms = std::max(fault_history_.max_clock_error_ms, error_ms);
    fault_history_.min_clock_error_ms = std::min(fault_history_.min_clock_error_ms, error_ms);
    const bool is_wrong = machines_[machine].wrong_clock_us >= since_us;
    majorities[site_of(machine)] += is_wrong ? -1 : 1;
    affected_sites |= uint32_t(is_wrong) << site_of(machine);
    if (!node(machine).is_up()) continue;
    if (has_unowned_partition(node(machine))) {
      unfilled_sites |= 1u << site_of(machine);
    } else if (machines_[machine].last_boot_us < since_us) {
      running_sites |= 1u << site_of(machine);
    }
  }
  const bool is_disturbed =
      faults_->had_fault_since(since_us) ||
      std::max({last_unhealthy_us_, last_unsettled_us_, false_suspicion_us_}) >= since_us;
  for (uint32_t site = 0; site < majorities.size(); ++site) {
    if (is_disturbed || majorities[site] <= 0)
      fault_history_.sites_with_wrong_time |= affected_sites & 1u << site;
  }
  // A site that lacks data, or whose nodes have all restarted, follows the other sites (S12).
  if (affected_sites != 0 && fault_history_.sites_with_wrong_time != 0)
    fault_history_.sites_with_wrong_time |= ~running_sites & ((1u << majorities.size()) - 1);
  // The timestamps of those sites stay ahead after their clocks have been corrected.
  if (fault_history_.sites_with_wrong_time != 0)
    fault_history_.sites_with_wrong_time |= unfilled_sites;
  if (affected_sites != 0)
    wrong_time_until_us_ = now_us_ + 1'000'000 + 8'000 * owed().max_clock_lead_ms;
}

// S12: a site with correct clocks does not adopt the time of another, even without a write.
void World::check_site_times() {
  if (fault_history_.sites_with_wrong_time == 0) return;
  for (const uint32_t machine : machines_in_service()) {
    const uint64_t limit_ms = clock_bounds().high_ms - owed().max_clock_lead_ms +
                              owed(1u << site_of(machine)).max_clock_lead_ms;
    for (const Shard& shard : node(machine).shards()) {
      if (shard.stats(limit_ms).hlc_lead_ms == 0) continue;
      findings_.record_violation(
          Property::kTimestampsBounded,
          machine_name(machine) + " has adopted a time that no clock of its site has had");
    }
  }
}

// The other oracles assume the widest bounds of all sites.
void World::check_timestamp(const Call& call, const ClientReply& reply) {
  if (fault_history_.sites_with_wrong_time == 0 || !call.is_mutation()) return;
  const uint64_t limit_ms = clock_bounds().high_ms - owed().max_clock_lead_ms +
                            owed(1u << site_of(call.node)).max_clock_lead_ms;
  if (reply.kind == ClientReply::Kind::kError || reply.timestamp_ms <= limit_ms) return;
  findings_.record_violation(
      Property::kTimestampsBounded,
      absl::StrCat(name_of(call), " got timestamp ", reply.timestamp_ms,
                   ", but the clocks of its site were always below ", limit_ms));
}

// ---- Causes

bool World::was_overloaded_since(uint64_t time_us) const {
  return open_loop_.was_overloaded_since(time_us) ||
         hostile_clients_.last_exhaustion_us() >= std::max<uint64_t>(time_us, 1) ||
         std::ranges::any_of(machines_, [&](const Machine& machine) {
           return machine.node->last_overloaded_us() >= time_us;
         });
}

bool World::was_paused_since(uint64_t time_us,
                             absl::FunctionRef<bool(const SimNode&)> matters) const {
  return std::ranges::any_of(machines_, [&](const Machine& machine) {
    return machine.node->paused_until_us() >= time_us && matters(*machine.node);
  });
}

bool World::was_disturbed_since(uint64_t time_us) const {
  return has_failed_since(time_us) ||
         was_paused_since(time_us, [](const SimNode&) { return true; });
}

uint64_t World::last_filled_us() const {
  uint64_t filled_us = 0;
  for (const Machine& machine : machines_)
    filled_us = std::max(filled_us, machine.node->disk().last_filled_us());
  return filled_us;
}

bool World::was_reported_full_since(uint64_t time_us) const {
  const uint64_t report_us = is_single_node() ? 0 : kFullReportUs;
  return faults_->was_low_on_space_since(earlier_by(time_us, kSpaceLagUs + report_us)) ||
         last_filled_us() > earlier_by(time_us, report_us) ||
         stale_full_report_us_ > earlier_by(time_us, recovery_time_us(scenario_));
}

bool World::should_delay_audit() const {
  // A subscriber learns of a loss on a silent connection only after that has timed out.
  if (scenario_.redis.clients != 0 && has_silent_connection()) return true;
  // The backup drill's last load must succeed, which a peer's report of a full disk prevents.
  return scenario_.backup_keys != 0 && now_us_ - phase_since_us_ < max_settle_us_ &&
         was_reported_full_since(earlier_by(now_us_, scenario_.node.heartbeat_us()));
}

bool World::has_failed_since(uint64_t time_us) const {
  if (last_filled_us() >= time_us) return true;
  return std::max({last_unhealthy_us_, last_lagging_us_, false_suspicion_us_, wrong_time_until_us_,
                   permanent_faults_.disks_drained_us()}) >= time_us ||
         faults_->had_device_fault_since(time_us) || faults_->was_low_on_space_since(time_us) ||
         faults_->was_corrupt_since(time_us);
}

ErrorCauses World::error_causes(uint32_t node, uint64_t since_us) const {
  // The faults before a successful health check explain no later errors.
  const uint64_t affected_us = std::max(earlier_by(since_us, recovery_time_us(scenario_)),
                                        safe_reported_us_ <= since_us ? safe_us_ : 0);
  ErrorCauses causes;
  const uint64_t starting_us =
      is_single_node() ? kStartingUs
                       : kStartingUs + kStartingHeartbeats * scenario_.node.heartbeat_us();
  causes.node_starting =
      machines_[node].last_boot_us + starting_us >= since_us || machines_[node].has_handed_over;
  const uint64_t report_us = is_single_node() ? 0 : kFullReportUs;
  causes.disk_full =
      was_reported_full_since(since_us) || last_filled_us() >= earlier_by(affected_us, report_us);
  // A missing record can make a node treat its whole partition as corrupt.
  causes.corruption = faults_->was_corrupt_since(since_us) ||
                      std::ranges::any_of(machines_, [](const Machine& machine) {
                        return machine.node->disk().is_tampered() && machine.node->is_up() &&
                               machine.node->has_corrupt_vnode();
                      });
  causes.clock_step = clock_steps() > 0;
  const uint64_t timeout_ms =
      std::min(scenario_.node.read_quorum_timeout_ms, scenario_.node.write_quorum_timeout_ms);
  causes.stall =
      faults_->had_long_stall_since(earlier_by(since_us, kStallLagUs), 1000 * timeout_ms);
  causes.overload = was_overloaded_since(since_us);
  causes.purge_limit = purge_limit_;
  if (is_single_node()) return causes;
  // A node with a stalled disk or a wrong clock passes its requests to other replicas.
  const bool permanent = permanent_faults_.disks_drained_us() > affected_us;
  causes.forwarding = preferred_remote_us_ >= since_us || causes.stall || permanent ||
                      causes.disk_full || wrong_time_until_us_ >= affected_us;
  // The second retry follows after 750 ms and two ticks, which is too late for a short timeout.
  const size_t tolerated_losses = timeout_ms < 1000 ? 1 : 2;
  causes.node_unreachable =
      was_disturbed_since(affected_us) || ignored_responses_us_[2 - tolerated_losses] >= since_us;
  causes.transfer_backoff =
      (has_forced_reservation_ || has_random_knobs_ ||
       scenario_.node.max_bytes_in_flight < NodeOptions().max_bytes_in_flight) &&
      was_disturbed_since(earlier_by(affected_us, coordinator::TransferBackoff::kMaxDelayUs));
  causes.site_size = uint32_t(sim_operator_->in_site(node, MachineRole::kServing).size());
  causes.forced_recovery = fault_history_.has_forced_recovery;
  causes.site_lag = links_->was_wan_congested_after(affected_us);
  causes.membership_changing = last_unsettled_us_ >= affected_us;
  causes.non_member =
      sim_operator_->role(node) != MachineRole::kServing || causes.membership_changing;
  return causes;
}

// A pause explains a fallback only if it has affected the key's home, or a peer that the home waits
// for. A node that was paused must not conclude that the others have failed.
void World::on_fallback(uint32_t node, uint64_t key_hash) {
  trace_.comment(now_us_, EventSource::node(node), "executes a Redis command as a fallback");
  const uint64_t since_us = earlier_by(now_us_, 2 * recovery_time_us(scenario_));
  findings_.record_check(Property::kFallbacksHaveCause, true);
  const Shard& executor = machine(node).shards()[0];
  const Configuration& configuration = *executor.configuration();
  const std::optional<PlacementId> placement = redis_load_.placement_of(key_hash);
  const NodeNumber home =
      placement && last_unsettled_us_ < since_us
          ? configuration.home(*placement, configuration.site_of(executor.node())).node
          : executor.node();
  const auto matters = [&](const SimNode& paused) {
    return paused.number() != node &&
           (home == executor.node() || !paused.is_up() || paused.shards()[0].node() == home);
  };
  // A home that finds its copy of the key damaged refers the command to another owner (H12).
  const bool is_damaged = std::ranges::any_of(damaged_keys_, [&](const auto& row) {
    const Bucket* bucket = configuration.bucket(std::string_view(row.first.bucket));
    return bucket && cluster::ring_hash(bucket->id, row.first.key) == key_hash;
  });
  if (!is_damaged && !has_failed_since(since_us) && !was_paused_since(since_us, matters) &&
      !was_overloaded_since(since_us) && ignored_responses_us_[0] < since_us &&
      (fault_history_.lost_disks == 0 || last_unsettled_us_ < since_us)) {
    findings_.record_violation(
        Property::kFallbacksHaveCause,
        machine_name(node) + " executed a command as a fallback, although its home was healthy");
  }
  job_queue_.record_fallback(key_hash);
  redis_load_.record_fallback(*this, node, key_hash, now_us_, last_unhealthy_us_, findings_);
}

}  // namespace vordb::sim
