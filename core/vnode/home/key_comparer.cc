#include "core/vnode/home/key_comparer.h"

#include <algorithm>
#include <span>

#include "core/base/sort_unique.h"
#include "core/env/marks.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/common/key_loader.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

namespace {

// A key is compared as a whole if it has at most this many members: the first limit applies if it
// is cached or scanned anyway, and the second if it is used for the first time.
constexpr uint32_t kMaxScannedMembers = 1000;
constexpr uint32_t kMaxPrefetchedMembers = 128;
// Its size must also be at most this many bytes times that limit.
constexpr uint64_t kMaxBytesPerMember = 16 << 10;
constexpr uint32_t kImmediateRounds = 3;
constexpr uint64_t kFirstComparisonRetryUs = 50'000;

// The number of members up to which a comparison covers the whole key.
uint32_t whole_key_limit(const Selection& selection, const KeyCache::Coverage& cached) {
  if (cached.has_all_members) return kMaxScannedMembers;
  const uint32_t limit =
      cached.is_compared || selection.is_header_only() ? 0 : kMaxPrefetchedMembers;
  if (selection.scan == MemberScan::kNone || selection.scan == MemberScan::kSample ||
      (selection.scan == MemberScan::kPage && types::is_later_page(selection.begin)))
    return limit;
  return selection.limit == 0 ? kMaxScannedMembers
                              : std::clamp(selection.limit, limit, kMaxScannedMembers);
}

uint64_t next_retry_us(uint64_t since_us, uint64_t now_us) {
  return now_us + std::max(kFirstComparisonRetryUs, now_us - since_us);
}

CompareTask& action_of(KeyTask& task) { return std::get<CompareTask>(task.action); }

}  // namespace

// ---- the executing owner

uint64_t KeyComparer::begin(const KeyRead& read) {
  return begin(read, [&](const Bucket& bucket) {
    return types::data_type(bucket).plan_read(types::ReadQuery::of(read), turn.env.random);
  });
}

uint64_t KeyComparer::begin(const KeyMutation& mutation) {
  return begin(mutation, [&](const Bucket& bucket) {
    const types::DataType& type = types::data_type(bucket);
    types::LoadPlan plan = type.plan_write(mutation, {.bucket = bucket,
                                                      .resume_after = std::nullopt,
                                                      .allows_blind_writes = true,
                                                      .random = turn.env.random});
    // A script finds its members as it runs.
    plan.selection.has_ranges |= type.traits(mutation, bucket).may_expand;
    return plan;
  });
}

template <typename Request, typename Plan>
uint64_t KeyComparer::begin(const Request& request, const Plan& plan) {
  const Bucket* bucket = turn.configuration.bucket(request.bucket);
  const bool asks_peers = request.quorums.read.of(vnode.roles.owners.size()) >= 2 ||
                          (request.quorums.wants_all && vnode.roles.site_receivers > 0);
  if (!asks_peers || !bucket || !type_of(bucket).accepts(request.operation) ||
      turn.env.knobs.vnode.comparison_wait_us == 0)
    return 0;
  const KeyCache::Coverage cached =
      turn.cache.coverage(request.key_hash, request.bucket, request.key);
  if (cached.is_compared && cached.has_all_members) return 0;
  Selection selection = plan(*bucket).selection;
  // The ranges of a read are not compared, so a backup compares a list as a whole.
  const uint32_t limit = request.quorums.wants_all && selection.has_ranges
                             ? kMaxScannedMembers
                             : whole_key_limit(selection, cached);
  if (selection.is_blind_write || (cached.is_compared && selection.members.empty() && limit == 0))
    return 0;

  Comparison& comparison =
      add({request.bucket, request.key_hash, request.key,
           CompareTask{.members = std::move(selection.members), .limit = limit}},
          request.quorums.read);
  comparison.compares_summaries = !cached.is_compared;
  begin_round(comparison);
  return state_.last_id_;
}

