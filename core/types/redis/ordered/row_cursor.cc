#include "core/types/redis/ordered/row_cursor.h"

#include <algorithm>

namespace vordb::redis {

namespace {

types::Fetch make_fetch(const SubkeyRange& range, uint64_t limit, bool is_reverse) {
  return {.begin = range.begin,
          .end = range.end,
          .limit = limit,
          .skips_removed = true,
          .is_ordered = true,
          .is_reverse = is_reverse};
}

}  // namespace

RowCursor::RowCursor(const KeyView& key, const SubkeyRange& range, bool is_reverse)
    : key_(key), is_reverse_(is_reverse), known_(known_ranges(key.state())) {
  for (const Summary::Row& row : key.summary().rows) {
    if (row.type != key.type() || key.is_obsolete(row.type, row.instance)) continue;
    const std::string prefix = row_prefix(row.type, row.instance);
    sources_.push_back({row.instance, /*rows=*/{}, {prefix + range.begin, prefix + range.end}});
  }
}

const KeyEntry* RowCursor::next() {
  Source* best = nullptr;
  for (Source& source : sources_) {
    has_missed_ |= !try_advance(source);
    if (source.rows.empty()) continue;
    if (!best ||
        is_reverse_ == (sort_key_of(first(*best).subkey) < sort_key_of(first(source).subkey)))
      best = &source;
  }
  if (!best || has_missed_) return nullptr;
  const KeyEntry* row = &first(*best);
  drop_first(*best);
  return row;
}

void RowCursor::drop_first(Source& source) const {
  source.rows = source.rows.subspan(is_reverse_ ? 0 : 1, source.rows.size() - 1);
}

// A member with concurrent writes has a row for each, of which only one counts.
bool RowCursor::is_visible(const Source& source, const KeyEntry& row) const {
  if (row.entry->live.size() < 2 || key_.type() == Type::kList) return !row.entry->live.empty();
  const crdt::Payload* write = key_.latest_write(Type::kSortedSet, *row.entry);
  return write && write->instance == source.instance &&
         sort_key_of(row.subkey).starts_with(std::string_view(write->value).substr(0, kScoreBytes));
}

bool RowCursor::try_advance(Source& source) const {
  SubkeyRange& rest = source.rest;
  while (true) {
    while (!source.rows.empty() && !is_visible(source, first(source))) drop_first(source);
    if (!source.rows.empty() || rest.empty()) return true;
    const auto known = std::ranges::find_if(known_, [&](const RangeView& range) {
      return is_reverse_ ? range.begin < rest.end && rest.end <= range.end
                         : range.begin <= rest.begin && rest.begin < range.end;
    });
    if (known == known_.end()) return false;
    source.rows =
        entries_between(key_.state().entries, std::max<std::string_view>(rest.begin, known->begin),
                        std::min<std::string_view>(rest.end, known->end));
    is_reverse_ ? rest.end = known->begin : rest.begin = known->end;
  }
}

// A fetch stops at the next known range, which may be a gap with many deletion markers.
void RowCursor::add_fetches(uint64_t limit, std::vector<types::Fetch>& fetches) const {
  for (const Source& source : sources_) {
    if (!source.rows.empty() || source.rest.empty()) continue;
    types::Fetch fetch = make_fetch(source.rest, limit, is_reverse_);
    for (const RangeView& range : known_) {
      if (range.end <= fetch.begin || range.begin >= fetch.end) continue;
      is_reverse_ ? fetch.begin = range.end : fetch.end = range.begin;
    }
    fetches.push_back(std::move(fetch));
  }
}

void RowCursor::add_all_fetches(uint64_t limit, std::vector<types::Fetch>& fetches) {
  for (const RangeView& range : known_) {
    for (Source& source : sources_) {
      if (range.end <= source.rest.begin || range.begin >= source.rest.end) continue;
      if (source.rest.begin < range.begin)
        fetches.push_back(
            make_fetch({source.rest.begin, std::string(range.begin)}, limit, /*is_reverse=*/false));
      source.rest.begin = range.end;
    }
  }
  for (const Source& source : sources_) {
    if (!source.rest.empty())
      fetches.push_back(make_fetch(source.rest, limit, /*is_reverse=*/false));
  }
}

}  // namespace vordb::redis
