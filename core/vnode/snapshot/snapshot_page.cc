#include "core/vnode/snapshot/snapshot_page.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "core/base/assert.h"
#include "core/storage/codec.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

using crdt::Entry;

namespace {

EntryName parsed(std::string_view raw) {
  EntryName name;
  VORDB_ASSERT(parse_entry_name(raw, &name),
               "entry names must have been validated when the page was read");
  return name;
}

std::string key_of(std::string_view raw) {
  const EntryName name = parsed(raw);
  return key_begin(name.bucket, name.key);
}

}  // namespace

ReadRequest SnapshotPage::request(Family data_family, Table table, std::string_view begin,
                                  uint32_t limit) const {
  ReadRequest request;
  request.family = data_family;
  request.snapshot = bounds_.disk_snapshot;
  request.begin = record_key(bounds_.id, table, begin);
  request.end = table_end(bounds_.id, table);
  request.limit_records = limit;
  return request;
}

// Most entries no longer appear in the dot log. One index read finds the next key that does, and
// all keys before it are sent without dots.
std::optional<ReadRequest> SnapshotPage::next_read(Family data_family,
                                                   const Configuration& configuration) {
  if (!has_read_rows_) {
    step_ = Step::kRows;
    ReadRequest rows = request(data_family, Table::kEntries, begin_, limits_.records);
    rows.limit_bytes = limits_.bytes;
    return rows;
  }
  for (;;) {
    if (causal_delta_) {
      step_ = Step::kCausalDelta;
      if (std::optional<ReadRequest> next = causal_delta_->next_read(data_family)) return next;
      end_causal_delta();
    }
    if (std::optional<ReadRequest> next = next_purge_read(data_family)) return next;
    if (next_ == rows_.size() || is_full()) return std::nullopt;
    const std::string key = key_of(rows_[next_].name);
    const bool dropped = !configuration.bucket(parsed(rows_[next_].name).bucket);
    const bool may_have_dots = !dropped && key != oversized_key_ && !is_index_exhausted_;
    if (may_have_dots && next_index_row_ < key) {
      step_ = Step::kNextEntryDot;
      return request(data_family, Table::kEntryDots, key, /*limit=*/1);
    }
    if (may_have_dots && next_index_row_.starts_with(key)) {
      step_ = Step::kEntryDots;
      ReadRequest index_rows = request(data_family, Table::kEntryDots, key, limits_.records);
      index_rows.end = record_key(bounds_.id, Table::kEntryDots, prefix_end(key));
      return index_rows;
    }
    end_key();
  }
}

// The removals precede the key's entries. Otherwise a renewed expiration time would revive the
// purged data at the receiver (D12), until the end of the transfer or, if that never comes, for
// good.
std::optional<ReadRequest> SnapshotPage::next_purge_read(Family data_family) {
  const auto point_read = [&](Step step, Table table, std::string_view name) {
    step_ = step;
    ReadRequest read = request(data_family, table, name, /*limit=*/1);
    read.end.clear();
    return read;
  };
  if (!purge_dot_.empty()) return point_read(Step::kPurge, Table::kDots, purge_dot_);
  if (!purged_subkeys_.empty())
    return point_read(Step::kPurgedEntry, Table::kEntries, oversized_key_ + purged_subkeys_.back());
  if (next_purge_.empty() || is_full()) return std::nullopt;
  step_ = Step::kNextPurge;
  ReadRequest row = request(data_family, Table::kPurges, next_purge_, /*limit=*/1);
  row.end = record_key(bounds_.id, Table::kPurges, prefix_end(oversized_key_));
  return row;
}

absl::Status SnapshotPage::consume_purge(const ReadResult& result) {
  purge_dot_.clear();
  ++records_;
  if (result.records.empty()) return absl::OkStatus();
  pb::DotRecord record;
  absl::Status decoded = decode_record(result.records[0].key, result.records[0].value, &record);
  if (!decoded.ok()) return decoded;
  for (const std::string& subkey : record.subkeys()) {
    if (!crdt::guards_key(subkey)) purged_subkeys_.push_back(subkey);
  }
  records_ += purged_subkeys_.size();
  keys_.push_back(
      {record.bucket_id(), record.key(), /*dots=*/{}, /*entries=*/{}, /*is_oversized=*/true});
  return absl::OkStatus();
}

absl::Status SnapshotPage::consume_purged_entry(const ReadResult& result) {
  auto entry = std::make_shared<Entry>();
  for (const Record& record : result.records) {
    absl::Status decoded = decode_entry(record.key, record.value, entry.get());
    if (!decoded.ok()) return decoded;
  }
  bytes_ += purged_subkeys_.back().size();
  // An entry that was written again must not precede the expiration time (D3).
  if (entry->live.empty())
    keys_.back().entries.push_back({purged_subkeys_.back(), std::move(entry)});
  purged_subkeys_.pop_back();
  return absl::OkStatus();
}

