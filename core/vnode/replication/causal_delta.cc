#include "core/vnode/replication/causal_delta.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "core/crdt/entry.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/replication/key_update.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::Entry;

namespace {

// Approximate size of a dot in a message, excluding its subkeys.
constexpr size_t kDotBytes = 48;

// Parses the dot at the end of a record key of the dot log or one of its indexes.
std::optional<Dot> dot_of(const Record& row) {
  Dot dot;
  if (row.key.size() < kDotNameBytes ||
      !parse_dot_name(std::string_view(row.key).substr(row.key.size() - kDotNameBytes), &dot))
    return std::nullopt;
  return dot;
}

}  // namespace

CausalDelta CausalDelta::from_dots(const Bounds& bounds, std::vector<Dot> dots) {
  CausalDelta causal_delta(bounds);
  causal_delta.remaining_dots_ = std::move(dots);
  std::reverse(causal_delta.remaining_dots_.begin(), causal_delta.remaining_dots_.end());
  return causal_delta;
}

CausalDelta CausalDelta::from_entries(const Bounds& bounds, BucketId bucket, std::string key,
                                      const std::vector<std::string>& subkeys) {
  CausalDelta causal_delta(bounds);
  PendingKey& pending = causal_delta.pending_keys_.emplace_back();
  pending.key.bucket = bucket;
  pending.key.key = std::move(key);
  for (const std::string& subkey : subkeys) add_subkey(pending, subkey);
  return causal_delta;
}

size_t CausalDelta::entry_count() const {
  size_t count = 0;
  for (const PendingKey& pending : pending_keys_) count += pending.subkeys.size();
  return count;
}

ReadRequest CausalDelta::point_read(Family data_family, Table table, std::string_view name) const {
  ReadRequest request;
  request.family = data_family;
  request.snapshot = bounds_.disk_snapshot;
  request.begin = record_key(bounds_.id, table, name);
  return request;
}

// The log records of all requested dots are read first, so that each key is collected only once.
std::optional<ReadRequest> CausalDelta::next_read(Family data_family) {
  if (!clock_) {
    step_ = Step::kBase;
    ReadRequest request = stored_vnode_request(bounds_.id);
    request.snapshot = bounds_.disk_snapshot;
    return request;
  }
  if (!remaining_dots_.empty()) return read_requested(data_family);
  while (next_pending_ < pending_keys_.size()) {
    PendingKey& pending = pending_keys_[next_pending_];
    if (pending.bytes > bounds_.max_key_bytes) {
      if (!first_unlogged_dot_ && !pending.key.dots.empty())
        first_unlogged_dot_ = pending.key.dots.front().dot;
    } else if (std::optional<ReadRequest> request = read_for_pending_key(data_family)) {
      return request;
    } else {
      for (const LoggedDot& logged : pending.key.dots) included_dots_.insert(logged.dot);
      // Keys that do not fit are dropped, and sent once the peer reports that it still lacks them.
      if (size_.add_and_check_full(pending.bytes, pending.key.dots.size(), bounds_.body))
        next_pending_ = pending_keys_.size();
      finished_keys_.push_back(std::move(pending.key));
    }
    ++next_pending_;
  }
  return std::nullopt;
}

// Consecutive dots are read as one range.
ReadRequest CausalDelta::read_requested(Family data_family) {
  step_ = Step::kRequested;
  const Dot first = remaining_dots_.back();
  const auto next = [&] { return Dot{first.replica, first.counter + run_length_}; };
  run_length_ = 1;
  while (run_length_ < remaining_dots_.size() &&
         remaining_dots_[remaining_dots_.size() - 1 - run_length_] == next())
    ++run_length_;
  ReadRequest request = point_read(data_family, Table::kDots, dot_name(first));
  if (run_length_ == 1) return request;
  request.end = record_key(bounds_.id, Table::kDots, dot_name(next()));
  request.limit_records =
      uint32_t(std::min(run_length_, bounds_.body.max_requested - requested_size_.dots));
  request.limit_bytes = bounds_.body.max_bytes;
  return request;
}

// Follows entries to dots and dots to entries until the closure is complete, then reads the entries
// in order.
std::optional<ReadRequest> CausalDelta::read_for_pending_key(Family data_family) {
  PendingKey& pending = pending_keys_[next_pending_];
  // Known dots are read before more entries are searched, which reveals a large closure early.
  while (!pending.searches.empty() ||
         (pending.unread_dots.empty() && !pending.unsearched_subkeys.empty())) {
    if (pending.searches.empty()) {
      plan_searches(pending);
    } else if (std::optional<ReadRequest> request = continue_search(data_family)) {
      return request;
    }
  }
  if (pending.omits_dots && !pending.has_read_purges) {
    step_ = Step::kPurges;
    ReadRequest request =
        point_read(data_family, Table::kPurges, key_begin(pending.key.bucket, pending.key.key));
    request.end =
        record_key(bounds_.id, Table::kPurges, key_end(pending.key.bucket, pending.key.key));
    request.limit_records = UINT32_MAX;
    return request;
  }
  if (!pending.unread_dots.empty()) {
    step_ = Step::kRecord;
    dot_ = pending.unread_dots.back();
    pending.unread_dots.pop_back();
    return point_read(data_family, Table::kDots, dot_name(dot_));
  }
  const std::vector<KeyEntry>& entries = pending.key.entries;
  const auto next = entries.empty() ? pending.subkeys.begin()
                                    : pending.subkeys.upper_bound(entries.back().subkey);
  if (next == pending.subkeys.end()) return std::nullopt;
  step_ = Step::kEntry;
  subkey_ = *next;
  return point_read(data_family, Table::kEntries,
                    entry_name(pending.key.bucket, pending.key.key, subkey_));
}

