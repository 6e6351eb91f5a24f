#include "core/vnode/common/redis_loader.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "core/crdt/counter.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/types/redis/commands/program.h"

namespace vordb::vnode {

namespace {

using Fetch = RedisLoad::Fetch;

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
  if (fetch.skips_removed && redis::is_subtotal(e.subkey) && !crdt::is_counter_present(*e.entry))
    return false;
  return redis::latest_instance(*e.entry) >= fetch.since;
}

uint64_t count_members(const std::vector<KeyEntry>& entries) {
  uint64_t count = 0;
  for (size_t i = 0; i < entries.size(); ++i)
    count += i == 0 || !entries[i].subkey.starts_with(redis::member_of(entries[i - 1].subkey));
  return count;
}

// A write must load all values and subtotals of a hash field or none, to keep the summary correct.
// Like is_wanted(), but keeps obsolete entries of a field that has a wanted one, or that may
// continue in an adjacent read.
void keep_whole_members(const Fetch& fetch, std::vector<KeyEntry>& entries) {
  if (entries.empty()) return;
  std::set<std::string, std::less<>> kept;
  for (const KeyEntry& e : entries) {
    if (is_wanted(fetch, e) || &e == &entries.front() || &e == &entries.back())
      kept.emplace(redis::member_of(e.subkey));
  }
  const Fetch any_instance{.skips_removed = true};
  std::erase_if(entries, [&](const KeyEntry& e) {
    return !is_wanted(any_instance, e) || !kept.contains(redis::member_of(e.subkey));
  });
}

// The number of members that are neither removed, replaced nor expired, of any type.
uint64_t live_members(const redis::KeyView& key) {
  uint64_t count = 0;
  for (const redis::Summary::Row& row : key.summary().rows)
    count += key.is_obsolete(row.type, row.instance) ? 0 : row.members;
  return count;
}

}  // namespace

void RedisLoader::reuse(KeyLoadState& load, KeyLoadState&& previous) {
  if (!previous.redis->has_header || previous.redis->is_too_large) return;
  const Selection& before = previous.redis->selection;
  const Selection& selection = load.redis->selection;
  const bool has_members = before.scan == MemberScan::kNone &&
                           selection.scan == MemberScan::kNone &&
                           before.members == selection.members;
  // The header is always reusable. Members, which sort last, are kept only for the same selection.
  load.state = std::move(previous.state);
  while (!has_members && !load.state.entries.empty() &&
         !redis::is_header(load.state.entries.back().subkey))
    load.state.entries.pop_back();
  load.redis->has_header = true;
  load.redis->stage = has_members ? RedisLoad::Stage::kDone : RedisLoad::Stage::kHeader;
}

bool RedisLoader::try_select_member(const Target& target, const std::string& member) {
  if (redis::Summary::stored_in(target.state).field_subtotals != 0) return false;
  std::vector<std::string>& members = target.load.selection.members;
  members.insert(std::ranges::lower_bound(members, member), member);
  target.load.fetches.push_back({member});
  target.load.stage = RedisLoad::Stage::kMembers;
  return true;
}

bool RedisLoader::needs_read(const Target& target) {
  while (!target.load.is_done()) {
    if (target.load.fetches.empty()) {
      advance(target);
    } else if (!try_fetch_from_uncommitted(target)) {
      return true;
    }
  }
  return false;
}

void RedisLoader::consume(const Target& target, const ReadResult& result) {
  RedisLoad& load = target.load;
  add_entries(target, result);
  load.is_too_large = load.bytes > load.max_bytes;
  if (!load.status.ok() || load.is_too_large) load.stage = RedisLoad::Stage::kDone;
}

// Plans the fetches of the next stage.
void RedisLoader::advance(const Target& target) {
  RedisLoad& load = target.load;
  switch (load.stage) {
    case RedisLoad::Stage::kStart:
      return begin_header(target);
    case RedisLoad::Stage::kSummary:
      load.stage = RedisLoad::Stage::kHeader;
      // A key with a summary needs the rest of its header. Any other key is at most a plain string
      // (R7), which a blind write, such as a plain SET, need not read.
      if (!target.state.entries.empty()) {
        load.fetches.push_back(
            {std::string(crdt::kStringSubkey), std::string(redis::kMembersBegin)});
      } else if (load.selection.is_blind_write) {
        load.stage = RedisLoad::Stage::kDone;
      } else {
        load.fetches.push_back({std::string(crdt::kStringSubkey)});
      }
      return;
    case RedisLoad::Stage::kHeader:
      return end_header(target);
    default:
      load.stage = RedisLoad::Stage::kDone;
  }
}

