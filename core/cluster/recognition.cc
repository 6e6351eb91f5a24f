#include "core/cluster/recognition.h"

#include <algorithm>
#include <utility>

#include "core/cluster/chain.h"
#include "core/cluster/lives.h"
#include "core/cluster/quorum.h"

namespace vordb::cluster {

namespace {

// A process that has not run for this many heartbeat intervals is considered to have been paused.
constexpr uint64_t kStoodStillBeats = 3;
// Requests are held for this long and then rejected, because other nodes may serve them sooner.
constexpr uint64_t kRequestsWaitUs = 2'000'000;

bool is_fresh(const Recognition::Word& word, uint64_t now_us, const Patience& patience) {
  return word.said_us != 0 && now_us < word.said_us + 2 * patience.silence_us;
}

bool denies(const Recognition::Word& word, const DiskLife& life) {
  return word.taken != life.now.id && !goes_on_from(life, word.served);
}

}  // namespace

bool Recognition::stood_still(uint64_t now_us, const Patience& patience) {
  const uint64_t before_us = std::exchange(ran_us_, std::max<uint64_t>(now_us, 1));
  if (before_us != 0 && now_us <= before_us + kStoodStillBeats * patience.heartbeat_us)
    return false;
  begin_anew(now_us);
  return true;
}

void Recognition::begin_anew(uint64_t now_us) {
  since_us_ = now_us;
  for (auto& [node, other] : others_) other.followed_us = 0;
}

void Recognition::told(NodeNumber node, Word word) { others_[node].word = std::move(word); }

void Recognition::follows(NodeNumber node, uint64_t asked_us) {
  others_[node].followed_us = std::max<uint64_t>(asked_us, 1);
}

bool Recognition::is_followed_by(NodeNumber node, uint64_t now_us, const Patience& patience) const {
  const auto at = others_.find(node);
  return at != others_.end() && at->second.followed_us != 0 &&
         now_us < at->second.followed_us + patience.silence_us;
}

void Recognition::hear(NodeNumber from, NodeNumber self, const pb::Call& call,
                       std::optional<uint64_t> asked_us, uint64_t now_us) {
  if (call.is_copy()) return;
  const pb::KnownLife& said = call.receiver();
  // The report may be meant for a previous member at this address.
  if (said.node() != self) return;
  if (asked_us) record_response(from, now_us);
  if (asked_us && said.taken() == life_.now.id) follows(from, *asked_us);
  told(from, {said.taken(), from_pb(said.served()), said.served_at(), now_us});
}

Recognition::Step Recognition::judge(const Configuration& configuration, NodeNumber self,
                                     const std::string& address, const Now& now) {
  if (is_without_vnodes(service_)) return Step::kNone;
  // A removed member needs no acceptance, because it only hands off its data.
  if (!configuration.is_member(self)) return is_held(service_) ? Step::kServes : Step::kNone;
  const Verdict verdict = this->verdict(configuration, self, now.us, now.patience);
  if (verdict == Verdict::kIsCopy) return Step::kIsCopy;
  // While it waits for its clock, a start must keep renewing its acceptances.
  const bool is_early = is_held(service_) && gives_early_times(now);
  if (verdict == Verdict::kServes && !is_early) votes_ = true;
  if (!is_held(service_)) return Step::kNone;
  awaited_ = find_awaited(configuration, self, now.us, now.patience);
  // Without a majority, it serves only at the address where the other members will probe for it.
  const bool may_serve =
      verdict == Verdict::kServes ||
      (verdict == Verdict::kServesData && configuration.member(self)->address == address);
  if (may_serve && !is_early) return Step::kServes;
  const bool is_late = now.us >= now.started_us + kRequestsWaitUs;
  return service_ == Service::kHeld && is_late ? Step::kRefusesRequests : Step::kNone;
}

// New timestamps start above the HLC upper bound (core/vnode/state/hlc_upper_bound.h), which is
// ahead of the wall clock, so they would win over later writes through other members. The node
// therefore waits for its clock to pass the bound. The wait is limited, in case the clock was set
// back.
bool Recognition::gives_early_times(const Now& now) const {
  const uint64_t waited_ms = (now.us - now.started_us) / 1000;
  return now.wall_ms < given_ms_ && waited_ms < now.clock_wait_ms_max;
}

Recognition::Stand Recognition::stand_of(const Member& member, uint64_t now_us,
                                         const Patience& patience) const {
  if (is_followed_by(member.node, now_us, patience)) return Stand::kFollows;
  const auto at = others_.find(member.node);
  // A member that cannot receive handshakes, or cannot store their result, may send heartbeats
  // indefinitely. Only its responses extend the wait.
  const uint64_t responded_us = at == others_.end() ? 0 : at->second.responded_us;
  const bool is_silent = now_us >= std::max(responded_us, since_us_) + patience.patience_us;
  return member.status == MemberStatus::kDown || is_silent ? Stand::kIsSilent : Stand::kIsAwaited;
}

std::vector<NodeNumber> Recognition::find_awaited(const Configuration& configuration,
                                                  NodeNumber self, uint64_t now_us,
                                                  const Patience& patience) const {
  std::vector<NodeNumber> nodes;
  for (const Member& m : configuration.members) {
    const bool counts = m.node != self && m.status != MemberStatus::kRemoved;
    if (counts && stand_of(m, now_us, patience) == Stand::kIsAwaited) nodes.push_back(m.node);
  }
  return nodes;
}

Recognition::Verdict Recognition::verdict(const Configuration& configuration, NodeNumber self,
                                          uint64_t now_us, const Patience& patience) const {
  const std::vector<NodeNumber> voters = acceptors(configuration);
  size_t for_it = 0, against = 0;
  for (const NodeNumber voter : voters) {
    const bool follows = voter == self || stand_of(*configuration.member(voter), now_us,
                                                   patience) == Stand::kFollows;
    for_it += follows;
  }
  for (const auto& [node, other] : others_) {
    if (!is_fresh(other.word, now_us, patience) || !denies(other.word, life_)) continue;
    if (!serves()) return Verdict::kIsCopy;
    against += std::binary_search(voters.begin(), voters.end(), node);
  }
  if (is_majority(against, voters.size())) return Verdict::kIsCopy;
  if (!find_awaited(configuration, self, now_us, patience).empty()) return Verdict::kWaits;
  return is_majority(for_it, voters.size()) ? Verdict::kServes : Verdict::kServesData;
}

const Recognition::Word* Recognition::denial(uint64_t now_us, const Patience& patience) const {
  const Word* latest = nullptr;
  for (const auto& [node, other] : others_) {
    if (!is_fresh(other.word, now_us, patience) || !denies(other.word, life_)) continue;
    if (!latest || other.word.served.boot > latest->served.boot) latest = &other.word;
  }
  return latest;
}

bool Recognition::is_in_place(const std::string& address, uint64_t now_us,
                              const Patience& patience) {
  // A member that was down at the time may not know the last start and its address.
  uint64_t last_boot = 0;
  for (const auto& [node, other] : others_) {
    if (is_fresh(other.word, now_us, patience))
      last_boot = std::max(last_boot, other.word.served.boot);
  }
  bool said = false, elsewhere = false;
  for (const auto& [node, other] : others_) {
    if (!is_fresh(other.word, now_us, patience) || other.word.served.boot != last_boot) continue;
    said = true;
    elsewhere |= other.word.served_at != address;
  }
  if (!said || elsewhere) {
    in_place_us_ = 0;
    return false;
  }
  if (in_place_us_ == 0) in_place_us_ = std::max<uint64_t>(now_us, 1);
  return now_us >= std::max(in_place_us_, namesake_us_) + patience.patience_us;
}

}  // namespace vordb::cluster