// Returns the next read of the current search, or nullopt if `index_rows_` has served it.
std::optional<ReadRequest> CausalDelta::continue_search(Family data_family) {
  const PendingKey& pending = pending_keys_[next_pending_];
  const DotSearch& search = pending.searches.back();
  ReadRequest request =
      point_read(data_family, Table::kEntryDots, key_begin(pending.key.bucket, pending.key.key));
  const std::string prefix = request.begin;
  request.begin = prefix + search.subkey + dot_name({search.replica, search.from});
  request.end = prefix + search.subkey + dot_name({search.replica, search.last + 1});
  // Older dots are optional, and each may add as many entries again.
  const bool is_large = pending.subkeys.size() >= bounds_.body.max_entries;
  request.limit_records = is_large ? 1 : bounds_.body.max_entry_dots;
  if (const std::optional<ReadResult> result = index_rows_.find(request)) {
    consume_entry_dots(*result);
    return std::nullopt;
  }
  // A few entries may be far apart, with many trimmed rows between them that the disk has to skip.
  const bool is_wide = pending.unsearched_subkeys.size() >= bounds_.body.max_entry_dots;
  step_ = is_wide && search.newest == 0 ? Step::kIndexRows : Step::kEntryDots;
  if (step_ == Step::kEntryDots) return request;
  return index_rows_.extend(
      std::move(request), prefix_end(prefix + *pending.unsearched_subkeys.rbegin()),
      std::min(bounds_.body.max_entries, bounds_.body.max_bytes / prefix.size()));
}

// The searches run in the order of the index.
void CausalDelta::plan_searches(PendingKey& pending) const {
  for (const crdt::VnodeClock::Replica& replica : clock_->replicas()) {
    if (bounds_.receiver_dots.covers(replica)) continue;
    pending.searches.push_back({*pending.unsearched_subkeys.begin(), replica.id,
                                bounds_.receiver_dots.base_of(replica.id) + 1,
                                clock_->highest_of(replica.id)});
  }
  std::ranges::reverse(pending.searches);
  pending.unsearched_subkeys.erase(pending.unsearched_subkeys.begin());
}

// A register's dots are looked up only after its entry has been read.
void CausalDelta::add_subkey(PendingKey& pending, const std::string& subkey) {
  if (pending.subkeys.insert(subkey).second && !crdt::is_single_value(subkey))
    pending.unsearched_subkeys.insert(indexed_subkey(subkey));
}

void CausalDelta::add_found_dot(const Dot& dot) {
  PendingKey& pending = pending_keys_[next_pending_];
  if (!bounds_.receiver_dots.contains(dot) && pending.found_dots.insert(dot).second)
    pending.unread_dots.push_back(dot);
}

absl::Status CausalDelta::consume(const ReadResult& result, const Configuration& configuration) {
  if (!result.status.ok()) return result.status;
  switch (step_) {
    case Step::kBase:
      return consume_base(result);
    case Step::kRequested:
      return consume_requested(result, configuration);
    case Step::kEntryDots:
      consume_entry_dots(result);
      break;
    case Step::kIndexRows:
      index_rows_.store(result);
      break;
    case Step::kPurges:
      pending_keys_[next_pending_].has_read_purges = true;
      for (const Record& row : result.records) {
        if (const std::optional<Dot> dot = dot_of(row)) add_found_dot(*dot);
      }
      break;
    case Step::kRecord:
      // A dot that was not requested may already be trimmed from the log, if every owner has it.
      if (!result.records.empty()) return consume_record(dot_, result.records[0], configuration);
      break;
    case Step::kEntry:
      return consume_entry(result);
  }
  return absl::OkStatus();
}

absl::Status CausalDelta::consume_base(const ReadResult& result) {
  StoredVnode stored;
  absl::Status decoded = decode_stored_vnode(bounds_.id, result.records, &stored);
  if (!decoded.ok()) return decoded;
  if (!stored.exists) return absl::NotFoundError("vnode has no state record yet");
  clock_ = std::move(stored.clock);
  return absl::OkStatus();
}

