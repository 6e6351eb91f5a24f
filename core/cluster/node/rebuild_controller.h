// The state machine that rebuilds a member with corrupt data (I9). The contents of a corrupt
// partition are unknown, and a disk that lost one block may lose more, so the member discards all
// of its data. It leaves normally, which hands off the intact data, and rejoins empty as a new
// member (C23).
// Rules such as I9 are in docs/internals/replication.md, and those such as C23 in membership.md.
#pragma once

#include <cstdint>

#include "core/base/fields.h"

namespace vordb::cluster {

class RebuildController {
 public:
  enum class Action : uint8_t {
    kNone,
    kRecordCorruption,  // persist the decision to rebuild
    kLeave,             // propose to leave; see request_leave()
    kClearCorruption,   // cancel the rebuild, because an operator has told the node to leave
    kRejoin,            // discard the data and join as a new member
  };
  // The member's state in the current configuration.
  struct MemberState {
    bool is_up = false;
    bool is_member = false;
    bool has_other_members = false;
  };

  RebuildController() = default;  // for decoding a checkpoint
  // `has_corruption`: an earlier process of the node has recorded corruption.
  explicit RebuildController(bool has_corruption)
      : is_corrupt_(has_corruption),
        is_leaving_(has_corruption),
        has_earlier_proposal_(has_corruption) {}

  // Returns the action to take now. `found_corruption`: a local vnode has detected corruption.
  Action next_action(const MemberState& state, bool found_corruption) const;
  void set_corrupt(bool has_corruption) { is_corrupt_ = has_corruption; }
  // Records an attempt to leave. Returns true if the leave must be exclusive, that is, no other
  // member may be joining or leaving. This restriction ends after `timeout_us`, to avoid a
  // deadlock: a leaving member waits until all owners hold its data, which never happens if another
  // owner is corrupt too.
  bool request_leave(uint64_t now_us, uint64_t timeout_us);
  // Records the result of that attempt. An earlier process may have had its own attempt approved in
  // an epoch that this one has yet to learn.
  void record_result(bool is_approved) {
    is_leaving_ = is_corrupt_ && (is_approved || has_earlier_proposal_);
  }
  // Records that an operator has requested the leave, so the member must not rejoin.
  void record_operator_leave() { is_leaving_ = has_earlier_proposal_ = false; }

  // Whether corruption has been recorded.
  bool is_corrupt() const { return is_corrupt_; }
  // Whether the node leaves in order to rebuild, rather than at an operator's request.
  bool is_leaving() const { return is_leaving_; }

  void check() const;  // asserts the invariants

 private:
  bool is_corrupt_;
  bool is_leaving_;
  bool has_earlier_proposal_;
  uint64_t first_attempt_us_ = 0;  // time of the first attempt to leave
  VORDB_FIELDS(RebuildController, is_corrupt_, is_leaving_, has_earlier_proposal_,
               first_attempt_us_)
};

}  // namespace vordb::cluster
