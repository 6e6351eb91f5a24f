// What this member knows of each other member by its messages: when it was last heard, which
// configuration it has, how far its clock is off. From that follow the members that count as
// silent, and whether this node's own clock is ahead of the others.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/configuration.h"
#include "core/cluster/recognition.h"

namespace vordb::cluster {

class Heartbeats {
 public:
  // Called often. The first call is the start of the node.
  void begin(uint64_t now_us);
  // The node is another member now, and starts as such.
  void begin_anew(uint64_t now_us);
  uint64_t started_us() const { return started_us_; }
  // Whether members that are up have had the time to send a message since this node started.
  bool is_past_start(uint64_t now_us, const Patience& patience) const;

  // Whether this node is to send heartbeats now. If so, the next ones are due after the interval.
  bool is_due(uint64_t now_us, const Patience& patience);
  // The next heartbeats are due at once.
  void hurry() { due_us_ = 0; }

  // A message of the member, which uses this epoch. `counts`: it is a sign of life (C24, C27).
  void heard(NodeNumber from, uint64_t epoch, bool counts, uint64_t now_us);
  bool hears(NodeNumber node, uint64_t now_us, const Patience& patience) const;
  bool is_silent(NodeNumber node, uint64_t now_us, const Patience& patience) const {
    return is_past_start(now_us, patience) && !hears(node, now_us, patience);
  }
  // A life of the member has answered that is not followed.
  void met_rival(NodeNumber node, uint64_t now_us) { peers_[node].rival_us = now_us; }
  // Whether any life of the member was heard lately: a node that asks for the member's place must
  // wait for longer than a restart of the member takes.
  bool was_there_lately(NodeNumber node, uint64_t now_us, const Patience& patience) const;
  // The highest epoch that the member was heard to use; 0: it was not heard.
  uint64_t epoch_of(NodeNumber node) const;
  // C9: whether a majority of the present acceptors hold the present configuration.
  bool majority_holds(const Configuration& current, NodeNumber self) const;

  // Whether a configuration, or a request for one, may be sent to the member: not more often than
  // once in this interval. If so, it counts as sent.
  bool may_send_news(NodeNumber to, uint64_t now_us, uint64_t interval_us);

  // The members that count as silent. True: others than before.
  bool suspect(std::vector<NodeNumber> silent);
  const std::vector<NodeNumber>& suspected() const { return suspected_; }

  // The wall clocks of this node and of a member, at one moment.
  void compare_clocks(NodeNumber node, uint64_t its_wall_ms, uint64_t wall_ms, uint64_t now_us);
  // How far this node's wall clock was ahead of each other member's, in ms, by that member's last
  // report.
  std::vector<std::pair<NodeNumber, int64_t>> clock_leads(const Configuration& current) const;
  // Whether this node's clock is ahead of most, by more than this. Writes of such a node would win
  // over all writes elsewhere, until the other clocks catch up.
  struct ClockVerdict {
    bool ahead = false;
    std::string text;  // for the log
  };
  // nullopt: as before.
  std::optional<ClockVerdict> judge_clock(const Configuration& current, uint64_t drift_ms_max,
                                          uint64_t wall_ms, uint64_t now_us);

  void check() const;

 private:
  struct Peer {
    uint64_t epoch = 0;  // of its configuration, when last heard of
    uint64_t heard_us = 0;
    uint64_t news_us = 0;   // when news was last sent to it or requested from it
    uint64_t rival_us = 0;  // when a life of it answered that is not followed
    // The member's wall clock minus this node's monotonic one, and when it was reported; 0: never.
    int64_t wall_offset_ms = 0;
    uint64_t wall_told_us = 0;
    int64_t clock_lead_ms = 0;  // this node's wall clock minus the member's, at that time
    VORDB_FIELDS(Peer, epoch, heard_us, news_us, rival_us, wall_offset_ms, wall_told_us,
                 clock_lead_ms)
  };

  std::map<NodeNumber, Peer> peers_;
  std::vector<NodeNumber> suspected_;  // ascending
  bool clock_ahead_ = false;
  uint64_t started_us_ = 0;
  uint64_t due_us_ = 0;
  VORDB_FIELDS(Heartbeats, peers_, suspected_, clock_ahead_, started_us_, due_us_)
};

}  // namespace vordb::cluster
