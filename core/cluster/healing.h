// The state machine that rebuilds a member with corrupt data (I9). The contents of a corrupt
// partition are unknown, and a disk that lost one block may lose more, so the member discards all
// of its data. It leaves normally, which hands off the intact data, and rejoins empty as a new
// member (C23).
#pragma once

#include <cstdint>

#include "core/base/fields.h"

namespace vordb::cluster {

class Healing {
 public:
  enum class Step : uint8_t {
    kNone,
    kNoteDamage,    // persist the decision to rebuild
    kRetreat,       // propose to leave; see request_leave()
    kForgetDamage,  // an operator requested the leave, so do not rejoin
    kReturn,        // discard the data and join as a new member
  };
  // The member's state in the current configuration.
  struct Situation {
    bool is_up = false;
    bool takes_part = false;
    bool has_others = false;
  };

  // `corrupt`: an earlier start has recorded corruption.
  explicit Healing(bool damaged) : damaged_(damaged), retreats_(damaged) {}

  // `found_corruption`: a local vnode has detected corruption.
  Step next(const Situation& now, bool met_damage) const;
  void note(bool damaged) { damaged_ = damaged; }
  // Records an attempt to leave. Returns true if the leave must be exclusive, that is, no other
  // member may be joining or leaving. This restriction ends after `timeout_us`, because a leaving
  // member waits until all owners hold its data, which another corrupt owner never will.
  bool retreat(uint64_t now_us, uint64_t patience_us);
  // Sets whether the member leaves in order to rebuild. False if the proposal was rejected or an
  // operator requested the leave.
  void decided(bool retreats) { retreats_ = retreats; }

  // Whether corruption has been recorded.
  bool is_damaged() const { return damaged_; }
  // Whether the node leaves in order to rebuild, rather than at an operator's request.
  bool retreats() const { return retreats_; }

  void check() const;

 private:
  bool damaged_;
  bool retreats_;
  uint64_t since_us_ = 0;  // time of the first attempt to leave
  VORDB_FIELDS(Healing, damaged_, retreats_, since_us_)
};

}  // namespace vordb::cluster
