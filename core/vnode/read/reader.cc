// The coordinator evaluates the expiry of entries, with one timestamp for all replicas, so a reply
// with entries includes the expiry entry.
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
#include "core/vnode/common/entry_loader.h"

namespace vordb::vnode {

namespace {

// A page may have this size even if KeyRead::max_bytes is lower.
constexpr uint64_t kMinPageBytes = 64 << 10;

// The record bytes at which a load is abandoned. Records include metadata that a response omits.
uint64_t max_load_bytes(const Turn& turn) { return turn.options.max_reply_bytes * 2; }

// Whether a limit on bytes shortens the page. Any other selection is needed as a whole.
bool is_page(const Selection& selection) {
  return selection.scan == MemberScan::kPage && selection.limit != 0;
}

// Whether an uncommitted mutation may have renewed the key before its durable state expired.
// Showing the expiration would order the read both before and after that mutation (H6).
bool has_uncommitted_renewal(const SharedState& vnode, BucketId bucket, std::string_view key,
                             const KeyState& state, uint64_t now_ms) {
  return now_ms != 0 && !vnode.uncommitted.empty() &&
         expires_between(state, std::min(vnode.uncommitted.lowest_hlc().ms(), now_ms), now_ms) &&
         vnode.uncommitted.has_entries_of(bucket, key);
}

// A comparison includes uncommitted changes, which may have replaced a damaged record. It then says
// nothing about the durable entries, which a read would load (H12).
bool has_uncommitted_comparison(const SharedState& vnode, const KeyRead& read) {
  return read.quorums.is_covered &&
         vnode.uncommitted.any_group([](const CommitGroup& group) { return group.is_compared; });
}

}  // namespace

// The function is re-entered after each disk read. It then skips steps 1 and 2.
void Reader::read(ReadTask&& task, Input input) {
  KeyRead& request = task.read;
  if (!input.read_result) {
    // 1. Admit the read. With a read quorum, it is admitted again once that is covered. A read that
    // is in progress also answers its retries, which would otherwise multiply the load.
    if (!try_admit(request, input.may_wait) || state_.reads_.contains(request)) return;
    // 2. Use the cache, or join a read of the same key that is in progress.
    plan(task);
    if (!try_register_interest(task)) return;
    if (request.is_whole_key() && try_serve_from_memory(task, input)) return;
  }

  // 3. Load the entries, and cache them if possible.
  std::optional<ClientReply> result;
  if (!load(task, input.read_result, result)) return;
  const auto state = std::make_shared<KeyState>(std::move(task.state));
  const bool has_uncommitted =
      task.load.has_read_disk && vnode.uncommitted.has_entries_of(request.bucket, request.key);
  // See the file comment. A read from a snapshot has evicted the key at its start.
  if (has_uncommitted && task.load.snapshot == 0) turn.cache.erase(request.key_hash);
  const bool may_be_newer =
      has_uncommitted || task.commit_count_at_start != vnode.durable.durable_commit_count();

  // 4. Reply with an error, with the size that a retry must allow for, or with the result.
  const bool has_failed = try_send_failure(task);
  if (!has_failed) send_reply(task, state, may_be_newer, std::move(result));

  // 5. Serve the reads that have joined. They read the key again unless the result is current.
  const bool is_current = !has_failed && !may_be_newer && task.load.page_end.empty();
  for (KeyRead& follower : task.coalesced_reads)
    read({std::move(follower)}, {.current = is_current ? state : nullptr});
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
  if (read.quorums.is_disputed || ((!read.single_replica || read.quorums.read.exceeds_one()) &&
                                   vnode.is_disputed(read.bucket, read.key)))
    return reject(disputed_copy());
  if (auto error = home_.check(read.home_role, read.bucket, read.partition_version))
    return reject(error);
  if (!vnode.status.is_activated || (read.single_replica && !vnode.status.can_serve_reads))
    return reject(not_synced());
  if (!type_for(read).accepts(read.operation))
    return reject(rejected(ErrorCode::kTypeMismatch, "bucket type mismatch", ""));
  if (const OwnerQuorums quorums = read.quorums; gate_.needs_cover(quorums)) {
    if (auto error = gate_.check(quorums)) return reject(error);
    const BucketId bucket = read.bucket;
    gate_.await_cover(bucket, quorums, std::move(read));
    return false;
  }
  // The last deltas of the failed home may have been deferred until now (H10).
  if (may_wait &&
      (read.home_role >= HomeRole::kFallback || has_uncommitted_comparison(vnode, read)) &&
      vnode.uncommitted.has_entries_of(read.bucket, read.key)) {
    vnode.uncommitted.newest_group()->deferred_reads.push_back(std::move(read));
    return false;
  }
  home_.record_execution(read.home_role, read.bucket, read.key_hash);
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

// The vnode may not know the bucket yet, or any more. It then has no entries of it.
const types::DataType& Reader::type_for(const KeyRead& read) const {
  const Bucket* bucket = turn.configuration.bucket(read.bucket);
  return bucket || read.program.empty() ? type_of(bucket)
                                        : types::data_type(row_of(read.operation).type);
}

void Reader::plan(ReadTask& task) {
  KeyRead& read = task.read;
  types::LoadPlan plan = type_for(read).plan_read(types::ReadQuery::of(read), turn.env.random);
  task.interest = plan.interest;
  EntryLoad& load = task.load = EntryLoader::make_load(std::move(plan));
  if (!read.program.empty()) read.limit = load.selection.member_count();
  // A page must fit in a response even after it is merged with those of other replicas.
  load.page_bytes = std::min(load.page_bytes, turn.options.max_reply_bytes / 4);
  load.max_bytes = max_load_bytes(turn);
  if (read.max_bytes != 0) {
    uint64_t& limit = is_page(load.selection) ? load.page_bytes : load.max_bytes;
    limit = std::min(limit, std::max(read.max_bytes, kMinPageBytes));
  }
  task.commit_count_at_start = vnode.durable.durable_commit_count();
  if (!read.program.empty()) return;
  // The base (the gap-free prefix of the merged dots) is captured before the read. If it covered
  // dots that the read did not see, the coordinator would treat them as removed.
  task.base = durable_version_vector();
  task.token = vnode.durable.token(vnode.id);
}

// Later changes of the key reach the watch or the waiter. The reply must show all earlier ones.
bool Reader::try_register_interest(ReadTask& task) {
  KeyRead& read = task.read;
  const KeyInterest::Kind kind = task.interest.kind;
  if (kind == KeyInterest::Kind::kNone || read.watch_id) return true;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  read.watch_id = 0;
  if (kind == KeyInterest::Kind::kWatch) {
    read.watch_id = vnode.observers.begin_watch(read.key_hash, vnode.roles.home.epoch,
                                                new_session_id(), now_us);
  } else if (kind == KeyInterest::Kind::kWait) {
    vnode.observers.add_waiter(read, task.interest, now_us);
  } else {
    vnode.observers.remove_waiter(read.key_hash, task.interest);
  }
  if (!vnode.uncommitted.has_entries_of(read.bucket, read.key)) return true;
  vnode.uncommitted.newest_group()->deferred_reads.push_back(std::move(read));
  return false;
}

bool Reader::try_serve_from_memory(ReadTask& task, Input& input) {
  KeyRead& read = task.read;
  if (!input.current && turn.cache.contains(read.key_hash, read.bucket, read.key)) {
    input.current = turn.cache.find(read.key_hash, read.bucket, read.key);
    if (!input.current->has_all_members && !task.load.selection.is_header_only())
      input.current = nullptr;
  }
  if (input.current && !turn.env.buggify(VnodeFaultPoint::kBypassCacheOnRead)) {
    send_reply(task, input.current, /*may_be_newer=*/false);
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
  if (!state || (read.needs_members && !state->has_all_members) ||
      turn.env.buggify(VnodeFaultPoint::kBypassCacheOnRead))
    return std::nullopt;
  const uint64_t now_ms = read.now_ms == 0 ? 0 : vnode.time.last().ms();
  if (needs_durable_hlc(*state, now_ms) ||
      (!read.wants_context &&
       has_uncommitted_renewal(vnode, read.bucket, read.key, *state, now_ms)))
    return std::nullopt;
  if (!read.wants_context) return CachedKey{state, {}, now_ms};
  std::string context = make_causal_token(*state, now_ms, *vnode.durable.token(vnode.id));
  return CachedKey{state, std::move(context), now_ms};
}

// ---- loading

bool Reader::load(ReadTask& task, ReadResult* read_result, std::optional<ClientReply>& result) {
  const KeyRead& read = task.read;
  EntryLoad& load = task.load;
  EntryLoader loader(
      *this, type_for(read),
      {read.bucket, read.key_hash, read.key, load, task.state, task.commit_count_at_start});
  do {
    while (read_result || loader.needs_read()) {
      // Takes `read_result` and clears it, or else issues the read. If that has to wait for the
      // disk, the task is parked and resumes here with the result.
      const std::optional<ReadResult> page =
          next_result(state_.reads_, task, read_result, [&] { return loader.next_read(); });
      if (!page) return false;
      loader.consume(*page);
    }
    if (!load.selection.has_ranges || !load.status.ok()) break;
    std::vector<types::Fetch> missing;
    result = run_program(task, task.state, &missing);
    if (!missing.empty()) load.extend(std::move(missing));
  } while (!load.is_done());
  if (load.snapshot != 0) turn.env.disk.close_snapshot(load.snapshot);
  return true;
}

ClientReply Reader::run_program(const ReadTask& task, const KeyState& state,
                                std::vector<types::Fetch>* missing_ranges) const {
  const EntryLoad& load = task.load;
  types::ReadQuery query = types::ReadQuery::of(task.read);
  query.now_ms = vnode.time.last().ms();
  query.seed = load.seed;
  query.has_more = !load.page_end.empty();
  query.page_end = load.page_end;
  query.is_too_large = load.is_too_large;
  query.ranges = load.range_load();
  query.missing_ranges = missing_ranges;
  return type_for(task.read).read(query, state);
}

// ---- replies

// A program reports its own error for a key that is too large.
bool Reader::try_send_failure(const ReadTask& task) {
  const KeyRead& read = task.read;
  const EntryLoad& load = task.load;
  if (!load.status.ok()) {
    reply_to(read, KeyReadReply{read.op, read_error()});
  } else if (load.is_too_large && load.max_bytes < max_load_bytes(turn)) {
    // The full size is unknown. Quadrupling the limit keeps the number of retries small.
    send_required_size(read, std::min(4 * load.bytes, max_load_bytes(turn)));
  } else if (load.is_too_large && read.program.empty()) {
    reply_to(read,
             KeyReadReply{read.op,
                          rejected(ErrorCode::kTooLarge, "the set is too large for one response",
                                   "read it in pages with the limit and after parameters")});
  } else {
    return false;
  }
  return true;
}

void Reader::send_reply(ReadTask& task, const std::shared_ptr<const KeyState>& state,
                        bool may_be_newer, std::optional<ClientReply> result) {
  KeyRead& read = task.read;
  const EntryLoad& load = task.load;
  KeyReadReply reply{
      .op = read.op, .more = !load.page_end.empty(), .now_ms = vnode.time.last().ms()};
  const uint64_t expiry_now_ms = read.now_ms == 0 ? 0 : reply.now_ms;
  if (read.program.empty()) {
    reply.state = state;
    reply.replica = vnode.self;
    reply.context = make_causal_token(*state, expiry_now_ms, *task.token, may_be_newer);
    reply.base = std::move(task.base);
    reply.is_unverified = vnode.unverified_source(turn.options) != 0;
  } else if (has_uncommitted_renewal(vnode, read.bucket, read.key, *state, expiry_now_ms)) {
    return vnode.uncommitted.newest_group()->deferred_reads.push_back(std::move(read));
  } else {
    if (!result) result = run_program(task, *state, /*missing_ranges=*/nullptr);
    if (result->kind == ClientReply::Kind::kError)
      return reply_to(read, KeyReadReply{read.op, std::move(result->error)});
    // The waiter that leaves may have been woken for an element that it has not taken.
    if (task.interest.kind == KeyInterest::Kind::kStopWaiting &&
        type_for(read).is_visible(*state, reply.now_ms))
      vnode.observers.wake(read.key_hash, task.interest.queue, /*count=*/1, turn.outbox);
    reply.result = std::move(result->value);
    reply.loaded_bytes = load.bytes;
    reply.next = result->next.value_or("");
    reply.missing_owners = std::move(read.missing_owners);
  }
  // A page is shortened to fit instead, which needs at least two members. Two entries may be just
  // a header entry and one large member.
  const bool is_shortened = is_page(load.selection) && state->entries.size() > 2;
  const uint64_t bytes = reply.state ? state->bytes() : reply.result.size();
  if (read.max_bytes != 0 && !is_shortened && bytes > read.max_bytes)
    return send_required_size(read, bytes);
  reply.is_stale = is_stale_;

  const bool shows_expiry =
      read.quorums.write != 0 && expires_between(*state, gate_.required_ms(), reply.now_ms);
  DelayedReply delayed{to_coordinator(vnode.self.node, read, std::move(reply)),
                       read.partition_version, read.bucket, read.quorums.write,
                       shows_expiry ? expiry_now_ms : 0};
  if (needs_durable_hlc(*state, expiry_now_ms))
    return open_group().delayed_replies.push_back(std::move(delayed));
  // The other owners confirm the durable clock, which must include every write that the read has
  // seen.
  CommitGroup* newest =
      may_be_newer && read.quorums.write != 0 ? vnode.uncommitted.newest_group() : nullptr;
  newest ? newest->delayed_replies.push_back(std::move(delayed))
         : send_delayed_reply(std::move(delayed));
}

void Reader::send_delayed_reply(DelayedReply delayed_reply) {
  if (auto* read = std::get_if<KeyReadReply>(&delayed_reply.envelope.message)) {
    read->has_version_changed = delayed_reply.partition_version != vnode.roles.partition_version ||
                                !vnode.roles.is_serving();
  }
  gate_.send_reply(std::move(delayed_reply));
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
