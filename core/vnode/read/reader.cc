// The coordinator evaluates expiry, with one timestamp for all replicas, so every reply includes
// the expiry entry. A reply that exposes an expiry is held until its timestamp is durable, so that
// the key cannot reappear after a restart (D14).
//
// A batch becomes readable on disk shortly before its commit event arrives and updates the cache. A
// disk read therefore evicts keys with uncommitted writes from the cache. Otherwise the next read
// could return an older state.
//
// Concurrent reads of a key share one disk read if its result could be cached. This matters for
// values that are too large for the cache.
#include "core/vnode/read/reader.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "core/base/prefetch.h"
#include "core/crdt/set.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/types/redis/commands/program.h"
#include "core/storage/causal_token.h"
#include "core/vnode/common/redis_loader.h"
#include "core/vnode/common/replies.h"

namespace vordb::vnode {

using crdt::Entry;

namespace {

constexpr uint64_t kMinPageBytes = 64 << 10;

ClientError read_error(bool corrupt) { return corrupt ? corrupt_partition() : read_failed(); }

// The record bytes at which the read of a whole set is abandoned.
uint64_t max_scan_bytes(const Turn& turn) { return turn.options.max_reply_bytes * 2; }

uint64_t max_redis_bytes(const KeyRead& read, const Turn& turn) {
  return std::min(max_scan_bytes(turn),
                  redis::is_recount(read) ? redis::kMaxRecountedBytes : UINT64_MAX);
}

bool has_reached_work_limit(const ListTask& task, const VnodeKnobs& knobs) {
  return task.scanned_keys - task.keys.size() >= knobs.max_skipped_keys() ||
         task.scanned_key_bytes >= knobs.max_listed_bytes();
}

}  // namespace

void ReadHandler::begin(KeyRead&& read, std::shared_ptr<const KeyState> current, bool may_wait) {
  if (read.now_ms != 0) observe_time(read.now_ms);
  KeyReadReply reply;
  reply.op = read.op;
  reply.now_ms = vnode.time.last().ms();
  reply.has_version_changed = read.partition_version != vnode.roles.partition_version ||
                              !vnode.roles.is_serving() || vnode.is_erased();
  if (reply.has_version_changed) {
    turn.outbox.push_back(to_coordinator(vnode.self.node, read, std::move(reply)));
    return;
  }
  if (vnode.is_corrupt()) {
    reply.error = corrupt_partition();
  } else if (turn.is_disk_stalled) {
    reply.error = disk_stalled();
  } else if (!vnode.status.is_activated || (read.single_replica && !vnode.status.can_serve_reads)) {
    reply.error = not_synced();
  } else if (read.causal_context && read.causal_context->placement == vnode.id &&
             !vnode.durable.token(vnode.id)->decoded.past.covers(read.causal_context->past)) {
    // The disk returns a batch's entries before it reports the commit, so an earlier read may have
    // returned dots that are not known to be durable yet.
    if (may_wait && vnode.has_applied(read.causal_context->past))
      return open_group().deferred_reads.push_back(std::move(read));
    reply.error = replica_behind();
  }
  if (reply.error) {
    turn.outbox.push_back(to_coordinator(vnode.self.node, read, std::move(reply)));
    return;
  }
  if (read.is_whole_key()) {
    if (!current) current = turn.cache.find(read.key_hash, read.bucket, read.key);
    if (current && !turn.env.buggify(VnodeFaultPoint::kBypassCacheOnRead)) {
      send_reply(read, std::move(current), false, *vnode.durable.token(vnode.id),
                 durable_version_vector());
      return;
    }
    if (ReadTask* leader = may_wait ? vnode.tasks.find_whole_key_read(read) : nullptr) {
      leader->coalesced_reads.push_back(std::move(read));
      return;
    }
  }
  ReadTask task;
  task.is_reading_expiry = !read.subkeys.empty() || read.after;
  task.commit_count_at_start = vnode.durable.durable_commit_count();
  // The base is captured before the read. If it covered dots that the read did not see, they would
  // be treated as removed.
  task.base = durable_version_vector();
  task.token = vnode.durable.token(vnode.id);
  task.read = std::move(read);
  if (is_redis_bucket(task.read.bucket)) begin_redis_load(task);
  resume(std::move(task), nullptr);
}

std::optional<CachedKey> ReadHandler::find_cached(const CachedRead& read) {
  if (read.now_ms != 0) observe_time(read.now_ms);
  if (read.partition_version != vnode.roles.partition_version || !vnode.roles.is_serving() ||
      vnode.is_erased() || vnode.is_corrupt() || !vnode.status.is_activated ||
      !vnode.status.can_serve_reads || vnode.is_stale())
    return std::nullopt;
  const KeyState* state = turn.cache.peek(read.key_hash, read.bucket, read.key);
  if (!state || turn.env.buggify(VnodeFaultPoint::kBypassCacheOnRead)) return std::nullopt;
  const uint64_t now_ms = read.now_ms == 0 ? 0 : vnode.time.last().ms();
  if (needs_durable_hlc(*state, now_ms)) return std::nullopt;
  if (!read.wants_context) return CachedKey{state, {}, now_ms};
  std::string context = make_causal_token(*state, now_ms, *vnode.durable.token(vnode.id));
  return CachedKey{state, std::move(context), now_ms};
}

bool ReadHandler::is_redis_bucket(BucketId id) const {
  const Bucket* bucket = turn.configuration.bucket(id);
  return bucket && bucket->is_redis();
}

// A page ends at its byte limit. Any other selection is needed as a whole.
void ReadHandler::begin_redis_load(ReadTask& task) {
  const KeyRead& read = task.read;
  task.redis = Box<RedisLoad>::make();
  task.redis->selection = redis::Selection::of(read);
  task.redis->max_bytes = max_redis_bytes(read, turn);
  if (read.max_bytes == 0) return;
  uint64_t& limit = read.scan == MemberScan::kPage ? task.redis->page_bytes : task.redis->max_bytes;
  limit = std::min(limit, std::max(read.max_bytes, kMinPageBytes));
}

void ReadHandler::reply_to_redis_read(ReadTask& task) {
  const RedisLoad& load = *task.redis;
  const uint64_t limit = max_redis_bytes(task.read, turn);
  if (load.is_too_large && load.max_bytes < limit)
    return send_required_size(task.read, std::min(4 * load.bytes, limit));
  auto state = std::make_shared<KeyState>(std::move(task.state));
  if (!load.status.ok() || load.is_too_large) {
    send_error(task.read,
               load.is_too_large ? redis::too_large_error() : read_error(vnode.is_corrupt()));
  } else {
    send_reply(task.read, state, !load.page_end.empty(), *task.token, std::move(task.base));
  }
  serve_coalesced_reads(task, state, load.status.ok() && load.is_header_current);
}

void ReadHandler::send_error(const KeyRead& read, ClientError error) {
  KeyReadReply reply;
  reply.op = read.op;
  reply.error = std::move(error);
  turn.outbox.push_back(to_coordinator(vnode.self.node, read, std::move(reply)));
}

void ReadHandler::observe_time(uint64_t now_ms) {
  const Instant now = turn.env.clock.now();
  vnode.time.observe(Hlc::from_ms(now_ms), now);
  vnode.time.advance(now);
}

void ReadHandler::deliver(Envelope reply, uint64_t partition_version, bool needs_durable_hlc) {
  if (!needs_durable_hlc) {
    turn.outbox.push_back(std::move(reply));
    return;
  }
  open_group().delayed_replies.push_back({std::move(reply), partition_version});
}

void ReadHandler::send_delayed_reply(DelayedReply delayed_reply) {
  if (auto* read = std::get_if<KeyReadReply>(&delayed_reply.envelope.message)) {
    read->has_version_changed = delayed_reply.partition_version != vnode.roles.partition_version ||
                                !vnode.roles.is_serving();
  }
  turn.outbox.push_back(std::move(delayed_reply.envelope));
}

// Whether the read of a set ends early at max_bytes. If so, its size is not determined.
bool ReadHandler::stops_at_max_bytes(const KeyRead& read) const {
  return read.limit == 0 && read.max_bytes != 0 && read.max_bytes < max_scan_bytes(turn);
}

// Reads the expiry first, unless the requested range includes it. Then reads the requested entries,
// individually or as a range.
ReadRequest ReadHandler::next_read(const ReadTask& task) const {
  const KeyRead& read = task.read;
  // A register is a single entry, and only a point read can use the bloom filters.
  const Bucket* bucket = turn.configuration.bucket(read.bucket);
  if (bucket && bucket->config.type == BucketType::kLww && !read.after && read.subkeys.empty())
    return point_read(Table::kEntries, entry_name(read.bucket, read.key, crdt::kRegisterSubkey));
  if (task.is_reading_expiry || !read.subkeys.empty()) {
    const std::string& subkey =
        task.is_reading_expiry ? crdt::meta_subkey() : read.subkeys[task.next_subkey];
    return point_read(Table::kEntries, entry_name(read.bucket, read.key, subkey));
  }
  const std::string begin =
      read.after ? entry_name(read.bucket, read.key, crdt::element_subkey(*read.after)) + '\0'
                 : key_begin(read.bucket, read.key);
  ReadRequest page = range_read(Table::kEntries, begin, key_end(read.bucket, read.key));
  // One extra record for the expiry, which sorts first.
  const bool all = read.limit == 0 || read.limit == UINT32_MAX;
  page.limit_records = all ? UINT32_MAX : read.limit + 1;
  // A page must fit in a response even after it is merged with those of other replicas.
  page.limit_bytes = read.limit == 0 ? max_scan_bytes(turn) : turn.options.max_reply_bytes / 4;
  if (stops_at_max_bytes(read)) page.limit_bytes = read.max_bytes;
  if (read.limit != 0 && read.max_bytes != 0)
    page.limit_bytes =
        std::min<uint64_t>(page.limit_bytes, std::max(read.max_bytes, kMinPageBytes));
  return page;
}

void ReadHandler::resume(ReadTask task, ReadResult* read_result) {
  if (task.redis) {
    if (RedisLoader(*this).load(task, read_result)) reply_to_redis_read(task);
    return;
  }
  for (;;) {
    const auto request = [&] { return next_read(task); };
    std::optional<ReadResult> result = next_result(task, read_result, request);
    if (!result) return;
    const bool points = task.is_reading_expiry || !task.read.subkeys.empty();
    if (!points || !result->status.ok()) return finish(task, *result);
    absl::Status status;
    if (!result->records.empty()) {
      SharedEntry entry = decode(result->records[0], &status);
      if (!status.ok()) return finish(task, ReadResult{status, {}, false});
      task.state.set(
          task.is_reading_expiry ? crdt::meta_subkey() : task.read.subkeys[task.next_subkey],
          std::move(entry));
    }
    if (!task.is_reading_expiry) ++task.next_subkey;
    task.is_reading_expiry = false;
    const bool all = !task.read.subkeys.empty() && task.next_subkey == task.read.subkeys.size();
    if (all) return finish(task, ReadResult{});
  }
}

void ReadHandler::finish(ReadTask& task, const ReadResult& result) {
  auto state = std::make_shared<KeyState>(std::move(task.state));
  absl::Status status = result.status;
  check_corruption(status);
  for (const Record& record : result.records) {
    EntryName name;
    SharedEntry entry = decode(record, &status);
    if (!entry || !parse_entry_name(std::string_view(record.key).substr(kTablePrefixBytes), &name))
      break;
    state->entries.push_back(KeyEntry{std::string(name.subkey), std::move(entry)});
  }
  const KeyRead& read = task.read;
  const bool points = !read.subkeys.empty();
  const bool too_large = status.ok() && result.more && read.limit == 0;
  bool is_current = false;
  if (too_large && stops_at_max_bytes(read)) {
    send_required_size(read, max_scan_bytes(turn));
  } else if (!status.ok() || too_large) {
    send_error(read, too_large
                         ? rejected(ErrorCode::kTooLarge, "the set is too large for one response",
                                    "read it in pages with the limit and after parameters")
                         : read_error(vnode.is_corrupt()));
  } else {
    const bool whole = !points && !read.after && !result.more;
    const bool has_uncommitted = !vnode.uncommitted.entries_of_key(read.bucket, read.key).empty();
    const bool may_be_newer =
        has_uncommitted || task.commit_count_at_start != vnode.durable.durable_commit_count();
    if (has_uncommitted) {
      turn.cache.erase(read.key_hash);
    } else if (whole && !may_be_newer) {
      is_current = true;
      if (!turn.env.buggify(VnodeFaultPoint::kSkipCachingRead))
        turn.cache.put(read.key_hash, read.bucket, read.key, state);
    }
    send_reply(read, state, result.more, *task.token, std::move(task.base), may_be_newer);
  }
  serve_coalesced_reads(task, state, is_current);
}

void ReadHandler::serve_coalesced_reads(ReadTask& task, const std::shared_ptr<KeyState>& state,
                                        bool is_current) {
  if (task.coalesced_reads.empty()) return;
  const uint64_t bytes = state->bytes();
  for (KeyRead& follower : task.coalesced_reads) {
    if (follower.max_bytes != 0 && bytes > follower.max_bytes) {
      send_required_size(follower, bytes);
    } else {
      begin(std::move(follower), is_current ? state : nullptr, false);
    }
  }
}

void ReadHandler::send_required_size(const KeyRead& read, uint64_t bytes) {
  KeyReadReply reply;
  reply.op = read.op;
  reply.required_bytes = bytes;
  turn.outbox.push_back(to_coordinator(vnode.self.node, read, std::move(reply)));
}

crdt::VersionVector ReadHandler::durable_version_vector() const {
  return vnode.roles.receivers.empty() ? crdt::VersionVector{} : vnode.durable.clock.base();
}

// An entry from another owner or from a newer batch may contain a dot that `token` lacks. The
// result must cover that dot too.
std::string ReadHandler::make_causal_token(const KeyState& state, uint64_t now_ms,
                                           const ReadToken& token, bool may_be_newer) {
  if (vnode.is_sole_owner() && now_ms == 0 && !may_be_newer) return token.encoded;
  std::optional<CausalToken> extended;
  for (const KeyEntry& e : state.entries) {
    for (const crdt::LiveDot& live : e.entry->live) {
      if (token.decoded.past.contains(live.dot)) continue;
      if (!extended) extended = token.decoded;
      extended->past.add(live.dot);
      if (e.subkey != crdt::kRegisterSubkey) vnode.durable.record_exposed(live.dot);
    }
  }
  if (now_ms != 0) {
    if (!extended) extended = token.decoded;
    extended->hlc = std::max(extended->hlc, Hlc::from_ms(now_ms));
  }
  return extended ? encode_token(*extended) : token.encoded;
}

bool ReadHandler::needs_durable_hlc(const KeyState& state, uint64_t now_ms) const {
  return now_ms != 0 && expires_between(state, turn.hlc_upper_bound.durable_bound().ms(), now_ms);
}

void ReadHandler::send_reply(const KeyRead& read, std::shared_ptr<const KeyState> state,
                             bool has_more, const ReadToken& token, crdt::VersionVector base,
                             bool may_be_newer) {
  // A page is shortened to fit instead, which is impossible if it has a single large element.
  const bool is_shortened = read.limit != 0 && state->entries.size() > 2;
  if (read.max_bytes != 0 && !is_shortened && state->bytes() > read.max_bytes)
    return send_required_size(read, state->bytes());
  if (!state->entries.empty()) prefetch(state->entries[0].entry.get());
  KeyReadReply reply;
  reply.op = read.op;
  reply.state = std::move(state);
  reply.more = has_more;
  reply.now_ms = vnode.time.last().ms();
  const uint64_t expiry_now_ms = read.now_ms == 0 ? 0 : reply.now_ms;
  if (!is_redis_bucket(read.bucket)) {
    reply.context = make_causal_token(*reply.state, expiry_now_ms, token, may_be_newer);
  } else if (!read.single_replica) {
    reply.context = token.encoded;
  }
  reply.has_version_changed = read.partition_version != vnode.roles.partition_version;
  reply.base = std::move(base);
  reply.is_stale = vnode.is_stale();
  const bool held = needs_durable_hlc(*reply.state, expiry_now_ms);
  deliver(to_coordinator(vnode.self.node, read, std::move(reply)), read.partition_version, held);
}

void ReadHandler::begin_listing(KeyList list) {
  // A listing queries only one owner. An owner that is not synced, or has dropped its data, would
  // omit keys that all others have.
  if (vnode.is_erased() || !vnode.status.is_activated || !vnode.status.can_serve_reads ||
      turn.is_disk_stalled) {
    KeyListReply reply;
    reply.op = list.op;
    reply.error = vnode.is_erased()      ? not_owner()
                  : turn.is_disk_stalled ? disk_stalled()
                                         : not_synced();
    turn.outbox.push_back(to_coordinator(vnode.self.node, list, std::move(reply)));
    return;
  }
  observe_time(list.now_ms);
  list.now_ms = vnode.time.last().ms();
  ListTask task;
  task.from = list.after.empty() ? bucket_begin(list.bucket) : key_end(list.bucket, list.after);
  task.list = std::move(list);
  resume_listing(std::move(task), nullptr);
}

void ReadHandler::list_entry(ListTask& task, const EntryName& name, const Entry& entry) const {
  const bool expired =
      name.subkey == crdt::meta_subkey() && crdt::is_expired_at(entry, task.list.now_ms);
  const bool visible = is_visible(name.subkey, entry, task.list.now_ms);
  task.needs_durable_hlc |= expires_between(
      name.subkey, entry, turn.hlc_upper_bound.durable_bound().ms(), task.list.now_ms);
  if (visible) task.keys.emplace_back(name.key);
  // The key's other entries are irrelevant, so skip to the next key.
  if (visible || expired) task.from = key_end(task.list.bucket, name.key);
}

// The header alone determines whether a Redis key exists.
void ReadHandler::list_redis_entry(ListTask& task, const EntryName& name, SharedEntry entry) const {
  if (redis::is_header(name.subkey)) return task.redis_header.set(name.subkey, std::move(entry));
  task.from = key_end(task.list.bucket, name.key);
}

void ReadHandler::list_redis_key_if_exists(ListTask& task) const {
  const KeyState header = std::exchange(task.redis_header, {});
  task.needs_durable_hlc |=
      expires_between(header, turn.hlc_upper_bound.durable_bound().ms(), task.list.now_ms);
  if (redis::KeyView(header, task.list.now_ms).exists()) task.keys.push_back(task.last_key);
}

void ReadHandler::resume_listing(ListTask task, ReadResult* read_result) {
  KeyListReply reply;
  reply.op = task.list.op;
  const Bucket* bucket = turn.configuration.bucket(task.list.bucket);
  for (;;) {
    if (vnode.is_corrupt() || !bucket) {
      reply.error = bucket ? corrupt_partition() : bucket_deleted();
      break;
    }
    const auto request = [&] {
      ReadRequest page = range_read(Table::kEntries, task.from, bucket_end(task.list.bucket));
      page.limit_records = uint32_t(turn.env.knobs.vnode.list_page_records);
      page.limit_bytes = turn.options.max_reply_bytes;
      if (turn.env.buggify(VnodeFaultPoint::kSingleRecordListPage)) page.limit_records = 1;
      return page;
    };
    const std::optional<ReadResult> result = next_result(task, read_result, request);
    if (!result) return;
    absl::Status status = result->status;
    check_corruption(status);
    for (const Record& record : result->records) {
      EntryName name;
      const std::string_view raw = std::string_view(record.key).substr(kTablePrefixBytes);
      if (raw < task.from) continue;
      SharedEntry entry = decode(record, &status);
      if (!entry || !parse_entry_name(raw, &name)) break;
      if (name.key != task.last_key) {
        list_redis_key_if_exists(task);
        if (task.keys.size() >= task.list.limit) break;
        if (has_reached_work_limit(task, turn.env.knobs.vnode)) {
          reply.stopped_after = task.last_key;
          break;
        }
        task.last_key = name.key;
        ++task.scanned_keys;
        task.scanned_key_bytes += name.key.size();
      }
      task.from = std::string(raw) + '\0';
      if (bucket->is_redis()) {
        list_redis_entry(task, name, std::move(entry));
      } else {
        list_entry(task, name, *entry);
      }
      if (task.keys.size() >= task.list.limit) break;
    }
    if (!status.ok()) {
      reply.error = read_error(vnode.is_corrupt());
      break;
    }
    if (!result->more && task.keys.size() < task.list.limit) list_redis_key_if_exists(task);
    reply.more = task.keys.size() >= task.list.limit || !reply.stopped_after.empty();
    if (reply.more || !result->more) break;
  }
  vnode.uncommitted.for_each_change([&](const Change& change) {
    if (change.bucket == task.list.bucket) turn.cache.erase(change.hash);
  });
  reply.skipped_keys = task.scanned_keys - uint32_t(task.keys.size());
  reply.keys = std::move(task.keys);
  deliver(to_coordinator(vnode.self.node, task.list, std::move(reply)), 0, task.needs_durable_hlc);
}

}  // namespace vordb::vnode
