#include "core/vnode/read/key_lister.h"

#include <string_view>
#include <utility>

#include "core/base/fingerprint.h"
#include "core/crdt/set.h"
#include "core/env/shard_knobs.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/types/collection.h"

namespace vordb::vnode {

namespace {

// Until the next sweep, each listing would skip the same keys again.
constexpr uint32_t kSkippedKeysBeforeSweep = 256;
// A sweep slows listings down, so it waits until they have ended.
constexpr uint8_t kTicksBeforeSweep = 3;

// Bounds the work for one page, even if the bucket has large values, or mostly deleted or expired
// keys.
bool has_reached_work_limit(const ListTask& task, const VnodeKnobs& knobs) {
  return task.scanned_keys - task.keys.size() >= knobs.max_skipped_keys() ||
         task.scanned_key_bytes >= knobs.max_listed_bytes() ||
         task.scanned_bytes >= knobs.max_scanned_bytes();
}

}  // namespace

std::optional<ClientError> KeyLister::admission_error(const KeyList& list) {
  if (vnode.is_erased()) return not_owner();
  if (vnode.is_corrupt()) return corrupt_partition();
  if (turn.is_disk_stalled) return disk_stalled();
  if (auto error = home_.check(list.home_role, list.bucket, list.partition_version)) return error;
  // A listing queries only one owner. An owner that is not synced would omit keys that all others
  // have.
  if (!vnode.status.is_activated || !vnode.status.can_serve_reads ||
      turn.configuration.is_future_bucket(list.bucket))
    return not_synced();
  return gate_.needs_cover(list.quorums) ? gate_.check(list.quorums) : std::nullopt;
}

void KeyLister::begin(KeyList list) {
  if (std::optional<ClientError> error = admission_error(list))
    return reply_to(list, KeyListReply{.op = list.op, .error = std::move(error)});
  if (const OwnerQuorums quorums = list.quorums; gate_.needs_cover(quorums)) {
    const BucketId bucket = list.bucket;
    return gate_.await_cover(bucket, quorums, std::move(list));
  }
  // The scan that is in progress also answers a retry.
  if (!state_.listing_ids_.insert(id_of(list)).second) return;
  home_.record_execution(list.home_role, list.bucket, /*key_hash=*/0);
  // Expiry is evaluated at the vnode's time, which is at least the coordinator's.
  vnode.time.observe_read(list.now_ms, turn.env.clock.now());
  list.now_ms = vnode.time.last().ms();
  ListTask task;
  // The scan can miss a mutation that is merged while it runs.
  task.clock_hash = digest_of_fields(vnode.durable.clock_without_voids()).first;
  task.from = list.after.empty() ? bucket_begin(list.bucket) : key_end(list.bucket, list.after);
  task.list = std::move(list);
  scan(std::move(task), /*read_result=*/nullptr);
}

namespace {

std::vector<NodeNumber> unsynced_owners(const SharedState& vnode, const Turn& turn) {
  const uint64_t now_us = turn.env.clock.now().monotonic_us;
  std::vector<NodeNumber> nodes;
  for (const NodeNumber node : vnode.roles.all_owners) {
    if (turn.configuration.site_of(node) == vnode.roles.site) continue;
    // With a short sync interval, a single retransmission would otherwise count as silence.
    const uint64_t arrival_us = vnode.peers.last_arrival_us(node) + kMinLagUs;
    if (!vnode.peers.has_ever_covered(node) || vnode.peers.lag_us(node, now_us) != 0 ||
        is_silent(arrival_us, now_us, turn.options.sync_interval_ms))
      nodes.push_back(node);
  }
  return nodes;
}

ReadRequest next_page(const Component& component, const ListTask& task) {
  Turn& turn = component.turn;
  ReadRequest page = component.range_read(Table::kEntries, task.from, bucket_end(task.list.bucket));
  page.limit_records = uint32_t(turn.env.knobs.vnode.list_page_records);
  // The rest of a read is wasted once the page is full, or if it has members of a listed key.
  page.limit_bytes = turn.env.knobs.vnode.max_scanned_bytes() / 16;
  if (turn.env.buggify(VnodeFaultPoint::kSingleRecordListPage)) page.limit_records = 1;
  return page;
}

// A batch is readable on disk before its commit event updates the cache. Its keys are evicted, so
// that a later read cannot return an older state than a listing.
void evict_uncommitted_keys(const SharedState& vnode, BucketId bucket, Turn& turn) {
  vnode.uncommitted.for_each_change([&](const Change& change) {
    if (change.bucket == bucket) turn.cache.erase(change.hash);
  });
}

}  // namespace

void KeyLister::scan(ListTask task, ReadResult* read_result) {
  KeyListReply reply;
  reply.op = task.list.op;
  reply.unsynced_owners = unsynced_owners(vnode, turn);
  const Bucket* bucket = turn.configuration.bucket(task.list.bucket);
  const types::DataType& type = type_of(bucket);
  for (;;) {
    if (vnode.is_corrupt() || !bucket) {
      reply.error = bucket ? corrupt_partition() : missing_bucket_error(task.list.bucket);
      break;
    }
    const auto request = [&] { return next_page(*this, task); };
    // Takes `read_result` and clears it, or else issues the read. If that has to wait for the
    // disk, the task is parked and resumes here with the result.
    const std::optional<ReadResult> result =
        next_result(state_.listings_, task, read_result, request);
    if (!result) return;
    absl::Status status = result->status;
    check_corruption(status);
    for (const Record& record : result->records) {
      EntryName name;
      const std::string_view raw = std::string_view(record.key).substr(kTablePrefixBytes);
      if (raw < task.from) continue;  // list_entry() has skipped the rest of this key
      SharedEntry entry = decode(record, &status);
      if (!entry || !parse_entry_name(raw, &name)) break;
      if (name.key != task.last_key) {
        end_key(task, type);
        if (task.keys.size() >= task.list.limit) break;
        if (has_reached_work_limit(task, turn.env.knobs.vnode)) {
          reply.stopped_after = task.last_key;
          break;
        }
        task.last_key = name.key;
        ++task.scanned_keys;
        task.scanned_key_bytes += name.key.size();
      }
      task.from = std::string(raw) + '\0';  // the smallest name after this one
      list_entry(task, type, name, std::move(entry));
      if (task.keys.size() >= task.list.limit) break;
    }
    task.scanned_bytes += result->bytes();
    if (!status.ok()) {
      reply.error = read_error();
      break;
    }
    if (!result->more && task.keys.size() < task.list.limit) end_key(task, type);
    reply.more = task.keys.size() >= task.list.limit || !reply.stopped_after.empty();
    if (reply.more || !result->more) break;
  }
  state_.listing_ids_.erase(id_of(task.list));
  if (task.scanned_keys - task.keys.size() >= kSkippedKeysBeforeSweep)
    state_.ticks_until_sweep_ = kTicksBeforeSweep;
  evict_uncommitted_keys(vnode, task.list.bucket, turn);
  reply.skipped_keys = task.scanned_keys - uint32_t(task.keys.size());
  reply.keys = std::move(task.keys);
  reply.clock_hash = task.clock_hash;
  reply.scanned_bytes = task.scanned_bytes;
  const KeyList& list = task.list;
  const Quorum write_quorum = reply.error ? Quorum() : list.quorums.write;
  const uint64_t expiry_ms = reply.skipped_keys != 0 ? list.now_ms : 0;
  DelayedReply delayed{to_coordinator(vnode.self.node, list, std::move(reply)),
                       vnode.roles.partition_version, list.bucket, write_quorum, expiry_ms};
  // The listing may have seen a batch that is not in the durable clock yet.
  CommitGroup* group = task.needs_durable_hlc ? &open_group()
                       : write_quorum != 0    ? vnode.uncommitted.newest_group()
                                              : nullptr;
  group ? group->delayed_replies.push_back(std::move(delayed))
        : gate_.send_reply(std::move(delayed));
}

void KeyLister::list_entry(ListTask& task, const types::DataType& type, const EntryName& name,
                           SharedEntry entry) const {
  if (!crdt::is_member(name.subkey)) return task.header.set(name.subkey, std::move(entry));
  // Without a summary, the first visible member shows that the key exists.
  if (!type.layout().has_summary && !types::expired_meta(task.header, task.list.now_ms)) {
    task.header.set(name.subkey, std::move(entry));
    if (!type.is_visible(task.header, task.list.now_ms)) return task.header.drop_members();
  }
  task.from = key_end(task.list.bucket, name.key);
}

void KeyLister::end_key(ListTask& task, const types::DataType& type) const {
  const KeyState header = std::exchange(task.header, {});
  task.needs_durable_hlc |=
      expires_between(header, turn.hlc_upper_bound.durable_bound().ms(), task.list.now_ms);
  if (type.is_visible(header, task.list.now_ms)) task.keys.push_back(task.last_key);
}

}  // namespace vordb::vnode
