// Clone detection: decides whether this start of the node may serve, or its disk is a stale clone,
// such as a restored backup or a copy of a running machine (C24). The decision is based on the
// other members' reports of which start of this node they accept (see StartTracker).
//
// A start serves once all other members accept it. Members that respond to no handshake within the
// timeout are skipped, even if their heartbeats arrive. A start votes only after a majority of the
// acceptors, including itself, has accepted it; with fewer, a disk and its clone could both vote.
//
// Before it serves, a start also waits for its wall clock to pass the stored HLC upper bound (D2).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/api/service.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/configuration.h"
#include "core/cluster/disk_life.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

struct Patience {
  uint64_t heartbeat_us = 0;
  uint64_t silence_us = 0;   // without a message for this long, a member is silent
  uint64_t patience_us = 0;  // longer than silence_us: after this, a member is no longer awaited
};

class Recognition {
 public:
  // `hlc_bound_ms`: an upper bound of all timestamps that the node issued before this start.
  Recognition(const DiskLife& life, Service service, uint64_t given_ms)
      : life_(life), service_(service), votes_(!is_held(service)), given_ms_(given_ms) {}

  const DiskLife& life() const { return life_; }
  Service service() const { return service_; }
  bool serves() const { return !is_held(service_) && !is_without_vnodes(service_); }
  // Whether a majority of the acceptors has accepted this start. It never reverts to false.
  bool is_accepted() const { return votes_; }
  bool votes() const { return votes_ && serves(); }
  // The members that must still accept this start before it serves.
  const std::vector<NodeNumber>& awaited() const { return awaited_; }

  void change(Service service) { service_ = service; }
  // Makes this the last serving start. The caller must persist history().
  void serve() { life_.served = life_.now; }

  // The action that the caller must take.
  enum class Step { kNone, kServes, kRefusesRequests, kIsCopy };
  struct Now {
    uint64_t us = 0;
    uint64_t wall_ms = 0;
    uint64_t started_us = 0;
    uint64_t clock_wait_ms_max = 0;
    Patience patience;
  };
  // `address`: the node's current address.
  Step judge(const Configuration& configuration, NodeNumber self, const std::string& address,
             const Now& now);

  enum class Verdict {
    kWaits,       // for reachable members that have not accepted this start
    kServesData,  // no majority accepts it, and the other members are silent
    kServes,
    kIsCopy,
  };

  // Must be called frequently. Returns true if the process was paused since the last call, or on
  // the first call. Earlier acceptances are then void, and the caller must drop responses in
  // flight.
  bool stood_still(uint64_t now_us, const Patience& patience);
  // Waits for acceptance again, as if the node had just started.
  void begin_anew(uint64_t now_us);

  // Records a handshake response from the member, whichever start it accepts.
  void record_response(NodeNumber node, uint64_t now_us) { others_[node].responded_us = now_us; }
  // Records a member's handshake. `nonce_sent_us`: when this node sent the nonce that it echoes;
  // nullopt if it echoes none.
  void hear(NodeNumber from, NodeNumber self, const pb::Call& call,
            std::optional<uint64_t> asked_us, uint64_t now_us);
  // A member's report on this node: the start that it accepts, and the last one that it saw
  // serving.
  struct Word {
    uint64_t taken = 0;
    LifePoint served;
    std::string served_at;
    uint64_t said_us = 0;
    VORDB_FIELDS(Word, taken, served, served_at, said_us)
  };
  void told(NodeNumber node, Word word);
  // Records that the member accepted this start in response to a nonce sent at `nonce_sent_us`.
  void follows(NodeNumber node, uint64_t asked_us);
  bool is_followed_by(NodeNumber node, uint64_t now_us, const Patience& patience) const;

  // One conflicting report marks a waiting start as a clone. A serving start requires a majority.
  Verdict verdict(const Configuration& configuration, NodeNumber self, uint64_t now_us,
                  const Patience& patience) const;
  // Returns the recent report with the latest start that this disk lacks; null if there is none.
  const Word* denial(uint64_t now_us, const Patience& patience) const;

  // Called periodically on a clone. Returns true if the disk is a backup that was restored in place
  // of the original: all members that know the last serving start locate it at `address`, and it
  // has not been seen for `timeouts.wait_us`.
  bool is_in_place(const std::string& address, uint64_t now_us, const Patience& patience);
  // Records a handshake from another process with this node's member number.
  void met_namesake(uint64_t now_us) { namesake_us_ = now_us; }

 private:
  enum class Stand { kFollows, kIsAwaited, kIsSilent };
  Stand stand_of(const Member& member, uint64_t now_us, const Patience& patience) const;
  std::vector<NodeNumber> find_awaited(const Configuration& configuration, NodeNumber self,
                                       uint64_t now_us, const Patience& patience) const;
  bool gives_early_times(const Now& now) const;

  struct Other {
    uint64_t responded_us = 0;
    uint64_t followed_us = 0;  // when the echoed nonce was sent
    Word word;
    VORDB_FIELDS(Other, responded_us, followed_us, word)
  };
  DiskLife life_;
  Service service_;
  bool votes_;
  uint64_t given_ms_;
  std::vector<NodeNumber> awaited_;
  std::map<NodeNumber, Other> others_;
  uint64_t since_us_ = 0;
  uint64_t ran_us_ = 0;
  uint64_t namesake_us_ = 0;
  uint64_t in_place_us_ = 0;  // first evidence of a restored backup; 0: none
  VORDB_FIELDS(Recognition, life_, service_, votes_, given_ms_, awaited_, others_, since_us_,
               ran_us_, namesake_us_, in_place_us_)
};

}  // namespace vordb::cluster
