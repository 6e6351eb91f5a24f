#include "core/types/redis/data/member_plan.h"

#include <algorithm>
#include <string>

#include "core/types/redis/data/key_view.h"

namespace vordb::redis {

namespace {

using types::Fetch;
using types::MemberContext;
using types::MemberPlan;

// Point reads of fewer list elements cost less than one range read.
constexpr size_t kMinRunElements = 8;

// The limits of R12. A substitute must have room for a new instance even if it still sees one that
// the home had emptied. Without a fence, small keys keep the usual merge rules.
constexpr uint64_t kMaxScannedMembers = 10'000;
constexpr uint64_t kMaxRemovedMembers = 1'000;
constexpr uint64_t kMaxUnguardedMembers = 100;
constexpr ptrdiff_t kMaxHiddenInstances = 2;
constexpr ptrdiff_t kMaxGuardedInstances = 3;

ptrdiff_t live_instances(const KeyView& key) {
  return std::ranges::count_if(key.summary().rows, [&](const Summary::Row& row) {
    return !key.is_obsolete(row.type, row.instance);
  });
}

// Includes the obsolete ones, which a scan must pass until they are purged.
uint64_t stored_members(const KeyView& key) {
  uint64_t count = 0;
  for (const Summary::Row& row : key.summary().rows) count += row.members;
  return count;
}

// The number of members that are neither removed, replaced nor expired, of any type.
uint64_t live_members(const KeyView& key) {
  uint64_t count = 0;
  for (const Summary::Row& row : key.summary().rows)
    count += key.is_obsolete(row.type, row.instance) ? 0 : row.members;
  return count;
}

// A sample starts at the random subkey `begin` and wraps around; the last fetch runs first. Its
// limit includes kSampleSlack spare members. If it needs every member, the range is read in order.
void plan_sample(const Selection& selection, const KeyView& key, MemberPlan& plan) {
  const bool needs_all = key.size() + kSampleSlack <= selection.limit;
  Fetch all{.begin = std::string(members_begin(key.type())),
            .end = std::string(members_end(key.type())),
            .limit = needs_all ? 0 : selection.limit,
            .since = key.obsolete_before(),
            .sample_slack = kSampleSlack,
            .skips_removed = true};
  if (!needs_all && all.begin < selection.begin) {
    Fetch wrapped = all;
    wrapped.end = selection.begin;
    plan.fetches.push_back(std::move(wrapped));
    all.begin = selection.begin;
  }
  plan.fetches.push_back(std::move(all));
}

// `step` is the number of members that one step of a mutation may change. The tag in `begin` gives
// the type that a page or sample asks for; if the key has another type, nothing is read. A subtotal
// is an entry with one replica's HINCRBY amounts for a field.
void plan_scan(const Selection& selection, const KeyView& key, uint64_t step, MemberPlan& plan) {
  const std::string& begin = selection.begin;
  if (is_header(begin) || begin >= kMembersEnd) return;  // outside the range of the members
  const Type type = type_of(begin);
  const std::string all_end(kMembersEnd);
  const bool is_deletion = selection.scan == MemberScan::kDeletion;
  const Hlc since = key.obsolete_before();
  if (selection.skips_large_key &&
      (is_deletion ? is_worth_hiding(key) : stored_members(key) > kMaxScannedMembers)) {
    plan.exceeds_limit = true;
  } else if (is_deletion && selection.limit == 0) {
    // The limit 0 marks one step of a deletion that may take several. It covers members of any type
    // (Type::kNone), and expired ones too, which a concurrent change of the TTL could revive.
    if (key.has_members_since(Type::kNone, key.replaced_before()))
      plan.fetches.push_back({.begin = begin,
                              .end = all_end,
                              .limit = step,
                              .since = key.replaced_before(),
                              .skips_removed = true});
  } else if (is_deletion || selection.scan == MemberScan::kAllTypes) {
    // A transaction or script needs all members at once, and a deletion in it must fit into one
    // step. Obsolete members do not count toward the limit.
    plan.exceeds_limit = live_members(key) > (is_deletion ? step : selection.limit);
    if (plan.exceeds_limit || !key.has_members_since(Type::kNone, since)) return;
    plan.fetches.push_back({.begin = begin, .end = all_end, .since = since, .skips_removed = true});
    plan.covers_all_members = true;
  } else if (key.type() == type && selection.scan == MemberScan::kSample) {
    plan_sample(selection, key, plan);
  } else if (key.type() == type) {
    // A hash that is listed in insertion order must not be split by the COUNT of HSCAN (R10).
    const bool is_ordered = type == Type::kHash && key.size() <= kMaxOrderedFields;
    plan.fetches.push_back({begin, std::string(members_end(type)),
                            is_ordered ? kMaxPageMembers : selection.limit, since});
    // The range covers the key if it starts at the first hash position and no other type is stored.
    // Subtotals that a removal has reset are in no row of the summary, and may lie outside it.
    plan.covers_all_members =
        position_of(begin) == 0 && key.summary().field_subtotals == 0 &&
        std::ranges::all_of(key.summary().rows, [&](const auto& row) { return row.type == type; });
  }
}

// Fetches a page of members if some are obsolete at the stable time, up to which all writes are
// merged, or at a later `purge_time`. It also does so if concurrent writes gave the key several
// types. The newest type wins, and the removal of the others is replicated with one of its entries
// (R5). That entry is fetched too, unless it is a string and thus in the header.
void plan_purge(const Selection& selection, const KeyView& key, const MemberContext& context,
                MemberPlan& plan) {
  const Hlc before =
      KeyView::at_stable_time(*context.header, std::max(context.stable_time, selection.purge_time))
          .obsolete_before();
  const auto is_obsolete = [&](const Summary::Row& row) { return row.instance < before; };
  if (!key.has_type_conflict() && std::ranges::none_of(key.summary().rows, is_obsolete)) return;
  if (key.has_type_conflict() && key.type() != Type::kString) {
    plan.fetches.push_back({.begin = std::string(members_begin(key.type())),
                            .end = std::string(members_end(key.type())),
                            .limit = 1,
                            .since = key.instance(),
                            .sample_slack = kSampleSlack,
                            .skips_removed = true});
  }
  plan.fetches.push_back({std::max(selection.begin, std::string(kMembersBegin)),
                          std::string(kMembersEnd), context.step_entries});
}

}  // namespace

bool is_worth_hiding(const KeyView& key) {
  return stored_members(key) > kMaxRemovedMembers && live_instances(key) <= kMaxHiddenInstances &&
         key.has_members_since(Type::kNone, key.replaced_before());
}

bool needs_new_instance(const KeyView& key, Hlc unseen_tombstones_before, bool is_fenced) {
  return key.size() != 0 && (is_fenced || stored_members(key) > kMaxUnguardedMembers) &&
         key.instance() < unseen_tombstones_before && live_instances(key) <= kMaxGuardedInstances;
}

MemberPlan plan_members(const Selection& selection, const MemberContext& context) {
  // The entry of a removed member can remain for a while, and the summary does not count it. Only
  // without such entries can the summary show that a plan covers all members.
  if (context.has_no_removed_entries && Summary::stored_in(*context.header) == Summary{})
    return {.covers_all_members = true};
  MemberPlan plan;
  if (selection.members.empty() && selection.scan == MemberScan::kNone) return plan;
  const KeyView key(*context.header, context.now_ms);
  if (selection.scan == MemberScan::kPurge) {
    plan_purge(selection, key, context, plan);
  } else if (selection.scan != MemberScan::kNone) {
    plan_scan(selection, key, context.step_entries, plan);
  }
  // No scan of members loads the score index.
  plan.covers_all_members &= context.has_no_removed_entries &&
                             std::ranges::none_of(key.summary().rows, [](const Summary::Row& row) {
                               return row.type == Type::kSortedSet;
                             });
  // A replica merges a push or a trim of many elements by name, whereas its home has read few rows.
  const bool is_run = selection.members.size() >= kMinRunElements && plan.fetches.empty() &&
                      std::ranges::all_of(selection.members, [](const std::string& member) {
                        return type_of(member) == Type::kList;
                      });
  for (auto member = selection.members.rbegin(); member != selection.members.rend(); ++member) {
    // HINCRBY stores subtotals after a field's value, so such a field needs a range read.
    const bool may_have_subtotals =
        key.summary().field_subtotals != 0 && type_of(*member) == Type::kHash;
    plan.fetches.push_back({*member, may_have_subtotals ? member_end(*member) : ""});
    plan.fetches.back().is_in_run = is_run;
  }
  return plan;
}

}  // namespace vordb::redis
