#include "sim/machine/link_matrix.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kMinDelayUs = 40;
constexpr uint64_t kMaxDelayUs = 300;
// One message in a hundred is delayed by a congested switch or a retransmission.
constexpr uint32_t kTailPerMillion = 10'000;
constexpr uint64_t kMaxTailUs = 20'000;
constexpr uint64_t kMaxReorderUs = 50'000;
constexpr uint64_t kPacketBytes = 1400;
// A link between sites that has been busy for this long delays messages noticeably.
constexpr uint64_t kCongestedNs = 50'000'000;

bool happens(const ChoiceStream& choices, Decision decision, uint32_t per_million) {
  return per_million != 0 && choices.chance(decision, per_million);
}

uint64_t draw_delay_us(const ChoiceStream& choices) {
  const uint64_t delay_us = choices.between(Decision::kDelay, kMinDelayUs, kMaxDelayUs);
  if (!happens(choices, Decision::kIsDelayLong, kTailPerMillion)) return delay_us;
  return delay_us + choices.below(Decision::kLongDelay, kMaxTailUs);
}

}  // namespace

LinkMatrix::LinkMatrix(uint32_t machine_count, Chooser& chooser, const uint64_t& now_us)
    : machines_(machine_count),
      chooser_(chooser),
      now_us_(now_us),
      links_(size_t(machine_count) * machine_count) {}

void LinkMatrix::set_sites(uint32_t sites, const std::vector<WanLink>& links) {
  sites_ = sites;
  for (const WanLink& link : links) wan_queues_.push_back({link});
}

void LinkMatrix::throttle_first_site(uint64_t kbit_per_s) {
  for (uint32_t other = 1; other < sites_ && kbit_per_s != 0; ++other)
    wan_queues_[other].kbit_per_s = wan_queues_[size_t(other) * sites_].kbit_per_s = kbit_per_s;
}

LinkMatrix::WanQueue* LinkMatrix::wan_queue(uint32_t from, uint32_t to) {
  if (site_of(from) == site_of(to)) return nullptr;
  return &wan_queues_[site_of(from) * sites_ + site_of(to)];
}

bool LinkMatrix::was_wan_congested_after(uint64_t time_us) const {
  return std::ranges::any_of(
      wan_queues_, [&](const WanQueue& wan) { return wan.congested_until_ns > time_us * 1000; });
}

uint64_t LinkMatrix::transmission_us(uint32_t from, uint32_t to, uint64_t bytes) {
  const WanQueue* const wan = wan_queue(from, to);
  return wan ? bytes * 8'000 / wan->kbit_per_s : 0;
}

uint64_t LinkMatrix::proxy_bytes(uint32_t from, uint32_t to) {
  const WanQueue* const wan = wan_queue(from, to);
  return wan ? wan->link.proxy_buffer_bytes : 0;
}

