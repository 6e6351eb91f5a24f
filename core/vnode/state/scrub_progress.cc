#include "core/vnode/state/scrub_progress.h"

#include <utility>

#include "core/base/assert.h"

namespace vordb::vnode {

namespace {

constexpr uint32_t kTriesMax = 20;

}  // namespace

bool ScrubProgress::is_due(uint64_t now_us, uint64_t interval_us, uint64_t spread) {
  if (due_us_ == 0) due_us_ = now_us + spread % interval_us + 1;
  return now_us >= due_us_;
}

void ScrubProgress::postpone(uint64_t due_us) {
  stop();
  due_us_ = due_us;
}

bool ScrubProgress::begin(const std::vector<NodeNumber>& owners, NodeNumber self, bool urgent) {
  urgent_ = urgent;
  for (const NodeNumber owner : owners) {
    if (owner != self && (urgent || owner > self)) with_.push_back(owner);
  }
  return under_way();
}

void ScrubProgress::stop() {
  with_.clear();
  range_ = Range();
}

bool ScrubProgress::is_tried_out() const { return range_.tries >= kTriesMax; }

bool ScrubProgress::must_ask(uint64_t now_us, const VnodeKnobs& knobs) const {
  const uint64_t patience_us = doubts() ? knobs.scrub_doubt_patience_us : knobs.scrub_patience_us;
  return range_.session == 0 || range_.asked_us + patience_us < now_us;
}

void ScrubProgress::ask(uint64_t session, uint64_t now_us) {
  ++range_.tries;
  range_.doubt.reset();
  range_.session = session;
  range_.asked_us = now_us;
}

bool ScrubProgress::take(const ScrubTask& read) {
  if (range_.session != read.session) return false;
  range_.end = read.to;
  range_.clock = read.clock;
  return true;
}

bool ScrubProgress::expects(NodeNumber from, uint64_t session) const {
  return session != 0 && range_.session == session && with() == from;
}

ScrubProgress::Finding ScrubProgress::judge(const std::vector<const PeerView*>& others,
                                            const DurableCut& durable) const {
  const crdt::VnodeClock known = durable.known();
  bool equal = digest_of_fields(durable.clock) == range_.clock;
  for (const PeerView* other : others) {
    if (other->hlc < range_.doubt->at) return Finding::kNone;
    equal = equal && other->clock == known;
  }
  return equal ? Finding::kDifference : Finding::kUnfounded;
}

bool ScrubProgress::advance() {
  if (range_.end.empty()) return skip_owner();
  Range next;
  next.begin = std::move(range_.end);
  range_ = std::move(next);
  return urgent_;
}

bool ScrubProgress::skip_owner() {
  with_.pop_back();
  range_ = Range();
  return urgent_ && under_way();
}

void ScrubProgress::check() const {
  VORDB_ASSERT(under_way() || range_.session == 0,
               "a scrub request must belong to a scrub in progress");
  VORDB_ASSERT(range_.tries <= kTriesMax, "scrub attempts must not exceed the limit");
}

}  // namespace vordb::vnode
