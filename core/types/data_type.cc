// The default implementations of DataType's functions.
#include "core/types/data_type.h"

#include <algorithm>
#include <map>

#include "core/base/sort_unique.h"
#include "core/cluster/config/ring.h"

namespace vordb::types {

uint16_t DataType::partition_of(std::string_view, uint64_t key_hash, uint32_t ring_size) const {
  return cluster::partition_of(key_hash, ring_size);
}

std::optional<ClientError> DataType::validate(const ClientRequest&) const { return std::nullopt; }

ReadQuery ReadQuery::of(const KeyRead& read) {
  return {.operation = read.operation,
          .now_ms = read.now_ms,
          .limit = read.limit,
          .after = read.after,
          .subkeys = read.subkeys,
          .program = read.program,
          .parsed = &read.parsed,
          .is_resp3 = read.is_resp3,
          .watch_id = read.watch_id.value_or(0)};
}

// A scan with an empty `begin` starts at the first subkey, so it reads the header too.
MemberPlan DataType::plan_members(const Selection& selection, const MemberContext& context) const {
  const bool scans = selection.scan != MemberScan::kNone && layout_.has_members();
  // The loader may cache the result as the whole key if the scan starts at the first subkey, or if
  // the type has no members and the header is loaded.
  MemberPlan plan{.covers_all_members = layout_.has_members() ? scans && selection.begin.empty()
                                                              : context.header != nullptr};
  if (scans) {
    plan.fetches.push_back(
        {selection.begin, std::string(layout_.members_end),
         selection.scan == MemberScan::kPage ? selection.limit : context.step_entries});
  }
  // The last fetch runs first. In ascending order, no loaded entry has to move for a later one.
  for (auto subkey = selection.members.rbegin(); subkey != selection.members.rend(); ++subkey) {
    // A selected entry of the header needs no fetch if the header is loaded.
    if (!context.header || crdt::is_member(*subkey)) plan.fetches.push_back({*subkey});
  }
  return plan;
}

LoadPlan DataType::plan_read(const ReadQuery&, Random&) const { return {.needs_header = true}; }

MutationTraits DataType::traits(const KeyMutation& mutation, const Bucket&) const {
  return {.adds_data = !is_removal(mutation.operation)};
}

// A summary depends on the header, and on all entries of each member that changes.
LoadPlan DataType::plan_replace(std::vector<std::string> subkeys) const {
  if (layout_.has_summary) {
    std::erase_if(subkeys, [](const std::string& subkey) { return !crdt::is_member(subkey); });
    for (std::string& subkey : subkeys) subkey.resize(member_of(subkey).size());
    sort_unique(subkeys);
  }
  return {layout_.has_summary, {.members = std::move(subkeys)}};
}

Edit DataType::replace(KeyState& state, Replacements&& entries) const {
  Edit edit;
  if (entries.size() <= 2) {
    for (auto& [subkey, entry] : entries)
      edit.replace(state, std::string(subkey), std::move(entry));
    return edit;
  }
  // A repair can carry a whole set, for which single insertions and removals take quadratic time.
  std::map<std::string_view, SharedEntry> merged;
  for (const KeyEntry& e : state.entries) merged.emplace_hint(merged.end(), e.subkey, e.entry);
  for (auto& [subkey, entry] : entries) {
    const auto after = std::make_shared<const crdt::Entry>(std::move(entry));
    edit.changes.push_back({std::string(subkey), std::exchange(merged[subkey], after), after});
  }
  decltype(state.entries) result;
  for (auto& [subkey, entry] : merged) {
    if (!entry->is_empty()) result.push_back({std::string(subkey), std::move(entry)});
  }
  state.entries = std::move(result);
  return edit;
}

bool DataType::is_visible_change(const KeyState&, const Edit& edit, uint64_t) const {
  return !edit.changes.empty();
}

std::optional<Hlc> DataType::due_time(std::string_view, const crdt::Entry&) const {
  return std::nullopt;
}

Edit DataType::drop(KeyState&, std::string_view, const Stability&) const { return {}; }

bool DataType::may_be_dropped(crdt::EntryKind, const crdt::Entry&, const KeyState&, Hlc) const {
  return false;
}

std::optional<Hlc> DataType::key_due_time(const KeyState&) const { return std::nullopt; }

LoadPlan DataType::plan_purge(const std::optional<std::string>& resume_after) {
  return {.needs_header = true,
          .selection = {.scan = MemberScan::kPurge, .begin = resume_after.value_or("")}};
}

Edit DataType::purge(const LoadedKey&, const Stamp&, Hlc) const { return {}; }

Edit drop_entry(const DataType& type, KeyState& state, std::string_view subkey) {
  crdt::Entry rest;
  rest.context = state.find(subkey)->context;
  return type.replace(state, {{subkey, std::move(rest)}});
}

ClientError replica_behind() {
  return {ErrorCode::kUnavailable, Outcome::kRejected,
          "this replica has not received all writes in the request's context yet", "retry"};
}

// A mutation may request an earlier time than the bucket's TTL gives. The result is after `hlc`,
// because garbage collection assumes that all writes of an expired key precede its expiry (D12).
uint64_t expiration_ms(const KeyMutation& mutation, const Bucket& bucket, Hlc hlc) {
  if (bucket.config.ttl_seconds == 0) return 0;
  const uint64_t latest_ms = hlc.ms() + bucket.ttl_ms();
  if (mutation.expires_at_ms == 0) return latest_ms;
  return std::clamp<uint64_t>(mutation.expires_at_ms, hlc.ms() + 1, latest_ms);
}

}  // namespace vordb::types
