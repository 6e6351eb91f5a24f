#include "sim/checkers/register_model.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::sim {

namespace {
constexpr size_t kCompactClustersAbove = 16;
}

void RegisterModel::on_put_begin(uint64_t call, Step begin, ExpiryBounds expiry) {
  clusters_.push_back({call, true, false, true, kNever, begin, kNever, expiry});
}

void RegisterModel::on_delete_begin(uint64_t call, Step begin) {
  clusters_.push_back({call, false, false, true, kNever, begin, kNever, {}});
  absences_.push_back({call, begin, kNever});
}

void RegisterModel::on_acknowledged(uint64_t call, Span span, ExpiryBounds expiry) {
  for (Cluster& cluster : clusters_) {
    if (cluster.call != call) continue;
    cluster.first_end = std::min(cluster.first_end, span.end);
    cluster.latest_effect = span.end;
    cluster.is_in_flight = false;
    cluster.expiry = expiry;
  }
  for (Absence& absence : absences_) {
    if (absence.call == call) absence.end = span.end;
  }
  compact();
}

bool RegisterModel::on_rejected(uint64_t call) {
  const bool seen = std::any_of(clusters_.begin(), clusters_.end(), [call](const Cluster& c) {
    return c.call == call && c.first_end != kNever;
  });
  std::erase_if(clusters_, [call](const Cluster& c) { return c.call == call; });
  std::erase_if(absences_, [call](const Absence& a) { return a.call == call; });
  return !seen;
}

void RegisterModel::on_no_longer_queued(uint64_t call, ExpiryBounds expiry) {
  for (Cluster& cluster : clusters_) {
    if (cluster.call == call) cluster.expiry = expiry;
  }
}

void RegisterModel::on_indeterminate(uint64_t call, Step end, ExpiryBounds expiry) {
  for (Cluster& cluster : clusters_) {
    if (cluster.call != call) continue;
    cluster.is_indeterminate = true;
    cluster.is_in_flight = false;
    cluster.latest_effect = end;
    cluster.expiry = expiry;
    // If a read has returned the value, the write took effect no later than `end`.
    if (cluster.first_end != kNever) cluster.first_end = std::min(cluster.first_end, end);
  }
  for (Absence& absence : absences_) {
    if (absence.call == call) absence.end = end;
  }
  compact();
}

void RegisterModel::on_dropped(Span span, bool is_certain) {
  absences_.push_back({0, span.begin, span.end});
  if (is_certain) clusters_.push_back({0, false, false, false, span.end, span.begin, span.end, {}});
  compact();
}

const RegisterModel::Cluster* RegisterModel::find_conflict(const Cluster& cluster,
                                                           bool with_values_only) const {
  for (const Cluster& other : clusters_) {
    if (with_values_only && !other.has_value) continue;
    if (&other == &cluster || (cluster.call != 0 && other.call == cluster.call)) continue;
    if (cluster.first_end < other.last_begin && other.first_end < cluster.last_begin) return &other;
  }
  return nullptr;
}

const RegisterModel::Cluster* RegisterModel::find(uint64_t put) const {
  for (const Cluster& cluster : clusters_) {
    if (cluster.call == put && cluster.has_value) return &cluster;
  }
  return nullptr;
}

RegisterModel::Verdict RegisterModel::check_read(uint64_t put, Span span, ClockBounds now) {
  Cluster* cluster = const_cast<Cluster*>(find(put));
  if (cluster == nullptr || cluster->last_begin > span.end) return Verdict::kNeverWritten;
  cluster->first_end = std::min({cluster->first_end, span.end, cluster->latest_effect});
  cluster->last_begin = std::max(cluster->last_begin, span.begin);
  if (const Cluster* other = find_conflict(*cluster, false))
    return cluster->is_indeterminate || other->is_indeterminate ? Verdict::kStaleIndeterminate
                                                                : Verdict::kStale;
  const bool expired = cluster->expiry.high_ms != kNever && cluster->expiry.high_ms < now.low_ms;
  return expired ? Verdict::kExpired : Verdict::kOk;
}

bool RegisterModel::has_absence_cause(Span span) const {
  Step after = 0;  // lower bound on when the latest value before `span` took effect
  for (const Cluster& cluster : clusters_) {
    if (cluster.has_value && cluster.first_end < span.begin)
      after = std::max(after, cluster.last_begin);
  }
  return std::any_of(absences_.begin(), absences_.end(), [&](const Absence& absence) {
    return absence.begin <= span.end && absence.end >= after;
  });
}

