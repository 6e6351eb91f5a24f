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

LinkMatrix::WanQueue* LinkMatrix::wan_queue(uint32_t from, uint32_t to) {
  if (site_of(from) == site_of(to)) return nullptr;
  return &wan_queues_[site_of(from) * sites_ + site_of(to)];
}

bool LinkMatrix::is_wan_congested() const {
  return std::any_of(wan_queues_.begin(), wan_queues_.end(),
                     [](const WanQueue& wan) { return wan.congestion != Congestion::kNone; });
}

uint64_t LinkMatrix::transmit_us(WanQueue& wan, uint64_t bytes, bool bypasses_queue,
                                 const ChoiceStream& choices) {
  const uint64_t now_ns = *now_us_ * 1000;
  const uint64_t own_ns = bytes * 8'000'000 / wan.link.kbit_per_s;
  wan.busy_until_ns = std::max(wan.busy_until_ns, now_ns) + own_ns;
  const uint64_t loss =
      std::min<uint64_t>(wan.link.loss_per_million * (bytes / kPacketBytes + 1), 1'000'000);
  // A retransmission takes another round trip.
  const uint64_t one_way_trips = happens(choices, Decision::kRetransmit, uint32_t(loss)) ? 3 : 1;
  return (bypasses_queue ? own_ns : wan.busy_until_ns - now_ns) / 1000 +
         one_way_trips * wan.link.round_trip_ms * 500;
}

// Returns kArrived if the link accepts the message.
DeliveryResult LinkMatrix::admit(Link& link, WanQueue* wan, TrafficClass traffic,
                                 const ChoiceStream& choices) {
  if (link.causes != 0 && link.held_until_us <= now_us_) {
    ++stats_.cut_drops;
    return DeliveryResult::kLinkCut;
  }
  if (wan) {
    const uint64_t busy_until_us = std::max(wan->busy_until_ns / 1000, *now_us_);
    wan->congestion = next_congestion(wan->congestion, busy_until_us - now_us_);
  }
  if (link.queue_length >= (wan ? kMaxWanQueue : kMaxQueue) ||
      (wan && wan->congestion == Congestion::kOverdue && traffic == TrafficClass::kRepairable)) {
    ++stats_.queue_full_drops;
    return DeliveryResult::kQueueFull;
  }
  if (happens(choices, Decision::kLose, link.fault_rates.loss)) {
    ++stats_.random_drops;
    return DeliveryResult::kLost;
  }
  if (happens(choices, Decision::kResetConnection, link.fault_rates.reset)) {
    ++link.connection;
    ++stats_.resets;
    return DeliveryResult::kResetOnSend;
  }
  return DeliveryResult::kArrived;
}

LinkMatrix::SendResult LinkMatrix::send(uint32_t from, uint32_t to, uint64_t bytes,
                                        TrafficClass traffic) {
  VORDB_ASSERT(from < machines_ && to < machines_, "link endpoint is out of range");
  Link& link = at(from, to);
  WanQueue* const wan = wan_queue(from, to);
  const ChoiceStream choices = chooser_->stream(StreamKind::kLink, from * machines_ + to);
  ++stats_.sent;
  stats_.bytes += bytes;
  if (const DeliveryResult result = admit(link, wan, traffic, choices);
      result != DeliveryResult::kArrived)
    return {0, result};
  if (link.held_until_us > now_us_) ++stats_.held;
  const bool is_membership = wan && traffic == TrafficClass::kMembership;
  const bool is_urgent =
      wan && traffic == TrafficClass::kAwaited && wan->congestion != Congestion::kNone;
  uint64_t& last_us = is_membership ? link.last_membership_us
                      : is_urgent   ? link.last_urgent_us
                                    : link.last_us;
  const uint64_t wan_us = wan ? transmit_us(*wan, bytes, is_membership || is_urgent, choices) : 0;
  const uint32_t max_slow_us = link.fault_rates.max_delay_us;
  const uint64_t slow_us = max_slow_us == 0 ? 0 : choices.below(Decision::kSlowDelay, max_slow_us);
  if (slow_us > 0) ++stats_.delayed;
  SendResult sent;
  sent.connection = link.connection;
  sent.copies = happens(choices, Decision::kDuplicate, link.fault_rates.duplication) ? 2 : 1;
  if (sent.copies == 2) ++stats_.duplicated;
  for (uint32_t copy = 0; copy < sent.copies; ++copy) {
    const uint64_t from_us = std::max(*now_us_, link.held_until_us) + slow_us + wan_us;
    uint64_t& at_us = sent.arrival_us[copy];
    if (copy > 0 || happens(choices, Decision::kReorder, link.fault_rates.reordering)) {
      // This copy is scheduled independently of the messages before and after it.
      const uint64_t delay_us = draw_delay_us(choices);
      at_us = from_us + delay_us + choices.below(Decision::kReorderDelay, kMaxReorderUs);
      ++stats_.reordered;
    } else {
      at_us = last_us = std::max(last_us, from_us + draw_delay_us(choices));
    }
    last_arrival_us_ = std::max(last_arrival_us_, at_us);
    ++link.queue_length;
  }
  return sent;
}

DeliveryResult LinkMatrix::deliver(uint32_t from, uint32_t to, uint32_t connection) {
  Link& link = at(from, to);
  VORDB_ASSERT(link.queue_length > 0, "a message arrived on an empty link");
  --link.queue_length;
  if (link.connection != connection) {
    ++stats_.reset_drops;
    return DeliveryResult::kResetInFlight;
  }
  // Always true unless a script overrides it, which lets a script drop a single message.
  if (!chooser_->stream(StreamKind::kArrival, from * machines_ + to).yes(Decision::kDeliver)) {
    ++stats_.random_drops;
    return DeliveryResult::kLost;
  }
  return DeliveryResult::kArrived;
}

void LinkMatrix::cut(uint32_t cause, uint32_t from, uint32_t to, uint64_t until_us) {
  VORDB_ASSERT(cause < kMaxCutCauses, "cut cause is out of range");
  if (from == to) return;
  Link& link = at(from, to);
  link.causes |= 1u << cause;
  if (until_us != 0) link.held_until_us = std::max(link.held_until_us, until_us);
}

void LinkMatrix::heal(uint32_t cause) {
  for (Link& link : links_) link.causes &= ~(1u << cause);
}

void LinkMatrix::reset_connections(uint32_t machine) {
  for (uint32_t other = 0; other < machines_; ++other) {
    ++at(machine, other).connection;
    ++at(other, machine).connection;
  }
  ++stats_.resets;
}

void LinkMatrix::clog(uint32_t from, uint32_t to, uint64_t until_us) {
  Link& link = at(from, to);
  link.held_until_us = std::max(link.held_until_us, until_us);
}

void LinkMatrix::clear_faults() {
  for (Link& link : links_) {
    link.causes = 0;
    link.held_until_us = 0;
    link.fault_rates = {};
  }
}

}  // namespace vordb::sim
