// The coordinator evaluates expiry, with one timestamp for all replicas, so every reply includes
// the expiry entry.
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
#include "core/env/vnode_fault_points.h"
#include "core/storage/causal_token.h"
#include "core/types/redis_type.h"
#include "core/vnode/common/redis_loader.h"

namespace vordb::vnode {

namespace {

// A page may have this size even if KeyRead::max_bytes is lower.
constexpr uint64_t kMinPageBytes = 64 << 10;

// The record bytes at which the read of a whole set is abandoned. Records include metadata that a
// response omits.
uint64_t max_scan_bytes(const Turn& turn) { return turn.options.max_reply_bytes * 2; }

// The same for a Redis key. A recount, which loads all members to count them, has a lower limit.
uint64_t max_selection_bytes(const KeyRead& read, const Turn& turn) {
  return std::min(max_scan_bytes(turn), is_recount(read) ? kMaxRecountedBytes : UINT64_MAX);
}

// Whether an unpaginated read is limited by `read.max_bytes` rather than by the node's own limit.
// If it reaches that limit, its size remains unknown.
bool stops_at_max_bytes(const KeyRead& read, const Turn& turn) {
  return read.limit == 0 && read.max_bytes != 0 && read.max_bytes < max_scan_bytes(turn);
}

}  // namespace

// The function is re-entered after each disk read. It then skips steps 1 and 2.
void Reader::read(ReadTask&& task, Input input) {
  KeyRead& request = task.read;
  if (!input.read_result) {
    // 1. Admit the read.
    if (!try_admit(request, input.may_wait)) return;
    // 2. Use the cache, or join a read of the same key that is in progress.
    if (request.is_whole_key() && try_serve_from_memory(request, input)) return;
    begin_load(task);
  }

  // 3. Load the entries from disk.
  std::optional<Loaded> loaded =
      task.redis ? load_selection(task, input.read_result) : load_entries(task, input.read_result);
  if (!loaded) return;
  const auto state = std::make_shared<KeyState>(std::move(task.state));

  // 4. Cache them. RedisLoader has already cached a header.
  if (loaded->is_current && !task.redis && !turn.env.buggify(VnodeFaultPoint::kSkipCachingRead))
    turn.cache.put(request.key_hash, request.bucket, request.key, state);

  // 5. Reply with an error, with the size that a retry must allow for, or with the entries. If
  // these show an expired key, the reply may first wait for a durable HLC bound (D14).
  if (loaded->error) {
    reply_to(request, KeyReadReply{request.op, std::move(loaded->error)});
  } else if (loaded->required_bytes != 0) {
    send_required_size(request, loaded->required_bytes);
  } else {
    send_entries(request, state, loaded->has_more, *task.token, std::move(task.base),
                 loaded->may_be_newer);
  }

  // 6. Serve the reads that have joined. They read the key again unless the result is current.
  const uint64_t bytes = task.coalesced_reads.empty() ? 0 : state->bytes();
  for (KeyRead& follower : task.coalesced_reads) {
    if (follower.max_bytes != 0 && bytes > follower.max_bytes) {
      send_required_size(follower, bytes);
    } else {
      read({std::move(follower)}, {.current = loaded->is_current ? state : nullptr});
    }
  }
}

bool Reader::try_admit(KeyRead& read, bool may_wait) {
  if (read.now_ms != 0) vnode.time.observe_read(read.now_ms, turn.env.clock.now());
  // A rejection without an error tells the coordinator that the partition's owners have changed.
  const auto reject = [&](std::optional<ClientError> error) {
    KeyReadReply reply{.op = read.op, .now_ms = vnode.time.last().ms()};
    reply.has_version_changed = !error;
    reply.error = std::move(error);
    reply_to(read, std::move(reply));
    return false;
  };
  if (read.partition_version != vnode.roles.partition_version || !vnode.roles.is_serving() ||
      vnode.is_erased())
    return reject(std::nullopt);
  if (vnode.is_corrupt()) return reject(corrupt_partition());
  if (turn.is_disk_stalled) return reject(disk_stalled());
  if (!read.single_replica && vnode.is_disputed(read.bucket, read.key))
    return reject(disputed_copy());
  if (auto error = home_.check(read.home_role, read.partition_version)) return reject(error);
  if (!vnode.status.is_activated || (read.single_replica && !vnode.status.can_serve_reads))
    return reject(not_synced());
  home_.record_execution(read.home_role, read.key_hash);
  const CausalToken* seen = read.causal_context.get();
  if (!seen || seen->placement != vnode.id ||
      vnode.durable.token(vnode.id)->decoded.past.covers(seen->past))
    return true;
  // The disk returns a batch's entries before it reports the commit, so an earlier read may have
  // returned dots that are not known to be durable yet.
  if (!may_wait || !vnode.has_applied(seen->past)) return reject(types::replica_behind());
  open_group().deferred_reads.push_back(std::move(read));
  return false;
}

bool Reader::try_serve_from_memory(KeyRead& read, Input& input) {
  if (!input.current) input.current = turn.cache.find(read.key_hash, read.bucket, read.key);
  if (input.current && !turn.env.buggify(VnodeFaultPoint::kBypassCacheOnRead)) {
    send_entries(read, std::move(input.current), /*has_more=*/false, *vnode.durable.token(vnode.id),
                 durable_version_vector());
    return true;
  }
  ReadTask* leader = input.may_wait ? state_.reads_.find_whole_key_read(read) : nullptr;
  if (leader) leader->coalesced_reads.push_back(std::move(read));
  return leader != nullptr;
}

std::optional<CachedKey> Reader::find_cached(const CachedRead& read) {
  if (read.now_ms != 0) vnode.time.observe_read(read.now_ms, turn.env.clock.now());
  if (read.partition_version != vnode.roles.partition_version || !vnode.roles.is_serving() ||
      vnode.is_erased() || vnode.is_corrupt() || !vnode.status.is_activated ||
      !vnode.status.can_serve_reads || (read.needs_home ? !home_.is_ready() : is_stale_))
    return std::nullopt;
  const KeyState* state = turn.cache.peek(read.key_hash, read.bucket, read.key);
  if (!state || turn.env.buggify(VnodeFaultPoint::kBypassCacheOnRead)) return std::nullopt;
  const uint64_t now_ms = read.now_ms == 0 ? 0 : vnode.time.last().ms();
  if (needs_durable_hlc(*state, now_ms)) return std::nullopt;
  if (!read.wants_context) return CachedKey{state, {}, now_ms};
  std::string context = make_causal_token(*state, now_ms, *vnode.durable.token(vnode.id));
  return CachedKey{state, std::move(context), now_ms};
}

// ---- loading

void Reader::begin_load(ReadTask& task) {
  const KeyRead& read = task.read;
  task.is_reading_expiry = !read.subkeys.empty() || read.after;
  task.commit_count_at_start = vnode.durable.durable_commit_count();
  // The base (the gap-free prefix of the merged dots) is captured before the read. If it covered
  // dots that the read did not see, the coordinator would treat them as removed.
  task.base = durable_version_vector();
  task.token = vnode.durable.token(vnode.id);
  if (type_of(turn.configuration.bucket(read.bucket)).layout() != types::Layout::kHeaderAndMembers)
    return;
  task.redis = Box<RedisLoad>::make();
  task.redis->selection = Selection::of(read);
  task.redis->snapshot = turn.env.disk.open_snapshot();
  task.redis->max_bytes = max_selection_bytes(read, turn);
  if (read.max_bytes == 0) return;
  // A page ends at its byte limit. Any other selection is needed as a whole.
  uint64_t& limit = read.scan == MemberScan::kPage ? task.redis->page_bytes : task.redis->max_bytes;
  limit = std::min(limit, std::max(read.max_bytes, kMinPageBytes));
}

std::optional<Reader::Loaded> Reader::load_selection(ReadTask& task, ReadResult* read_result) {
  const KeyRead& read = task.read;
  RedisLoad& load = *task.redis;
  RedisLoader loader(*this);
  const RedisLoader::Target target{read.bucket,      read.key_hash,
                                   read.key,         load,
                                   task.state,
                                   /*is_read=*/true, task.commit_count_at_start};
  while (read_result || loader.needs_read(target)) {
    // Takes `read_result` and clears it, or else issues the read. If that has to wait for the
    // disk, the task is parked and resumes here with the result.
    const std::optional<ReadResult> result =
        next_result(state_.reads_, task, read_result, [&] { return loader.next_read(target); });
    if (!result) return std::nullopt;
    loader.consume(target, *result);
  }
  turn.env.disk.close_snapshot(load.snapshot);
  Loaded loaded{.has_more = !load.page_end.empty(),
                .is_current = load.status.ok() && load.is_header_current};
  const uint64_t limit = max_selection_bytes(read, turn);
  if (load.is_too_large && load.max_bytes < limit) {
    // The full size is unknown. Quadrupling the limit keeps the number of retries small.
    loaded.required_bytes = std::min(4 * load.bytes, limit);
  } else if (load.is_too_large) {
    loaded.error = types::redis_too_large_error();
  } else if (!load.status.ok()) {
    loaded.error = read_error();
  }
  return loaded;
}

std::optional<Reader::Loaded> Reader::load_entries(ReadTask& task, ReadResult* read_result) {
  for (;;) {
    const auto request = [&] { return next_read(task); };
    std::optional<ReadResult> result = next_result(state_.reads_, task, read_result, request);
    if (!result) return std::nullopt;
    const bool is_point_read = task.is_reading_expiry || !task.read.subkeys.empty();
    if (!is_point_read || !result->status.ok()) return consume_last_read(task, *result);
    absl::Status status;
    if (!result->records.empty()) {
      SharedEntry entry = decode(result->records[0], &status);
      if (!status.ok()) return consume_last_read(task, ReadResult{.status = status});
      task.state.set(
          task.is_reading_expiry ? crdt::meta_subkey() : task.read.subkeys[task.next_subkey],
          std::move(entry));
    }
    if (!task.is_reading_expiry) ++task.next_subkey;
    task.is_reading_expiry = false;
    const bool has_all = !task.read.subkeys.empty() && task.next_subkey == task.read.subkeys.size();
    if (has_all) return consume_last_read(task, ReadResult{});
  }
}

// Reads the expiry first, unless the requested range includes it. Then reads the requested entries,
// individually or as a range.
ReadRequest Reader::next_read(const ReadTask& task) const {
  const KeyRead& read = task.read;
  // A register is a single entry, and only a point read can use the bloom filters.
  const types::Layout layout = type_of(turn.configuration.bucket(read.bucket)).layout();
  if (layout == types::Layout::kSingleEntry && !read.after && read.subkeys.empty())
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
  if (stops_at_max_bytes(read, turn)) page.limit_bytes = read.max_bytes;
  if (read.limit != 0 && read.max_bytes != 0)
    page.limit_bytes =
        std::min<uint64_t>(page.limit_bytes, std::max(read.max_bytes, kMinPageBytes));
  return page;
}

Reader::Loaded Reader::consume_last_read(ReadTask& task, const ReadResult& result) {
  absl::Status status = result.status;
  check_corruption(status);
  for (const Record& record : result.records) {
    EntryName name;
    SharedEntry entry = decode(record, &status);
    if (!entry || !parse_entry_name(std::string_view(record.key).substr(kTablePrefixBytes), &name))
      break;
    task.state.entries.push_back(KeyEntry{std::string(name.subkey), std::move(entry)});
  }
  const KeyRead& read = task.read;
  if (!status.ok()) return {.error = read_error()};
  if (result.more && read.limit == 0) {
    if (stops_at_max_bytes(read, turn)) return {.required_bytes = max_scan_bytes(turn)};
    return {.error = rejected(ErrorCode::kTooLarge, "the set is too large for one response",
                              "read it in pages with the limit and after parameters")};
  }
  // See the file comment on eviction.
  const bool has_uncommitted = !vnode.uncommitted.entries_of_key(read.bucket, read.key).empty();
  if (has_uncommitted) turn.cache.erase(read.key_hash);
  const bool may_be_newer =
      has_uncommitted || task.commit_count_at_start != vnode.durable.durable_commit_count();
  const bool is_whole_key = read.subkeys.empty() && !read.after && !result.more;
  return {.has_more = result.more,
          .is_current = is_whole_key && !may_be_newer,
          .may_be_newer = may_be_newer};
}

// ---- replies

void Reader::send_entries(const KeyRead& read, std::shared_ptr<const KeyState> state, bool has_more,
                          const ReadToken& token, crdt::VersionVector base, bool may_be_newer) {
  // A page is shortened to fit instead, which needs at least two elements. Two entries may be just
  // the expiry entry and one large element.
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
  // Redis clients get no causal token, but the coordinator of a quorum read needs the vnode's.
  const Bucket* bucket = turn.configuration.bucket(read.bucket);
  if (!bucket || !bucket->is_redis()) {
    reply.context = make_causal_token(*reply.state, expiry_now_ms, token, may_be_newer);
  } else if (!read.single_replica) {
    reply.context = token.encoded;
  }
  reply.has_version_changed = read.partition_version != vnode.roles.partition_version;
  reply.base = std::move(base);
  reply.is_stale = is_stale_;
  if (!needs_durable_hlc(*reply.state, expiry_now_ms)) return reply_to(read, std::move(reply));
  open_group().delayed_replies.push_back(
      {to_coordinator(vnode.self.node, read, std::move(reply)), read.partition_version});
}

void Reader::send_delayed_reply(DelayedReply delayed_reply) {
  if (auto* read = std::get_if<KeyReadReply>(&delayed_reply.envelope.message)) {
    read->has_version_changed = delayed_reply.partition_version != vnode.roles.partition_version ||
                                !vnode.roles.is_serving();
  }
  turn.outbox.push_back(std::move(delayed_reply.envelope));
}

void Reader::send_required_size(const KeyRead& read, uint64_t bytes) {
  reply_to(read, KeyReadReply{.op = read.op, .required_bytes = bytes});
}

crdt::VersionVector Reader::durable_version_vector() const {
  return vnode.roles.receivers.empty() ? crdt::VersionVector{} : vnode.durable.clock.base();
}

// An entry from another owner or from a newer batch may contain a dot that `token` lacks. The
// result must cover that dot too.
std::string Reader::make_causal_token(const KeyState& state, uint64_t now_ms,
                                      const ReadToken& token, bool may_be_newer) {
  if (vnode.is_sole_owner() && now_ms == 0 && !may_be_newer) return token.encoded;
  std::optional<CausalToken> extended;
  for (const KeyEntry& e : state.entries) {
    for (const crdt::LiveDot& live : e.entry->live) {
      if (token.decoded.past.contains(live.dot)) continue;
      if (!extended) extended = token.decoded;
      extended->past.add(live.dot);
      // Later removals through this node must observe the dot (D19). Registers use timestamps.
      if (e.subkey != crdt::kRegisterSubkey) vnode.durable.record_exposed(live.dot);
    }
  }
  if (now_ms != 0) {
    if (!extended) extended = token.decoded;
    extended->hlc = std::max(extended->hlc, Hlc::from_ms(now_ms));
  }
  return extended ? encode_token(*extended) : token.encoded;
}

bool Reader::needs_durable_hlc(const KeyState& state, uint64_t now_ms) const {
  return now_ms != 0 && expires_between(state, turn.hlc_upper_bound.durable_bound().ms(), now_ms);
}

}  // namespace vordb::vnode
