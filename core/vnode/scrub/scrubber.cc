#include "core/vnode/scrub/scrubber.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/base/fingerprint.h"
#include "core/env/marks.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/common/key_loader.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {
namespace {

constexpr uint32_t kMaxScrubRounds = 24;  // per range, without progress
constexpr uint64_t kFirstRecheckUs = 100'000;
constexpr uint64_t kAbandonedScrubRetryUs = 600'000'000;
constexpr uint64_t kScrubPageBytes = 4 << 20;
constexpr uint64_t kScrubBytesPerRecord = 1024;  // a larger record counts as several
constexpr size_t kMaxFindings = 16;
constexpr size_t kMaxFindingKeyBytes = SharedState::kMaxDisputedKeyBytes;

// A per-vnode pseudo-random value that staggers scrubs.
uint64_t spread(PlacementId id, NodeNumber node) {
  Fingerprint fingerprint;
  fingerprint.add(id.partition);
  fingerprint.add(id.n);
  fingerprint.add(node);
  return fingerprint.digest().first;
}

// The entry name without the subkey.
std::string_view key_prefix(const Record& record) {
  const std::string_view raw = std::string_view(record.key).substr(kTablePrefixBytes);
  EntryName name;
  return parse_entry_name(raw, &name) ? raw.substr(0, raw.size() - name.subkey.size()) : raw;
}

std::vector<std::span<const Record>> split_by_key(std::span<const Record> records) {
  std::vector<std::span<const Record>> keys;
  for (size_t begin = 0, end = 1; end <= records.size(); ++end) {
    if (end < records.size() && key_prefix(records[end]) == key_prefix(records[begin])) continue;
    keys.push_back(records.subspan(begin, end - begin));
    begin = end;
  }
  return keys;
}

// Adds the next entries of a key to `state`, which updates its summary. It keeps the header and the
// last member, which may continue.
void count_entries(const types::DataType& type, std::span<const KeyEntry> entries,
                   KeyState& state) {
  types::DataType::Replacements added;
  for (const KeyEntry& e : entries) {
    if (!crdt::is_derived(e.subkey)) added.emplace_back(e.subkey, *e.entry);
  }
  if (added.empty()) return;
  const std::string_view last = types::member_of(added.back().first);
  type.replace(state, std::move(added));
  state.entries.erase(std::remove_if(state.entries.begin(), state.entries.end(),
                                     [&](const KeyEntry& e) {
                                       return crdt::is_member(e.subkey) &&
                                              types::member_of(e.subkey) != last;
                                     }),
                      state.entries.end());
}

// Only the first dot of a summary follows from the entries. A second one holds hints for scans.
bool is_same_summary(const SharedEntry& a, const SharedEntry& b) {
  return a && b && !a->live.empty() && !b->live.empty() ? a->live[0] == b->live[0] : a == b;
}

// `state` has the first entries of a key, and all of them if `has_end` is set.
bool has_wrong_summary(const types::DataType& type, const KeyState& state, bool has_end) {
  const SharedEntry stored = state.share(crdt::kSummarySubkey);
  if (stored && !has_end) return false;
  KeyState counted;
  count_entries(type, state.entries, counted);
  return !is_same_summary(stored, counted.share(crdt::kSummarySubkey));
}

std::optional<RangeCopy> decode_copy(const pb::ScrubResponse& response) {
  if (response.names_size() != response.contents_size()) return std::nullopt;
  RangeCopy copy;
  for (int i = 0; i < response.names_size(); ++i)
    copy.contents[response.names(i)] = response.contents(i) | 1;
  for (const pb::ScrubResponse::NamedEntry& sent : response.wanted()) {
    auto entry = std::make_shared<crdt::Entry>();
    if (!from_pb(sent.entry(), entry.get()).ok()) return std::nullopt;
    copy.wanted[entry_name_hash(sent.name())] = {sent.name(), std::move(entry)};
  }
  return copy;
}

}  // namespace

// A nonzero `move_epoch` means that the partition is moving to other owners.
bool Scrubber::can_scrub() const {
  return vnode.roles.is_owner && vnode.roles.move_epoch == 0 && vnode.durable.status.is_activated &&
         vnode.durable.status.is_complete && !vnode.is_corrupt() && !vnode.is_erased() &&
         !is_fetching_snapshot_;
}

