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
// Not modeled: corruption in transit (TCP and TLS reject it) and bandwidth.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "sim/machine/trace.h"
#include "sim/random/bound.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

struct NetworkFigures {
  uint64_t sent = 0;
  uint64_t bytes = 0;
  uint64_t arrived = 0;
  uint64_t lost = 0;  // dropped at random
  uint64_t cut = 0;   // dropped by a cut link
  uint64_t full = 0;  // dropped by a full queue
  uint64_t doubled = 0;
  uint64_t reordered = 0;  // scheduled regardless of the send order
  uint64_t held = 0;       // waited for a cut to heal or a clog to clear
  uint64_t slow = 0;       // delayed by a slow link
  uint64_t resets = 0;     // caused a connection reset
  uint64_t broken = 0;     // in flight during a connection reset
  uint64_t nobody = 0;     // the receiver was down, or no machine has the address
  uint64_t orphans = 0;    // arrived after the sending process had ended
};

// Maps the fields of NetworkStats to their names in reports.
struct NetworkField {
  const char* name;
  uint64_t NetworkFigures::*field;
};
inline constexpr NetworkField kNetworkFields[] = {
    {"sent", &NetworkFigures::sent},       {"bytes", &NetworkFigures::bytes},
    {"arrived", &NetworkFigures::arrived}, {"lost", &NetworkFigures::lost},
    {"cut", &NetworkFigures::cut},         {"full", &NetworkFigures::full},
    {"doubled", &NetworkFigures::doubled}, {"reordered", &NetworkFigures::reordered},
    {"held", &NetworkFigures::held},       {"slow", &NetworkFigures::slow},
    {"resets", &NetworkFigures::resets},   {"broken", &NetworkFigures::broken},
    {"nobody", &NetworkFigures::nobody},   {"orphans", &NetworkFigures::orphans}};

// The random faults of one link. Rates are per million messages.
struct LinkChances {
  uint32_t loss = 0;
  uint32_t doubling = 0;
  uint32_t reordering = 0;
  uint32_t reset = 0;
  uint32_t delay_us_max = 0;  // in addition to the normal delay
};

class Links {
 public:
  // A link may be cut by several causes at once. It is connected when none is left.
  static constexpr uint32_t kCauses = 32;
  static constexpr uint32_t kQueueMax = 512;  // messages in flight per link

  // `now_us` is the world's virtual time.
  Links(uint32_t machines, Chooser& chooser, const uint64_t& now_us);

  // Rebinds the references after the world has been copied (see BoundRef).
  void attach(Chooser& chooser, const uint64_t& now_us) {
    chooser_.bind(chooser);
    now_us_.bind(now_us);
  }

  uint32_t machines() const { return machines_; }

  // The arrival times of the copies of one message: none if it is dropped, two if it is duplicated.
  struct Sending {
    uint32_t copies = 0;
    Fate fate = Fate::kArrived;  // the reason, if `copies` is 0
    uint32_t connection = 0;
    std::array<uint64_t, 2> at_us{};
  };
  Sending send(uint32_t from, uint32_t to, uint64_t bytes);
  // Removes one copy from the link at its arrival time. Returns kBroken if its connection has been
  // reset since it was sent.
  Fate arrived(uint32_t from, uint32_t to, uint32_t connection);

  // Messages are held until `until_us`, or dropped if it is 0.
  void cut(uint32_t cause, uint32_t from, uint32_t to, uint64_t until_us);
  void heal(uint32_t cause);
  bool whole(uint32_t from, uint32_t to) const { return at(from, to).causes == 0; }
  void clog(uint32_t from, uint32_t to, uint64_t until_us);
  LinkChances& chances(uint32_t from, uint32_t to) { return at(from, to).chances; }
  // The latest arrival time of all messages sent so far.
  uint64_t last_arrival_us() const { return last_arrival_us_; }
  // Clears all faults. Messages that are already held keep their arrival times.
  void repair();

  NetworkFigures& figures() { return figures_; }
  const NetworkFigures& figures() const { return figures_; }

 private:
  struct Link {
    uint32_t causes = 0;      // bit set of the causes that cut the link
    uint32_t connection = 0;  // incremented by each reset
    uint32_t queued = 0;
    uint64_t held_until_us = 0;
    uint64_t last_us = 0;  // the arrival time of the last in-order message
    LinkChances chances;
  };

  Link& at(uint32_t from, uint32_t to) { return links_[size_t(from) * machines_ + to]; }
  const Link& at(uint32_t from, uint32_t to) const { return links_[size_t(from) * machines_ + to]; }

  uint32_t machines_;
  Bound<Chooser> chooser_;
  Bound<const uint64_t> now_us_;
  std::vector<Link> links_;
  NetworkFigures figures_;
  uint64_t last_arrival_us_ = 0;
};

}  // namespace vordb::sim
