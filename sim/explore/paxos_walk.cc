#include "sim/explore/paxos_walk.h"

#include <utility>

namespace vordb::sim::explore {

namespace {

constexpr int kPaxosWalkSteps = 600;
constexpr int kStepsPerLinkSpeed = 60;
constexpr int kMinSettleTicks = 200;
constexpr int kMaxSettleTicks = 1200;
constexpr size_t kMaxNodes = 8;

}  // namespace

PaxosWalk::PaxosWalk(SystemState initial, uint64_t seed)
    : state_(std::move(initial)), chooser_(seed) {}

void PaxosWalk::step() {
  const SmallCluster& cluster = state_.cluster();
  const uint64_t roll = chooser_.below(100);
  const size_t node = chooser_.below(cluster.nodes());
  if (roll < 55) {
    if (cluster.packets().empty()) return;
    const size_t index = chooser_.below(cluster.packets().size());
    const SmallCluster::Packet& packet = cluster.packets()[index];
    if (chooser_.below(100) < delivery_percent_[packet.from * kMaxNodes + packet.to])
      take(Step::Kind::kDeliver, packet.to, index);
  } else if (roll < 85) {
    take(Step::Kind::kMakeDurable, node);
  } else if (roll < 94) {
    take(Step::Kind::kTick);
  } else if (roll < 99) {
    if (state_.admin_workload().has_commands()) take(Step::Kind::kAdmin);
  } else if (state_.crashes() < state_.model().restarts && cluster.is_up(node)) {
    take(Step::Kind::kCrash, node, Crash(0, false).encoded());
  }
}

void PaxosWalk::finish() {
  while (state_.admin_workload().has_commands()) take(Step::Kind::kAdmin);
  for (int ticks = 0; ticks < kMaxSettleTicks && result_.violation.empty(); ++ticks) {
    state_.run_tick(result_);
    if (ticks > kMinSettleTicks && state_.nonterminal_reason().empty()) break;
  }
  if (const std::string why = state_.nonterminal_reason(); !why.empty())
    return result_.fail(Property::kClusterConvergence, why);
  state_.check_final_state(result_);
}

PaxosWalkResult PaxosWalk::run() {
  for (int i = 0; i < kPaxosWalkSteps && result_.violation.empty(); ++i) {
    if (i % kStepsPerLinkSpeed == 0) {
      delivery_percent_.clear();
      for (size_t link = 0; link < kMaxNodes * kMaxNodes; ++link)
        delivery_percent_.push_back(chooser_.below(4) == 0 ? 3 : 100);
    }
    step();
  }
  if (result_.violation.empty()) finish();
  result_.successes = state_.admin_workload().successes();
  result_.epochs = state_.admin_workload().epochs();
  return std::move(result_);
}

}  // namespace vordb::sim::explore