LinkMatrix::Transit LinkMatrix::send(uint32_t from, uint32_t to, uint64_t bytes,
                                     uint64_t* transmitted_us) {
  VORDB_ASSERT(from < machines_ && to < machines_, "link endpoint is out of range");
  Link& link = at(from, to);
  const ChoiceStream choices = chooser_.stream(StreamKind::kLink, from * machines_ + to);
  stats_.bytes += bytes;
  if (link.causes != 0 && link.held_until_us <= now_us_) {
    ++stats_.cut_drops;
    return {DeliveryResult::kLinkCut};
  }
  if (happens(choices, Decision::kResetConnection, link.fault_rates.reset)) {
    ++stats_.resets;
    return {DeliveryResult::kResetOnSend};
  }
  if (link.held_until_us > now_us_) ++stats_.held;
  uint64_t arrival_us = std::max(now_us_, link.held_until_us);
  if (WanQueue* const wan = wan_queue(from, to)) {
    const uint64_t now_ns = now_us_ * 1000;
    const uint64_t own_ns = bytes * 8'000'000 / wan->kbit_per_s;
    if (wan->busy_until_ns < now_ns) wan->busy_since_ns = wan->busy_until_ns = now_ns;
    wan->busy_until_ns += own_ns;
    if (wan->busy_until_ns > wan->busy_since_ns + kCongestedNs)
      wan->congested_until_ns = wan->busy_until_ns;
    // With fair queueing (RFC 8290), the packet of a sparse connection does not wait for the
    // others.
    const bool is_sparse = bytes <= kPacketBytes && *transmitted_us <= now_us_;
    *transmitted_us = (is_sparse ? now_ns + own_ns : wan->busy_until_ns) / 1000;
    const uint64_t loss =
        std::min<uint64_t>(wan->link.loss_per_million * (bytes / kPacketBytes + 1), 1'000'000);
    // A retransmission takes another round trip.
    const uint64_t one_way_trips = happens(choices, Decision::kRetransmit, uint32_t(loss)) ? 3 : 1;
    arrival_us += *transmitted_us - now_us_ + one_way_trips * wan->link.round_trip_ms * 500;
  }
  if (const uint32_t max_slow_us = link.fault_rates.max_delay_us; max_slow_us != 0) {
    arrival_us += choices.below(Decision::kSlowDelay, max_slow_us);
    ++stats_.delayed;
  }
  arrival_us += draw_delay_us(choices);
  last_arrival_us_ = std::max(last_arrival_us_, arrival_us);
  return {DeliveryResult::kArrived, arrival_us};
}

LinkMatrix::Copies LinkMatrix::copies_of_message(uint32_t from, uint32_t to) {
  const LinkFaultRates& rates = at(from, to).fault_rates;
  const ChoiceStream choices = chooser_.stream(StreamKind::kLink, from * machines_ + to);
  if (happens(choices, Decision::kLose, rates.loss)) {
    ++stats_.random_drops;
    return {};
  }
  Copies copies{happens(choices, Decision::kDuplicate, rates.duplication) ? 2u : 1u};
  stats_.duplicated += copies.count - 1;
  for (uint32_t copy = 0; copy < copies.count; ++copy) {
    if (copy == 0 && !happens(choices, Decision::kReorder, rates.reordering)) continue;
    copies.delay_us[copy] = 1 + choices.below(Decision::kReorderDelay, kMaxReorderUs);
    last_arrival_us_ = std::max(last_arrival_us_, now_us_ + copies.delay_us[copy]);
    ++stats_.reordered;
  }
  return copies;
}

bool LinkMatrix::should_deliver(uint32_t from, uint32_t to) {
  const bool is_delivered =
      chooser_.stream(StreamKind::kArrival, from * machines_ + to).yes(Decision::kDeliver);
  ++(is_delivered ? stats_.arrived : stats_.random_drops);
  return is_delivered;
}

void LinkMatrix::cut(uint32_t cause, uint32_t from, uint32_t to, uint64_t until_us) {
  VORDB_ASSERT(cause < kMaxCutCauses, "cut cause is out of range");
  if (from == to) return;
  Link& link = at(from, to);
  if (link.causes == 0) link.cut_since_us = now_us_;
  link.causes |= 1u << cause;
  if (until_us != 0) link.held_until_us = std::max(link.held_until_us, until_us);
}

void LinkMatrix::heal(uint32_t cause) {
  for (Link& link : links_) link.causes &= ~(1u << cause);
}

void LinkMatrix::clog(uint32_t from, uint32_t to, uint64_t until_us) {
  Link& link = at(from, to);
  link.held_until_us = std::max(link.held_until_us, until_us);
}

void LinkMatrix::clear_faults() {
  for (WanQueue& wan : wan_queues_) wan.kbit_per_s = wan.link.kbit_per_s;
  for (Link& link : links_) {
    link.causes = 0;
    link.held_until_us = 0;
    link.fault_rates = {};
  }
}

}  // namespace vordb::sim
