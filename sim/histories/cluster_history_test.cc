// Tests the cluster oracles on random histories of an abstract three-node store. Correct histories,
// with stale reads, clock skew, lost responses and late effects, must never be rejected. Each
// injected bug must be detected in most histories.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <set>

#include "sim/checkers/error_oracle.h"
#include "sim/checkers/oracle.h"
#include "sim/checkers/session_guarantee.h"
#include "sim/random/chooser.h"

namespace vordb::sim::cluster_history_test {
namespace {

enum class Bug {
  kNone,
  kLosesAcked,       // the final audit misses acknowledged writes
  kForgetsOwn,       // a node sometimes omits a write that it acknowledged
  kIgnoresTokens,    // a read does not wait for the causal past of its token
  kCountsTwice,      // an increment is applied twice
  kResurrects,       // removed data reappears in the final audit
  kDisagrees,        // one node misses data in the final audit
  kStaleQuorum,      // a read of a strict bucket returns stale state
  kAppliesRejected,  // a read returns the effect of a rejected write
};

constexpr uint32_t kNodes = 3, kKeys = 2, kElements = 2;

WorkloadKeyspace make_catalogue() {
  std::vector<WorkloadBucket> plans;
  for (const uint8_t quorum : {uint8_t{1}, uint8_t{2}}) {
    for (const BucketType type : {BucketType::kLww, BucketType::kOrswot, BucketType::kPnCounter}) {
      WorkloadBucket plan;
      plan.config = {"b" + std::to_string(plans.size()), type, 0, kNodes, quorum, quorum};
      plan.is_default = true;
      plan.keys = kKeys;
      plan.elements = kElements;
      plans.push_back(plan);
    }
  }
  return WorkloadKeyspace(plans);
}

// The effect of an executed mutation. It is state-based, so it can be delivered to any node, in any
// order and any number of times.
struct Effect {
  uint64_t call;
  uint32_t bucket, key, node;
  Operation operation;
  uint32_t element;
  int64_t amount;
  uint64_t timestamp_ms;
  std::set<size_t> removed;  // earlier effects
  bool acknowledged = false;
  bool rejected = false;
};

struct View {
  std::set<size_t> has;
  uint64_t hlc_ms = 0;
};

class AbstractCluster {
 public:
  AbstractCluster(uint64_t seed, Bug bug)
      : chooser_(seed),
        bug_(bug),
        keyspace_(make_catalogue()),
        oracles_(keyspace_, findings_, {kNodes, true}) {
    for (View& view : views_) {
      const uint64_t skew_ms = chooser_.below(5'000);
      view.hlc_ms = 1'000'000 + skew_ms;
    }
  }

  bool clean() const { return findings_.has_no_violations(); }
  const Findings& findings() const { return findings_; }

  void run() {
    for (int i = 0; i < 400 && clean(); ++i) turn();
    while (!pending_.empty() && clean()) finish(0);
    for (View& view : views_) deliver_all(view);
    ++step_;
    for (Call& call : lost_) {
      call.clock_bounds.high_ms = kFarMs;
      oracles_.on_indeterminate(call, step_);
    }
    oracles_.on_converged(step_);
    if (clean()) audit();
  }

 private:
  static constexpr uint64_t kFarMs = 9'000'000;

  struct PendingCall {
    Call call;
    bool done = false;
    size_t effect = SIZE_MAX;
    ClientReply reply;
  };
  struct Token {
    Call call;
    std::set<size_t> seen;
    std::shared_ptr<const SessionGuarantee> promise;
  };

  bool is_strict(uint32_t bucket) const { return bucket >= 3; }
  // View 0 is the single authoritative state of strict buckets. Effects whose response was lost
  // reach it late.
  View& view_of(const Call& call) { return views_[is_strict(call.bucket) ? 0 : call.node]; }

  void deliver_all(View& view) {
    for (size_t i = 0; i < effects_.size(); ++i) {
      if (!effects_[i].rejected) view.has.insert(i);
    }
  }

  void turn() {
    ++step_;
    const uint64_t roll = chooser_.below(10);
    if (roll < 3 && pending_.size() < 5) return begin();
    if (roll == 9) return gossip();
    if (roll == 8 && !lost_.empty()) {
      Call& call = lost_[size_t(chooser_.below(lost_.size()))];
      if (call.is_drained) return;
      call.is_drained = true;
      call.clock_bounds.high_ms = kFarMs;
      return oracles_.on_no_longer_queued(call, step_);
    }
    if (pending_.empty()) return;
    const size_t at = size_t(chooser_.below(pending_.size()));
    if (!pending_[at].done) return execute(pending_[at]);
    finish(at);
  }

  // One node receives some effects from another, and view 0 receives one late effect.
  void gossip() {
    const size_t to = size_t(chooser_.below(kNodes));
    const size_t from = size_t(chooser_.below(kNodes));
    for (const size_t effect : views_[from].has) {
      const bool in_strict_bucket = is_strict(effects_[effect].bucket);
      if (!in_strict_bucket && chooser_.chance(600'000)) apply(views_[to], effect);
    }
    if (late_.empty()) return;
    const size_t at = size_t(chooser_.below(late_.size()));
    apply(views_[0], late_[at]);
    late_.erase(late_.begin() + long(at));
  }

  void apply(View& view, size_t effect) {
    view.has.insert(effect);
    view.hlc_ms = std::max(view.hlc_ms, effects_[effect].timestamp_ms);
  }

  void begin() {
    PendingCall pending;
    Call& call = pending.call;
    call.id = ++last_id_;
    call.node = uint32_t(chooser_.below(kNodes));
    call.bucket = uint32_t(chooser_.below(6));
    call.key = uint32_t(chooser_.below(kKeys));
    const uint64_t kind = chooser_.below(100);
    const bool reads = kind < 45, removes = kind >= 85;
    switch (keyspace_.bucket(call.bucket).config.type) {
      case BucketType::kLww:
        call.operation = reads ? Operation::kGet : removes ? Operation::kDelete : Operation::kPut;
        break;
      case BucketType::kOrswot:
        call.operation = reads     ? Operation::kSetMembers
                         : removes ? Operation::kSetRemove
                                   : Operation::kSetAdd;
        call.elements = {uint32_t(chooser_.below(kElements))};
        break;
      default:
        call.operation = reads        ? Operation::kCounterValue
                         : kind >= 97 ? Operation::kDelete
                         : removes    ? Operation::kCounterDecrement
                                      : Operation::kCounterIncrement;
        call.amount = chooser_.between(1, 1'000'000);
        break;
    }
    if (reads && !is_strict(call.bucket) && chooser_.chance(400'000)) {
      for (const Token& token : tokens_) {
        if (token.call.bucket != call.bucket || token.call.key != call.key) continue;
        call.context = std::to_string(&token - tokens_.data());
        call.guarantee = token.promise;
      }
    }
    call.attempts = 1;
    call.span.begin = step_;
    call.clock_bounds = {0, UINT64_MAX};
    oracles_.on_begin(call);
    pending_.push_back(std::move(pending));
  }

  void execute(PendingCall& pending) {
    pending.done = true;
    View& view = view_of(pending.call);
    if (!pending.call.is_mutation()) {
      if (!pending.call.context.empty() && bug_ != Bug::kIgnoresTokens) {
        for (const size_t effect : tokens_[size_t(std::stoul(pending.call.context))].seen)
          apply(view, effect);
      }
      pending.reply = read_view(pending.call, view);
      return;
    }
    Effect effect{pending.call.id,
                  pending.call.bucket,
                  pending.call.key,
                  pending.call.node,
                  pending.call.operation,
                  0,
                  0,
                  ++view.hlc_ms,
                  {}};
    if (!pending.call.elements.empty()) effect.element = pending.call.elements[0];
    effect.amount = pending.call.operation == Operation::kCounterDecrement
                        ? -int64_t(pending.call.amount)
                        : int64_t(pending.call.amount);
    const bool removes = pending.call.operation == Operation::kDelete ||
                         pending.call.operation == Operation::kSetRemove;
    if (removes && keyspace_.bucket(effect.bucket).config.type != BucketType::kLww) {
      for (const size_t other : view.has) {
        if (is_same_key(effects_[other], effect) && effects_[other].element == effect.element)
          effect.removed.insert(other);
      }
    }
    // The request may be rejected, since no view contains its effect yet.
    if (chooser_.chance(60'000)) {
      effect.rejected = true;
      pending.reply =
          ClientReply::from_error({ErrorCode::kUnavailable, Outcome::kRejected, "no", ""});
    }
    pending.effect = effects_.size();
    pending.reply.timestamp_ms = effect.timestamp_ms;
    effects_.push_back(effect);
    if (effect.rejected && bug_ != Bug::kAppliesRejected) return;
    // The response may be lost. The effect then reaches other nodes late or never.
    if (chooser_.chance(80'000) && !effect.rejected) {
      pending.call.spans_crash = true;
      if (is_strict(effect.bucket)) late_.push_back(pending.effect);
      if (chooser_.chance(300'000)) return;
      if (is_strict(effect.bucket)) return;
    }
    view.has.insert(pending.effect);
  }

  static bool is_same_key(const Effect& one, const Effect& other) {
    return one.bucket == other.bucket && one.key == other.key;
  }

  ClientReply read_view(const Call& call, const View& view) {
    const BucketType type = keyspace_.bucket(call.bucket).config.type;
    std::set<size_t> gone;
    const bool resurrects = bug_ == Bug::kResurrects && call.is_audit;
    for (const size_t i : view.has) {
      if (!resurrects) gone.insert(effects_[i].removed.begin(), effects_[i].removed.end());
    }
    ClientReply reply;
    reply.kind = ClientReply::Kind::kNotFound;
    const Effect* newest = nullptr;
    std::set<std::string> members;
    for (const size_t i : view.has) {
      const Effect& effect = effects_[i];
      if (effect.bucket != call.bucket || effect.key != call.key || gone.count(i) > 0 ||
          hides(call, effect))
        continue;
      if (type == BucketType::kLww) {
        const bool deletes = effect.operation == Operation::kDelete;
        if (resurrects && deletes) continue;
        if (newest == nullptr || newest->timestamp_ms <= effect.timestamp_ms) newest = &effect;
      } else if (effect.operation == Operation::kSetAdd) {
        members.insert(WorkloadKeyspace::element_name(effect.element));
      } else if (type == BucketType::kPnCounter && effect.operation != Operation::kDelete) {
        reply.kind = ClientReply::Kind::kCounter;
        const bool twice = bug_ == Bug::kCountsTwice && effect.call % 3 == 0;
        reply.counter += twice ? 2 * effect.amount : effect.amount;
      }
    }
    if (newest != nullptr && newest->operation == Operation::kPut) {
      reply.kind = ClientReply::Kind::kValue;
      reply.value = keyspace_.value_of(call.bucket, call.key, newest->call);
    }
    if (!members.empty()) {
      reply.kind = ClientReply::Kind::kMembers;
      reply.items.assign(members.begin(), members.end());
    }
    return reply;
  }

  bool hides(const Call& call, const Effect& effect) {
    switch (bug_) {
      case Bug::kLosesAcked:
        return call.is_audit && effect.acknowledged && effect.call % 2 == 0;
      case Bug::kForgetsOwn:
        return !call.is_audit && effect.acknowledged && effect.node == call.node &&
               !is_strict(call.bucket) && effect.call % 2 == 0;
      case Bug::kDisagrees:
        return call.is_audit && call.node == 1 && effect.call % 4 == 0;
      case Bug::kStaleQuorum:
        return is_strict(call.bucket) && !call.is_audit && effect.acknowledged &&
               effect.node != call.node && effect.call % 2 == 0;
      default:
        return false;
    }
  }

  void finish(size_t at) {
    PendingCall pending = pending_[at];
    if (!pending.done) execute(pending);
    pending_.erase(pending_.begin() + long(at));
    ++step_;
    Call& call = pending.call;
    if (call.spans_crash) {
      lost_.push_back(call);
      return;
    }
    call.span.end = step_;
    if (pending.effect != SIZE_MAX) {
      effects_[pending.effect].acknowledged = !effects_[pending.effect].rejected;
      if (is_strict(call.bucket) && effects_[pending.effect].acknowledged)
        views_[0].has.insert(pending.effect);
    }
    ErrorCauses causes;
    causes.node_unreachable = true;
    oracles_.on_response(call, pending.reply, causes);
    if (pending.reply.kind != ClientReply::Kind::kError && !is_strict(call.bucket)) {
      std::set<size_t> seen;
      for (const size_t i : view_of(call).has) {
        if (effects_[i].bucket == call.bucket && effects_[i].key == call.key) seen.insert(i);
      }
      if (pending.effect != SIZE_MAX) seen.insert(pending.effect);
      tokens_.push_back({call, seen, oracles_.implied_guarantee(call, pending.reply)});
    }
    Step horizon = step_;
    for (const PendingCall& other : pending_) horizon = std::min(horizon, other.call.span.begin);
    oracles_.prune_before(horizon);
  }

  void audit() {
    for (uint32_t bucket = 0; bucket < 6; ++bucket) {
      for (uint32_t key = 0; key < kKeys; ++key) {
        for (uint32_t node = 0; node < kNodes; ++node) {
          Call call;
          call.id = ++last_id_;
          call.bucket = bucket;
          call.key = key;
          call.node = node;
          call.is_audit = true;
          const BucketType type = keyspace_.bucket(bucket).config.type;
          call.operation = type == BucketType::kLww      ? Operation::kGet
                           : type == BucketType::kOrswot ? Operation::kSetMembers
                                                         : Operation::kCounterValue;
          call.span = {step_ + 1, step_ + 2};
          step_ += 2;
          call.clock_bounds = {0, UINT64_MAX};
          oracles_.on_begin(call);
          oracles_.on_response(call, read_view(call, views_[0]), {});
        }
      }
    }
  }

  Chooser chooser_;
  const Bug bug_;
  Findings findings_;
  WorkloadKeyspace keyspace_;
  OracleDispatcher oracles_;
  std::vector<Effect> effects_;
  std::array<View, kNodes> views_;
  std::vector<size_t> late_;  // effects on strict buckets that have not been delivered
  std::vector<PendingCall> pending_;
  std::vector<Call> lost_;
  std::vector<Token> tokens_;
  uint64_t last_id_ = 0;
  Step step_ = 0;
};

std::string first_violation(const AbstractCluster& history) {
  if (history.clean()) return "";
  const Violation& violation = history.findings().violations()[0];
  return std::string(to_string(violation.property)) + ": " + violation.text;
}

TEST_CASE("cluster histories: 1,000 correct histories pass, and every property is exercised") {
  std::array<uint64_t, kPropertyCount> relevant{};
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    AbstractCluster history(seed, Bug::kNone);
    history.run();
    REQUIRE_MESSAGE(history.clean(), "seed " << seed << ": " << first_violation(history));
    for (int i = 0; i < kPropertyCount; ++i)
      relevant[size_t(i)] += history.findings().count(Property(i)).relevant_checks;
  }
  for (const Property property : {Property::kQuorumReadYourWrites, Property::kWeakNoPhantomValues,
                                  Property::kSessionReadYourWrites, Property::kNodeReadYourWrites,
                                  Property::kFinalReadAgreement, Property::kFinalNoLostWrites,
                                  Property::kFinalNoResurrection})
    CHECK_MESSAGE(relevant[size_t(property)] > 1'000, std::string(to_string(property)));
}

TEST_CASE("cluster histories: injected bugs are detected") {
  struct Kind {
    Bug bug;
    std::string name;
    int min_detected;                   // minimum detections in 200 histories
    std::vector<Property> detected_by;  // each must be the first violation in some history
  };
  const Kind kinds[] = {
      {Bug::kLosesAcked, "loses", 195, {Property::kFinalNoLostWrites}},
      {Bug::kForgetsOwn, "forgets", 150, {Property::kNodeReadYourWrites}},
      {Bug::kIgnoresTokens, "ignores tokens", 110, {Property::kSessionReadYourWrites}},
      {Bug::kCountsTwice, "counts twice", 195, {Property::kFinalNoLostWrites}},
      {Bug::kResurrects, "revives", 150, {Property::kFinalNoResurrection}},
      {Bug::kDisagrees, "disagrees", 195, {Property::kFinalReadAgreement}},
      {Bug::kStaleQuorum, "stale", 180, {Property::kQuorumReadYourWrites}},
      {Bug::kAppliesRejected, "invents", 140, {Property::kWeakNoPhantomValues}},
  };
  for (const Kind& kind : kinds) {
    int found = 0;
    std::set<Property> detected_by;
    for (uint64_t seed = 1; seed <= 200; ++seed) {
      AbstractCluster history(seed, kind.bug);
      history.run();
      found += !history.clean();
      if (!history.clean()) detected_by.insert(history.findings().violations()[0].property);
    }
    CHECK_MESSAGE(found >= kind.min_detected, kind.name << ": " << found);
    for (const Property property : kind.detected_by)
      CHECK_MESSAGE(detected_by.count(property) > 0,
                    kind.name << ": " << std::string(to_string(property)));
  }
}

}  // namespace
}  // namespace vordb::sim::cluster_history_test