bool Scrubber::are_owners_available() const {
  return std::all_of(vnode.roles.all_owners.begin(), vnode.roles.all_owners.end(),
                     [&](NodeNumber owner) { return turn.is_available(owner); });
}

void Scrubber::tick() {
  if (state_.delegate_ticks_ != 0) --state_.delegate_ticks_;
  // Unresolved differences would otherwise start a scrub with every read.
  if (std::exchange(vnode.needs_scrub, false) && !state_.is_urgent() &&
      state_.unresolved_keys() == 0)
    return begin(/*is_urgent=*/true, /*trusted_node=*/0);
  if (state_.run_) return compare_if_due();
  if (interval_us() == 0) return;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (state_.due_us_ == 0)
    state_.due_us_ = now_us + spread(vnode.id, vnode.self.node) % interval_us() + 1;
  // A copy has no vote of its own beside its source until it is verified (D25).
  const bool is_new_copy = contains(vnode.roles.all_owners, vnode.status.copied_from) &&
                           can_scrub() && are_owners_available() &&
                           !std::exchange(state_.has_checked_copy_, true);
  if (is_new_copy || now_us >= state_.due_us_ ||
      turn.env.buggify(VnodeFaultPoint::kStartScrubEarly))
    begin(/*is_urgent=*/false, /*trusted_node=*/0);
}

void Scrubber::begin(bool is_urgent, NodeNumber trusted_node) {
  state_.due_us_ = turn.env.clock.monotonic_us() + interval_us();
  const std::vector<NodeNumber>& owners = vnode.roles.all_owners;
  if (owners.size() < 2 || !vnode.roles.is_owner) return;
  // The retries would take minutes, and the budget of the partitions that can be verified.
  if (!are_owners_available()) return abandon();
  vnode.watched_entries.clear();
  state_.run_ =
      Box<ScrubState::Run>({.owners = owners,
                            .is_urgent = is_urgent,
                            .trusted_node = contains(owners, trusted_node) ? trusted_node : 0,
                            .began_at = vnode.time.at(turn.env.clock.now())});
  compare_if_due();
}

void Scrubber::charge(uint64_t records) {
  turn.background_limits.scrub_rate.charge(records, turn.env.knobs.vnode.scrub_records_per_s,
                                           turn.env.clock.monotonic_us());
}

void Scrubber::compare_if_due() {
  if (!state_.run_) return;
  ScrubState::Range& range = state_.run_->range;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const bool has_settled = range.session == 0 && range.comparison.has_suspects() &&
                           vnode.stable_time.global >= range.comparison.settled_at();
  if ((now_us < range.retry_us && !has_settled) ||
      !turn.background_limits.scrub_rate.allows(now_us))
    return;
  if (!can_scrub() || state_.run_->owners != vnode.roles.all_owners ||
      ++range.rounds > kMaxScrubRounds || turn.env.buggify(VnodeFaultPoint::kAbortScrub))
    return abandon();
  // An operator waits for an urgent scrub, whereas a periodic one can outlast a restart.
  if (state_.is_urgent() && !are_owners_available()) return abandon();
  charge(turn.env.knobs.vnode.scrub_records / 2);
  range.session = new_session_id();
  range.retry_us = now_us + turn.env.knobs.vnode.scrub_timeout_us;
  range.copies.clear();
  read_range({.session = range.session,
              .epoch = turn.configuration.epoch,
              .begin = range.begin,
              .end = range.end,
              .hlc = vnode.time.last(),
              .wanted = range.comparison.begin_round(vnode.stable_time.global)},
             /*read_result=*/nullptr);
}

void Scrubber::receive(const pb::ScrubRequest& request, NodeNumber from, uint64_t epoch) {
  ScrubTask task{from,
                 request.session(),
                 epoch,
                 request.from(),
                 request.to(),
                 Hlc{request.hlc()},
                 {request.wanted().begin(), request.wanted().end()},
                 request.hash()};
  std::sort(task.wanted.begin(), task.wanted.end());
  if (!can_scrub() || epoch != turn.configuration.epoch ||
      turn.env.buggify(VnodeFaultPoint::kReportScrubIncomparable))
    return respond(task, kIncomparable);
  const bool is_delegate = std::ranges::any_of(state_.findings_, [&](const ScrubFinding& finding) {
    return finding.state == ScrubFinding::State::kDelegated && contains(finding.nodes, from);
  });
  if (is_delegate) state_.delegate_ticks_ = request.conclusion() == kNone ? 2 : 0;
  if (request.conclusion() == kNone) return read_range(std::move(task), /*read_result=*/nullptr);
  if (request.conclusion() == kVerified) {
    // The delay keeps the same owner the initiator of the periodic scrubs.
    state_.due_us_ = turn.env.clock.monotonic_us() + interval_us() + interval_us() / 16;
    record_verification(task.hlc);
  } else if (!state_.is_urgent() || state_.run_->trusted_node != request.trusted_node()) {
    begin(/*is_urgent=*/true, request.trusted_node());
  }
}

