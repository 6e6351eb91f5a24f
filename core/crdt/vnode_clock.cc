#include "core/crdt/vnode_clock.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::crdt {

namespace {

template <typename Replicas>
auto lower(Replicas& replicas, const ReplicaId& id) {
  return std::lower_bound(
      replicas.begin(), replicas.end(), id,
      [](const VnodeClock::Replica& r, const ReplicaId& i) { return r.id < i; });
}

// Equal sets of dots must have equal representations, because owners compare clocks by hash.
bool is_normalized(const VnodeClock::Replica& replica) {
  Number end = replica.base;
  for (const VnodeClock::Range& range : replica.ranges) {
    if (range.first <= end + 1 || range.last < range.first) return false;
    end = range.last;
  }
  return true;
}

}  // namespace

const VnodeClock::Replica* VnodeClock::find(const ReplicaId& id) const {
  const auto at = lower(replicas_, id);
  return at != replicas_.end() && at->id == id ? &*at : nullptr;
}

VnodeClock::Replica& VnodeClock::find_or_insert(const ReplicaId& id) {
  auto at = lower(replicas_, id);
  if (at == replicas_.end() || at->id != id) at = replicas_.insert(at, Replica{id, 0, {}});
  return *at;
}

bool VnodeClock::contains(const Replica* replica, const Range& range) {
  if (!replica) return false;
  if (range.last <= replica->base) return true;
  const auto at = std::partition_point(replica->ranges.begin(), replica->ranges.end(),
                                       [&](const Range& held) { return held.last < range.last; });
  return at != replica->ranges.end() && at->first <= range.first;
}

// Moves ranges that have become contiguous from `ranges` into the base.
void VnodeClock::merge_ranges_into_base(Replica& replica) {
  auto end = replica.ranges.begin();
  for (; end != replica.ranges.end() && end->first <= replica.base + 1; ++end)
    replica.base = std::max(replica.base, end->last);
  replica.ranges.erase(replica.ranges.begin(), end);
  VORDB_SLOW_ASSERT(is_normalized(replica), "the base must include all contiguous dots (D6)");
}

bool VnodeClock::contains(const Dot& dot) const {
  return contains(find(dot.replica), {dot.counter, dot.counter});
}

bool VnodeClock::is_contiguous() const {
  return std::all_of(replicas_.begin(), replicas_.end(),
                     [](const Replica& r) { return r.ranges.empty(); });
}

Number VnodeClock::base_of(const ReplicaId& id) const {
  const Replica* r = find(id);
  return r ? r->base : 0;
}

Number VnodeClock::highest_of(const ReplicaId& id) const {
  const Replica* r = find(id);
  if (!r) return 0;
  return r->ranges.empty() ? r->base : r->ranges.back().last;
}

VersionVector VnodeClock::base() const {
  VersionVector result;
  result.reserve(replicas_.size());
  for (const Replica& r : replicas_) result.raise(r.id, r.base);
  return result;
}

bool VnodeClock::covers(const VnodeClock& other) const {
  // Every restart adds a row, so both lists are traversed once instead of searching for each row.
  auto local = replicas_.begin();
  for (const Replica& remote : other.replicas_) {
    while (local != replicas_.end() && local->id < remote.id) ++local;
    if (!covers(local != replicas_.end() && local->id == remote.id ? &*local : nullptr, remote))
      return false;
  }
  return true;
}

bool VnodeClock::covers(const Replica& remote) const { return covers(find(remote.id), remote); }

bool VnodeClock::covers(const Replica* local, const Replica& remote) {
  if (remote.base > (local ? local->base : 0)) return false;
  return std::all_of(remote.ranges.begin(), remote.ranges.end(),
                     [&](const Range& range) { return contains(local, range); });
}

bool VnodeClock::add(const Dot& dot) { return add(dot.replica, {dot.counter, dot.counter}); }

bool VnodeClock::add(const ReplicaId& id, const Range& range) {
  VORDB_ASSERT(range.first > 0 && range.first <= range.last, "dot range is empty or starts at 0");
  Replica& r = find_or_insert(id);
  if (range.last <= r.base) return false;
  if (range.first <= r.base + 1) {
    r.base = range.last;
    merge_ranges_into_base(r);
    return true;
  }
  const auto begin = std::partition_point(r.ranges.begin(), r.ranges.end(), [&](const Range& held) {
    return held.last < range.first - 1;
  });
  Range merged = range;
  auto end = begin;
  for (; end != r.ranges.end() && end->first - 1 <= range.last; ++end)
    merged = {std::min(merged.first, end->first), std::max(merged.last, end->last)};
  r.ranges.insert(r.ranges.erase(begin, end), merged);
  VORDB_SLOW_ASSERT(is_normalized(r), "ranges must be ascending and separated by gaps");
  return false;
}

bool VnodeClock::raise_base(const ReplicaId& id, Number counter) {
  if (counter == 0) return false;
  Replica& r = find_or_insert(id);
  if (counter <= r.base) return false;
  r.base = counter;
  merge_ranges_into_base(r);
  return true;
}

bool VnodeClock::join(const VnodeClock& other) {
  bool grew = false;
  for (const Replica& remote : other.replicas_) grew |= join(remote);
  return grew;
}

bool VnodeClock::join(const Replica& remote) {
  bool grew = raise_base(remote.id, remote.base);
  for (const Range& range : remote.ranges) grew |= add(remote.id, range);
  return grew;
}

void VnodeClock::drop_below(const ReplicaId& bound) {
  std::erase_if(replicas_,
                [&](const Replica& r) { return r.id.node == bound.node && r.id < bound; });
}

VnodeClock VnodeClock::without(const VnodeClock& other) const {
  VnodeClock rest;
  for (const Replica& r : replicas_) {
    for (const Range& range : difference(r, other.find(r.id))) rest.add(r.id, range);
  }
  return rest;
}

Number VnodeClock::count_missing(const VnodeClock& other) const {
  Number missing = 0;
  for (const Replica& r : replicas_) {
    for (const Range& range : difference(r, other.find(r.id)))
      missing += range.last - range.first + 1;
  }
  return missing;
}

std::vector<VnodeClock::Range> VnodeClock::difference(const Replica& local, const Replica* remote) {
  static const Replica kEmpty;
  if (!remote) remote = &kEmpty;
  std::vector<Range> missing;
  auto held = remote->ranges.begin();
  const auto subtract = [&](Range range) {
    range.first = std::max(range.first, remote->base + 1);
    for (; held != remote->ranges.end() && held->first <= range.last; ++held) {
      if (range.first < held->first) missing.push_back({range.first, held->first - 1});
      range.first = std::max(range.first, held->last + 1);
      if (held->last > range.last) return;  // it may overlap the next range too
    }
    if (range.first <= range.last) missing.push_back(range);
  };
  subtract({1, local.base});
  for (const Range& range : local.ranges) subtract(range);
  return missing;
}

}  // namespace vordb::crdt
