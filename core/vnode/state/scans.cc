#include "core/vnode/state/scans.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"

namespace vordb::vnode {

std::optional<Hlc> due_at(std::string_view subkey, const crdt::Entry& entry) {
  crdt::EntryKind kind;
  if (entry.live.empty() || !crdt::parse_kind(subkey, &kind)) return std::nullopt;
  switch (kind) {
    case crdt::EntryKind::kRegister: {
      const crdt::Payload& payload = entry.live.back().payload;
      if (payload.tombstone) return payload.hlc;
      if (payload.expires_at_ms == 0) return std::nullopt;
      return std::max(payload.hlc, Hlc::from_ms(payload.expires_at_ms));
    }
    case crdt::EntryKind::kMeta:
      return Hlc::from_ms(crdt::meta_deadline(entry));
    case crdt::EntryKind::kCounter:
      if (crdt::counter_present(entry)) return std::nullopt;
      return entry.baseline.reset_hlc;
    case crdt::EntryKind::kElement:
      return std::nullopt;
  }
  return std::nullopt;
}

void Scans::begin(Kind kind, Hlc until) {
  const bool fresh = walks_.try_emplace(kind, Walk{{}, until}).second;
  if (fresh && kind == Kind::kDue) due_.counted = 0;
}

bool Scans::ready(Kind kind) const {
  const auto walk = walks_.find(kind);
  return walk != walks_.end() && !walk->second.waiting;
}

void Scans::set_behind(Kind kind) {
  if (under_way(kind)) walks_.at(kind).behind = true;
}

bool Scans::any_behind() const {
  return std::any_of(walks_.begin(), walks_.end(),
                     [](const auto& walk) { return walk.second.behind; });
}

void Scans::take(Kind kind, const ReadResult& page) {
  const auto walk = walks_.find(kind);
  VORDB_ASSERT(walk != walks_.end(), "a page must belong to a scan in progress");
  walk->second.waiting = walk->second.behind = false;
  if (kind == Kind::kDue && page.status.ok()) {
    due_.counted += page.records.size();
    if (!page.more) due_.entries = due_.counted;
  }
  if (!page.status.ok() || !page.more || page.records.empty()) {
    walks_.erase(walk);
    return;
  }
  if (kind == Kind::kForget) return;  // its cursor is DotLog::trimmed()
  VORDB_ASSERT(walk->second.seen < page.records.back().key, "a scan must move forward");
  walk->second.seen = page.records.back().key;
}

}  // namespace vordb::vnode