// A responder reads more than the initiator, so that a few additional entries need no second round.
void Scrubber::read_range(ScrubTask task, ReadResult* read_result) {
  // If the read has to wait for the disk, the task is parked and resumes here with the result.
  const std::optional<ReadResult> result = next_result(state_.tasks_, task, read_result, [&] {
    const uint32_t factor = task.initiator == 0 ? 1 : 2;
    ReadRequest page = table_read(Table::kEntries);
    page.begin.append(task.begin);
    if (!task.end.empty()) page.end = record_key(vnode.id, Table::kEntries, task.end);
    page.limit_records = factor * uint32_t(turn.env.knobs.vnode.scrub_records);
    page.limit_bytes = factor * kScrubPageBytes;
    return page;
  });
  if (!result) return;
  absl::Status status = result->status;
  const NodeNumber source = vnode.status.copied_from;
  RangeCopy copy{.hlc = vnode.time.last(), .origin = source != 0 ? source : vnode.self.node};
  const uint64_t bytes = result->bytes();
  std::vector<std::span<const Record>> keys = split_by_key(result->records);
  if (result->more && keys.size() > 1) {  // only a key that fills a page is split between ranges
    task.end = key_prefix(keys.back()[0]);
    keys.pop_back();
  } else if (result->more) {
    task.end = result->records.back().key.substr(kTablePrefixBytes) + '\0';
  }
  for (const std::span<const Record> records : keys) status.Update(add_key(records, task, copy));
  check_corruption(status);
  const bool is_valid = status.ok() && task.epoch == turn.configuration.epoch && can_scrub();
  if (task.initiator == 0) {
    charge(result->records.size() / 2 + bytes / kScrubBytesPerRecord);
    if (is_valid) send_requests(task, std::move(copy));
  } else if (!is_valid || result->more) {
    respond(task, is_valid ? kTooLarge : kIncomparable);
  } else {
    respond(task, copy.hash() == task.initiator_hash ? kSame : kDifferent, copy);
  }
}

// Adds the records of one key, except those that each owner garbage-collects independently. The
// summary of a key is not replicated, and is checked against the local entries instead. Neither is
// the score index, but owners with equal members must have equal rows, so these are compared.
absl::Status Scrubber::add_key(std::span<const Record> records, const ScrubTask& task,
                               RangeCopy& copy) {
  const bool has_begin =
      !task.begin.starts_with(key_prefix(records[0])) || task.begin == key_prefix(records[0]);
  const Bucket* bucket = nullptr;
  EntryName name;
  KeyState state;
  std::vector<std::tuple<std::string_view, crdt::EntryKind, SharedEntry>> replicated;
  for (const Record& record : records) {
    const std::string_view raw = std::string_view(record.key).substr(kTablePrefixBytes);
    const auto entry = std::make_shared<crdt::Entry>();
    if (absl::Status status = decode_entry(record.key, record.value, entry.get()); !status.ok())
      return status;
    crdt::EntryKind kind;
    if (!parse_entry_name(raw, &name) ||
        (name.subkey != crdt::kSummarySubkey && !crdt::parse_stored_kind(name.subkey, &kind)))
      return absl::DataLossError("corrupt entry record: invalid key");
    bucket = turn.configuration.bucket(name.bucket);
    if (!bucket) return absl::OkStatus();
    if (types::data_type(*bucket).layout().has_summary && has_begin) state.set(name.subkey, entry);
    if (name.subkey != crdt::kSummarySubkey && !entry->live.empty())
      replicated.emplace_back(raw, kind, entry);
  }
  const auto add = [&](std::string_view raw, const SharedEntry& entry) {
    const uint64_t hash = entry_name_hash(raw);
    copy.contents[hash] = content_hash(raw, *entry);
    if (std::binary_search(task.wanted.begin(), task.wanted.end(), hash))
      copy.wanted[hash] = {std::string(raw), entry};
  };
  for (const auto& [raw, kind, entry] : replicated) {
    if (!types::data_type(*bucket).may_be_dropped(kind, *entry, state, task.hlc)) add(raw, entry);
  }
  const bool has_end = !task.end.starts_with(key_prefix(records[0]));
  if (has_wrong_summary(type_of(bucket), state, has_end)) start_recount(name.bucket, name.key);
  // A key that fills the page is counted again only if the owners' summaries differ.
  if (!has_end && state.find(crdt::kSummarySubkey)) {
    const std::string raw = entry_name(name.bucket, name.key, crdt::kSummarySubkey);
    const auto count = std::make_shared<crdt::Entry>();
    count->live.push_back({{{1, 1, 1}, 1 + type_of(bucket).count_members(state)}, {}});
    add(raw, count);
  }
  return absl::OkStatus();
}

