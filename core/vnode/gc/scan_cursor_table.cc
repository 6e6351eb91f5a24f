#include "core/vnode/gc/scan_cursor_table.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::vnode {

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
