// Membership: messages and health. Covers message dispatch, heartbeats, configuration updates for
// lagging members, failure detection and clock checks. Any of these messages may be lost, so all
// are repeated.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/membership.h"
#include "core/env/membership_knobs.h"
#include "core/env/membership_sites.h"

namespace vordb::cluster {

namespace {

// A write may wait for several disk operations in a row, so a disk is slow if one takes this
// fraction of the request timeout.
constexpr uint64_t kSlowDiskDivisor = 4;
// A slow disk gets little traffic, so a moment without a backlog does not show that it has
// recovered.
constexpr uint64_t kSlowDiskPenaltyUs = 30'000'000;

// Whether the message belongs to bootstrap or discovery, whose senders need not be members.
bool is_of_founders(const pb::ClusterMessage& body) {
  return body.has_founding_hello() || body.has_founding_entry() || body.has_founding_stored() ||
         body.has_founding_refusal() || body.has_seed_call();
}

std::string describe_clock_error(ClockMonitor::State state, int64_t error_ms, uint64_t drift_ms) {
  const char* effect = "the node uses the cluster time instead";
  if (state == ClockMonitor::State::kAhead) effect = "the node rejects writes";
  if (state == ClockMonitor::State::kUnverified)
    effect = "no peer is reachable to confirm the step, so the node ignores it";
  return absl::StrCat("the local clock is ", std::abs(error_ms), " ms ",
                      error_ms > 0 ? "ahead of" : "behind",
                      " the cluster time (max_clock_drift_ms is ", drift_ms, "): ", effect,
                      "; check the time synchronization of the hosts");
}

}  // namespace

pb::PeerMessage Membership::sealed(pb::ClusterMessage body) const {
  pb::PeerMessage message;
  message.set_from_node(self_);
  message.set_cluster(current_->cluster_hash());
  message.set_epoch(current_->epoch);
  *message.mutable_cluster_message() = std::move(body);
  return message;
}

void Membership::send(NodeNumber to, pb::ClusterMessage body, Turn& turn) {
  if (to == self_) {
    to_self_.push_back(std::move(body));
    return;
  }
  turn.env.network.send(to, sealed(std::move(body)));
}

void Membership::send_to(const std::string& address, pb::ClusterMessage body, Turn& turn) {
  const uint64_t wall_ms = turn.env.clock.wall_ms();
  if (body.has_join_reply()) {
    const int64_t own_ms = clock_offset_ms(turn.env.clock.now());
    const int64_t error_ms = own_ms - clocks_.cluster_offset_ms().value_or(own_ms);
    body.mutable_join_reply()->set_wall_ms(wall_ms - uint64_t(error_ms));
  }
  if (body.has_founding_hello()) body.mutable_founding_hello()->set_wall_ms(wall_ms);
  if (!address.empty()) turn.env.network.send_to(address, sealed(std::move(body)));
}

void Membership::step(const Letter& letter, Turn& turn) {
  using Body = pb::ClusterMessage::BodyCase;
  const pb::PeerMessage& message = letter.message;
  const pb::ClusterMessage& body = message.cluster_message();
  if (join_ || founding_) record_clock_before_joining(message, turn);
  if (body.body_case() == Body::kJoin) return receive_join(body.join(), turn);
  if (body.body_case() == Body::kJoinReply) {
    if (join_)
      perform(join_->receive(body.join_reply(), {*current_, founding_, !pending_.empty()}), turn);
    return;
  }
  if (is_of_founders(body)) return receive_founding(body, turn);
  const NodeNumber from = message.from_node();
  // Ignore the message unless both nodes are in the same cluster.
  if (current_->epoch == 0 || message.cluster() != current_->cluster_hash()) return;
  if (from == 0) return;
  if (body.has_call()) return receive_call(message, turn);
  if (from == self_) return;
  if (!current_->member(from)) {
    // The sender was admitted by a configuration that this node lacks, so only a configuration
    // update is processed. Meanwhile a starting node keeps waiting, because all members that know
    // its disk may have been replaced.
    if (body.body_case() == Body::kNews) receive_news(body.news(), message.epoch(), from, turn);
    if (is_held(recognition_.service()) && message.epoch() > current_->epoch)
      recognition_.begin_anew(turn.env.clock.monotonic_us());
    return;
  }
  heard(letter.by, from, message.epoch(), turn);
  // A chosen configuration is valid regardless of its sender. All other messages are ignored if
  // they were meant for a previous member at this address, or come from a start that is not
  // accepted.
  if (body.has_news()) receive_news(body.news(), message.epoch(), from, turn);
  if (letter.by.to != self_ || !lives_.follows(from, letter.by.life)) return;
  if (body.body_case() == Body::kHeartbeat) {
    receive_heartbeat(from, body.heartbeat(), turn);
  } else if (body.body_case() == Body::kMoves) {
    if (current_->is_member(from)) moves_.receive(from, body.moves(), current_->ring_size);
  } else {
    receive_vote(from, body, turn);
  }
  pump(turn);
  deliver_to_self(turn);
}

ReceiverState Membership::state_for(const Letter& letter) const {
  const pb::PeerMessage& message = letter.message;
  const pb::ClusterMessage& body = message.cluster_message();
  if (body.has_join() || body.has_join_reply() || is_of_founders(body)) return receiver_state();
  const NodeNumber from = message.from_node();
  if (current_->epoch == 0) return ReceiverState::kNoCluster;
  if (message.cluster() != current_->cluster_hash()) return ReceiverState::kForeign;
  if (from == 0) return ReceiverState::kFromSelf;
  if (body.has_call()) return receiver_state();
  if (from == self_) return ReceiverState::kFromSelf;
  if (!current_->member(from)) return ReceiverState::kUnknownSender;
  if (letter.by.to != self_) return ReceiverState::kMisaddressed;
  return lives_.follows(from, letter.by.life) ? receiver_state() : ReceiverState::kUnfollowedSender;
}

ReceiverState Membership::receiver_state() const {
  if (installing_ && (current_->epoch == 0 || joins())) return ReceiverState::kStoring;
  if (current_->epoch == 0)
    return founds() && !join_ ? ReceiverState::kFounding : ReceiverState::kSeeking;
  if (joins())
    return join_->is_without_data() ? ReceiverState::kRenewing : ReceiverState::kMovingOver;
  const Member* me = self();
  if (!me) return ReceiverState::kRemoved;
  switch (me->status) {
    case MemberStatus::kJoining:
      return ReceiverState::kJoining;
    case MemberStatus::kUp:
      return ReceiverState::kUp;
    case MemberStatus::kLeaving:
      return ReceiverState::kLeaving;
    case MemberStatus::kDown:
      return ReceiverState::kDown;
    case MemberStatus::kRemoved:
      break;
  }
  return ReceiverState::kRemoved;
}

// A sender that addresses a previous member at this address does not know where this node is. It is
// treated as missing, which triggers a handshake.
void Membership::heard(const Delivery& by, NodeNumber from, uint64_t epoch, Turn& turn) {
  if (current_->epoch == 0 || from == self_ || !current_->member(from)) return;
  const bool counts = by.to == self_ && lives_.follows(from, by.life);
  heartbeats_.heard(from, epoch, counts, turn.env.clock.monotonic_us());
  if (epoch > current_->epoch) {
    if (!installing_ && may_send_news(from, turn)) send(from, news(true), turn);
  } else if (epoch < current_->epoch) {
    if (may_send_news(from, turn)) send(from, news(false), turn);
  } else if (!current_->is_member(from) && may_send_news(from, turn)) {
    // The sender was removed, and is waiting for confirmation that the others have stored that
    // (C9).
    send_heartbeat(from, turn);
  }
}

bool Membership::may_send_news(NodeNumber to, Turn& turn) {
  return heartbeats_.may_send_news(to, turn.env.clock.monotonic_us(),
                                   turn.env.knobs.membership.news_us);
}

pb::ClusterMessage Membership::news(bool ask) const {
  pb::ClusterMessage body;
  body.mutable_news()->set_ask(ask);
  if (!ask) to_pb(*current_, body.mutable_news()->mutable_configuration());
  return body;
}

void Membership::receive_news(const pb::ConfigurationNews& body, uint64_t epoch, NodeNumber from,
                              Turn& turn) {
  if (body.ask() && epoch < current_->epoch) send(from, news(false), turn);
  if (!body.has_configuration() || body.configuration().epoch() <= current_->epoch) return;
  absl::StatusOr<Configuration> told = vordb::from_pb(body.configuration());
  if (!told.ok() || told->cluster_id != current_->cluster_id || !told->member(self_) ||
      told->ring_size != current_->ring_size) {
    turn.env.telemetry.log(LogLevel::kWarning, "rejected a malformed configuration update");
    return;
  }
  const bool forked =
      told->epoch == current_->epoch + 1 && told->previous_checksum != checksum(*current_);
  if (forked) {
    turn.env.telemetry.log(LogLevel::kError,
                           "rejected a configuration update: its predecessor checksum does not "
                           "match the local configuration");
    return;
  }
  install(std::make_shared<const Configuration>(*std::move(told)), false, turn);
}

// An acceptor that already has the chosen configuration responds with it. A lagging acceptor first
// fetches the preceding configuration, and votes once that is durable (C5).
void Membership::receive_vote(NodeNumber from, const pb::ClusterMessage& message, Turn& turn) {
  uint64_t epoch = 0;
  if (message.has_prepare()) epoch = message.prepare().epoch();
  if (message.has_accept()) epoch = message.accept().epoch();
  const bool asks = epoch != 0;
  if (message.has_promise()) epoch = message.promise().epoch();
  if (message.has_accepted()) epoch = message.accepted().epoch();
  if (epoch == 0 || !recognition_.votes()) return;
  if (asks && health_.disk_stalled) return;  // the votes would pile up behind the stalled commit
  if (asks && epoch > (installing_ ? current_->epoch : current_->epoch + 1)) {
    early_[from] = message;
    return;
  }
  if (installing_) return;
  if (asks && epoch <= current_->epoch && may_send_news(from, turn)) {
    send(from, news(false), turn);
  }
  if (epoch != current_->epoch + 1 || !current_->is_member(from)) return;
  ChainEffects effects;
  chain_->step(from, message, effects);
  perform(std::move(effects), turn);
}

void Membership::receive_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat, Turn& turn) {
  const LifePoint life{heartbeat.life(), heartbeat.boot(), heartbeat.position()};
  if (lives_.heard(from, life, heartbeat.serves())) note_lives(std::nullopt, turn);
  record_clock(from, heartbeat, turn);
  heartbeats_.record_health(from, {heartbeat.disk_stalled(),
                                   heartbeat.slow(),
                                   {heartbeat.silent().begin(), heartbeat.silent().end()},
                                   heartbeat.quarantined()});
}