void Scrubber::send_requests(const ScrubTask& task, RangeCopy&& copy) {
  if (!state_.run_ || state_.run_->range.session != task.session) return;
  pb::PeerMessage message;
  pb::ScrubRequest* request = message.mutable_scrub_request();
  request->set_session(task.session);
  request->set_hlc(task.hlc.word);
  request->set_from(task.begin);
  request->set_to(task.end);
  request->set_hash(copy.hash());
  request->mutable_wanted()->Assign(task.wanted.begin(), task.wanted.end());
  state_.run_->range.end = task.end;
  state_.run_->range.copies[vnode.self.node] = std::move(copy);
  std::vector<NodeNumber> others = state_.run_->owners;
  std::erase(others, vnode.self.node);
  send(others, message);
}

void Scrubber::respond(const ScrubTask& task, Verdict verdict, const RangeCopy& copy) {
  pb::PeerMessage message;
  pb::ScrubResponse* response = message.mutable_scrub_response();
  response->set_session(task.session);
  response->set_verdict(verdict);
  response->set_hlc(copy.hlc.word);
  response->set_copied_from(vnode.status.copied_from);
  if (verdict == kTooLarge) response->set_to(task.end);
  if (verdict == kDifferent) {
    for (const auto& [name, content] : copy.contents) {
      response->add_names(name);
      response->add_contents(content);
    }
    for (const auto& [hash, named] : copy.wanted) {
      pb::ScrubResponse::NamedEntry* sent = response->add_wanted();
      sent->set_name(named.name);
      to_pb(*named.entry, sent->mutable_entry());
    }
  }
  send(task.initiator, message);
}

void Scrubber::receive(const pb::ScrubResponse& response, NodeNumber from) {
  if (!state_.run_ || !contains(state_.run_->owners, from)) return;
  ScrubState::Range& range = state_.run_->range;
  if (range.session == 0 || range.session != response.session() || range.copies.empty()) return;
  if (response.verdict() == kTooLarge && response.to() > range.begin) {
    if (range.end.empty() || response.to() < range.end) range.end = response.to();
    range.session = range.retry_us = 0;
    return;
  }
  // The round is repeated after its timeout.
  if (response.verdict() != kSame && response.verdict() != kDifferent) return;
  std::optional<RangeCopy> copy =
      response.verdict() == kSame ? range.copies.at(vnode.self.node) : decode_copy(response);
  if (!copy) return;
  copy->hlc = Hlc{response.hlc()};
  copy->origin = response.copied_from() != 0 ? response.copied_from() : from;
  range.copies[from] = *std::move(copy);
  if (range.copies.size() == state_.run_->owners.size()) end_round();
}