// The entries cannot change, so one copy serves all rounds.
uint64_t KeyComparer::begin_latched(KeyTask& task) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  mutate.has_compared_ranges = true;
  Comparison& comparison = add(
      {task.bucket, task.hash, task.key,
       CompareTask{.ranges = std::exchange(mutate.uncompared_ranges, {}), .shares_latch = true}},
      mutate.mutation.quorums.read);
  begin_round(comparison);
  KeyTask copy = comparison.task;
  make_copy(copy, {});
  return state_.last_id_;
}

KeyComparer::Comparison& KeyComparer::add(KeyTask&& task, Quorum quorum) {
  if (state_.last_id_ == 0) state_.last_id_ = new_session_id() / 2;
  action_of(task).id = ++state_.last_id_;
  Comparison& comparison = state_.comparisons_[state_.last_id_];
  comparison.task = std::move(task);
  comparison.quorum = uint8_t(quorum.of(vnode.roles.owners.size()));
  comparison.since_us = turn.env.clock.monotonic_us();
  return comparison;
}

void KeyComparer::begin_round(Comparison& comparison) {
  comparison.retry_us = next_retry_us(comparison.since_us, turn.env.clock.monotonic_us());
  ++comparison.rounds;
  CompareTask& action = action_of(comparison.task);
  if (comparison.rounds == 1 || !action.shares_latch)
    action.hlc = vnode.time.at(turn.env.clock.now());
  pb::PeerMessage message;
  pb::CompareRequest* request = message.mutable_compare_request();
  request->set_id(action.id);
  request->set_bucket_id(comparison.task.bucket);
  request->set_key(comparison.task.key);
  request->mutable_members()->Assign(action.members.begin(), action.members.end());
  request->set_limit(action.limit);
  request->set_hlc(action.hlc.word);
  for (const SubkeyRange& range : action.ranges) {
    request->add_range_bounds(range.begin);
    request->add_range_bounds(range.end);
  }
  send(std::span(vnode.roles.receivers).first(vnode.roles.site_receivers), message);
  if (!action.shares_latch) vnode.tasks.start(KeyTask(comparison.task));
}

KeyComparer::Comparison* KeyComparer::find_pending(uint64_t id) {
  const auto found = state_.comparisons_.find(id);
  return found == state_.comparisons_.end() || found->second.has_passed ? nullptr : &found->second;
}

void KeyComparer::receive(const pb::CompareResponse& response, NodeNumber from) {
  Comparison* comparison = find_pending(response.id());
  if (!comparison) return;
  ComparisonState::Peer& peer = comparison->peers[from];
  if (peer.vote != Vote::kPending) return;
  ++peer.responses;
  if (response.abstains()) peer.vote = Vote::kAbstention;
  Copy& copy = peer.copy.emplace(Copy{});
  copy.clock = clock_from_pb(response.clock());
  copy.has_all_members = response.has_all_members();
  copy.member_count = response.member_count();
  for (const pb::CompareResponse::NamedDot& live : response.dots())
    (live.is_scanned() ? copy.scanned : copy.named).emplace(live.name(), from_pb(live.dot()));
  count_votes(*comparison);
}

// Keeps those of the earlier suspects, if any, that are still suspect.
void KeyComparer::narrow(std::optional<ComparisonState::Suspects>& suspects, const Copy& holder,
                         const Copy& other) {
  std::vector<ComparisonState::LiveDot> found;
  for (const auto dots : {&Copy::named, &Copy::scanned}) {
    if (dots == &Copy::scanned && !(holder.has_all_members && other.has_all_members)) break;
    for (const auto& [name, dot] : holder.*dots) {
      // The other owner has the dot too, or a write that may have replaced it.
      bool is_explained = !other.clock.contains(dot) || other.uncommitted.contains(name);
      for (auto live = (other.*dots).lower_bound({name, {}});
           live != (other.*dots).end() && live->first == name; ++live)
        is_explained |= live->second == dot || !holder.clock.contains(live->second);
      if (!is_explained &&
          (!suspects || std::ranges::binary_search(suspects->dots, std::pair(name, dot))))
        found.emplace_back(name, dot);
    }
  }
  std::ranges::sort(found);
  if (!suspects) suspects.emplace().removals = other.clock;
  suspects->dots = std::move(found);
}

