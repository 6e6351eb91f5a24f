#include "sim/checkers/presence_model.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::sim {

namespace {
constexpr size_t kCompactAbove = 12;
}

PresenceModel::PresenceModel() { candidates_[0].push_back({0, 0, 0, 0, true}); }

PresenceModel::Candidate* PresenceModel::find(uint64_t call, bool& present) {
  for (const int value : {0, 1}) {
    for (Candidate& candidate : candidates_[value]) {
      if (candidate.call == call && !candidate.has_ended) {
        present = value == 1;
        return &candidate;
      }
    }
  }
  return nullptr;
}

void PresenceModel::on_begin(uint64_t call, bool present, Step begin) {
  candidates_[present].push_back({call, begin, kNever, kNever, false});
}

void PresenceModel::on_acknowledged(uint64_t call, Span span, Span scope) {
  bool present = false;
  Candidate* candidate = find(call, present);
  VORDB_ASSERT(candidate != nullptr, "acknowledged write never began");
  candidate->end = span.end;
  candidate->scope_end = std::min(span.end, scope.end);
  candidate->has_ended = true;
  writes_[present].push_back({std::min(span.begin, scope.begin), span.end});
  compact();
}

void PresenceModel::on_rejected(uint64_t call) {
  for (auto& list : candidates_) {
    std::erase_if(list, [call](const Candidate& c) { return c.call == call && !c.has_ended; });
  }
}

void PresenceModel::on_no_longer_queued(uint64_t call, Step end) {
  bool present = false;
  Candidate* candidate = find(call, present);
  if (candidate != nullptr && !present) candidate->scope_end = std::min(candidate->scope_end, end);
}

void PresenceModel::on_indeterminate(uint64_t call, Step end) {
  bool present = false;
  Candidate* candidate = find(call, present);
  VORDB_ASSERT(candidate != nullptr, "indeterminate write never began");
  candidate->end = end;
  candidate->scope_end = std::min(candidate->scope_end, end);
  candidate->has_ended = true;
  compact();
}

void PresenceModel::on_cleared(Span span, bool is_certain) {
  candidates_[0].push_back({0, span.begin, span.end, span.end, true});
  if (is_certain) writes_[0].push_back({span.begin, span.end});
  compact();
}

Step PresenceModel::latest_begin(const std::vector<Evidence>& list, Step step) {
  Step latest = 0;
  for (const Evidence& evidence : list) {
    if (evidence.end < step) latest = std::max(latest, evidence.begin);
  }
  return latest;
}

bool PresenceModel::may_observe(bool present, Span span) const {
  const Step after_writes = latest_begin(writes_[!present], span.begin);
  const Step after_observations = latest_begin(observations_[!present], span.begin);
  for (const Candidate& candidate : candidates_[present]) {
    if (candidate.begin <= span.end && candidate.end >= after_observations &&
        candidate.scope_end >= after_writes)
      return true;
  }
  return false;
}

bool PresenceModel::observe(bool present, Span span) {
  const bool explained = may_observe(present, span);
  observations_[present].push_back({span.begin, span.end});
  compact();
  return explained;
}

void PresenceModel::prune_before(Step horizon) { horizon_ = std::max(horizon_, horizon); }

bool PresenceModel::is_known_state(bool present) const {
  const Step here = std::max(latest_begin(writes_[present], kNever),
                             latest_begin(observations_[present], kNever));
  const Step written = latest_begin(writes_[present], kNever);
  for (const Candidate& other : candidates_[!present]) {
    if (other.end >= here && other.scope_end >= written && here > 0) return false;
  }
  return here > 0 || !present;
}

void PresenceModel::merge_before(std::vector<Evidence>& list, Step horizon) {
  Evidence oldest{0, 0};
  std::erase_if(list, [&](const Evidence& evidence) {
    if (evidence.end >= horizon) return false;
    oldest.begin = std::max(oldest.begin, evidence.begin);
    oldest.end = std::max(oldest.end, evidence.end);
    return true;
  });
  if (oldest.end > 0) list.push_back(oldest);
}

void PresenceModel::compact() {
  if (size() <= kCompactAbove) return;
  for (const int value : {0, 1}) {
    merge_before(writes_[value], horizon_);
    merge_before(observations_[value], horizon_);
  }
  for (const int value : {0, 1}) {
    // Future observations begin at or after the horizon, so they follow this evidence.
    const Step after_writes = latest_begin(writes_[!value], horizon_);
    const Step after_observations = latest_begin(observations_[!value], horizon_);
    std::erase_if(candidates_[value], [&](const Candidate& c) {
      return c.has_ended && (c.end < after_observations || c.scope_end < after_writes);
    });
    // Among the settled candidates that began before the horizon, only the latest ends matter.
    Step end = 0, reach = 0;
    const auto old = [&](const Candidate& c) { return c.has_ended && c.begin < horizon_; };
    for (const Candidate& c : candidates_[value]) {
      if (!old(c) || c.end < end) continue;
      reach = c.end > end ? c.scope_end : std::max(reach, c.scope_end);
      end = c.end;
    }
    bool kept = false;
    std::erase_if(candidates_[value], [&](const Candidate& c) {
      if (!old(c) || c.end > end || c.scope_end > reach) return false;
      if (c.end == end && c.scope_end == reach && !kept) {
        kept = true;
        return false;
      }
      return true;
    });
  }
}

bool PresenceModel::has_write_in_flight() const {
  const auto open = [](const Candidate& candidate) { return !candidate.has_ended; };
  return std::any_of(candidates_[0].begin(), candidates_[0].end(), open) ||
         std::any_of(candidates_[1].begin(), candidates_[1].end(), open);
}

size_t PresenceModel::size() const {
  size_t size = 0;
  for (const int value : {0, 1})
    size += candidates_[value].size() + writes_[value].size() + observations_[value].size();
  return size;
}

}  // namespace vordb::sim