pb::Heartbeat Membership::heartbeat(NodeNumber to, Turn& turn) const {
  pb::Heartbeat heartbeat;
  heartbeat.set_wall_ms(turn.env.clock.wall_ms());
  heartbeat.set_boot(recognition_.life().now.boot);
  heartbeat.set_life(recognition_.life().now.id);
  heartbeat.set_position(turn.env.disk.position());
  const uint64_t now_us = turn.env.clock.monotonic_us();
  heartbeat.set_sent_us(now_us);
  if (const Member* receiver = current_->member(to))
    heartbeat.set_echo_us(clocks_.echo_us(receiver->node_id, now_us));
  heartbeat.set_hybrid_ms(clocks_.hybrid_ms(now_us));
  heartbeat.set_hybrid_confirmed(clocks_.verdict() == ClockMonitor::Verdict::kConfirmed);
  heartbeat.set_quarantined(is_quarantined());
  heartbeat.set_disk_stalled(health_.disk_stalled);
  heartbeat.set_slow(health_.slow || is_held(recognition_.service()));
  heartbeat.mutable_silent()->Assign(health_.silent.begin(), health_.silent.end());
  return heartbeat;
}

void Membership::send_heartbeat(NodeNumber to, Turn& turn) {
  pb::ClusterMessage body;
  *body.mutable_heartbeat() = heartbeat(to, turn);
  body.mutable_heartbeat()->set_serves(recognition_.serves());
  send(to, std::move(body), turn);
}