absl::Status CausalDelta::consume_requested(const ReadResult& result,
                                            const Configuration& configuration) {
  // Matches the rows against the run of dots. A dot without a row is not in the log, unless the
  // read was truncated before it.
  auto row = result.records.begin();
  for (; run_length_ > 0 && (row != result.records.end() || !result.more); --run_length_) {
    if (requested_entries_ >= bounds_.body.max_entries) break;
    const Dot dot = remaining_dots_.back();
    remaining_dots_.pop_back();
    if (row == result.records.end() || dot_of(*row) != dot) {
      if (!first_unlogged_dot_) first_unlogged_dot_ = dot;
      continue;
    }
    requested_size_.bytes += row->value.size();
    ++requested_size_.dots;
    if (absl::Status status = consume_record(dot, *row++, configuration); !status.ok())
      return status;
  }
  if (requested_size_.dots >= bounds_.body.max_requested ||
      requested_size_.bytes >= bounds_.body.max_bytes ||
      requested_entries_ >= bounds_.body.max_entries)
    remaining_dots_.clear();
  return absl::OkStatus();
}

// The disk only iterates forward, so the newest dot is found by probing from the end with a growing
// stride, in a logarithmic number of reads.
void CausalDelta::consume_entry_dots(const ReadResult& result) {
  PendingKey& pending = pending_keys_[next_pending_];
  DotSearch& search = pending.searches.back();
  const bool first_page = search.newest == 0;
  for (const Record& row : result.records) {
    const std::optional<Dot> dot = dot_of(row);
    if (!dot) continue;
    if (first_page) add_found_dot(*dot);
    search.newest = dot->counter;
  }
  // A read that was not truncated has reached `last`, so no dot lies above those found.
  if (!result.more) search.last = result.records.empty() ? search.from - 1 : search.newest;
  pending.omits_dots |= result.more;
  if (search.newest == 0 || search.newest == search.last) {
    if (search.newest != 0) add_found_dot({search.replica, search.newest});
    pending.searches.pop_back();
    return;
  }
  // The stride grows eightfold, but covers at most half of the remaining range, as in a bisection.
  const uint64_t half = (search.last - search.newest + 1) / 2;
  search.stride = std::min(half, search.stride * 8);
  search.from = search.last + 1 - search.stride;
}

absl::Status CausalDelta::consume_record(const Dot& dot, const Record& row,
                                         const Configuration& configuration) {
  pb::DotRecord record;
  absl::Status opened = decode_record(row.key, row.value, &record);
  if (!opened.ok()) return opened;
  const Bucket* bucket = configuration.bucket(record.bucket_id());
  if (record.is_void() || !bucket) {
    // This also applies to unrequested dots, if the bucket was dropped during collection.
    if (included_dots_.insert(dot).second) void_dots_.push_back(dot);
    return absl::OkStatus();
  }
  size_t index = next_pending_;
  if (step_ == Step::kRequested) {
    requested_entries_ += size_t(record.subkeys_size());
    index = index_of_key_.try_emplace({record.bucket_id(), record.key()}, pending_keys_.size())
                .first->second;
    if (index == pending_keys_.size())
      pending_keys_.push_back({Key{record.bucket_id(), record.key(), /*dots=*/{}, /*entries=*/{}}});
  }
  PendingKey& pending = pending_keys_[index];
  pending.found_dots.insert(dot);
  pending.bytes += kDotBytes + record.token().size();
  pending.key.dots.push_back(decode_logged_dot(dot, record));
  for (const std::string& subkey : record.subkeys()) {
    pending.bytes += subkey.size();
    add_subkey(pending, subkey);
  }
  if (bucket->has_expiry_entries()) add_subkey(pending, crdt::meta_subkey());
  return absl::OkStatus();
}

absl::Status CausalDelta::consume_entry(const ReadResult& result) {
  PendingKey& pending = pending_keys_[next_pending_];
  auto entry = std::make_shared<Entry>();  // if absent: no live dots as of the clock base
  if (!result.records.empty()) {
    const Record& record = result.records[0];
    absl::Status decoded = decode_entry(record.key, record.value, entry.get());
    if (!decoded.ok()) return decoded;
    pending.bytes += record.value.size();
  }
  if (crdt::is_single_value(subkey_)) {
    // A register's live dot supersedes all other dots that touched it, so only that dot is needed.
    // This avoids range reads of the index.
    for (const crdt::LiveDot& live : entry->live) add_found_dot(live.dot);
    if (entry->live.empty()) pending.unsearched_subkeys.insert(indexed_subkey(subkey_));
  }
  pending.key.entries.push_back(KeyEntry{std::move(subkey_), std::move(entry)});
  return absl::OkStatus();
}

void CausalDelta::add_to(pb::Updates* updates) const {
  to_pb(clock_->base(), updates->mutable_base());
  for (const Dot& dot : void_dots_) to_pb(dot, updates->add_voids());
  for (const Key& key : finished_keys_) key.add_to(updates);
}

void CausalDelta::Key::add_to(pb::Updates* updates) const {
  pb::KeyUpdate* update = updates->add_keys();
  update->set_bucket_id(bucket);
  update->set_key(key);
  update->set_omits_dots(is_oversized);
  for (const KeyEntry& e : entries) add_entry(e.subkey, *e.entry, update);
  for (const LoggedDot& logged : dots) add_dot(logged, update);
}

}  // namespace vordb::vnode
