#include "core/vnode/common/entry_loader.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "core/crdt/counter.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {

namespace {

using types::Fetch;

// A load that holds this much memory reads with high priority, so that it releases it sooner.
constexpr uint64_t kLargeLoadBytes = 16 << 10;
// A page ends early once it has skipped the obsolete entries of this many full reads.
constexpr uint64_t kMaxSkippedReads = 4;

bool precedes(const KeyEntry& a, const KeyEntry& b) { return a.subkey < b.subkey; }

// Adds sorted entries to a sorted list. Of two with the same subkey, the one in `entries` stays.
template <typename List>
void add_sorted(List& entries, std::vector<KeyEntry>&& more) {
  if (more.size() == 1) {  // a script loads its members one at a time, in any order
    const auto at = std::lower_bound(entries.begin(), entries.end(), more[0], precedes);
    if (at == entries.end() || at->subkey != more[0].subkey) entries.insert(at, std::move(more[0]));
    return;
  }
  const bool appends = entries.empty() || more.empty() || precedes(entries.back(), more.front());
  const auto middle = entries.insert(entries.end(), std::make_move_iterator(more.begin()),
                                     std::make_move_iterator(more.end()));
  if (appends) return;
  std::inplace_merge(entries.begin(), middle, entries.end(), precedes);
  entries.erase(std::unique(entries.begin(), entries.end(),
                            [](const auto& a, const auto& b) { return a.subkey == b.subkey; }),
                entries.end());
}

// An entry without live dots may still suppress those of another owner in a quorum read.
bool is_wanted(const Fetch& fetch, const KeyEntry& e) {
  if (e.entry->live.empty()) return !e.entry->is_empty() && !fetch.skips_removed;
  const bool is_subtotal = fetch.skips_removed && types::member_of(e.subkey) != e.subkey;
  if (is_subtotal && !crdt::is_counter_present(*e.entry)) return false;
  return e.entry->latest_instance() >= fetch.since;
}

uint64_t count_members(const std::vector<KeyEntry>& entries) {
  uint64_t count = 0;
  for (size_t i = 0; i < entries.size(); ++i)
    count +=
        i == 0 || types::member_of(entries[i].subkey) != types::member_of(entries[i - 1].subkey);
  return count;
}

// A write must load all entries of a member or none, to keep the summary correct. Like is_wanted(),
// but keeps obsolete entries of a member that has a wanted one, or that may continue in an adjacent
// read. Returns the number of entries that it has erased.
size_t keep_whole_members(const Fetch& fetch, std::vector<KeyEntry>& entries) {
  std::set<std::string, std::less<>> kept;
  for (const KeyEntry& e : entries) {
    if (is_wanted(fetch, e) || &e == &entries.front() || &e == &entries.back())
      kept.emplace(types::member_of(e.subkey));
  }
  const Fetch any_instance{.skips_removed = true};
  return std::erase_if(entries, [&](const KeyEntry& e) {
    return !is_wanted(any_instance, e) || !kept.contains(types::member_of(e.subkey));
  });
}

const crdt::Payload* main_payload(const KeyState& state, const types::Layout& layout) {
  const crdt::Entry* entry = layout.main_entry ? state.find(*layout.main_entry) : nullptr;
  return entry && !entry->live.empty() ? &entry->live.back().payload : nullptr;
}

}  // namespace

EntryLoad EntryLoader::make_load(types::LoadPlan&& plan) {
  const bool is_empty = !plan.needs_header && plan.selection.is_header_only();
  return {.selection = std::move(plan.selection),
          .needs_header = plan.needs_header,
          .seed = plan.seed,
          .stage = is_empty ? EntryLoad::Stage::kDone : EntryLoad::Stage::kStart};
}

types::LoadedKey EntryLoader::loaded_key(const EntryLoad& load, KeyState& state) {
  return {.state = state,
          .selection = load.selection,
          .page_end = load.page_end,
          .last_subkey = load.last_subkey,
          .member_bytes = load.bytes,
          .is_too_large = load.is_too_large,
          .ranges = load.range_load()};
}

