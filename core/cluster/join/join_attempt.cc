#include "core/cluster/join/join_attempt.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "core/base/assert.h"
#include "core/cluster/join/discovery.h"

namespace vordb::cluster {

namespace {

constexpr uint64_t kJoinTimeoutUs = 28'000'000;
// Delay and interval for logging the reason why a join is still waiting.
constexpr uint64_t kJoinLogDelayUs = 3'000'000;
constexpr uint64_t kJoinLogIntervalUs = 60'000'000;

}  // namespace

JoinAttempt::JoinAttempt(const NodeOptions& options, std::vector<std::string> seeds, uint64_t nonce)
    : options_(options), seeds_(std::move(seeds)), nonce_(nonce) {}

JoinAttempt::JoinAttempt(const NodeOptions& options, const Seed& seed, uint64_t nonce,
                         uint64_t request, uint64_t now_us)
    : JoinAttempt(options, {seed.address}, nonce) {
  request_ = request;
  deadline_us_ = now_us + kJoinTimeoutUs;
  seed_name_ = seed.name;
}

JoinAttempt JoinAttempt::for_first_start(const NodeOptions& options, uint64_t nonce) {
  std::vector<std::string> seeds;
  for (const std::string& text : options.seed_nodes) {
    const std::optional<Seed> seed = parse_seed(text);
    if (seed && seed->address != options.address) seeds.push_back(text);
  }
  return JoinAttempt(options, std::move(seeds), nonce);
}

JoinAttempt JoinAttempt::for_rejoin(const NodeOptions& options, std::vector<std::string> members,
                                    uint64_t nonce) {
  // The members may have moved meanwhile. A seed of another cluster rejects the request.
  std::vector<std::string> seeds = for_first_start(options, nonce).seeds_;
  for (std::string& seed : seeds) {
    if (!std::ranges::contains(members, seed)) members.push_back(std::move(seed));
  }
  JoinAttempt attempt(options, std::move(members), nonce);
  attempt.is_rejoin_ = true;
  attempt.pause();
  return attempt;
}

void JoinAttempt::pause() {
  phase_ = Phase::kPausing;
  empty_reports_.assign(options_.shards, 0);
}

void JoinAttempt::record_empty_report(uint16_t shard, uint64_t reports_needed) {
  uint8_t& count = empty_reports_[shard];
  if (count < reports_needed) ++count;
  const bool all = std::all_of(empty_reports_.begin(), empty_reports_.end(),
                               [&](uint8_t reports) { return reports >= reports_needed; });
  if (all) phase_ = Phase::kRequesting;
}

void JoinAttempt::confirm() {
  phase_ = Phase::kConfirming;
  is_rejoin_ = false;
}

JoinEffects JoinAttempt::tick(const Inputs& inputs, const NodeState& node) {
  JoinEffects effects;
  const bool can_time_out = phase_ != Phase::kStoring;
  if (deadline_us_ != 0 && inputs.now_us >= deadline_us_ && can_time_out) {
    effects.failure = ClientError{
        ErrorCode::kUnavailable, phase_ == Phase::kPausing ? Outcome::kRejected : Outcome::kUnknown,
        "timed out waiting for the seed", ""};
    return effects;
  }
  if (phase_ != Phase::kRequesting) return effects;
  if (inputs.now_us >= retry_us_ && !node.is_writing) send_request(inputs, node, effects);
  wait_reason_ = find_wait_reason(inputs.now_us, node);
  if (next_log_us_ == 0) next_log_us_ = inputs.now_us + kJoinLogDelayUs;
  if (inputs.now_us < next_log_us_) return effects;
  next_log_us_ = inputs.now_us + kJoinLogIntervalUs;
  effects.warning = "the node has not joined a cluster yet: " + wait_reason_;
  return effects;
}

std::string JoinAttempt::find_wait_reason(uint64_t now_us, const NodeState& node) const {
  if (!rejection_.empty()) return "rejected by a seed: " + rejection_;
  if (node.bootstrap && is_first_join(node.current)) return node.bootstrap->wait_reason(now_us);
  return no_response_message(absl::StrJoin(seeds_, ", "), options_.address);
}

void JoinAttempt::send_request(const Inputs& inputs, const NodeState& node, JoinEffects& effects) {
  const uint64_t wait_us = inputs.knobs.join_retry_us;
  retry_us_ = inputs.now_us + wait_us + inputs.random.next() % wait_us;
  if (seeds_.empty()) return;
  const std::optional<Seed> seed = parse_seed(seeds_[next_seed_++ % seeds_.size()]);
  if (!seed) return;
  pb::ClusterMessage body = join_request(node);
  body.mutable_join()->set_seed(seed->name.empty() ? seed_name_ : seed->name);
  effects.outgoing.emplace(seed->address, std::move(body));
}

pb::ClusterMessage JoinAttempt::join_request(const NodeState& node) const {
  pb::ClusterMessage body;
  pb::JoinRequest* request = body.mutable_join();
  request->set_node_id(options_.node_id);
  request->set_address(options_.address);
  request->set_zone(options_.zone);
  request->set_site(options_.site);
  request->set_ring_size(options_.ring_size);
  request->set_nonce(nonce_);
  request->set_reply_address(options_.address);
  request->mutable_features()->Assign(options_.features.begin(), options_.features.end());
  if (is_rejoin_) request->set_rejoin_cluster(node.current.cluster_hash());
  // Other nodes may already have stored this node's bootstrap entry.
  if (node.bootstrap && node.bootstrap->record().entry)
    request->set_rejoin_cluster(node.bootstrap->record().entry->cluster_hash());
  return body;
}

JoinEffects JoinAttempt::receive(const pb::JoinReply& reply, const NodeState& node) {
  JoinEffects effects;
  if (phase_ != Phase::kRequesting || reply.nonce() != nonce_) return effects;
  if (reply.has_challenge()) {
    pb::ClusterMessage body = join_request(node);
    *body.mutable_join()->mutable_challenge() = reply.challenge();
    effects.outgoing.emplace(reply.challenge().address(), std::move(body));
    return effects;
  }
  if (reply.failed()) {
    const ErrorCode code =
        ErrorCode(std::min<uint32_t>(reply.error().code(), uint32_t(ErrorCode::kUndecodable)));
    // Discovery reports on seeds that are not in a cluster.
    rejection_ = code == ErrorCode::kNotReady ? "" : reply.error().message();
    const bool is_temporary = code == ErrorCode::kUnavailable || code == ErrorCode::kNotReady;
    if (request_ && !is_temporary)
      effects.failure = ClientError{code, Outcome::kRejected, reply.error().message(), ""};
    return effects;
  }
  absl::StatusOr<Configuration> configuration = vordb::from_pb(reply.configuration());
  if (!configuration.ok() || configuration->ring_size != options_.ring_size) return effects;
  // A rejoining node may have received a newer configuration of its cluster meanwhile.
  const Configuration& current = node.current;
  const bool older =
      configuration->cluster_id == current.cluster_id && configuration->epoch < current.epoch;
  const Configuration& newest = older ? current : *configuration;
  for (const Member& m : newest.members) {
    const bool is_self = m.nonce == nonce_ && m.node_id == options_.node_id;
    if (!is_self || m.status == MemberStatus::kRemoved) continue;
    effects.admission = std::make_shared<const Configuration>(newest);
    effects.node = m.node;
    break;
  }
  return effects;
}

void JoinAttempt::check() const {
  VORDB_ASSERT(request_.has_value() == (deadline_us_ != 0),
               "a join must have a deadline if and only if an operator requested it");
  VORDB_ASSERT(phase_ != Phase::kPausing || empty_reports_.size() == options_.shards,
               "the number of report counters differs from the number of shards");
  VORDB_ASSERT(phase_ != Phase::kConfirming || !is_rejoin_,
               "an admitted node is still marked as rejoining");
}

}  // namespace vordb::cluster