void RedisLoader::begin_header(const Target& target) {
  RedisLoad& load = target.load;
  std::vector<KeyEntry> uncommitted =
      vnode.uncommitted.entries_in(target.bucket, target.key, {}, redis::kMembersBegin);
  // The disk may already hold a batch that the cache lacks. The key is evicted, so that a later
  // read cannot return an older state than this one.
  if (target.is_read && !uncommitted.empty()) turn.cache.erase(target.hash);
  const KeyState* cached = turn.cache.peek(target.hash, target.bucket, target.key);
  if (!cached || turn.env.buggify(VnodeFaultPoint::kBypassCacheOnLoad)) {
    load.is_header_current = uncommitted.empty();
    load.stage = RedisLoad::Stage::kSummary;
    if (std::ranges::binary_search(vnode.status.buckets_with_summaries, target.bucket))
      load.fetches.push_back({std::string(crdt::kSummarySubkey)});
    return;
  }
  // A string that expires is loaded, so that the write can keep its garbage collection queue row.
  const crdt::Entry* string = cached->find(crdt::kStringSubkey);
  const bool expires = string && !string->live.empty() && string->live.back().payload.expires_at_ms;
  if (load.selection.is_blind_write && uncommitted.empty() && !expires &&
      !cached->find(crdt::kSummarySubkey)) {
    load.stage = RedisLoad::Stage::kDone;
    return;
  }
  target.state = *turn.cache.find(target.hash, target.bucket, target.key);
  for (KeyEntry& e : uncommitted) target.state.set(e.subkey, std::move(e.entry));
  load.stage = RedisLoad::Stage::kHeader;
}

void RedisLoader::end_header(const Target& target) {
  RedisLoad& load = target.load;
  load.has_header = true;
  load.stage = RedisLoad::Stage::kMembers;
  // Unlike a key task, a read does not keep other tasks from changing the key meanwhile.
  if (target.is_read && target.commit_count_at_start != vnode.durable.durable_commit_count())
    load.is_header_current = false;
  if (load.is_header_current && !turn.env.buggify(VnodeFaultPoint::kSkipCachingLoad))
    turn.cache.put(target.hash, target.bucket, target.key,
                   std::make_shared<KeyState>(target.state));
  if (load.selection.is_header_only()) return;
  const redis::KeyView key(target.state, vnode.time.last().ms());
  if (load.selection.scan == MemberScan::kPurge) {
    plan_purge(load, target.state, key);
  } else {
    plan_scan(load, key, /*is_write=*/!target.is_read);
  }
  // The key has no members. A removed member could still store causality metadata, but
  // allows_blind_writes() rules that out, so a write need not read the members that it names.
  if (!target.is_read && key.summary() == redis::Summary{} && vnode.allows_blind_writes()) return;
  const std::vector<std::string>& members = load.selection.members;
  for (auto member = members.rbegin(); member != members.rend(); ++member) {
    if (redis::is_header(*member)) continue;
    const bool may_have_subtotals =
        key.summary().field_subtotals != 0 && redis::type_of(*member) == redis::Type::kHash;
    load.fetches.push_back({*member, may_have_subtotals ? redis::member_end(*member) : ""});
  }
}