// The header is always reusable. Members, which sort last, are kept only if the same are named.
void EntryLoader::reuse(const EntryLoad& previous, KeyState&& entries) {
  if (!previous.has_header || previous.is_too_large) return;
  const bool has_members =
      previous.selection.scan == MemberScan::kNone && load_.selection.scan == MemberScan::kNone &&
      !load_.selection.members.empty() && previous.selection.members == load_.selection.members;
  target_.state = std::move(entries);
  if (!has_members) target_.state.drop_members();
  load_.has_header = true;
  load_.stage = has_members ? EntryLoad::Stage::kDone : EntryLoad::Stage::kHeader;
}

bool EntryLoader::try_select_member(const std::string& member) {
  std::vector<Fetch> fetches = plan_members({.members = {member}}).fetches;
  if (!fetches.empty() && !fetches[0].end.empty()) return false;
  std::vector<std::string>& members = load_.selection.members;
  members.insert(std::ranges::lower_bound(members, member), member);
  load_.fetches = std::move(fetches);
  if (load_.recording != EntryLoad::Recording::kNone) load_.recording = EntryLoad::Recording::kAll;
  load_.may_cache_members = false;  // the running mutation may have changed the loaded entries
  load_.stage = EntryLoad::Stage::kMembers;
  return true;
}

bool EntryLoader::needs_read() {
  while (!load_.is_done()) {
    if (load_.fetches.empty()) {
      advance();
    } else if (!try_fetch_from_memory()) {
      return true;
    }
  }
  return false;
}

// ---- the cache

// A read must not mix the cache with its disk snapshot, which may be older.
const KeyState* EntryLoader::find_cached() {
  if (load_.bypasses_cache || (is_read() && load_.has_read_disk)) return nullptr;
  if (!cached_) {
    cached_ = turn.cache.find(target_.hash, target_.bucket, target_.key);
    if (*cached_ && turn.env.buggify(VnodeFaultPoint::kBypassCacheOnLoad)) cached_->reset();
  }
  return cached_->get();
}

void EntryLoader::cache_state(bool has_all_members) {
  // Unlike a key task, a read does not keep other tasks from changing the key meanwhile.
  if ((is_read() && target_.commit_count != vnode.durable.durable_commit_count()) ||
      turn.env.buggify(is_read() ? VnodeFaultPoint::kSkipCachingRead
                                 : VnodeFaultPoint::kSkipCachingLoad))
    return;
  const auto state = std::make_shared<KeyState>(target_.state);
  state->has_all_members = has_all_members;
  turn.cache.put(target_.hash, target_.bucket, target_.key, state);
  if (load_.has_read_disk)
    turn.cache.set_compared(target_.hash, target_.bucket, target_.key, false);
}

// The members of a queue are dropped from the cache during a backlog. They can return once it is
// empty.
bool EntryLoader::is_cached_without_members() {
  const KeyState* cached = load_.selection.has_ranges ? find_cached() : nullptr;
  return cached && !cached->has_all_members &&
         !vnode.uncommitted.has_entries_of(target_.bucket, target_.key);
}

// ---- stages

void EntryLoader::advance() {
  switch (load_.stage) {
    case EntryLoad::Stage::kStart:
      return begin_header();
    case EntryLoad::Stage::kSummary:
      return fetch_rest_of_header();
    case EntryLoad::Stage::kHeader:
      return begin_members();
    default:
      load_.stage = EntryLoad::Stage::kDone;
      if (load_.may_cache_members && load_.has_read_disk && load_.page_end.empty() &&
          load_.skipped_entries == 0 && load_.bytes < KeyCache::kMaxStateBytes)
        cache_state(/*has_all_members=*/true);
  }
}

void EntryLoader::begin_header() {
  const types::Layout& layout = type_.layout();
  load_.stage = EntryLoad::Stage::kHeader;
  if (!load_.needs_header && !is_read()) return;
  std::vector<KeyEntry> uncommitted =
      vnode.uncommitted.entries_in(target_.bucket, target_.key, {}, layout.header_end);
  if (uncommitted.empty() && is_blind_write_of_cached_key()) {
    load_.stage = EntryLoad::Stage::kDone;
    return;
  }
  const KeyState* cached = find_cached();
  // The disk may already hold a batch that the cache lacks. A read that needs the disk must not use
  // the older header, and a later read must not return an older state than this one.
  if (is_read() && (!cached || (!uncommitted.empty() && !cached->has_all_members &&
                                !load_.selection.is_header_only()))) {
    if (vnode.uncommitted.has_entries_of(target_.bucket, target_.key))
      turn.cache.erase(target_.hash);
    cached_.emplace(nullptr);
    cached = nullptr;
  }
  if (!load_.needs_header) return;
  if (!cached) {
    load_.is_header_current = uncommitted.empty();
    load_.stage = EntryLoad::Stage::kSummary;
    if (std::ranges::binary_search(vnode.status.buckets_with_summaries, target_.bucket))
      load_.fetches.push_back({std::string(crdt::kSummarySubkey)});
    return;
  }
  for (const KeyEntry& e : cached->entries) {
    if (crdt::is_member(e.subkey)) break;
    target_.state.entries.push_back(e);
  }
  if (is_read()) return;
  for (KeyEntry& e : uncommitted) target_.state.set(e.subkey, std::move(e.entry));
}