void Membership::send_heartbeats(Turn& turn) {
  if (!heartbeats_.is_due(turn.env.clock.monotonic_us(), patience(turn))) return;
  if (!takes_part() && !changes_.has_leavers()) return;
  // A heartbeat would make other members wait for this node to accept their starts.
  if (is_without_vnodes(recognition_.service())) return call_missing(turn);
  for (const Member& m : current_->members) {
    if (m.node == self_ || m.status == MemberStatus::kRemoved) continue;
    // A silent member may have been down for so long that all members known to it are gone.
    const bool away = silent(m.node, turn) && may_send_news(m.node, turn);
    if (away || turn.env.buggify(MembershipSite::kTellsNews)) send(m.node, news(false), turn);
    if (turn.env.buggify(MembershipSite::kAsksForNews)) send(m.node, news(true), turn);
    if (!turn.env.buggify(MembershipSite::kSkipsHeartbeat)) send_heartbeat(m.node, turn);
  }
  call_missing(turn);
}

bool Membership::silent(NodeNumber node, const Turn& turn) const {
  if (turn.env.buggify(MembershipSite::kSuspects)) return true;
  return heartbeats_.is_silent(node, turn.env.clock.monotonic_us(), patience(turn));
}

void Membership::check_own_health(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const DiskBacklog backlog = turn.env.disk.backlog();
  const uint64_t timeout_ms =
      std::min(options_.write_quorum_timeout_ms, options_.read_quorum_timeout_ms);
  if (backlog.stalled() || backlog.age_us >= timeout_ms * 1000 / kSlowDiskDivisor)
    slow_until_us_ = now_us + kSlowDiskPenaltyUs;
  HealthReport health{backlog.stalled(), now_us < slow_until_us_, {}};
  for (const Member& m : current_->members) {
    if (m.node != self_ && m.status != MemberStatus::kRemoved && silent(m.node, turn))
      health.silent.push_back(m.node);
  }
  if (health == health_) return;
  if (health.disk_stalled && !health_.disk_stalled) {
    turn.env.telemetry.log(LogLevel::kError,
                           absl::StrCat("the disk is stalled: an operation has been pending for ",
                                        backlog.age_us / 1000,
                                        " ms. This node's replicas reject requests until it "
                                        "completes; check the device of data_dir"));
  } else if (!health.disk_stalled && health_.disk_stalled) {
    turn.env.telemetry.log(LogLevel::kWarning, "the disk has recovered from its stall");
  }
  health_ = std::move(health);
  heartbeats_.hurry();
}