void RedisLoader::plan_scan(RedisLoad& load, const redis::KeyView& key, bool is_write) const {
  const Selection& selection = load.selection;
  const std::string& begin = selection.begin;
  if (selection.scan == MemberScan::kNone || redis::is_header(begin) || begin >= redis::kMembersEnd)
    return;
  const redis::Type type = redis::type_of(begin);
  const std::string type_end(redis::members_end(type));
  const std::string all_end(redis::kMembersEnd);
  const bool is_deletion = selection.scan == MemberScan::kDeletion;
  const uint64_t step = turn.env.knobs.vnode.max_step_entries;
  if (is_deletion && selection.limit == 0) {
    // One step of a DEL that may take several. Type::kNone matches members of any type.
    if (key.has_members_since(redis::Type::kNone, key.replaced_before()))
      load.fetches.push_back({.begin = begin,
                              .end = all_end,
                              .limit = step,
                              .since = key.replaced_before(),
                              .skips_removed = true});
  } else if (is_deletion || selection.scan == MemberScan::kAllTypes) {
    // A transaction or recount needs all members. Garbage does not count toward the limit, but a
    // read returns it, because it may supersede the entries of another owner.
    const Hlc since = is_write ? key.obsolete_before() : key.replaced_before();
    if (live_members(key) > (is_deletion ? step : selection.limit)) {
      load.page_end = begin;  // too many: reports an empty page with more to follow
    } else if (!is_write || key.has_members_since(redis::Type::kNone, since)) {
      load.fetches.push_back(
          {.begin = begin, .end = all_end, .since = since, .skips_removed = is_write});
    }
  } else if (selection.scan == MemberScan::kPage) {
    // A hash that is listed in insertion order must not be split by the COUNT of HSCAN (R10).
    const bool is_ordered = type == redis::Type::kHash && key.size() <= redis::kMaxOrderedFields;
    const uint32_t limit = is_ordered ? redis::kMaxPageMembers : selection.limit;
    // Expired members are included, because another owner may know of a later expiry.
    if (key.has_members_since(type, key.replaced_before()))
      load.fetches.push_back({begin, type_end, limit, key.replaced_before()});
  } else if (key.type() == type) {
    // A sample starts at the random subkey `begin` and wraps around. Its limit includes
    // kSampleSlack spare members. If the key is small enough, it is read whole instead.
    const bool needs_all = key.size() + redis::kSampleSlack <= selection.limit;
    Fetch all{.begin = std::string(redis::members_begin(type)),
              .end = type_end,
              .limit = needs_all ? 0 : selection.limit,
              .since = key.obsolete_before(),
              .is_sample = true,
              .skips_removed = true};
    if (!needs_all && all.begin < begin) {
      Fetch wrapped = all;
      wrapped.end = begin;
      load.fetches.push_back(std::move(wrapped));
      all.begin = begin;
    }
    load.fetches.push_back(std::move(all));
  }
}

// Fetches a page of members if some are obsolete at the stable time, up to which all writes are
// merged, or if concurrent writes gave the key several types. The newest type wins, and the removal
// of the others must name one of its entries (R5), so that entry is fetched too.
void RedisLoader::plan_purge(RedisLoad& load, const KeyState& header,
                             const redis::KeyView& key) const {
  const Hlc before = redis::KeyView::at_stable_time(
                         header, std::max(vnode.stable_time.local, load.selection.purge_time))
                         .obsolete_before();
  const auto& rows = key.summary().rows;
  if (!key.has_type_conflict() && std::none_of(rows.begin(), rows.end(), [&](const auto& row) {
        return row.instance < before;
      }))
    return;
  if (key.has_type_conflict() && key.type() != redis::Type::kString) {
    load.fetches.push_back({.begin = std::string(redis::members_begin(key.type())),
                            .end = std::string(redis::members_end(key.type())),
                            .limit = 1,
                            .since = key.instance(),
                            .is_sample = true,
                            .skips_removed = true});
  }
  load.fetches.push_back({load.selection.begin, std::string(redis::kMembersEnd),
                          turn.env.knobs.vnode.max_step_entries});
}

// Completes the fetch of one entry without the disk, if the entry has an uncommitted write.
bool RedisLoader::try_fetch_from_uncommitted(const Target& target) {
  const Fetch& fetch = target.load.fetches.back();
  if (target.is_read || !fetch.end.empty()) return false;
  const SharedEntry* newest =
      vnode.uncommitted.find(entry_name(target.bucket, target.key, fetch.begin));
  if (!newest) return false;
  target.state.set(fetch.begin, *newest);
  target.load.fetches.pop_back();
  return true;
}