KeyComparer::Vote KeyComparer::compare(const Comparison& comparison, ComparisonState::Peer& peer) {
  const Copy& own = *comparison.own;
  narrow(peer.own_suspects, own, *peer.copy);
  narrow(peer.peer_suspects, *peer.copy, own);
  const auto is_confirmed = [](const ComparisonState::Suspects& suspects, const Copy& holder) {
    return !suspects.dots.empty() && holder.clock.covers(suspects.removals);
  };
  if (is_confirmed(*peer.own_suspects, own) || is_confirmed(*peer.peer_suspects, *peer.copy))
    return Vote::kDifferent;
  if (!peer.own_suspects->dots.empty() || !peer.peer_suspects->dots.empty()) return Vote::kPending;
  if (!comparison.compares_summaries || own.member_count == peer.copy->member_count)
    return Vote::kSame;
  // Counts have no dots, so a difference is certain only if the clocks are equal.
  if (own.clock.covers(peer.copy->clock) && peer.copy->clock.covers(own.clock))
    return Vote::kDifferent;
  return peer.responses < kImmediateRounds ? Vote::kPending : Vote::kSame;
}

// An owner that lags cannot tell a loss from a removal, and must not hold up the command for long.
void KeyComparer::count_votes(Comparison& comparison) {
  if (!comparison.own || (comparison.peers.empty() && comparison.quorum >= 2)) return;
  const bool is_latched = action_of(comparison.task).shares_latch;
  if (is_latched) comparison.own->clock = vnode.clock;
  size_t same = 1;
  bool has_difference = false, has_suspects = false, needs_round = false;
  bool is_whole_key = comparison.own->has_all_members;
  for (auto& [node, peer] : comparison.peers) {
    if (peer.vote == Vote::kPending) peer.vote = compare(comparison, peer);
    same += peer.vote == Vote::kSame && node != vnode.unverified_source(turn.options);
    is_whole_key &= peer.vote != Vote::kSame || peer.copy->has_all_members;
    has_difference |= peer.vote == Vote::kDifferent;
    has_suspects |= peer.vote == Vote::kPending;
    needs_round |= peer.vote == Vote::kPending && peer.responses >= comparison.rounds;
  }
  vnode.needs_scrub |= has_difference;
  // A read of all replicas with R = 1 needs a second vote only if another owner responds.
  if (same >= std::max<size_t>(comparison.quorum, 2)) {
    const KeyTask& task = comparison.task;
    if (!is_latched &&
        (is_whole_key || !turn.cache.coverage(task.hash, task.bucket, task.key).has_all_members))
      turn.cache.set_compared(task.hash, task.bucket, task.key, true);
    return conclude(comparison, /*has_passed=*/true);
  }
  bool is_complete = !has_suspects;
  // A new partition version repeats the request and this wait, and both must fit in its timeout.
  const uint64_t timeout_us = turn.options.min_quorum_timeout_us();
  uint64_t wait_us = std::min(turn.env.knobs.vnode.comparison_wait_us, timeout_us / 6);
  for (const NodeNumber node : std::span(vnode.roles.receivers).first(vnode.roles.site_receivers)) {
    is_complete &= comparison.peers.contains(node) || !turn.is_available(node);
    wait_us += 2 * round_trip_us(turn.round_trips, node);
  }
  if (is_complete || turn.env.clock.monotonic_us() > comparison.since_us + wait_us)
    return conclude(comparison, /*has_passed=*/!has_difference);
  if (needs_round && comparison.rounds < kImmediateRounds) begin_round(comparison);
}

void KeyComparer::conclude(Comparison& comparison, bool has_passed) {
  if (!has_passed) {
    turn.env.mark(Mark::kHomeFindsDifference);
    // The next attempt must read the disk, and compare again.
    turn.cache.erase(comparison.task.hash);
    turn.cache.windows().clear();
  }
  comparison.has_passed = has_passed;
  state_.concluded_.push_back(action_of(comparison.task).id);
}

