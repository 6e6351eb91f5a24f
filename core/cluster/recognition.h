// Whether this start of the node may serve, or its disk is a copy (C24). The other members report
// which start of the node they follow (core/cluster/lives.h): its disk may be an older copy, or a
// copy of one that serves elsewhere.
//
// A start serves once all other members follow it. Members that respond to no call within the
// timeout are not waited for, even if their heartbeats arrive, but a majority of the acceptors,
// this node included, must follow the start before it votes. If fewer were enough, a disk and its
// copy could both reach that number.
//
// A start that serves also waits for its clock: the times of its writes begin above those that were
// given before (D2).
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
  uint64_t silence_us = 0;   // without a message for so long, a member counts as missing
  uint64_t patience_us = 0;  // after so long, which is longer, it is not waited for
};

class Recognition {
 public:
  // `life`: this start. `given_ms`: above all times that its vnodes gave before it.
  Recognition(const DiskLife& life, Service service, uint64_t given_ms)
      : life_(life), service_(service), votes_(!is_held(service)), given_ms_(given_ms) {}

  const DiskLife& life() const { return life_; }
  Service service() const { return service_; }
  bool serves() const { return !is_held(service_) && !is_without_vnodes(service_); }
  // Whether enough acceptors follow this start, or did once: then it votes as long as it serves.
  bool is_accepted() const { return votes_; }
  bool votes() const { return votes_ && serves(); }
  // The members that this start waits for before it serves.
  const std::vector<NodeNumber>& awaited() const { return awaited_; }

  void change(Service service) { service_ = service; }
  // Once that is durable, this life is the last one that served.
  void serve() { life_.served = life_.now; }

  // What the node does now.
  enum class Step { kNone, kServes, kRefusesRequests, kIsCopy };
  struct Now {
    uint64_t us = 0;
    uint64_t wall_ms = 0;
    uint64_t started_us = 0;
    uint64_t clock_wait_ms_max = 0;
    Patience patience;
  };
  // `address`: where the node is.
  Step judge(const Configuration& configuration, NodeNumber self, const std::string& address,
             const Now& now);

  enum class Verdict {
    kWaits,       // for members that answer but do not follow this start yet
    kServesData,  // too few acceptors follow it, the others are silent: it may not vote
    kServes,
    kIsCopy,
  };

  // Called often. True: the process stood still. Earlier reports of the other members then no
  // longer count, nor do answers that are still on their way.
  bool stood_still(uint64_t now_us, const Patience& patience);
  // Waits as if the node had just started.
  void begin_anew(uint64_t now_us);

  // The member responded to a call and named the start that it follows, this one or another.
  void record_response(NodeNumber node, uint64_t now_us) { others_[node].responded_us = now_us; }
  // The member's call. `asked_us`: when this node asked the question that it answers.
  void hear(NodeNumber from, NodeNumber self, const pb::Call& call,
            std::optional<uint64_t> asked_us, uint64_t now_us);
  // A member's report: which life of this node it follows, and which one it last heard serving.
  struct Word {
    uint64_t taken = 0;
    LifePoint served;
    std::string served_at;
    uint64_t said_us = 0;
    VORDB_FIELDS(Word, taken, served, served_at, said_us)
  };
  void told(NodeNumber node, Word word);
  // The member follows this life, and said so in answer to a question of `asked_us`.
  void follows(NodeNumber node, uint64_t asked_us);
  bool is_followed_by(NodeNumber node, uint64_t now_us, const Patience& patience) const;

  // Only a majority can declare a start that serves already a copy.
  Verdict verdict(const Configuration& configuration, NodeNumber self, uint64_t now_us,
                  const Patience& patience) const;
  // The report of the member that knows the latest life which this disk lacks; null if none does.
  const Word* denial(uint64_t now_us, const Patience& patience) const;

  // Called with each heartbeat of a copy. True: the life that served last was at this address, as
  // all members report that know of it, and was not heard of for the whole patience. So a backup
  // was restored in its place.
  bool is_in_place(const std::string& address, uint64_t now_us, const Patience& patience);
  // Another life with this node's number has answered.
  void met_namesake(uint64_t now_us) { namesake_us_ = now_us; }

 private:
  enum class Stand { kFollows, kIsAwaited, kIsSilent };
  Stand stand_of(const Member& member, uint64_t now_us, const Patience& patience) const;
  std::vector<NodeNumber> find_awaited(const Configuration& configuration, NodeNumber self,
                                       uint64_t now_us, const Patience& patience) const;
  bool gives_early_times(const Now& now) const;

  struct Other {
    uint64_t responded_us = 0;
    uint64_t followed_us = 0;  // when it was asked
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
  uint64_t ran_us_ = 0;  // when the process was last seen running
  uint64_t namesake_us_ = 0;
  uint64_t in_place_us_ = 0;  // since when the disk seems to be in place; 0: it does not
  VORDB_FIELDS(Recognition, life_, service_, votes_, given_ms_, awaited_, others_, since_us_,
               ran_us_, namesake_us_, in_place_us_)
};

}  // namespace vordb::cluster