ReadRequest RedisLoader::next_read(const Target& target) {
  RedisLoad& load = target.load;
  const Fetch& fetch = load.fetches.back();
  const std::string begin = entry_name(target.bucket, target.key, fetch.begin);
  ReadRequest request =
      fetch.end.empty()
          ? point_read(Table::kEntries, begin)
          : range_read(Table::kEntries, begin, entry_name(target.bucket, target.key, fetch.end));
  request.snapshot = load.snapshot;
  const crdt::Entry* string = target.state.find(crdt::kStringSubkey);
  const bool has_string = string && !string->live.empty();
  request.is_high_priority =
      load.bytes + (has_string ? string->live.back().payload.value.size() : 0) >= kLargeLoadBytes;
  if (fetch.end.empty()) return request;
  // Other tasks on the key wait during the read, so only writes that are uncommitted now can
  // differ from the disk.
  if (!target.is_read) {
    load.uncommitted_entries =
        vnode.uncommitted.entries_in(target.bucket, target.key, fetch.begin, fetch.end);
  }
  const uint64_t max_records = turn.env.knobs.vnode.max_step_entries;
  const bool is_small = fetch.limit != 0 && !fetch.is_skipping;
  request.limit_records = uint32_t(is_small ? std::min(fetch.limit, max_records) : max_records);
  request.limit_bytes = load.page_bytes;
  return request;
}

std::vector<KeyEntry> RedisLoader::decode_entries(RedisLoad& load, const ReadResult& result) {
  load.status.Update(result.status);
  check_corruption(result.status);
  std::vector<KeyEntry> entries;
  for (const Record& record : result.records) {
    EntryName name;
    SharedEntry entry = decode(record, &load.status);
    if (!entry || !parse_entry_name(std::string_view(record.key).substr(kTablePrefixBytes), &name))
      continue;
    entries.push_back({std::string(name.subkey), std::move(entry)});
    if (!redis::is_header(name.subkey) && is_wanted(load.fetches.back(), entries.back()))
      load.bytes += record.key.size() + record.value.size();
  }
  return entries;
}

void RedisLoader::add_entries(const Target& target, const ReadResult& result) {
  RedisLoad& load = target.load;
  std::vector<KeyEntry> stored = decode_entries(load, result);
  if (!load.status.ok()) return;
  const Fetch& fetch = load.fetches.back();
  const bool is_truncated = result.more && !fetch.end.empty() && !stored.empty();
  const std::string last_subkey = is_truncated ? stored.back().subkey : std::string();
  std::vector<KeyEntry> entries = std::exchange(load.uncommitted_entries, {});
  if (is_truncated) std::erase_if(entries, [&](const auto& e) { return e.subkey > last_subkey; });
  add_sorted(entries, std::move(stored));
  const bool ends_page =
      is_truncated && fetch.limit != 0 && load.selection.scan == MemberScan::kPage &&
      load.skipped_entries >= kMaxSkippedReads * turn.env.knobs.vnode.max_step_entries;
  if (fetch.skips_removed && !fetch.is_sample) {
    keep_whole_members(fetch, entries);
  } else {
    // The coordinator derives the cursor from the last entry, so that one stays even if obsolete.
    load.skipped_entries += std::erase_if(entries, [&](const KeyEntry& e) {
      return !is_wanted(fetch, e) && !(ends_page && e.subkey == last_subkey);
    });
  }
  // A page that ends early counts as full.
  const uint64_t members = fetch.limit == 0 || ends_page ? fetch.limit : count_members(entries);
  add_sorted(target.state.entries, std::move(entries));
  continue_range(load, members, last_subkey);
}

void RedisLoader::continue_range(RedisLoad& load, uint64_t members,
                                 const std::string& last_subkey) {
  Fetch fetch = std::move(load.fetches.back());
  load.fetches.pop_back();
  const uint64_t missing = fetch.limit - std::min(fetch.limit, members);
  const bool may_end_early = !fetch.is_sample || missing <= redis::kSampleSlack;
  const bool is_large = load.bytes >= load.page_bytes;
  const bool is_satisfied = fetch.limit != 0 && (missing == 0 || (is_large && may_end_early));
  // The first part of a sample is followed by the part that wraps around.
  if (fetch.is_sample && !load.fetches.empty()) {
    load.fetches.back().limit = missing;
    if (is_satisfied) load.fetches.pop_back();
  }
  if (last_subkey.empty()) return;
  fetch.begin = last_subkey + '\0';
  fetch.limit = is_satisfied ? 0 : missing;
  fetch.is_skipping = members == 0;
  if (is_satisfied) {
    // A scan cursor is a member hash (position), so a page includes all members with its last hash.
    fetch.end = std::min(fetch.end, redis::position_end(last_subkey));
    if (!fetch.is_sample) {
      load.page_end = fetch.end;
      load.last_subkey = last_subkey;
    }
  }
  load.fetches.push_back(std::move(fetch));
}

}  // namespace vordb::vnode