// A value that expires is loaded, so that the write can keep its garbage collection queue row.
bool EntryLoader::is_blind_write_of_cached_key() {
  if (!load_.selection.is_blind_write) return false;
  const KeyState* cached = turn.cache.peek(target_.hash, target_.bucket, target_.key);
  if (!cached) cached_.emplace(nullptr);
  if (!cached || cached->find(crdt::kSummarySubkey)) return false;
  const crdt::Payload* value = main_payload(*cached, type_.layout());
  return !value || value->expires_at_ms == 0;
}

// A key without a summary has at most its main entry, which a blind write need not read.
void EntryLoader::fetch_rest_of_header() {
  const types::Layout& layout = type_.layout();
  load_.stage = EntryLoad::Stage::kHeader;
  if (!target_.state.entries.empty() || !layout.main_entry) {
    load_.fetches.push_back(
        {std::string(layout.main_entry.value_or("")), std::string(layout.header_end)});
  } else if (load_.selection.is_blind_write) {
    load_.stage = EntryLoad::Stage::kDone;
  } else {
    load_.fetches.push_back({std::string(*layout.main_entry)});
  }
}

void EntryLoader::begin_members() {
  load_.has_header |= load_.needs_header;
  load_.stage = EntryLoad::Stage::kMembers;
  if (load_.selection.is_header_only() && !load_.is_header_current) return;
  types::MemberPlan plan = plan_members(load_.selection);
  const bool has_no_members = plan.covers_all_members && plan.fetches.empty();
  if (load_.is_header_current || (has_no_members && is_cached_without_members()))
    cache_state(/*has_all_members=*/has_no_members);
  if (plan.exceeds_limit) load_.page_end = load_.selection.begin;
  load_.may_cache_members = plan.covers_all_members && !load_.bypasses_cache &&
                            !plan.fetches.empty() &&
                            !vnode.uncommitted.has_entries_of(target_.bucket, target_.key);
  load_.fetches = std::move(plan.fetches);
}

types::MemberPlan EntryLoader::plan_members(const Selection& selection) {
  const bool is_step = selection.scan == MemberScan::kDeletion && selection.limit == 0;
  return type_.plan_members(
      selection,
      {.header = load_.has_header ? &target_.state : nullptr,
       .now_ms = vnode.time.last().ms(),
       .stable_time = vnode.stable_time.local,
       .step_entries = is_step && turn.env.buggify(VnodeFaultPoint::kSingleEntryDeleteStep)
                           ? 1
                           : turn.env.knobs.vnode.max_step_entries,
       .has_no_removed_entries = vnode.allows_blind_writes()});
}

// ---- fetches

bool EntryLoader::try_fetch_from_memory() {
  const Fetch& fetch = load_.fetches.back();
  if (fetch.is_ordered) return try_fetch_rows_from_memory();
  const bool is_point = fetch.end.empty();
  const SharedEntry* newest =
      is_point && !is_read()
          ? vnode.uncommitted.find(entry_name(target_.bucket, target_.key, fetch.begin))
          : nullptr;
  const KeyState* cached = newest ? nullptr : find_cached();
  if (!newest &&
      !(cached && (cached->has_all_members || (is_point && !crdt::is_member(fetch.begin)))))
    return false;
  if (is_point) {
    target_.state.set(fetch.begin, newest ? *newest : cached->share(fetch.begin));
    load_.fetches.pop_back();
    return true;
  }
  if (!is_read()) {
    load_.uncommitted_entries =
        vnode.uncommitted.entries_in(target_.bucket, target_.key, fetch.begin, fetch.end);
  }
  const auto first = std::ranges::lower_bound(cached->entries, fetch.begin, {}, &KeyEntry::subkey);
  const auto end = std::ranges::lower_bound(cached->entries, fetch.end, {}, &KeyEntry::subkey);
  const auto last = first + std::clamp<ptrdiff_t>(end - first, 0, record_limit());
  add_entries({first, last}, /*is_truncated=*/last < end);
  return true;
}

