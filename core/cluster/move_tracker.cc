#include "core/cluster/move_tracker.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/cluster/moves.h"

namespace vordb::cluster {

namespace {

// Long enough for a member to restart.
constexpr uint64_t kHeldUpUs = 30'000'000;
constexpr uint64_t kHeldUpAgainUs = 60'000'000;

void sort_by_placement(std::vector<ShardReport::Counted>& counted) {
  std::sort(counted.begin(), counted.end(),
            [](const auto& a, const auto& b) { return a.placement < b.placement; });
}

}  // namespace

void MoveTracker::become(NodeNumber self) {
  self_ = self;
  reports_.assign(reports_.size(), {});
  evidence_.clear();
  countable_.clear();
}

void MoveTracker::report(ShardReport report) {
  VORDB_ASSERT(report.shard < reports_.size(), "shard index out of range");
  reports_[report.shard] = std::move(report);
}

bool MoveTracker::has_damage() const {
  return std::any_of(reports_.begin(), reports_.end(),
                     [](const ShardReport& report) { return report.damaged; });
}

void MoveTracker::receive(NodeNumber from, const pb::MoveReport& report, uint32_t ring_size) {
  VORDB_ASSERT(from != self_, "received a move report from this node itself");
  Evidence evidence;
  evidence.epoch = report.epoch();
  for (const pb::MoveReport::Counted& c : report.counted()) {
    if (c.replication_n() > kReplicationMax || c.partition() >= ring_size) continue;
    evidence.counted.push_back({{uint8_t(c.replication_n()), uint16_t(c.partition())}, c.move()});
  }
  sort_by_placement(evidence.counted);
  for (const uint32_t p : report.drained()) {
    if (p < ring_size) evidence.drained.push_back(uint16_t(p));
  }
  evidence_[from] = std::move(evidence);
}

MoveTracker::Evidence MoveTracker::own_evidence() const {
  Evidence evidence;
  evidence.epoch = UINT64_MAX;
  for (const ShardReport& report : reports_) {
    evidence.epoch = std::min(evidence.epoch, report.epoch);
    evidence.counted.insert(evidence.counted.end(), report.counted.begin(), report.counted.end());
    evidence.drained.insert(evidence.drained.end(), report.drained.begin(), report.drained.end());
  }
  sort_by_placement(evidence.counted);
  return evidence;
}

bool MoveTracker::is_report_due(const Now& now) const {
  return now.us >= reported_us_ + now.knobs.move_report_us;
}

std::optional<pb::MoveReport> MoveTracker::make_report(uint64_t now_us) {
  Evidence evidence = own_evidence();
  if (evidence.counted.empty() && evidence.drained.empty()) {
    progress_seen_us_ = now_us;
    evidence_.erase(self_);
    return std::nullopt;
  }
  reported_us_ = now_us;
  pb::MoveReport report;
  report.set_epoch(evidence.epoch);
  for (const ShardReport::Counted& c : evidence.counted) {
    pb::MoveReport::Counted* out = report.add_counted();
    out->set_partition(c.placement.partition);
    out->set_replication_n(c.placement.n);
    out->set_move(c.move);
  }
  report.mutable_drained()->Assign(evidence.drained.begin(), evidence.drained.end());
  const auto [before, is_first] = evidence_.try_emplace(self_);
  if (is_first || before->second != evidence) progress_seen_us_ = now_us;
  before->second = std::move(evidence);
  return report;
}

bool MoveTracker::counts(NodeNumber node, PlacementId placement, uint64_t move) const {
  const auto known = evidence_.find(node);
  if (known == evidence_.end()) return false;
  const auto& counted = known->second.counted;
  const auto at = std::lower_bound(
      counted.begin(), counted.end(), placement,
      [](const ShardReport::Counted& c, PlacementId id) { return c.placement < id; });
  return at != counted.end() && at->placement == placement && at->move == move;
}

// Once a cutover quorum is caught up (C20), the other pending owners get a grace period, because an
// additional replica is worth the wait.
bool MoveTracker::may_cut_over(const Configuration& current, uint16_t partition,
                               const std::vector<NodeNumber>& silent, const Now& now) {
  const uint64_t move = current.partitions[partition].move;
  bool all = true;
  const bool enough = enough_count(current, partition, [&](NodeNumber node, PlacementId id) {
    const bool does = counts(node, id, move);
    all = all && (does || contains(silent, node));
    return does;
  });
  if (!enough) return false;
  Countable& countable = countable_.try_emplace(partition, Countable{move, now.us}).first->second;
  if (countable.move != move) countable = {move, now.us};
  return all || now.us >= countable.since_us + now.knobs.move_laggards_us;
}

bool MoveTracker::is_proposal_due(const Now& now) const {
  return now.us >= proposed_us_ + now.knobs.move_propose_us;
}

ChainOperation MoveTracker::propose(const Configuration& current,
                                    const std::vector<NodeNumber>& silent, const Now& now) {
  proposed_us_ = now.us;
  ChainOperation operation;
  operation.kind = ChainOperation::Kind::kProgress;
  for (uint32_t p = 0; p < current.ring_size; ++p) {
    const uint64_t move = current.partitions[p].move;
    if (move != 0 && may_cut_over(current, uint16_t(p), silent, now))
      operation.ended.push_back({uint16_t(p), move});
  }
  for (const auto& [node, evidence] : evidence_) {
    for (const uint16_t p : evidence.drained) {
      const Partition& partition = current.partitions[p];
      if (partition.pv > evidence.epoch || !contains(partition.draining, node)) continue;
      operation.drained.push_back({node, p, evidence.epoch});
    }
  }
  return operation;
}

std::vector<NodeNumber> MoveTracker::held_up_by(const Configuration& current,
                                                const std::vector<NodeNumber>& silent,
                                                uint64_t now_us) {
  std::vector<NodeNumber> nodes = holding_up(current, silent);
  if (nodes.empty()) held_up_us_ = now_us + kHeldUpUs;
  if (now_us < held_up_us_) return {};
  held_up_us_ = now_us + kHeldUpAgainUs;
  return nodes;
}

void MoveTracker::check() const {
  VORDB_ASSERT(reported_us_ == 0 || progress_seen_us_ != 0,
               "a report was sent before any progress was recorded");
  const auto own = evidence_.find(self_);
  VORDB_ASSERT(
      own == evidence_.end() || !own->second.counted.empty() || !own->second.drained.empty(),
      "an empty report was recorded");
}

}  // namespace vordb::cluster