void Scrubber::end_round() {
  ScrubState::Range& range = state_.run_->range;
  std::vector<RangeCopy> copies;
  for (const NodeNumber owner : state_.run_->owners)
    copies.push_back(std::move(range.copies.at(owner)));
  range.copies.clear();
  range.session = 0;
  // The watch begins now, so the next settled round must reflect all updates until now.
  const auto& owners = state_.run_->owners;
  RangeCopy& local =
      copies[size_t(std::find(owners.begin(), owners.end(), vnode.self.node) - owners.begin())];
  local.hlc = vnode.time.last();
  for (const Difference& difference : range.comparison.end_round(copies, vnode.watched_entries)) {
    resolve(difference);
    range.rounds = 0;
  }
  if (range.comparison.has_suspects()) {
    // Most suspects are writes in flight, which need no settled round.
    range.retry_us =
        turn.env.clock.monotonic_us() +
        std::min(kFirstRecheckUs << range.rounds, turn.env.knobs.vnode.scrub_timeout_us);
    return vnode.stable_time.request(range.comparison.settled_at());
  }
  // A repair can be cancelled or fail, so only another comparison shows that the copies are equal.
  if (range.needs_recheck) {
    range = {.begin = std::string(range.begin), .end = std::string(range.end), .is_recheck = true};
    return;
  }
  ++turn.metrics.scrub.matched_ranges;
  turn.metrics.scrub.matched_entries += local.contents.size();
  if (range.end.empty()) return conclude();
  range = {.begin = std::string(range.end)};
  recount_repaired_keys();
  if (state_.is_urgent()) compare_if_due();
}

void Scrubber::resolve(const Difference& difference) {
  using State = ScrubFinding::State;
  ScrubState::Run& run = *state_.run_;
  EntryName name;
  crdt::EntryKind kind;
  if (!parse_entry_name(difference.name, &name)) return;
  if (name.subkey == crdt::kSummarySubkey) return resolve_summary(difference, name);
  if (!crdt::parse_stored_kind(name.subkey, &kind)) return;
  const auto trusted = std::find(run.owners.begin(), run.owners.end(), run.trusted_node);
  const std::optional<size_t> source =
      run.trusted_node != 0 ? size_t(trusted - run.owners.begin()) : difference.find_majority();
  std::vector<NodeNumber> deviating;
  State state = State::kRepaired;
  bool repairs_locally = false;
  for (size_t owner = 0; owner < run.owners.size(); ++owner) {
    if (source && difference.are_equal(owner, *source)) continue;
    deviating.push_back(run.owners[owner]);
    if (!source || (run.trusted_node == 0 && !difference.can_replace(owner, *source, kind)) ||
        (run.owners[owner] == vnode.self.node && run.range.is_recheck)) {
      state = State::kUnresolved;
    } else if (run.owners[owner] != vnode.self.node) {
      state = std::max(state, State::kDelegated);
      run.wrong_nodes.insert(run.owners[owner]);
    } else {
      KeyTask task = KeyTask::of(name.bucket, name.key);
      task.action = RepairTask{std::string(name.subkey), difference.copies[owner],
                               difference.copies[*source]};
      vnode.tasks.start(std::move(task));
      repairs_locally = run.range.needs_recheck = true;
      if (type_of(turn.configuration.bucket(name.bucket)).layout().has_summary)
        state_.repaired_keys_.emplace(name.bucket, name.key);
    }
  }
  if (!repairs_locally) vnode.watched_entries.erase(entry_name_hash(difference.name));
  turn.metrics.scrub.differences += !run.range.is_recheck;
  if (state == State::kRepaired) return;  // repair() records it, if it succeeds
  turn.env.mark(Mark::kScrubLeavesDifference);
  run.has_left_difference = true;
  record_finding(name.bucket, name.key, state, std::move(deviating));
}

// The summary is right if the entries differ too, so a recount decides whether there is a finding.
void Scrubber::resolve_summary(const Difference& difference, const EntryName& name) {
  ScrubState::Run& run = *state_.run_;
  vnode.watched_entries.erase(entry_name_hash(difference.name));
  const std::optional<size_t> source = difference.find_majority();
  for (size_t owner = 0; owner < run.owners.size(); ++owner) {
    if (source && difference.are_equal(owner, *source)) continue;
    if (run.owners[owner] == vnode.self.node) {
      state_.repaired_keys_.emplace(name.bucket, name.key);
    } else if (source) {
      run.wrong_nodes.insert(run.owners[owner]);
      run.has_left_difference = true;
      record_finding(name.bucket, name.key, ScrubFinding::State::kDelegated, {run.owners[owner]});
    }
  }
}

