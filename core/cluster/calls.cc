// Membership: handshakes. A node probes every candidate address of a missing member
// (AddressProber). Each side uses the handshake to decide which start of the other to accept
// (StartTracker) and whether it may serve itself (CloneDetector).
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/membership.h"
#include "core/cluster/shard_start.h"
#include "core/env/membership_knobs.h"
#include "core/env/vnode_knobs.h"

namespace vordb::cluster {

namespace {

constexpr uint32_t kLastStep = 4;

DiskLife life_of(const pb::Call& call) {
  const pb::Heartbeat& heartbeat = call.heartbeat();
  return {{heartbeat.life(), heartbeat.boot(), heartbeat.position()}, from_pb(call.served())};
}

}  // namespace

Patience Membership::patience(const Turn& turn) const {
  const uint64_t heartbeat_us = options_.heartbeat_us();
  const uint64_t silence_us = turn.env.knobs.membership.silent_intervals * heartbeat_us;
  return {heartbeat_us, silence_us,
          silence_us + turn.env.knobs.membership.hold_intervals * heartbeat_us};
}

const std::string& Membership::address_of(const Member& member) const {
  const FollowedLife* followed = lives_.find(member.node);
  return followed ? followed->taken_at : member.address;
}

bool Membership::is_missing(const Member& member, const Turn& turn) const {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const Patience limits = patience(turn);
  if (!heartbeats_.hears(member.node, now_us, limits)) return true;
  const bool follows = recognition_.is_followed_by(member.node, now_us, limits);
  return !lives_.find(member.node) || (!recognition_.is_accepted() && !follows);
}

void Membership::call_missing(Turn& turn) {
  std::set<std::string> where = contacts_.hints();
  std::set<std::string> answering;
  // The first message already reports the member's last known start, so that a stale disk is
  // detected even if no response can get through.
  std::map<std::string, NodeNumber> expected;
  size_t members = 0, here = 1;
  for (const Member& m : current_->members) {
    if (m.status == MemberStatus::kRemoved) continue;
    ++members;
    where.insert(m.address);
    where.insert(address_of(m));
    if (m.node == self_) continue;
    expected[address_of(m)] = m.node;
    if (is_missing(m, turn)) continue;
    ++here;
    answering.insert(address_of(m));
  }
  if (here == members) return contacts_.all_are_here();
  for (const std::string& address : where) {
    if (address == options_.address || answering.contains(address)) continue;
    send_call({address, expected[address]}, turn);
  }
}

void Membership::send_call(const NextCall& next, Turn& turn) {
  pb::ClusterMessage body;
  pb::Call* call = body.mutable_call();
  call->set_address(options_.address);
  *call->mutable_heartbeat() = heartbeat(next.to, turn);
  call->mutable_heartbeat()->set_serves(recognition_.serves());
  to_pb(recognition_.life().served, call->mutable_served());
  call->set_is_copy(is_without_vnodes(recognition_.service()));
  call->set_step(next.step);
  call->set_answers(next.answers);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (next.step < kLastStep)
    call->set_asks(contacts_.question(next.address, now_us, turn.env.random));
  for (const Member& m : current_->members) {
    if (m.node != self_ && heartbeats_.hears(m.node, now_us, patience(turn)))
      call->add_member_addresses(address_of(m));
  }
  // Report only durable records: otherwise this node could accept a different start after a crash.
  const FollowedLife* followed = lives_.find(next.to);
  if (followed && !is_under_way(Pending::Kind::kLives)) {
    pb::KnownLife* known = call->mutable_receiver();
    known->set_node(next.to);
    known->set_taken(followed->taken);
    to_pb(followed->served, known->mutable_served());
    known->set_served_at(followed->served_at);
  }
  send_to(next.address, std::move(body), turn);
}

// Drops responses that match no nonce of this node. Treating them as new requests would make two
// nodes respond to each other indefinitely.
void Membership::receive_call(const pb::PeerMessage& message, Turn& turn) {
  const pb::Call& call = message.cluster_message().call();
  const NodeNumber from = message.from_node();
  const DiskLife life = life_of(call);
  if (life.now.id == recognition_.life().now.id) return;  // sent by this process
  notice_pause(turn);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const std::optional<uint64_t> asked_us =
      contacts_.asked_us(call.address(), call.answers(), now_us);
  if (call.step() > 1 && !asked_us) return;
  const NextCall next{call.address(), from, call.step() + 1, call.asks()};
  if (from == self_) return meet_namesake(call, life, next, turn);
  for (const std::string& address : call.member_addresses()) contacts_.hear_of(address);
  const bool known = current_->member(from) != nullptr;
  if (known) recognition_.hear(from, self_, call, asked_us, now_us);
  if (!call.is_copy()) record_clock(from, call.heartbeat(), turn);
  const bool changes = known && (call.is_copy() ? lives_.is_copy(from, life.now.id)
                                                : asked_us && meet(from, call, life, turn));
  if (changes) {
    tell_shards(MembersFound{lives_.found()}, turn);
    note_lives(next.step <= kLastStep ? std::optional(next) : std::nullopt, turn);
  } else if (next.step <= kLastStep) {
    send_call(next, turn);
  }
  if (known && message.epoch() < current_->epoch && may_send_news(from, turn))
    send_to(call.address(), news(false), turn);
  if (!is_held(recognition_.service()) && clocks_.verdict() != ClockMonitor::Verdict::kConfirmed)
    judge_clock(turn);
  judge_start(turn);
}

// Called once the member's address is verified. Returns true if the accepted start has changed.
bool Membership::meet(NodeNumber from, const pb::Call& call, const DiskLife& life, Turn& turn) {
  const bool serves = call.heartbeat().serves();
  const Lives::Verdict verdict =
      lives_.meet({from, life, call.address(), serves, silent(from, turn)});
  if (verdict == Lives::Verdict::kRefused)
    heartbeats_.met_rival(from, turn.env.clock.monotonic_us());
  return verdict == Lives::Verdict::kFollowed;
}

// Handles a handshake from another process that claims to be this member.
void Membership::meet_namesake(const pb::Call& call, const DiskLife& life, const NextCall& next,
                               Turn& turn) {
  if (call.is_copy()) return;
  // This write advances the disk position, so every existing clone of the disk becomes stale.
  if (recognition_.serves() && next.step <= kLastStep) return note_lives(next, turn);
  if (call.step() == 1 || !call.heartbeat().serves() || !is_held(recognition_.service())) return;
  contacts_.hear_of(call.address());
  recognition_.met_namesake(turn.env.clock.monotonic_us());
  if (!goes_on_from(recognition_.life(), life.now)) return become_copy(call.address(), turn);
  recognition_.begin_anew(turn.env.clock.monotonic_us());
}

// ---- Start validation

void Membership::notice_pause(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  heartbeats_.begin(now_us);
  if (recognition_.stood_still(now_us, patience(turn))) contacts_.forget_questions();
}

void Membership::judge_start(Turn& turn) {
  if (join_) return;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const Patience limits = patience(turn);
  const Recognition::Now now{now_us, turn.env.clock.wall_ms(), heartbeats_.started_us(),
                             turn.env.knobs.vnode.ceiling_lead_ms, limits};
  switch (recognition_.judge(*current_, self_, options_.address, now)) {
    case Recognition::Step::kNone:
      return;
    case Recognition::Step::kServes:
      return begin_to_serve(turn);
    case Recognition::Step::kRefusesRequests:
      return change_service(Service::kWaiting, turn);
    case Recognition::Step::kIsCopy:
      const Recognition::Word* denial = recognition_.denial(now_us, limits);
      return become_copy(denial ? denial->served_at : "", turn);
  }
}

void Membership::begin_to_serve(Turn& turn) {
  if (is_under_way(Pending::Kind::kServes)) return;
  recognition_.serve();
  Batch batch;
  put_lives(recognition_.life(), lives_, &batch);
  store(std::move(batch), {.kind = Pending::Kind::kServes}, turn);
}

// Other members must learn that this start is serving before they rely on its writes, so that they
// can recognize an earlier clone of the disk as stale.
void Membership::serving_durable(Turn& turn) {
  if (!is_held(recognition_.service())) return;
  judge_clock(turn);
  change_service(Service::kFull, turn);
  heartbeats_.hurry();
  send_heartbeats(turn);
}

void Membership::become_copy(const std::string& other_at, Turn& turn) {
  turn.env.telemetry.log(
      LogLevel::kError,
      absl::StrCat("this disk is a stale clone: member ", options_.node_id, " has served at ",
                   other_at.empty() ? "another address" : other_at,
                   " since the two disks diverged, and those writes are missing here. This process "
                   "will not serve requests or erase any data"));
  chain_->abandon();
  change_service(Service::kCopy, turn);
}

// ---- Persistence

// For a batch that makes this disk a member. A new member serves immediately.
void Membership::put_first_lives(Batch* batch) {
  recognition_.serve();
  put_lives(recognition_.life(), {}, batch);
}

void Membership::note_lives(std::optional<NextCall> then, Turn& turn) {
  Batch batch;
  put_lives(recognition_.life(), lives_, &batch);
  store(std::move(batch), {.kind = Pending::Kind::kLives, .call = std::move(then)}, turn);
}

bool Membership::is_under_way(Pending::Kind kind) const {
  return std::any_of(pending_.begin(), pending_.end(),
                     [kind](const Pending& pending) { return pending.kind == kind; });
}

}  // namespace vordb::cluster