// poll() removes a comparison only after its request has timed out.
std::optional<bool> KeyComparer::take_result(uint64_t id) {
  const auto found = state_.comparisons_.find(id);
  if (found == state_.comparisons_.end()) return true;
  const std::optional<bool> result = found->second.has_passed;
  if (result) state_.comparisons_.erase(found);
  return result;
}

void KeyComparer::poll() {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  for (auto next = state_.comparisons_.begin(); next != state_.comparisons_.end();) {
    const auto current = next++;
    Comparison& comparison = current->second;
    if (!comparison.has_passed) count_votes(comparison);
    // A copy that shares a latch must end before the task that holds it.
    if (!comparison.own && !comparison.has_passed && action_of(comparison.task).shares_latch)
      continue;
    if (now_us > comparison.since_us + turn.options.max_quorum_timeout_us()) {
      state_.concluded_.push_back(current->first);
      state_.comparisons_.erase(current);
    } else if (!comparison.has_passed && comparison.own && now_us >= comparison.retry_us) {
      begin_round(comparison);
    }
  }
}

// ---- copies

void KeyComparer::receive(const pb::CompareRequest& request, NodeNumber from) {
  CompareTask action{
      .id = request.id(),
      .requester = from,
      .members = {request.members().begin(), request.members().end()},
      .limit = request.limit(),
      .hlc = Hlc{request.hlc()},
      .deadline_us = turn.env.clock.monotonic_us() + turn.options.max_quorum_timeout_us()};
  sort_unique(action.members);
  for (int i = 0; i + 1 < request.range_bounds_size(); i += 2) {
    SubkeyRange range{request.range_bounds(i), request.range_bounds(i + 1)};
    if (!range.empty()) action.ranges.push_back(std::move(range));
  }
  KeyTask task = KeyTask::of(request.bucket_id(), request.key());
  task.action = std::move(action);
  vnode.tasks.start(std::move(task));
}

bool KeyComparer::plan_copy(KeyTask& task) {
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  // A copy and its source do not confirm each other (D25).
  const NodeNumber requester = action_of(task).requester;
  const bool is_copy = requester != 0 && requester == vnode.unverified_source(turn.options);
  const bool can_vote = !is_copy && bucket && bucket->is_redis() && vnode.roles.is_serving() &&
                        vnode.status.is_activated && vnode.status.is_complete &&
                        !vnode.is_disputed(task.bucket, task.key);
  const CompareTask& action = action_of(task);
  // Without a scan, the named members can be reused by the next task.
  const bool needs_scan = action.limit != 0 || action.members.empty();
  const Selection selection{.members = action.members,
                            .scan = needs_scan ? MemberScan::kAllTypes : MemberScan::kNone,
                            .begin = std::string(type_of(bucket).layout().header_end),
                            .limit = action.limit,
                            .skips_large_key = true};
  KeyLoader(*this).plan(task, can_vote ? types::LoadPlan{true, selection} : types::LoadPlan{});
  if (selection.limit != 0)
    task.load.entries.max_bytes =
        kMaxBytesPerMember * std::max(selection.limit, kMaxPrefetchedMembers);
  return can_vote;
}

