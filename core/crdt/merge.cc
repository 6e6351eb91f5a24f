#include "core/crdt/merge.h"

#include <algorithm>
#include <tuple>

#include "core/base/assert.h"

namespace vordb::crdt {

namespace {

// Keeps only the highest live dot: by (hlc, dot) for a register, and by dot for a counter entry.
// A Redis tombstone has the timestamp of the write that it deletes. It outranks that write, and any
// later deletion of it.
void keep_highest(EntryKind kind, Entry& entry) {
  if (entry.live.size() < 2 || keeps_all_dots(kind)) return;
  const auto highest = std::max_element(
      entry.live.begin(), entry.live.end(), [&](const LiveDot& a, const LiveDot& b) {
        if (kind == EntryKind::kCounter || kind == EntryKind::kRedisCounter) return a.dot < b.dot;
        if (is_redis(kind) && a.payload.hlc == b.payload.hlc) {
          return std::tie(a.payload.is_tombstone, b.payload.deleted_at, a.dot) <
                 std::tie(b.payload.is_tombstone, a.payload.deleted_at, b.dot);
        }
        return std::tie(a.payload.hlc, a.dot) < std::tie(b.payload.hlc, b.dot);
      });
  LiveDot kept = std::move(*highest);
  entry.live.clear();
  entry.live.push_back(std::move(kept));
}

// An instance that one expiry has cut off stays obsolete, whichever expiry wins.
void raise_cutoff(const Entry& side, Entry& merged) {
  for (LiveDot& kept : merged.live) {
    for (const LiveDot& other : side.live)
      kept.payload.instance = std::max(kept.payload.instance, other.payload.instance);
  }
}

Baseline join(const Baseline& a, const Baseline& b) {
  if (a.counter_epoch != b.counter_epoch) return a.counter_epoch > b.counter_epoch ? a : b;
  return Baseline{a.counter_epoch, std::max(a.p, b.p), std::max(a.n, b.n),
                  std::max(a.reset_hlc, b.reset_hlc)};
}

// A baseline is obsolete if the entry has no totals, or has totals of a later counter epoch. An
// owner that has dropped the entry has no baseline, so keeping it here would make the replicas
// diverge permanently if a duplicate of the reset arrives late.
void drop_stale_baseline(Entry& entry) {
  if (entry.live.empty() || entry.baseline.counter_epoch < entry.live.back().payload.counter_epoch)
    entry.baseline = {};
}

bool has_ascending_dots(const Entry& entry) {
  const auto is_unordered = [](const LiveDot& a, const LiveDot& b) { return !(a.dot < b.dot); };
  return std::adjacent_find(entry.live.begin(), entry.live.end(), is_unordered) == entry.live.end();
}

}  // namespace

Entry merge(EntryKind kind, const EntryWithBase& local, const EntryWithBase& remote) {
  VORDB_SLOW_ASSERT(has_ascending_dots(local.entry) && has_ascending_dots(remote.entry),
                    "the live dots of merged entries must be sorted and unique");
  Entry merged;
  auto a = local.entry.live.begin();
  auto b = remote.entry.live.begin();
  while (a != local.entry.live.end() || b != remote.entry.live.end()) {
    const bool a_ended = a == local.entry.live.end();
    const bool b_ended = b == remote.entry.live.end();
    if (b_ended || (!a_ended && a->dot < b->dot)) {
      if (!remote.has_seen(a->dot)) merged.live.push_back(*a);
      ++a;
    } else if (a_ended || b->dot < a->dot) {
      if (!local.has_seen(b->dot)) merged.live.push_back(*b);
      ++b;
    } else {
      // A dot has only one payload. If the two ever differ, both sides still pick the same one.
      merged.live.push_back(LiveDot{a->dot, std::max(a->payload, b->payload)});
      ++a;
      ++b;
    }
  }
  keep_highest(kind, merged);
  if (kind == EntryKind::kRedisExpiry) {
    raise_cutoff(local.entry, merged);
    raise_cutoff(remote.entry, merged);
  }
  merged.context = local.entry.context;
  merged.context.join(remote.entry.context);
  merged.context.join(remote.base);
  merged.baseline = join(local.entry.baseline, remote.entry.baseline);
  drop_stale_baseline(merged);
  return merged;
}

bool is_undone(EntryKind kind, const EntryWithBase& side, const Entry& merged) {
  const auto is_known = [&](const LiveDot& live) {
    return side.entry.find(live.dot) || side.has_seen(live.dot);
  };
  // Each owner clears the cutoff of an expiry entry on its own.
  const auto is_kept = [&](const LiveDot& live) {
    const LiveDot* kept = merged.find(live.dot);
    return kept && (kind == EntryKind::kRedisExpiry || kept->payload == live.payload);
  };
  return std::all_of(merged.live.begin(), merged.live.end(), is_known) &&
         !std::all_of(side.entry.live.begin(), side.entry.live.end(), is_kept);
}

}  // namespace vordb::crdt