absl::Status SnapshotPage::consume(const ReadResult& result, const Configuration& configuration) {
  if (!result.status.ok()) return result.status;
  switch (step_) {
    case Step::kRows:
      return consume_rows(result);
    case Step::kNextEntryDot:
      is_index_exhausted_ = result.records.empty();
      if (!is_index_exhausted_) next_index_row_ = result.records[0].key.substr(kTablePrefixBytes);
      return absl::OkStatus();
    case Step::kEntryDots:
      begin_causal_delta(result);
      return absl::OkStatus();
    case Step::kCausalDelta:
      return causal_delta_->consume(result, configuration);
    case Step::kNextPurge:
      next_purge_.clear();
      for (const Record& row : result.records) {
        if (row.key.size() < kDotNameBytes) return absl::DataLossError("corrupt index of purges");
        purge_dot_ = row.key.substr(row.key.size() - kDotNameBytes);
        next_purge_ = row.key.substr(kTablePrefixBytes) + '\0';
      }
      return absl::OkStatus();
    case Step::kPurge:
      return consume_purge(result);
    case Step::kPurgedEntry:
      return consume_purged_entry(result);
  }
  return absl::OkStatus();
}

absl::Status SnapshotPage::consume_rows(const ReadResult& result) {
  has_read_rows_ = true;
  has_more_ = result.more;
  for (const Record& record : result.records) {
    auto entry = std::make_shared<Entry>();
    absl::Status decoded = decode_entry(record.key, record.value, entry.get());
    if (!decoded.ok()) return decoded;
    EntryName name;
    Row& row = rows_.emplace_back();
    row.name = record.key.substr(kTablePrefixBytes);
    row.entry = std::move(entry);
    row.bytes = record.value.size();
    if (!parse_entry_name(row.name, &name)) {
      return absl::DataLossError("corrupt entry record: invalid key");
    }
  }
  return absl::OkStatus();
}

// An index row consists of an entry_dots_prefix() and the dot.
void SnapshotPage::begin_causal_delta(const ReadResult& index_rows) {
  const EntryName first = parsed(rows_[next_].name);
  const std::string key = key_begin(first.bucket, first.key);
  absl::btree_set<std::string_view> touched;
  for (const Record& record : index_rows.records) {
    const std::string_view row = std::string_view(record.key).substr(kTablePrefixBytes);
    if (row.size() > kDotNameBytes) touched.insert(row.substr(0, row.size() - kDotNameBytes));
  }
  // Derived entries are never replicated. If the index read was truncated, any entry may
  // have been touched.
  std::vector<std::string> subkeys;
  uint64_t row_bytes = 0;
  for (size_t i = next_; i < rows_.size() && rows_[i].name.starts_with(key); ++i) {
    row_bytes += rows_[i].bytes;
    const std::string_view subkey = std::string_view(rows_[i].name).substr(key.size());
    if (crdt::is_derived(subkey) || sent_entries_.contains(rows_[i].name)) continue;
    if (index_rows.more || touched.contains(entry_dots_prefix(first.bucket, first.key, subkey)))
      subkeys.emplace_back(subkey);
  }
  if (subkeys.empty()) return end_key();
  // A value that exceeds a message is sent in any case, and its dots add little.
  CausalDelta::Bounds bounds = bounds_;
  bounds.max_key_bytes =
      std::min(limits_.key_bytes,
               std::max<uint64_t>(bounds.max_key_bytes, row_bytes + bounds.max_key_bytes / 16));
  causal_delta_ = CausalDelta::from_entries(bounds, first.bucket, std::string(first.key), subkeys);
}

void SnapshotPage::end_causal_delta() {
  const CausalDelta causal_delta = *std::exchange(causal_delta_, std::nullopt);
  const std::string key = key_of(rows_[next_].name);
  // A key whose causal delta exceeds one message is sent without dots, and is not tried again.
  if (causal_delta.keys().empty()) {
    oversized_key_ = next_purge_ = key;
    return;
  }
  for (const CausalDelta::Key& included : causal_delta.keys()) {
    for (const KeyEntry& e : included.entries) {
      if (!e.entry->is_empty()) sent_entries_.insert(key + e.subkey);
    }
    records_ += included.entries.size() + included.dots.size();
    keys_.push_back(included);
  }
  bytes_ += causal_delta.bytes();
  end_key();
}

void SnapshotPage::end_key() {
  const EntryName first = parsed(rows_[next_].name);
  const std::string key = key_begin(first.bucket, first.key);
  CausalDelta::Key rest;
  rest.bucket = first.bucket;
  rest.key = std::string(first.key);
  rest.is_oversized = key == oversized_key_;
  for (; next_ < rows_.size() && rows_[next_].name.starts_with(key); ++next_) {
    Row& row = rows_[next_];
    const std::string_view subkey = std::string_view(row.name).substr(key.size());
    if (crdt::is_derived(subkey) || sent_entries_.contains(row.name)) continue;
    bytes_ += row.bytes;
    ++records_;
    rest.entries.push_back(KeyEntry{std::string(subkey), std::move(row.entry)});
  }
  if (!rest.entries.empty()) keys_.push_back(std::move(rest));
}

void SnapshotPage::add_to(pb::Updates* updates) const {
  for (const CausalDelta::Key& key : keys_) {
    if (!key.entries.empty()) key.add_to(updates);
  }
}

SnapshotPosition SnapshotPage::next_position() const {
  SnapshotPosition position;
  if (next_ == rows_.size() && !has_more_) {
    position.table = Table::kDots;
    return position;
  }
  // The smallest name after the last one sent. A part may consist of removals.
  position.name = next_ == 0 ? begin_ : rows_[next_ - 1].name + '\0';
  position.oversized_key = oversized_key_;
  position.next_purge = next_purge_;
  position.sent_entries.insert(sent_entries_.lower_bound(position.name), sent_entries_.end());
  return position;
}

}  // namespace vordb::vnode