TaskStatus Scrubber::repair(KeyTask& task) {
  const RepairTask& repair = std::get<RepairTask>(task.action);
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  crdt::EntryKind kind;
  crdt::parse_stored_kind(repair.subkey, &kind);
  // An update that has arrived since the comparison may supersede the other owners' copy.
  const uint64_t name = entry_name_hash(entry_name(task.bucket, task.key, repair.subkey));
  if (vnode.watched_entries.erase(name) == 0 || !can_scrub() || !bucket ||
      !types::data_type(*bucket).accepts(kind))
    return TaskStatus::kFinished;
  crdt::Entry after = repair.after ? *repair.after : crdt::Entry{};
  after.context = repair.before ? repair.before->context : crdt::VersionVector{};
  if (!std::all_of(after.live.begin(), after.live.end(),
                   [&](const crdt::LiveDot& live) { return vnode.clock.contains(live.dot); }))
    return TaskStatus::kFinished;
  vnode.time.observe(after.highest_hlc(), turn.env.clock.now());
  types::Edit edit;
  edit.changes.push_back(
      {repair.subkey, repair.before, std::make_shared<const crdt::Entry>(std::move(after))});
  ChangeWriter(*this).store(task, types::data_type(*bucket), edit);
  ++turn.metrics.scrub.repairs;
  turn.env.mark(Mark::kScrubRepair);
  record_finding(task.bucket, task.key, ScrubFinding::State::kRepaired, {vnode.self.node});
  return TaskStatus::kFinished;
}

// A key that continues in the next range waits, so that a large one is counted only once.
void Scrubber::recount_repaired_keys() {
  std::erase_if(state_.repaired_keys_, [&](const std::pair<BucketId, std::string>& key) {
    if (state_.run_ && state_.run_->range.begin.starts_with(key_begin(key.first, key.second)))
      return false;
    start_recount(key.first, key.second);
    return true;
  });
}

void Scrubber::start_recount(BucketId bucket, std::string_view key) {
  KeyTask task = KeyTask::of(bucket, key);
  task.action = RecountTask{};
  vnode.tasks.start(std::move(task));
}

// Reads all entries from the store, because the cache and the usual loads rely on the summary.
TaskStatus Scrubber::recount(KeyTask& task, ReadResult* read_result) {
  KeyLoader loader(*this);
  for (std::string begin;; begin = task.load.entries.page_end) {
    if (!read_result) {
      loader.plan(task, {.selection = {.scan = MemberScan::kPurge, .begin = begin}});
      task.load.entries.bypasses_cache = true;
    }
    if (loader.load(task, {std::exchange(read_result, nullptr)}) == LoadProgress::kWaiting)
      return TaskStatus::kWaiting;
    const Bucket* bucket = turn.configuration.bucket(task.bucket);
    if (!is_loaded(task) || !can_scrub() || !bucket) return TaskStatus::kFinished;
    RecountTask& recount = std::get<RecountTask>(task.action);
    if (SharedEntry stored = task.load.state.share(crdt::kSummarySubkey))
      recount.stored_summary = std::move(stored);
    count_entries(types::data_type(*bucket), task.load.state.entries, recount.state);
    if (task.load.entries.page_end.empty()) break;
  }
  std::get<RecountTask>(task.action).state.drop_members();
  store_summary(task);
  return TaskStatus::kFinished;
}

// Rewrites the whole header, which the cache may lack, and queues the key for garbage collection.
void Scrubber::store_summary(KeyTask& task) {
  turn.env.mark(Mark::kRecountSummary);
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  if (!bucket) return;
  const RecountTask& recount = std::get<RecountTask>(task.action);
  const SharedEntry &before = recount.stored_summary,
                    after = recount.state.share(crdt::kSummarySubkey);
  types::Edit edit;
  edit.new_due_time = types::data_type(*bucket).key_due_time(recount.state);
  const bool was_wrong = !is_same_summary(before, after);
  // The hints are dropped too, because they may skip a row that a repair has restored.
  if (was_wrong || (before && before->live.size() > 1)) {
    edit.changes.push_back({std::string(crdt::kSummarySubkey), before, after});
    edit.changes.back().is_local = true;
    for (const KeyEntry& e : recount.state.entries) {
      if (e.subkey != crdt::kSummarySubkey)
        edit.changes.push_back({e.subkey, e.entry, std::make_shared<const crdt::Entry>(*e.entry)});
    }
  }
  if (was_wrong) {
    ++turn.metrics.scrub.differences;
    ++turn.metrics.scrub.repairs;
    if (std::none_of(state_.findings_.begin(), state_.findings_.end(), [&](const ScrubFinding& f) {
          return f.bucket == task.bucket && f.key == task.key;
        }))
      record_finding(task.bucket, task.key, ScrubFinding::State::kRepaired, {vnode.self.node});
  }
  ChangeWriter(*this).store(task, types::data_type(*bucket), edit);
  turn.cache.erase(task.hash);
}