uint32_t EntryLoader::record_limit() const {
  const Fetch& fetch = load_.fetches.back();
  const uint64_t max_records = turn.env.knobs.vnode.max_step_entries;
  const bool is_small = fetch.limit != 0 && !fetch.is_skipping;
  return uint32_t(is_small ? std::min(fetch.limit, max_records) : max_records);
}

// Uncommitted entries may be durable when the read completes, and yet be missing from its result.
ReadRequest EntryLoader::read_run() {
  const auto name = [&](const Fetch& fetch) {
    return entry_name(target_.bucket, target_.key, fetch.begin);
  };
  std::erase_if(load_.fetches, [&](const Fetch& fetch) {
    const SharedEntry* newest = vnode.uncommitted.find(name(fetch));
    if (newest) target_.state.set(fetch.begin, *newest);
    return newest != nullptr;
  });
  load_.has_read_disk = true;
  ReadRequest request =
      range_read(Table::kEntries, name(load_.fetches.back()), name(load_.fetches.front()) + '\0');
  request.limit_records = uint32_t(load_.fetches.size());
  request.limit_bytes = load_.page_bytes;
  return request;
}

// If the read has found mostly other entries, the remaining fetches become point reads.
void EntryLoader::add_run(std::vector<KeyEntry>&& stored, bool is_truncated) {
  std::vector<Fetch>& fetches = load_.fetches;
  const size_t fetch_count = fetches.size();
  std::vector<KeyEntry> wanted;
  for (KeyEntry& e : stored) {
    for (; !fetches.empty() && fetches.back().begin <= e.subkey; fetches.pop_back()) {
      if (fetches.back().begin == e.subkey) wanted.push_back(e);
    }
  }
  if (!is_truncated) fetches.clear();
  for (Fetch& fetch : fetches) fetch.is_in_run = 4 * (fetch_count - fetches.size()) > stored.size();
  add_sorted(target_.state.entries, std::move(wanted));
}

ReadRequest EntryLoader::next_read() {
  if (reads_run()) return read_run();
  const Fetch& fetch = load_.fetches.back();
  const bool is_point = fetch.end.empty();
  const std::string begin = entry_name(target_.bucket, target_.key, fetch.begin);
  ReadRequest request = is_point ? point_read(Table::kEntries, begin)
                                 : range_read(Table::kEntries, begin,
                                              entry_name(target_.bucket, target_.key, fetch.end));
  const bool is_only_read =
      is_point && load_.stage == EntryLoad::Stage::kHeader && load_.selection.is_header_only();
  if (!std::exchange(load_.has_read_disk, true) && is_read() && !is_only_read)
    load_.snapshot = turn.env.disk.open_snapshot();
  request.snapshot = load_.snapshot;
  const crdt::Payload* value = main_payload(target_.state, type_.layout());
  request.is_high_priority = load_.bytes + (value ? value->value.size() : 0) >= kLargeLoadBytes;
  if (is_point) return request;
  // Other tasks on the key wait during the read, so only writes that are uncommitted now can
  // differ from the disk.
  if (!is_read()) {
    load_.uncommitted_entries =
        vnode.uncommitted.entries_in(target_.bucket, target_.key, fetch.begin, fetch.end);
  }
  request.limit_records = record_limit();
  request.limit_bytes = std::min(load_.page_bytes, load_.max_bytes);
  request.is_reverse = fetch.is_reverse;
  if (reads_ahead()) {
    request.limit_records = uint32_t(
        std::min<uint64_t>(RowWindows::kReadAheadRows, turn.env.knobs.vnode.max_step_entries));
    request.limit_bytes = RowWindows::kReadAheadBytes;
  }
  return request;
}

