// The simulated network: one link for each ordered pair of machines. A link has a delay and a
// bounded queue, and delivers in order unless a fault reorders messages.
//
// The fault model, with the real behavior that each fault represents:
// - A cut link either drops messages (a firewall, or a pulled cable that both ends detect), or
//   holds them in order, up to its queue limit, until it heals (TCP retransmission).
// - A clogged link holds all messages for a while, then delivers them in one burst.
// - Messages are randomly lost, duplicated and reordered (connections that are reset and reopened,
//   or several connections between one pair).
// - A message in flight survives a crash of its sender, but not of its receiver.
//
// A link between two sites also has a round-trip time and packet loss, which TCP turns into delay.
// It shares its bandwidth with the other links between those sites, and handles congestion as the
// real transport does (core/wire/traffic_class.h).
//
// Not modeled: corruption in transit (TCP and TLS reject it), compression, TCP's congestion window,
// and the bandwidth within a site.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/base/fields.h"
#include "core/wire/traffic_class.h"
#include "sim/machine/trace.h"
#include "sim/random/bound_ref.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

struct NetworkStats {
  uint64_t sent = 0;
  uint64_t bytes = 0;
  uint64_t arrived = 0;
  uint64_t random_drops = 0;
  uint64_t cut_drops = 0;
  uint64_t queue_full_drops = 0;
  uint64_t duplicated = 0;
  uint64_t reordered = 0;  // scheduled regardless of the send order
  uint64_t held = 0;       // waited for a cut to heal or a clog to clear
  uint64_t delayed = 0;    // delayed by a slow link
  uint64_t resets = 0;
  uint64_t reset_drops = 0;        // in flight during a connection reset
  uint64_t unreachable_drops = 0;  // the receiver was down, or no machine has the address
  uint64_t after_sender_exit = 0;  // arrived after the sending process had ended
};

// Maps the fields of NetworkStats to their names in reports.
struct NetworkField {
  const char* name;
  uint64_t NetworkStats::*field;
};
inline constexpr NetworkField kNetworkFields[] = {
    {"sent", &NetworkStats::sent},
    {"bytes", &NetworkStats::bytes},
    {"arrived", &NetworkStats::arrived},
    {"random_drops", &NetworkStats::random_drops},
    {"cut_drops", &NetworkStats::cut_drops},
    {"queue_full_drops", &NetworkStats::queue_full_drops},
    {"duplicated", &NetworkStats::duplicated},
    {"reordered", &NetworkStats::reordered},
    {"held", &NetworkStats::held},
    {"delayed", &NetworkStats::delayed},
    {"resets", &NetworkStats::resets},
    {"reset_drops", &NetworkStats::reset_drops},
    {"unreachable_drops", &NetworkStats::unreachable_drops},
    {"after_sender_exit", &NetworkStats::after_sender_exit}};

// The random faults of one link. Rates are per million messages.
struct LinkFaultRates {
  uint32_t loss = 0;
  uint32_t duplication = 0;
  uint32_t reordering = 0;
  uint32_t reset = 0;
  uint32_t max_delay_us = 0;  // in addition to the normal delay
};

// The wide-area network between two sites, in each direction.
struct WanLink {
  uint64_t round_trip_ms = 80;
  uint64_t kbit_per_s = 100'000;
  uint32_t loss_per_million = 0;  // of packets
  VORDB_FIELDS(WanLink, round_trip_ms, kbit_per_s, loss_per_million)
};

class LinkMatrix {
 public:
  // Several faults may cut a link at once, each identified by a `cause` below this limit.
  static constexpr uint32_t kMaxCutCauses = 32;
  static constexpr uint32_t kMaxQueue = 512;  // messages in flight per link

  static constexpr uint32_t kMaxWanQueue = 65'536;

  // `now_us` is the simulation's virtual time.
  LinkMatrix(uint32_t machine_count, Chooser& chooser, const uint64_t& now_us);