// No other task changes the key meanwhile, so the entries reflect exactly the clock at the end.
TaskStatus KeyComparer::make_copy(KeyTask& task, TaskInput input) {
  KeyLoader loader(*this);
  if (const CompareTask& action = action_of(task); !input.read_result) {
    // Useless copies would delay the writes that are queued behind them.
    const bool is_awaited = action.requester != 0
                                ? turn.env.clock.monotonic_us() <= action.deadline_us
                                : action.shares_latch || find_pending(action.id);
    if (!is_awaited) {
      if (input.previous_load) task.load = std::move(*input.previous_load);  // for the next task
      return TaskStatus::kFinished;
    }
    if (!plan_copy(task)) input.previous_load = nullptr;
  }
  if (loader.load(task, input) == LoadProgress::kWaiting) return TaskStatus::kWaiting;
  EntryLoad& load = task.load.entries;
  if (load.is_too_large && std::exchange(action_of(task).limit, 0) != 0) return make_copy(task, {});
  if (!action_of(task).ranges.empty() && load.extensions == 0 && load.has_header &&
      is_loaded(task)) {
    std::vector<types::Fetch> fetches;
    for (const SubkeyRange& range : action_of(task).ranges)
      fetches.push_back({range.begin, range.end});
    load.extend(std::move(fetches));
    if (loader.load(task, {}) == LoadProgress::kWaiting) return TaskStatus::kWaiting;
  }
  std::optional<Copy> copy = copy_of(task);
  const CompareTask& action = action_of(task);
  if (action.requester != 0) {
    if (!vnode.is_erased()) respond(action, copy);
  } else if (Comparison* comparison = find_pending(action.id)) {
    // The other owners need about as long for their copies, and a further round would delay them.
    if (!comparison->own)
      comparison->retry_us = next_retry_us(comparison->since_us, turn.env.clock.monotonic_us());
    if (vnode.uncommitted.has_entries_of(task.bucket, task.key))
      vnode.uncommitted.newest_group()->is_compared = true;
    comparison->own = std::move(copy);
    comparison->own
        ? count_votes(*comparison)
        : conclude(*comparison, /*has_passed=*/!vnode.is_disputed(task.bucket, task.key));
  }
  return action.shares_latch ? TaskStatus::kRejected : TaskStatus::kFinished;
}

void KeyComparer::respond(const CompareTask& action, const std::optional<Copy>& copy) {
  pb::PeerMessage message;
  pb::CompareResponse* response = message.mutable_compare_response();
  response->set_id(action.id);
  response->set_abstains(!copy);
  if (copy) {
    to_pb(copy->clock, response->mutable_clock());
    response->set_has_all_members(copy->has_all_members);
    response->set_member_count(copy->member_count);
    for (const auto* dots : {&copy->named, &copy->scanned}) {
      for (const auto& [name, dot] : *dots) {
        pb::CompareResponse::NamedDot* live = response->add_dots();
        live->set_name(name);
        live->set_is_scanned(dots == &copy->scanned);
        to_pb(dot, live->mutable_dot());
      }
    }
  }
  send(action.requester, message);
}

// Omits the summary and the entries that each owner collects on its own, as a scrub does.
std::optional<KeyComparer::Copy> KeyComparer::copy_of(const KeyTask& task) const {
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  const EntryLoad& load = task.load.entries;
  if (!bucket || !is_loaded(task) || !load.has_header || load.is_too_large) return std::nullopt;
  const types::DataType& type = types::data_type(*bucket);
  const CompareTask& action = std::get<CompareTask>(task.action);
  const KeyState& state = task.load.state;
  // A scan skips expired members, and the owners' clocks differ.
  Copy copy{.clock = vnode.clock,
            .has_all_members = load.selection.scan != MemberScan::kNone && load.page_end.empty() &&
                               (!state.find(crdt::kSummarySubkey) ||
                                type.is_visible(state, vnode.time.last().ms())),
            .member_count = type.count_members(state)};
  for (const SubkeyRange& range :
       action.shares_latch ? std::span(action.ranges) : std::span<const SubkeyRange>()) {
    for (const KeyEntry& e :
         vnode.uncommitted.entries_in(task.bucket, task.key, range.begin, range.end))
      copy.uncommitted.insert(entry_name_hash(e.subkey));
  }
  for (const KeyEntry& e : state.entries) {
    crdt::EntryKind kind;
    if (!crdt::parse_stored_kind(e.subkey, &kind) || e.entry->live.empty() ||
        type.may_be_dropped(kind, *e.entry, state, action.hlc))
      continue;
    const bool is_named = !crdt::is_member(e.subkey) || !action.ranges.empty() ||
                          std::ranges::binary_search(action.members, types::member_of(e.subkey));
    for (const crdt::LiveDot& live : e.entry->live)
      (is_named ? copy.named : copy.scanned).emplace(entry_name_hash(e.subkey), live.dot);
  }
  return copy;
}

}  // namespace vordb::vnode
