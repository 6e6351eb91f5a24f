#include "core/vnode/gc/scan_cursor_table.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"

namespace vordb::vnode {

std::optional<Hlc> gc_due_time(std::string_view subkey, const crdt::Entry& entry) {
  crdt::EntryKind kind;
  if (entry.live.empty() || !crdt::parse_kind(subkey, &kind)) return std::nullopt;
  switch (kind) {
    case crdt::EntryKind::kRegister: {
      const crdt::Payload& payload = entry.live.back().payload;
      if (payload.is_tombstone) return payload.hlc;
      if (payload.expires_at_ms == 0) return std::nullopt;
      return std::max(payload.hlc, Hlc::from_ms(payload.expires_at_ms));
    }
    case crdt::EntryKind::kMeta:
      return Hlc::from_ms(crdt::meta_expiry_ms(entry));
    case crdt::EntryKind::kCounter:
    case crdt::EntryKind::kRedisCounter:
      if (crdt::is_counter_present(entry)) return std::nullopt;
      return entry.baseline.reset_hlc;
    case crdt::EntryKind::kElement:
    case crdt::EntryKind::kRedisString:  // the other Redis entries are due by key, not by entry
    case crdt::EntryKind::kRedisExpiry:
    case crdt::EntryKind::kRedisMember:
      return std::nullopt;
  }
  return std::nullopt;
}

void ScanCursorTable::begin(Kind kind, Hlc end_time) {
  const bool inserted = cursors_.try_emplace(kind, Cursor{{}, end_time}).second;
  if (inserted && kind == Kind::kDue) due_.running_count = 0;
}

bool ScanCursorTable::is_ready(Kind kind) const {
  const auto cursor = cursors_.find(kind);
  return cursor != cursors_.end() && !cursor->second.is_waiting;
}

void ScanCursorTable::mark_backlog(Kind kind) {
  if (in_progress(kind)) cursors_.at(kind).is_backlogged = true;
}

bool ScanCursorTable::has_backlog() const {
  return std::any_of(cursors_.begin(), cursors_.end(),
                     [](const auto& cursor) { return cursor.second.is_backlogged; });
}

void ScanCursorTable::advance(Kind kind, const ReadResult& page) {
  const auto cursor = cursors_.find(kind);
  VORDB_ASSERT(cursor != cursors_.end(), "a page must belong to a scan in progress");
  cursor->second.is_waiting = cursor->second.is_backlogged = false;
  if (kind == Kind::kDue && page.status.ok()) {
    due_.running_count += page.records.size();
    if (!page.more) due_.last_total = due_.running_count;
  }
  if (!page.status.ok() || !page.more || page.records.empty()) {
    cursors_.erase(cursor);
    return;
  }
  if (kind == Kind::kDotLog) return;  // its cursor is DotLog::trimmed_through()
  VORDB_ASSERT(cursor->second.last_key < page.records.back().key, "a scan must move forward");
  cursor->second.last_key = page.records.back().key;
}

}  // namespace vordb::vnode
