#include "sim/explore/walk.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace vordb::sim::explore {

namespace {

constexpr int kSteps = 800;
constexpr int kStepsParted = 100;  // mean number of steps between fault changes

}  // namespace

Walk::Walk(Situation beginning, uint64_t seed)
    : now_(std::move(beginning)),
      chooser_(seed),
      group_(now_.cluster().nodes()),
      slow_disk_(now_.cluster().nodes()) {
  // All lagging nodes stop at the same epoch, so that they can keep operating together.
  const uint64_t last =
      now_.chain().newest().epoch + chooser_.below(now_.setup().entries.size() + 1);
  for (size_t node = 0; node < now_.cluster().nodes(); ++node) {
    last_heard_.push_back(chooser_.below(5) < 2 ? last : UINT64_MAX);
  }
}

size_t Walk::any_node() {
  for (;;) {
    const size_t node = chooser_.below(now_.cluster().nodes());
    if (now_.cluster().is_up(node)) return node;
  }
}

// With probability 1/2, partitions the network into two groups, either at random or into lagging
// and current nodes. Otherwise heals the network. Also picks the slow disks.
void Walk::part() {
  const bool parted = chooser_.below(2) == 0;
  const bool by_chance = chooser_.below(2) == 0;
  for (size_t node = 0; node < now_.cluster().nodes(); ++node) {
    const size_t drawn = chooser_.below(2);
    group_[node] = !parted ? 0 : by_chance ? drawn : size_t(last_heard_[node] == UINT64_MAX);
    slow_disk_[node] = chooser_.below(5) == 0;
  }
  one_way_ = chooser_.below(3) == 0;
  if (chooser_.below(2) == 0) {
    lose_letters([&](size_t from, size_t to) { return parted_from(from, to); });
  }
}

bool Walk::parted_from(size_t from, size_t to) const {
  return group_[from] != group_[to] && (!one_way_ || group_[from] == 0);
}

template <typename Lost>
void Walk::lose_letters(Lost lost) {
  for (size_t i = 0; i < now_.cluster().letters().size();) {
    if (lost(now_.cluster().letters()[i].from, now_.cluster().letters()[i].to)) {
      now_.cluster().lose(i);
    } else {
      ++i;
    }
  }
}

void Walk::deliver() {
  if (now_.cluster().letters().empty()) return;
  const size_t first = chooser_.below(now_.cluster().letters().size());
  const size_t from = now_.cluster().letters()[first].from, to = now_.cluster().letters()[first].to;
  if (parted_from(from, to)) return;
  if (chooser_.below(4) == 0) return take(Step::Kind::kDeliver, 0, first);  // out of order
  // Deliver all messages now in flight on this link, in order.
  size_t count = 0;
  for (const auto& letter : now_.cluster().letters())
    count += letter.from == from && letter.to == to;
  for (size_t i = 0; count > 0; --count) {
    while (now_.cluster().letters()[i].from != from || now_.cluster().letters()[i].to != to) ++i;
    take(Step::Kind::kDeliver, 0, i);
  }
}

void Walk::make_durable() {
  const size_t node = chooser_.below(now_.cluster().nodes());
  if (!slow_disk_[node]) take(Step::Kind::kDurable, node);
}

void Walk::tell() {
  const size_t node = any_node();
  const uint64_t newest = std::min(now_.chain().newest().epoch, last_heard_[node]);
  const uint64_t used = now_.cluster().used(node).epoch;
  if (newest > used) take(Step::Kind::kTell, node, chooser_.between(used + 1, newest));
}

void Walk::next_entry() {
  if (!now_.has_entries()) return;
  const Entry& entry = now_.setup().entries[now_.entries()];
  if (!now_.take({Step::Kind::kEntry}, result_) || !entry.removes_node()) return;
  if (chooser_.below(2) == 0) return;
  lose_letters([&](size_t from, size_t) { return from == entry.node; });
  result_.say("in-flight messages from " + SmallCluster::name(entry.node) + " are lost");
}

void Walk::write() {
  if (now_.clients().writes() < now_.setup().writes) take(Step::Kind::kWrite, any_node());
}

void Walk::read() {
  if (now_.clients().reads() < now_.setup().reads) take(Step::Kind::kRead, any_node());
}

void Walk::step() {
  const uint64_t what = chooser_.below(100);
  if (what < 47) return deliver();
  if (what < 79) return make_durable();
  if (what < 83) return take(Step::Kind::kTick);
  if (what < 90) return tell();
  if (what < 92) return next_entry();
  if (what < 95) return read();
  if (what < 97) return write();
  if (what < 98) return take(Step::Kind::kDrained);
  if (what < 99 && now_.crashes() < now_.setup().restarts) take(Step::Kind::kCrash, any_node());
}

void Walk::finish() {
  while (now_.has_entries() && result_.violation.empty()) {
    const size_t before = now_.entries();
    for (int ticks = 0; ticks < kTicksToEnd && now_.entries() == before; ++ticks) {
      next_entry();
      if (chooser_.below(10) == 0) write();
      if (chooser_.below(10) == 0) read();
      now_.let_pass(result_);
    }
    if (now_.entries() == before)
      result_.fail(Property::kClusterSettles,
                   "no progress: the next configuration entry never becomes enabled");
  }
  if (!now_.come_to_rest())
    result_.fail(Property::kClusterSettles, "former owners never complete their handoff");
  for (int ticks = 0; ticks < kQuietTicks; ++ticks) now_.let_pass(result_);
  now_.check_end(result_);
}

WalkResult Walk::run() {
  for (int i = 0; i < kSteps && result_.violation.empty(); ++i) {
    if (chooser_.below(kStepsParted) == 0) part();
    step();
  }
  if (result_.violation.empty()) finish();
  result_.acknowledged = now_.clients().acknowledged();
  result_.shown = now_.clients().shown();
  result_.behind = now_.clients().behind();
  return std::move(result_);
}

}  // namespace vordb::sim::explore
