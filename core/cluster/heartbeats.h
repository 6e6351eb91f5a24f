// The failure detector: when each other member last sent a message, which configuration it uses,
// and which members are suspected as a result.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/peer_health.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/configuration.h"
#include "core/cluster/recognition.h"

namespace vordb::cluster {

// What a member reports about itself in each heartbeat (pb::Heartbeat).
struct HealthReport {
  bool disk_stalled = false;
  bool slow = false;
  std::vector<NodeNumber> silent = {};
  bool quarantined = false;

  bool operator==(const HealthReport&) const = default;
  VORDB_FIELDS(HealthReport, disk_stalled, slow, silent, quarantined)
};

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

  void record_health(NodeNumber from, HealthReport report) {
    peers_[from].health = std::move(report);
  }
  // Recomputes peer_health() from the members' last reports and from the members that are silent
  // towards this node. Returns true if it has changed.
  bool update_suspects(const Configuration& current, NodeNumber self,
                       const std::vector<NodeNumber>& silent);
  const PeersSuspected& peer_health() const { return suspected_; }
  const std::vector<NodeNumber>& suspected() const { return suspected_.nodes; }

  void check() const;

 private:
  struct Peer {
    uint64_t epoch = 0;  // of its configuration, when last heard of
    uint64_t heard_us = 0;
    uint64_t news_us = 0;   // when news was last sent to it or requested from it
    uint64_t rival_us = 0;  // when a life of it answered that is not followed
    HealthReport health;
    VORDB_FIELDS(Peer, epoch, heard_us, news_us, rival_us, health)
  };

  std::map<NodeNumber, Peer> peers_;
  PeersSuspected suspected_;
  uint64_t started_us_ = 0;
  uint64_t due_us_ = 0;
  VORDB_FIELDS(Heartbeats, peers_, suspected_, started_us_, due_us_)
};

}  // namespace vordb::cluster