void EntryLoader::consume(const ReadResult& result) {
  load_.status.Update(result.status);
  check_corruption(result.status);
  std::vector<KeyEntry> entries;
  for (const Record& record : result.records) {
    EntryName name;
    SharedEntry entry = decode(record, &load_.status);
    if (!entry || !parse_entry_name(std::string_view(record.key).substr(kTablePrefixBytes), &name))
      continue;
    entries.push_back({std::string(name.subkey), std::move(entry)});
    if (crdt::is_member(name.subkey) && is_wanted(load_.fetches.back(), entries.back()))
      load_.bytes += record.key.size() + record.value.size();
  }
  const bool is_truncated = result.more && !load_.fetches.back().end.empty() && !entries.empty();
  if (load_.recording != EntryLoad::Recording::kNone && load_.stage == EntryLoad::Stage::kMembers)
    record_range(is_truncated ? std::string_view(entries.back().subkey) : "");
  if (load_.status.ok() && reads_run()) {
    add_run(std::move(entries), result.more);
  } else if (load_.status.ok() && load_.fetches.back().is_ordered) {
    RowWindows::Window part = merge_uncommitted_rows(std::move(entries), is_truncated);
    if (reads_ahead()) turn.cache.windows().put(key_name(), part.range, part.rows);
    add_rows(std::move(part));
  } else if (load_.status.ok()) {
    add_entries(std::move(entries), is_truncated);
  }
  load_.is_too_large = load_.bytes > load_.max_bytes;
  if (!load_.status.ok() || load_.is_too_large) load_.stage = EntryLoad::Stage::kDone;
}

// A sample is drawn again in each run.
void EntryLoader::record_range(std::string_view last_subkey) {
  const Fetch& fetch = load_.fetches.back();
  if (fetch.is_sample() || (load_.recording == EntryLoad::Recording::kScans &&
                            std::ranges::binary_search(load_.selection.members, fetch.begin)))
    return;
  SubkeyRange range{fetch.begin, fetch.end.empty() ? fetch.begin + '\0' : fetch.end};
  if (!last_subkey.empty() && fetch.is_reverse) range.begin = last_subkey;
  if (!last_subkey.empty() && !fetch.is_reverse) range.end = std::string(last_subkey) + '\0';
  load_.recorded_ranges.push_back(std::move(range));
}

void EntryLoader::add_entries(std::vector<KeyEntry>&& stored, bool is_truncated) {
  const Fetch& fetch = load_.fetches.back();
  const std::string last_subkey = is_truncated ? stored.back().subkey : std::string();
  std::vector<KeyEntry> entries = std::exchange(load_.uncommitted_entries, {});
  if (is_truncated) std::erase_if(entries, [&](const auto& e) { return e.subkey > last_subkey; });
  add_sorted(entries, std::move(stored));
  // A step of a deletion replicates its last entry, so that one must be loaded even if unwanted.
  std::vector<KeyEntry> last_entry;
  if (is_truncated && load_.selection.scan == MemberScan::kDeletion &&
      !entries.back().entry->is_empty())
    last_entry.push_back(entries.back());
  const bool ends_page =
      is_truncated && fetch.limit != 0 && load_.selection.scan == MemberScan::kPage &&
      load_.skipped_entries >= kMaxSkippedReads * turn.env.knobs.vnode.max_step_entries;
  load_.skipped_entries +=
      fetch.skips_removed && !fetch.is_sample()
          ? keep_whole_members(fetch, entries)
          : std::erase_if(entries, [&](const KeyEntry& e) { return !is_wanted(fetch, e); });
  // A page that ends early counts as full.
  const uint64_t members = fetch.limit == 0 || ends_page ? fetch.limit : count_members(entries);
  add_sorted(target_.state.entries, std::move(entries));
  continue_range(members, last_subkey);
  if (load_.last_subkey == last_subkey) add_sorted(target_.state.entries, std::move(last_entry));
}