  // Rebinds the references after the simulation has been copied (see BoundRef).
  void attach(Chooser& chooser, const uint64_t& now_us) {
    chooser_.bind(chooser);
    now_us_.bind(now_us);
  }

  uint32_t machine_count() const { return machines_; }
  // Puts machine m into site m % `sites`. `links` is a square matrix, indexed by source and target.
  void set_sites(uint32_t sites, const std::vector<WanLink>& links);
  uint32_t site_of(uint32_t machine) const { return machine % sites_; }

  // The arrival times of the copies of one message: none if it is dropped, two if it is duplicated.
  struct SendResult {
    uint32_t copies = 0;
    DeliveryResult result = DeliveryResult::kArrived;  // the reason, if `copies` is 0
    uint32_t connection = 0;
    std::array<uint64_t, 2> arrival_us{};
  };
  SendResult send(uint32_t from, uint32_t to, uint64_t bytes,
                  TrafficClass traffic = TrafficClass::kAwaited);
  // Removes one copy of a message from the link at its arrival time. Returns kResetInFlight if the
  // connection has been reset since the message was sent.
  DeliveryResult deliver(uint32_t from, uint32_t to, uint32_t connection);

  // Cuts one direction. Messages are held until `until_us`, or dropped if it is 0.
  void cut(uint32_t cause, uint32_t from, uint32_t to, uint64_t until_us);
  void heal(uint32_t cause);
  bool is_connected(uint32_t from, uint32_t to) const { return at(from, to).causes == 0; }
  // Resets all connections of a machine.
  void reset_connections(uint32_t machine);
  // Holds all messages of one direction until `until_us`.
  void clog(uint32_t from, uint32_t to, uint64_t until_us);
  LinkFaultRates& fault_rates(uint32_t from, uint32_t to) { return at(from, to).fault_rates; }
  // Whether messages are queued between some sites, because they exceed the bandwidth.
  bool is_wan_congested() const;
  // The latest arrival time of all messages sent so far.
  uint64_t last_arrival_us() const { return last_arrival_us_; }
  // Clears all faults. Messages that are already held keep their arrival times.
  void clear_faults();

  NetworkStats& stats() { return stats_; }
  const NetworkStats& stats() const { return stats_; }

 private:
  struct Link {
    uint32_t causes = 0;      // bit set of the causes that cut the link
    uint32_t connection = 0;  // incremented by each reset
    uint32_t queue_length = 0;
    uint64_t held_until_us = 0;
    uint64_t last_us = 0;  // the arrival time of the last in-order message
    // Likewise, for the messages that bypass the queue of a link between sites.
    uint64_t last_membership_us = 0;
    uint64_t last_urgent_us = 0;
    LinkFaultRates fault_rates;
  };
  struct WanQueue {
    WanLink link;
    uint64_t busy_until_ns = 0;  // when all queued bytes have been transmitted
    Congestion congestion = Congestion::kNone;
  };

  // Returns null within a site.
  WanQueue* wan_queue(uint32_t from, uint32_t to);
  // Returns the time from now until the last byte arrives.
  uint64_t transmit_us(WanQueue& wan, uint64_t bytes, bool bypasses_queue,
                       const ChoiceStream& choices);
  DeliveryResult admit(Link& link, WanQueue* wan, TrafficClass traffic,
                       const ChoiceStream& choices);

  Link& at(uint32_t from, uint32_t to) { return links_[size_t(from) * machines_ + to]; }
  const Link& at(uint32_t from, uint32_t to) const { return links_[size_t(from) * machines_ + to]; }

  uint32_t machines_;
  BoundRef<Chooser> chooser_;
  BoundRef<const uint64_t> now_us_;
  std::vector<Link> links_;
  uint32_t sites_ = 1;
  std::vector<WanQueue> wan_queues_;
  NetworkStats stats_;
  uint64_t last_arrival_us_ = 0;
};

}  // namespace vordb::sim