void Scrubber::record_finding(BucketId bucket, std::string_view key, ScrubFinding::State state,
                              std::vector<NodeNumber> nodes) {
  std::vector<ScrubFinding>& findings = state_.findings_;
  key = key.substr(0, kMaxFindingKeyBytes);
  // Outside a run, the findings of one second share a log message.
  const uint64_t time_ms =
      state_.run_ ? state_.run_->began_at.ms() : vnode.time.last().ms() / 1000 * 1000;
  const auto of_run = [&](const ScrubFinding& finding) { return finding.time_ms == time_ms; };
  if (std::none_of(findings.begin(), findings.end(), of_run)) {
    turn.env.telemetry.log(
        LogLevel::kError,
        "partition " + std::to_string(vnode.id.partition) + " (n=" + std::to_string(vnode.id.n) +
            "): a scrub found that the replicas differ; see `vordb-cli scrub status`");
  }
  // A key with several different entries keeps the worst state, and so does a full list.
  auto replaced = std::find_if(findings.begin(), findings.end(), [&](const ScrubFinding& finding) {
    return finding.bucket == bucket && finding.key == key;
  });
  if (replaced == findings.end() && findings.size() == kMaxFindings) {
    replaced = std::min_element(findings.begin(), findings.end(), [](const auto& a, const auto& b) {
      return std::pair(a.time_ms, a.state) < std::pair(b.time_ms, b.state);
    });
  }
  if (replaced != findings.end()) {
    if (of_run(*replaced) && replaced->state > state) return;
    findings.erase(replaced);
  }
  findings.push_back({bucket, std::string(key), state, std::move(nodes), time_ms});
  update_disputed_keys();
}

void Scrubber::update_disputed_keys() {
  vnode.disputed_keys.clear();
  if (!contains(vnode.roles.owners, vnode.status.copied_from)) return;
  for (const ScrubFinding& finding : state_.findings_) {
    if (finding.state == ScrubFinding::State::kUnresolved)
      vnode.disputed_keys.emplace(finding.bucket, finding.key);
  }
}

// Called when a scrub has not found these differences again.
void Scrubber::retire_findings(uint64_t except_time_ms) {
  for (ScrubFinding& finding : state_.findings_) {
    if (finding.state == ScrubFinding::State::kDelegated && finding.time_ms != except_time_ms)
      finding.state = ScrubFinding::State::kRepaired;
  }
  std::erase_if(state_.findings_, [&](const ScrubFinding& finding) {
    return finding.state == ScrubFinding::State::kUnresolved && finding.time_ms != except_time_ms;
  });
  update_disputed_keys();
}

void Scrubber::conclude() {
  const Box<ScrubState::Run> run = std::exchange(state_.run_, {});
  recount_repaired_keys();
  retire_findings(/*except_time_ms=*/run->began_at.ms());
  std::vector<NodeNumber> to(run->wrong_nodes.begin(), run->wrong_nodes.end());
  if (!run->has_left_difference) {
    record_verification(run->began_at);
    to = run->owners;
    std::erase(to, vnode.self.node);
  }
  if (to.empty()) return;
  pb::PeerMessage message;
  pb::ScrubRequest* request = message.mutable_scrub_request();
  request->set_conclusion(run->has_left_difference ? kMustRepair : kVerified);
  request->set_hlc(run->began_at.word);
  request->set_trusted_node(run->trusted_node);
  send(to, message);
}

void Scrubber::record_verification(Hlc began_at) {
  retire_findings(/*except_time_ms=*/0);
  if (began_at.ms() <= vnode.status.verified_ms) return;
  mutable_status().verified_ms = began_at.ms();
  mutable_status().copied_from = 0;
}

void Scrubber::abandon() {
  ++turn.metrics.scrub.abandoned;
  state_.run_ = {};
  recount_repaired_keys();
  state_.due_us_ = turn.env.clock.monotonic_us() + std::min(interval_us(), kAbandonedScrubRetryUs);
  vnode.watched_entries.clear();
}

}  // namespace vordb::vnode