bool RegisterModel::may_be_absent(Span span, ClockBounds now) const {
  if (has_absence_cause(span)) return true;
  for (const Cluster& cluster : clusters_) {
    if (!cluster.has_value || cluster.expiry.low_ms == kNever ||
        cluster.expiry.low_ms > now.high_ms)
      continue;
    Cluster seen = cluster;
    seen.first_end = std::min({seen.first_end, span.end, seen.latest_effect});
    seen.last_begin = std::max(seen.last_begin, span.begin);
    // Intervening absences are not a conflict: the value had expired by then.
    if (!find_conflict(seen, true)) return true;
  }
  return false;
}

bool RegisterModel::may_be_present(Span span, ClockBounds now) const {
  for (const Cluster& cluster : clusters_) {
    if (!cluster.has_value) continue;
    if (cluster.expiry.high_ms != kNever && cluster.expiry.high_ms < now.low_ms) continue;
    Cluster seen = cluster;
    seen.first_end = std::min({seen.first_end, span.end, seen.latest_effect});
    seen.last_begin = std::max(seen.last_begin, span.begin);
    if (!find_conflict(seen, false)) return true;
  }
  return false;
}

RegisterModel::Verdict RegisterModel::check_absent(Span span, ClockBounds now) {
  if (!may_be_absent(span, now)) return Verdict::kMissing;
  clusters_.push_back({0, false, false, false, span.end, span.begin, span.end, {}});
  // The cause of this absence also applies to later reads, until the next value.
  absences_.push_back({0, span.begin, span.end});
  const bool stale = find_conflict(clusters_.back(), false) != nullptr;
  compact();
  return stale ? Verdict::kStale : Verdict::kOk;
}

bool RegisterModel::is_known_state(bool has_value) const {
  Step newest = 0;
  bool newest_is_value = false;
  for (const Cluster& cluster : clusters_) {
    if (cluster.first_end != kNever && cluster.last_begin >= newest) {
      newest = cluster.last_begin;
      newest_is_value = cluster.has_value;
    }
  }
  if (newest == 0 || newest_is_value != has_value) return false;
  return std::none_of(clusters_.begin(), clusters_.end(), [&](const Cluster& cluster) {
    return cluster.has_value != has_value && cluster.latest_effect >= newest;
  });
}

bool RegisterModel::has_unknown_outcome() const {
  return std::any_of(clusters_.begin(), clusters_.end(),
                     [](const Cluster& cluster) { return cluster.is_indeterminate; });
}

bool RegisterModel::is_certainly_expired(ClockBounds now) const {
  bool any = false;
  for (const Cluster& cluster : clusters_) {
    if (!cluster.has_value) continue;
    if (cluster.expiry.high_ms == kNever || cluster.expiry.high_ms >= now.low_ms) return false;
    any = true;
  }
  return any;
}

void RegisterModel::prune_before(Step horizon) { horizon_ = std::max(horizon_, horizon); }

void RegisterModel::compact() {
  if (size() <= compaction_threshold_) return;
  // Future spans begin at or after the horizon. A cluster is obsolete if another one certainly
  // follows it and both ended before the horizon: any further read of it is a violation.
  const auto is_obsolete = [&](const Cluster& cluster) {
    const Step start = std::min(cluster.first_end, cluster.latest_effect);
    if (cluster.is_in_flight || start >= horizon_) return false;
    return std::any_of(clusters_.begin(), clusters_.end(), [&](const Cluster& other) {
      return &other != &cluster && other.last_begin > start && other.first_end < horizon_;
    });
  };
  Step after = 0;
  for (const Cluster& cluster : clusters_) {
    if (cluster.has_value && cluster.first_end < horizon_)
      after = std::max(after, cluster.last_begin);
  }
  std::erase_if(absences_, [&](const Absence& absence) { return absence.end < after; });
  std::vector<Cluster> kept;
  for (const Cluster& cluster : clusters_) {
    if (!is_obsolete(cluster)) kept.push_back(cluster);
  }
  clusters_ = std::move(kept);
  // Among the absences that ended before the horizon, only the latest is needed.
  Step last = 0;
  for (const Absence& absence : absences_) {
    if (absence.end < horizon_) last = std::max(last, absence.end);
  }
  bool kept_one = false;
  std::erase_if(absences_, [&](const Absence& absence) {
    if (absence.end >= horizon_) return false;
    const bool keep = absence.end == last && !kept_one;
    kept_one |= keep;
    return !keep;
  });
  compaction_threshold_ = std::max(kCompactClustersAbove, 2 * size());
}

}  // namespace vordb::sim