void Membership::find_suspects(Turn& turn) {
  if (heartbeats_.update_suspects(*current_, self_, health_.silent))
    tell_shards(heartbeats_.peer_health(), turn);
}

void Membership::record_clock(NodeNumber from, const pb::Heartbeat& heartbeat, Turn& turn) {
  if (!current_->is_member(from)) return;
  clocks_.record(current_->member(from)->node_id,
                 {heartbeat.wall_ms(), heartbeat.sent_us(), heartbeat.echo_us(),
                  heartbeat.hybrid_ms(), heartbeat.hybrid_confirmed()},
                 turn.env.clock.now());
}

// A new member serves requests before it receives its first heartbeat.
void Membership::record_clock_before_joining(const pb::PeerMessage& message, Turn& turn) {
  const pb::FoundingHello& hello = message.cluster_message().founding_hello();
  if (hello.wall_ms() != 0)
    clocks_.record(hello.node_id(), {hello.wall_ms()}, turn.env.clock.now());
  const pb::JoinReply& reply = message.cluster_message().join_reply();
  for (const pb::MemberRecord& member : reply.configuration().members()) {
    if (member.node() == message.from_node() && reply.wall_ms() != 0)
      clocks_.record(member.node_id(), {reply.wall_ms()}, turn.env.clock.now());
  }
}

std::vector<std::pair<NodeNumber, int64_t>> Membership::clock_leads() const {
  std::vector<std::pair<NodeNumber, int64_t>> leads;
  for (const Member& m : current_->members) {
    if (m.node == self_ || m.status == MemberStatus::kRemoved) continue;
    if (const auto lead_ms = clocks_.lead_ms(m.node_id)) leads.emplace_back(m.node, *lead_ms);
  }
  return leads;
}

void Membership::judge_clock(Turn& turn) {
  using State = ClockMonitor::State;
  std::vector<std::string_view> peers;
  for (const Member& m : current_->members) {
    if (m.node != self_ && m.status != MemberStatus::kRemoved) peers.push_back(m.node_id);
  }
  const Instant now = turn.env.clock.now();
  const State before = clocks_.state();
  const bool was_quarantined = is_quarantined();
  if (!clocks_.update(peers, options_.max_clock_drift_ms, now)) return;
  const State state = clocks_.state();
  tell_shards(
      ClockJudged{state == State::kAhead, clocks_.cluster_offset_ms(), state == State::kUncompared,
                  clocks_.verdict() != ClockMonitor::Verdict::kConfirmed},
      turn);
  if (is_quarantined() != was_quarantined) report_quarantine(turn);
  if (state == before || state == State::kUncompared) return;
  if (state == State::kInSync)
    return turn.env.telemetry.log(LogLevel::kInfo, "the local clock agrees with the cluster time");
  const int64_t error_ms = clock_offset_ms(now) - *clocks_.cluster_offset_ms();
  turn.env.telemetry.log(LogLevel::kError,
                         describe_clock_error(state, error_ms, options_.max_clock_drift_ms));
}

void Membership::report_quarantine(Turn& turn) {
  if (is_without_vnodes(recognition_.service())) return;
  if (recognition_.service() == Service::kFull) change_service(Service::kFull, turn);
  heartbeats_.hurry();
  if (!is_quarantined()) {
    const bool confirmed = clocks_.verdict() == ClockMonitor::Verdict::kConfirmed;
    return turn.env.telemetry.log(
        LogLevel::kWarning,
        confirmed
            ? "the quarantine has ended: a member has confirmed the node's time"
            : "the quarantine is suspended: no member is reachable, so the node serves alone");
  }
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const int64_t lead_ms =
      clock_offset_ms({clocks_.hybrid_ms(now_us), now_us}) - *clocks_.cluster_offset_ms();
  turn.env.telemetry.log(
      LogLevel::kError,
      absl::StrCat("the node is quarantined: its timestamps (", clocks_.hybrid_ms(now_us),
                   " ms since 1970, ", lead_ms,
                   " ms ahead of its cluster time) are later than those of all reachable members "
                   "and would expire their keys. It rejects requests and replicates nothing until "
                   "their time catches up. Correct the clock and restart the node; if the error "
                   "remains, start it once with --fresh-start and seed_nodes, which discards the "
                   "writes that only it holds"));
}

}  // namespace vordb::cluster
