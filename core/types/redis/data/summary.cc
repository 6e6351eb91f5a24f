#include "core/types/redis/data/summary.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "core/base/big_endian.h"
#include "core/base/fingerprint.h"
#include "core/crdt/counter.h"

namespace vordb::redis {

namespace {

// The encoding is `field_subtotals` in 8 bytes, followed by the rows. A row is the tag byte that
// starts the subkeys of its type, and then `instance`, `members` and `dots` in 8 bytes each.
constexpr size_t kSummaryRowBytes = 1 + 3 * 8;

}  // namespace

SharedEntry summary_entry(std::string encoded, std::string gaps) {
  auto entry = std::make_shared<crdt::Entry>();
  crdt::LiveDot& live = entry->live.emplace_back();
  live.dot.counter = 1;  // a placeholder: the record format requires a dot
  live.payload.value = std::move(encoded);
  if (gaps.empty()) return entry;
  crdt::LiveDot& second = entry->live.emplace_back();
  second.dot.counter = 2;
  second.payload.value = std::move(gaps);
  return entry;
}

std::string_view encoded_gaps(const KeyState& state) {
  const crdt::Entry* entry = state.find(crdt::kSummarySubkey);
  return entry && entry->live.size() > 1 ? entry->live[1].payload.value : std::string_view();
}

std::string_view encoded_summary(const crdt::Entry& entry) {
  return entry.live.empty() ? std::string_view() : entry.live[0].payload.value;
}

Summary Summary::stored_in(const KeyState& state) {
  Summary summary;
  if (state.entries.empty() || state.entries[0].subkey != crdt::kSummarySubkey) return summary;
  std::string_view bytes = encoded_summary(*state.entries[0].entry);
  if (bytes.size() < 8) return summary;
  summary.field_subtotals = read_big_endian<uint64_t>(bytes);
  for (bytes.remove_prefix(8); bytes.size() >= kSummaryRowBytes;
       bytes.remove_prefix(kSummaryRowBytes)) {
    summary.rows.push_back(
        {type_of(bytes.substr(0, 1)), Hlc{read_big_endian<uint64_t>(bytes.substr(1))},
         read_big_endian<uint64_t>(bytes.substr(9)), read_big_endian<uint64_t>(bytes.substr(17))});
  }
  return summary;
}

Summary Summary::recount(const KeyState& state) {
  Summary summary;
  for (size_t next = 0; next < state.entries.size();) {
    const std::string& subkey = state.entries[next].subkey;
    if (is_header(subkey) || crdt::is_derived(subkey)) {
      ++next;
      continue;
    }
    const std::span<const KeyEntry> member = entries_with_prefix(state, member_of(subkey));
    summary.add(member);
    next += member.size();
  }
  return summary;
}

void Summary::store_in(KeyState& state, std::string gaps) const {
  if (rows.empty() && field_subtotals == 0 && !state.find(crdt::kExpirySubkey) &&
      entries_with_prefix(state, kStringSubtotalPrefix).empty())
    return state.set(crdt::kSummarySubkey, nullptr);
  std::string bytes;
  append_big_endian(bytes, field_subtotals);
  for (const Row& each : rows) {
    bytes.append(members_begin(each.type));
    for (const uint64_t number : {each.instance.word, each.members, each.dots})
      append_big_endian(bytes, number);
  }
  const crdt::Entry* stored = state.find(crdt::kSummarySubkey);
  if (!stored || encoded_summary(*stored) != bytes || encoded_gaps(state) != gaps)
    state.set(crdt::kSummarySubkey, summary_entry(std::move(bytes), std::move(gaps)));
}

Summary::Row& Summary::row(Type type, Hlc instance) {
  const auto at = std::partition_point(rows.begin(), rows.end(), [&](const Row& each) {
    return std::tie(each.type, each.instance) < std::tie(type, instance);
  });
  if (at != rows.end() && at->type == type && at->instance == instance) return *at;
  return *rows.insert(at, Row{type, instance, 0, 0});
}

void Summary::count(std::span<const KeyEntry> member, int delta) {
  if (member.empty()) return;
  const uint64_t step = uint64_t(delta);  // unsigned addition wraps, so -1 subtracts
  const Type type = type_of(member[0].subkey);
  std::optional<Hlc> latest;
  for (const KeyEntry& e : member) {
    if (is_subtotal(e.subkey)) {
      field_subtotals += step;
      // A subtotal that was reset does not make its field exist.
      if (!crdt::is_counter_present(*e.entry)) continue;
    }
    for (const crdt::LiveDot& live : e.entry->live) {
      row(type, live.payload.instance).dots += step;
      latest = std::max(latest.value_or(Hlc{}), live.payload.instance);
    }
  }
  if (latest) row(type, *latest).members += step;
  rows.erase(std::remove_if(rows.begin(), rows.end(), [](const Row& r) { return r.dots == 0; }),
             rows.end());
}

}  // namespace vordb::redis
