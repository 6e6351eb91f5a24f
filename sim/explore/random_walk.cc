#include "sim/explore/random_walk.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace vordb::sim::explore {

namespace {

constexpr int kSteps = 800;
constexpr int kStepsPerFaultChange = 100;  // mean number of steps between fault changes

}  // namespace

RandomWalk::RandomWalk(SystemState initial, uint64_t seed)
    : state_(std::move(initial)),
      chooser_(seed),
      group_(state_.cluster().nodes()),
      has_slow_disk_(state_.cluster().nodes()) {
  // All lagging nodes stop at the same epoch, so that they can keep operating together.
  const uint64_t last =
      state_.config_log().newest().epoch + chooser_.below(state_.model().entries.size() + 1);
  for (size_t node = 0; node < state_.cluster().nodes(); ++node) {
    max_epoch_.push_back(chooser_.below(5) < 2 ? last : UINT64_MAX);
  }
}

size_t RandomWalk::any_node() {
  for (;;) {
    const size_t node = chooser_.below(state_.cluster().nodes());
    if (state_.cluster().is_up(node)) return node;
  }
}

// With probability 1/2, partitions the network into two groups, either at random or into lagging
// and current nodes. Otherwise heals the network. Also picks the slow disks.
void RandomWalk::choose_faults() {
  const bool partitioned = chooser_.below(2) == 0;
  const bool at_random = chooser_.below(2) == 0;
  for (size_t node = 0; node < state_.cluster().nodes(); ++node) {
    const size_t drawn = chooser_.below(2);
    group_[node] = !partitioned ? 0 : at_random ? drawn : size_t(max_epoch_[node] == UINT64_MAX);
    has_slow_disk_[node] = chooser_.below(5) == 0;
  }
  is_one_way_ = chooser_.below(3) == 0;
  if (chooser_.below(2) == 0) {
    lose_packets([&](size_t from, size_t to) { return is_blocked(from, to); });
  }
}

bool RandomWalk::is_blocked(size_t from, size_t to) const {
  return group_[from] != group_[to] && (!is_one_way_ || group_[from] == 0);
}

template <typename Predicate>
void RandomWalk::lose_packets(Predicate should_drop) {
  for (size_t i = 0; i < state_.cluster().packets().size();) {
    if (should_drop(state_.cluster().packets()[i].from, state_.cluster().packets()[i].to)) {
      state_.cluster().drop(i);
    } else {
      ++i;
    }
  }
}

void RandomWalk::deliver() {
  if (state_.cluster().packets().empty()) return;
  const size_t first = chooser_.below(state_.cluster().packets().size());
  const size_t from = state_.cluster().packets()[first].from,
               to = state_.cluster().packets()[first].to;
  if (is_blocked(from, to)) return;
  if (chooser_.below(4) == 0) return take(Step::Kind::kDeliver, 0, first);  // out of order
  // Deliver all messages now in flight on this link, in order.
  size_t count = 0;
  for (const auto& packet : state_.cluster().packets())
    count += packet.from == from && packet.to == to;
  for (size_t i = 0; count > 0; --count) {
    while (state_.cluster().packets()[i].from != from || state_.cluster().packets()[i].to != to)
      ++i;
    take(Step::Kind::kDeliver, 0, i);
  }
}

void RandomWalk::make_durable() {
  const size_t node = chooser_.below(state_.cluster().nodes());
  if (!has_slow_disk_[node]) take(Step::Kind::kMakeDurable, node);
}

void RandomWalk::send_config() {
  const size_t node = any_node();
  const uint64_t newest = std::min(state_.config_log().newest().epoch, max_epoch_[node]);
  const uint64_t current = state_.cluster().config_of(node).epoch;
  if (newest > current) take(Step::Kind::kSendConfig, node, chooser_.between(current + 1, newest));
}

void RandomWalk::next_entry() {
  if (!state_.has_remaining_entries()) return;
  const ConfigEntry& entry = state_.model().entries[state_.committed_entries()];
  if (!state_.take({Step::Kind::kCommitEntry}, result_) || !entry.removes_node()) return;
  if (chooser_.below(2) == 0) return;
  lose_packets([&](size_t from, size_t) { return from == entry.node; });
  result_.log("in-flight messages from " + SmallCluster::name(entry.node) + " are lost");
}

void RandomWalk::write() {
  if (state_.clients().writes() < state_.model().writes) take(Step::Kind::kWrite, any_node());
}

void RandomWalk::read() {
  if (state_.clients().reads() < state_.model().reads) take(Step::Kind::kRead, any_node());
}

void RandomWalk::step() {
  const uint64_t roll = chooser_.below(100);
  if (roll < 47) return deliver();
  if (roll < 79) return make_durable();
  if (roll < 83) return take(Step::Kind::kTick);
  if (roll < 90) return send_config();
  if (roll < 92) return next_entry();
  if (roll < 95) return read();
  if (roll < 97) return write();
  if (roll < 98) return take(Step::Kind::kCommitHandoffs);
  if (roll < 99 && state_.crashes() < state_.model().restarts) take(Step::Kind::kCrash, any_node());
}

void RandomWalk::finish() {
  while (state_.has_remaining_entries() && result_.violation.empty()) {
    const size_t before = state_.committed_entries();
    for (int ticks = 0; ticks < kMaxTicksToFinish && state_.committed_entries() == before;
         ++ticks) {
      next_entry();
      if (chooser_.below(10) == 0) write();
      if (chooser_.below(10) == 0) read();
      state_.run_tick(result_);
    }
    if (state_.committed_entries() == before)
      result_.fail(Property::kClusterConvergence,
                   "no progress: the next configuration entry never becomes enabled");
  }
  if (!state_.run_until_stable())
    result_.fail(Property::kClusterConvergence, "former owners never complete their handoff");
  for (int ticks = 0; ticks < kPropagationTicks; ++ticks) state_.run_tick(result_);
  state_.check_final_state(result_);
}

RandomWalkResult RandomWalk::run() {
  for (int i = 0; i < kSteps && result_.violation.empty(); ++i) {
    if (chooser_.below(kStepsPerFaultChange) == 0) choose_faults();
    step();
  }
  if (result_.violation.empty()) finish();
  result_.acknowledged_writes = state_.clients().acknowledged_writes();
  result_.completed_reads = state_.clients().completed_reads();
  result_.stale_config_reads = state_.clients().stale_config_reads();
  return std::move(result_);
}

}  // namespace vordb::sim::explore
