#include "core/vnode/state/uncommitted_writes.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {

CommitGroup* UncommittedWrites::newest_group() {
  if (open_group_) return &*open_group_;
  return in_flight_.empty() ? nullptr : &*in_flight_.back();
}

void UncommittedWrites::write(const std::string& name, SharedEntry entry) {
  entries_[name] = Entry{std::move(entry), open_group_number_};
}

const SharedEntry* UncommittedWrites::find(const std::string& name) const {
  const auto it = entries_.find(name);
  return it == entries_.end() ? nullptr : &it->second.entry;
}

bool UncommittedWrites::has_entries_of(BucketId bucket, std::string_view key) const {
  if (entries_.empty()) return false;
  const std::string begin = key_begin(bucket, key);
  const auto first = entries_.lower_bound(begin);
  return first != entries_.end() && first->first.starts_with(begin);
}

std::vector<KeyEntry> UncommittedWrites::entries_in(BucketId bucket, std::string_view key,
                                                    std::string_view begin,
                                                    std::string_view end) const {
  if (entries_.empty()) return {};
  return entries_in_name_range(entry_name(bucket, key, begin), entry_name(bucket, key, end));
}

std::vector<KeyEntry> UncommittedWrites::entries_in_name_range(const std::string& begin,
                                                               const std::string& end) const {
  std::vector<KeyEntry> found;
  for (auto it = entries_.lower_bound(begin); it != entries_.end() && it->first < end; ++it) {
    EntryName name;
    VORDB_ASSERT(parse_entry_name(it->first, &name), "locally built entry names must be valid");
    found.push_back(KeyEntry{std::string(name.subkey), it->second.entry});
  }
  return found;
}

void UncommittedWrites::erase(const std::string& begin, const std::string& end) {
  entries_.erase(entries_.lower_bound(begin), entries_.lower_bound(end));
}

void UncommittedWrites::add_result(const KeyedResult& result) {
  results_[result.first] = result.second;
  open_group().stored_results.push_back(result);
}

const StoredResult* UncommittedWrites::find_result(const std::string& idempotency_key) const {
  const auto it = results_.find(idempotency_key);
  return it == results_.end() ? nullptr : &it->second;
}

CommitGroup& UncommittedWrites::close_group(OpId op) {
  open_group().op = op;
  in_flight_.push_back(std::move(open_group_));
  ++open_group_number_;
  return *in_flight_.back();
}

Box<CommitGroup> UncommittedWrites::take_durable(OpId op) {
  VORDB_ASSERT(!in_flight_.empty() && in_flight_.front()->op == op,
               "batches must become durable in commit order");
  const uint64_t number = open_group_number_ - in_flight_.size();
  Box<CommitGroup> group = std::move(in_flight_.front());
  in_flight_.pop_front();
  if (empty()) {
    entries_.clear();
    results_.clear();
    return group;
  }
  // An entry or result that a later group has overwritten stays in the overlay.
  for (const Change& change : group->changes) {
    const auto it = entries_.find(entry_name(change.bucket, change.key, change.subkey));
    if (it != entries_.end() && it->second.group == number) entries_.erase(it);
  }
  for (const auto& [token, result] : group->stored_results) {
    const auto it = results_.find(token);
    if (it != results_.end() && it->second == result) results_.erase(it);
  }
  return group;
}

Hlc UncommittedWrites::lowest_hlc() const {
  Hlc lowest = open_group_ ? open_group_->lowest_hlc : Hlc{UINT64_MAX};
  for (const auto& group : in_flight_) lowest = std::min(lowest, group->lowest_hlc);
  return lowest;
}

void UncommittedWrites::add_to(Fingerprint& fingerprint, OpId next) const {
  for (const Box<CommitGroup>& group : in_flight_) {
    fingerprint.add(next - group->op);
    for_each_field(
        [&](std::string_view name, const auto& field) {
          if (name != "op") add_fields(field, fingerprint);
        },
        *group);
  }
  add_fields(open_group_, fingerprint);
  fingerprint.add(entries_.size());
  for (const auto& [name, changed] : entries_) {
    fingerprint.add(name);
    fingerprint.add(open_group_number_ - changed.group);
    add_fields(changed.entry, fingerprint);
  }
  add_fields(results_, fingerprint);
  add_fields(own_clock_row_, fingerprint);
}

}  // namespace vordb::vnode
