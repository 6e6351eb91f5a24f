#include "core/vnode/scrub/scrub_progress.h"

#include <utility>

#include "core/base/assert.h"

namespace vordb::vnode {

namespace {

constexpr uint32_t kMaxScrubTries = 20;

}  // namespace

bool ScrubProgress::poll_schedule(uint64_t now_us, uint64_t interval_us, uint64_t jitter) {
  // Adding 1 keeps the result from being 0, which means unscheduled.
  if (due_us_ == 0) due_us_ = now_us + jitter % interval_us + 1;
  return now_us >= due_us_;
}

void ScrubProgress::reschedule(uint64_t due_us) {
  stop();
  due_us_ = due_us;
}

bool ScrubProgress::begin(const std::vector<NodeNumber>& owners, NodeNumber self, bool is_urgent) {
  is_urgent_ = is_urgent;
  for (const NodeNumber owner : owners) {
    if (owner != self && (is_urgent || owner > self)) peers_.push_back(owner);
  }
  return in_progress();
}

void ScrubProgress::stop() {
  peers_.clear();
  range_ = Range();
}

bool ScrubProgress::is_out_of_retries() const { return range_.attempts >= kMaxScrubTries; }

bool ScrubProgress::should_request(uint64_t now_us, const VnodeKnobs& knobs) const {
  const uint64_t timeout_us =
      has_suspected_mismatch() ? knobs.scrub_recheck_timeout_us : knobs.scrub_timeout_us;
  return range_.session == 0 || range_.requested_us + timeout_us < now_us;
}

void ScrubProgress::record_request(uint64_t session, uint64_t now_us) {
  ++range_.attempts;
  range_.suspected_mismatch.reset();
  range_.session = session;
  range_.requested_us = now_us;
}

bool ScrubProgress::record_local_read(const ScrubTask& task) {
  if (range_.session != task.session) return false;
  range_.end = task.range_end;
  range_.clock = task.clock_hash;
  return true;
}

bool ScrubProgress::expects(NodeNumber from, uint64_t session) const {
  return session != 0 && range_.session == session && peer() == from;
}

ScrubProgress::MismatchStatus ScrubProgress::evaluate_mismatch(
    const std::vector<const PeerView*>& peer_views, const DurableState& durable) const {
  // Peers report their clocks without voids, the IDs of mutations that were lost with a disk.
  const crdt::VnodeClock known = durable.clock_without_voids();
  bool equal = digest_of_fields(durable.clock) == range_.clock;
  for (const PeerView* other : peer_views) {
    if (other->hlc < range_.suspected_mismatch->hlc) return MismatchStatus::kUndecided;
    equal = equal && other->clock == known;
  }
  return equal ? MismatchStatus::kMismatch : MismatchStatus::kInconclusive;
}

bool ScrubProgress::advance() {
  if (range_.end.empty()) return next_peer();
  Range next;
  next.begin = std::move(range_.end);
  range_ = std::move(next);
  return is_urgent_;
}

bool ScrubProgress::next_peer() {
  peers_.pop_back();
  range_ = Range();
  return is_urgent_ && in_progress();
}

void ScrubProgress::check_invariants() const {
  VORDB_ASSERT(in_progress() || range_.session == 0,
               "a scrub request must belong to a scrub in progress");
  VORDB_ASSERT(range_.attempts <= kMaxScrubTries, "scrub attempts must not exceed the limit");
}

}  // namespace vordb::vnode
