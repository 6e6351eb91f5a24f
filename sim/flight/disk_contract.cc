#include "sim/flight/disk_contract.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "sim/machine/sim_record_store.h"
#include "sim/machine/trace.h"
#include "sim/random/printable.h"

namespace vordb::sim {

namespace {

constexpr size_t kMaxWrongReadExamples = 3;
constexpr size_t kMaxShownKeyBytes = 200;

uint64_t value_digest(std::string_view value) { return digest_of(value) | 1; }

}  // namespace

void DiskContract::record_commit(ActorId actor, OpId op, const Batch& batch, uint64_t call) {
  pending_commits_.try_emplace({actor, op}, ++queued_);
  batch.for_each([&](const Batch::Write& write) {
    auto& keys = families_[write.family];
    const std::string key(write.key);
    if (write.kind != Batch::Kind::kDeleteRange) {
      const uint64_t digest = write.kind == Batch::Kind::kPut ? value_digest(write.value) : 0;
      return keys[key].push_back({queued_, digest, call});
    }
    for (auto at = keys.lower_bound(key); at != keys.end() && at->first < write.value; ++at) {
      if (at->second.back().digest != 0) at->second.push_back({queued_, 0, call});
    }
  });
}

void DiskContract::record_durable(ActorId actor, OpId op) {
  if (const auto commit = pending_commits_.extract({actor, op}))
    durable_ = std::max(durable_, commit.mapped());
}

void DiskContract::begin_read(ActorId actor, OpId op, const ReadRequest& request) {
  // Nothing is known about a snapshot from before the replay.
  const auto snapshot = snapshots_.find(request.snapshot);
  pending_reads_[{actor, op}] = {request, request.snapshot == 0 ? Visibility{durable_, UINT64_MAX}
                                          : snapshot != snapshots_.end() ? snapshot->second
                                                                         : Visibility{}};
}

const DiskContract::Version* DiskContract::find_missed(const std::vector<Version>& versions,
                                                       uint64_t digest,
                                                       const Visibility& visibility) {
  for (auto version = versions.rbegin(); version != versions.rend(); ++version) {
    if (version->batch <= visibility.queued && version->digest == digest) return nullptr;
    if (version->batch <= visibility.durable) return &*version;
  }
  return nullptr;
}

void DiskContract::end_read(ActorId actor, OpId op, const ReadResult& result, uint64_t call) {
  const auto read = pending_reads_.extract({actor, op});
  if (!read || !result.status.ok() || (result.more && result.records.empty())) return;
  const auto& [request, visibility] = read.mapped();
  const auto [begin, end] = covered_range(request, result);
  const auto precedes = [is_reverse = request.is_reverse](const auto& a, const auto& b) {
    return is_reverse ? b < a : a < b;
  };
  const auto& keys = families_[request.family];
  bool is_checked = false;
  ++result_.reads;
  for (auto at = keys.lower_bound(begin); at != keys.end() && at->first < end; ++at) {
    const auto& [key, versions] = *at;
    if (versions.front().batch > visibility.durable) continue;
    is_checked = true;
    const auto record = std::ranges::lower_bound(result.records, key, precedes, &Record::key);
    const bool is_present = record != result.records.end() && record->key == key;
    const Version* missed =
        find_missed(versions, is_present ? value_digest(record->value) : 0, visibility);
    if (missed == nullptr) continue;
    if (++result_.wrong_reads <= kMaxWrongReadExamples) {
      result_.examples.push_back(absl::StrCat(
          "call ", call, " read ", is_present ? "a stale value" : "no value", " for the record \"",
          printable(absl::CHexEscape(key), kMaxShownKeyBytes), "\", although the ",
          missed->digest == 0 ? "deletion" : "write", " of call ", missed->call, " was durable"));
    }
    break;
  }
  result_.checked_reads += is_checked;
}

}  // namespace vordb::sim
