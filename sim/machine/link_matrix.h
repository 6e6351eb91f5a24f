// The links that carry simulated TCP (sim/machine/sim_tcp.h): one for each ordered pair of
// machines.
//
// The fault model, with the real behavior that each fault represents:
// - A cut link either drops segments (a firewall), or holds them until it heals (retransmission).
// - A clogged link holds all segments for a while, then delivers them in one burst.
// - Connections are reset at random.
// - Messages that have been read from a connection are randomly lost, duplicated and reordered, as
//   core/env/network.h allows. In production, that takes a reset or several connections.
//
// A link between two sites also has a round-trip time and packet loss, which TCP turns into delay.
// It shares its bandwidth with the other links between those sites.
//
// Not modeled: corruption in transit (TCP and TLS reject it), and the bandwidth within a site.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/fields.h"
#include "sim/machine/trace.h"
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
  uint64_t NetworkStats::* field;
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
  uint32_t loss_per_million = 0;    // of packets
  uint64_t proxy_buffer_bytes = 0;  // a proxy on the link accepts this much per connection
  VORDB_FIELDS(WanLink, round_trip_ms, kbit_per_s, loss_per_million, proxy_buffer_bytes)
};

class LinkMatrix {
 public:
  // Several faults may cut a link at once, each identified by a `cause` below this limit.
  static constexpr uint32_t kMaxCutCauses = 32;

  // `now_us` is the simulation's virtual time.
  LinkMatrix(uint32_t machine_count, Chooser& chooser, const uint64_t& now_us);

  uint32_t machine_count() const { return machines_; }
  // Puts machine m into site m % `sites`. `links` is a square matrix, indexed by source and target.
  void set_sites(uint32_t sites, const std::vector<WanLink>& links);
  // Limits the bandwidth of the links of site 0, until clear_faults(). 0 has no effect.
  void throttle_first_site(uint64_t kbit_per_s);
  uint32_t site_of(uint32_t machine) const { return machine % sites_; }

  struct Transit {
    DeliveryResult result = DeliveryResult::kArrived;
    uint64_t arrival_us = 0;  // the caller keeps the segments of a connection in order
  };
  // Sends a segment. `transmitted_us` is the time at which the connection's previous segment has
  // left for another site, and is updated.
  Transit send(uint32_t from, uint32_t to, uint64_t bytes, uint64_t* transmitted_us);
  // The time that `bytes` occupy the link; 0 within a site.
  uint64_t transmission_us(uint32_t from, uint32_t to, uint64_t bytes);
  uint64_t proxy_bytes(uint32_t from, uint32_t to);

  // The fate of a message that has been read: no copy if it is lost, and two if it is duplicated.
  struct Copies {
    uint32_t count = 0;
    std::array<uint64_t, 2> delay_us{};  // 0: in order
  };
  Copies copies_of_message(uint32_t from, uint32_t to);
  // Whether a copy is handled. Always true unless a script overrides it, to drop one message.
  bool should_deliver(uint32_t from, uint32_t to);

  // Cuts one direction. Messages are held until `until_us`, or dropped if it is 0.
  void cut(uint32_t cause, uint32_t from, uint32_t to, uint64_t until_us);
  void heal(uint32_t cause);
  bool is_connected(uint32_t from, uint32_t to) const { return at(from, to).causes == 0; }
  // Since when the link has been cut without interruption; nullopt if it is connected.
  std::optional<uint64_t> cut_since_us(uint32_t from, uint32_t to) const {
    return is_connected(from, to) ? std::nullopt : std::optional(at(from, to).cut_since_us);
  }
  // Holds all messages of one direction until `until_us`.
  void clog(uint32_t from, uint32_t to, uint64_t until_us);
  LinkFaultRates& fault_rates(uint32_t from, uint32_t to) { return at(from, to).fault_rates; }
  // Whether messages are queued between some sites, because they exceed the bandwidth.
  bool is_wan_congested() const { return was_wan_congested_after(now_us_); }
  bool was_wan_congested_after(uint64_t time_us) const;
  // Until when they were queued on the link between two sites; 0: never.
  uint64_t congested_until_us(uint32_t from_site, uint32_t to_site) const {
    return wan_queues_[from_site * sites_ + to_site].congested_until_ns / 1000;
  }
  // The latest arrival time of all messages sent so far.
  uint64_t last_arrival_us() const { return last_arrival_us_; }
  // Clears all faults. Messages that are already held keep their arrival times.
  void clear_faults();

  NetworkStats& stats() { return stats_; }
  const NetworkStats& stats() const { return stats_; }

 private:
  struct Link {
    uint32_t causes = 0;  // bit set of the causes that cut the link
    uint64_t cut_since_us = 0;
    uint64_t held_until_us = 0;
    LinkFaultRates fault_rates;
  };
  struct WanQueue {
    WanLink link;
    uint64_t kbit_per_s = link.kbit_per_s;
    uint64_t busy_until_ns = 0;  // when all queued bytes have been transmitted
    uint64_t busy_since_ns = 0;
    uint64_t congested_until_ns = 0;
  };

  // Returns null within a site.
  WanQueue* wan_queue(uint32_t from, uint32_t to);
  Link& at(uint32_t from, uint32_t to) { return links_[size_t(from) * machines_ + to]; }
  const Link& at(uint32_t from, uint32_t to) const { return links_[size_t(from) * machines_ + to]; }

  uint32_t machines_;
  Chooser& chooser_;
  const uint64_t& now_us_;
  std::vector<Link> links_;
  uint32_t sites_ = 1;
  std::vector<WanQueue> wan_queues_;
  NetworkStats stats_;
  uint64_t last_arrival_us_ = 0;
};

}  // namespace vordb::sim