void EntryLoader::continue_range(uint64_t members, const std::string& last_subkey) {
  Fetch fetch = std::move(load_.fetches.back());
  load_.fetches.pop_back();
  const uint64_t missing = fetch.limit - std::min(fetch.limit, members);
  const bool may_end_early = !fetch.is_sample() || missing <= fetch.sample_slack;
  const bool is_large = load_.bytes >= load_.page_bytes;
  const bool is_satisfied = fetch.limit != 0 && (missing == 0 || (is_large && may_end_early));
  // The first part of a sample is followed by the part that wraps around.
  if (fetch.is_sample() && !load_.fetches.empty()) {
    load_.fetches.back().limit = missing;
    if (is_satisfied) load_.fetches.pop_back();
  }
  if (last_subkey.empty()) return;
  fetch.begin = last_subkey + '\0';
  fetch.limit = is_satisfied ? 0 : missing;
  fetch.is_skipping = members == 0;
  if (is_satisfied) {
    fetch.end = std::min(fetch.end, types::page_end_after(last_subkey));
    if (!fetch.is_sample()) {
      load_.page_end = fetch.end;
      load_.last_subkey = last_subkey;
    }
  }
  if (fetch.begin < fetch.end) load_.fetches.push_back(std::move(fetch));
}

// ---- ordered rows

bool EntryLoader::try_fetch_rows_from_memory() {
  Fetch& fetch = load_.fetches.back();
  const KeyState* cached = find_cached();
  const bool is_cached = cached && cached->has_all_members;
  const RowWindows::Window* window =
      is_cached || is_read()
          ? nullptr
          : turn.cache.windows().find(key_name(), fetch.begin, fetch.end, fetch.is_reverse);
  if (!is_cached && !window) return false;
  if (is_cached && !is_read()) {
    load_.uncommitted_entries =
        vnode.uncommitted.entries_in(target_.bucket, target_.key, fetch.begin, fetch.end);
  }
  const std::span<const KeyEntry> rows =
      is_cached ? entries_between(cached->entries, fetch.begin, fetch.end)
                : entries_between(window->rows, fetch.begin, fetch.end);
  const size_t count = std::min<size_t>(rows.size(), fetch.limit);
  RowWindows::Window part = merge_uncommitted_rows(
      fetch.is_reverse ? std::vector(rows.rbegin(), rows.rbegin() + ptrdiff_t(count))
                       : std::vector(rows.begin(), rows.begin() + ptrdiff_t(count)),
      /*is_truncated=*/count < rows.size());
  if (window) {
    part.range.begin = std::max(part.range.begin, window->range.begin);
    part.range.end = std::min(part.range.end, window->range.end);
  }
  add_rows(std::move(part));
  return true;
}

bool EntryLoader::reads_ahead() const {
  const Fetch& fetch = load_.fetches.back();
  return fetch.is_ordered && !is_read() && !fetch.is_skipping &&
         fetch.limit < RowWindows::kReadAheadRows;
}

RowWindows::Window EntryLoader::merge_uncommitted_rows(std::vector<KeyEntry>&& stored,
                                                       bool is_truncated) {
  const Fetch& fetch = load_.fetches.back();
  RowWindows::Window part{{fetch.begin, fetch.end}, std::exchange(load_.uncommitted_entries, {})};
  if (is_truncated && fetch.is_reverse) part.range.begin = stored.back().subkey;
  if (is_truncated && !fetch.is_reverse) part.range.end = stored.back().subkey + '\0';
  if (fetch.is_reverse) std::ranges::reverse(stored);
  add_sorted(part.rows, std::move(stored));
  std::erase_if(part.rows, [&](const KeyEntry& row) {
    return row.entry->live.empty() || !part.range.contains(row.subkey);
  });
  return part;
}

void EntryLoader::add_rows(RowWindows::Window&& part) {
  Fetch& fetch = load_.fetches.back();
  std::vector<SubkeyRange>& complete = target_.state.complete_ranges;
  // A fetch that passes many removed rows takes any number of reads, but adds only one range.
  const bool is_continued = fetch.is_skipping;
  fetch.is_skipping = part.rows.empty() && load_.has_read_disk;
  fetch.limit -= std::min<uint64_t>(fetch.limit, part.rows.size());
  if (fetch.is_reverse) {
    fetch.end = part.range.begin;
    if (is_continued) part.range.end = std::move(complete.back().end);
  } else {
    fetch.begin = part.range.end;
    if (is_continued) part.range.begin = std::move(complete.back().begin);
  }
  if (is_continued) complete.pop_back();
  complete.push_back(std::move(part.range));
  const bool ends_page = !part.rows.empty() && load_.bytes >= load_.page_bytes;
  add_sorted(target_.state.entries, std::move(part.rows));
  if (fetch.limit == 0 || fetch.begin >= fetch.end || ends_page) load_.fetches.pop_back();
}

}  // namespace vordb::vnode
