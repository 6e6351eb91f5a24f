// The lifecycle flags of a vnode (C19 to C23): whether it has caught up for a move of its partition
// to new owners, whether its data is corrupt, and whether it was dropped (erased) after handing its
// data to the new owners. A move is identified by its epoch, the sequence number of the cluster
// configuration that began it.
#pragma once

#include <cstdint>

#include "core/base/assert.h"
#include "core/base/fields.h"

namespace vordb::vnode {

class Lifecycle {
 public:
  // Records that the vnode has enough data for the move that began at `move_epoch`.
  void mark_caught_up(uint64_t move_epoch) { caught_up_move_ = move_epoch; }
  bool is_caught_up(uint64_t move_epoch) const {
    return move_epoch != 0 && caught_up_move_ == move_epoch;
  }
  // Clears the caught-up mark unless it is for the current move. 0 means no move.
  void set_current_move(uint64_t move_epoch) {
    if (caught_up_move_ != move_epoch) caught_up_move_ = 0;
  }

  // A corrupt vnode permanently stops serving.
  void mark_corrupt() { is_corrupt_ = true; }
  bool is_corrupt() const { return is_corrupt_; }

  // Call begin_drop() when adding the erasure to a batch, and end_drop() once that is durable.
  void begin_drop() {
    VORDB_ASSERT(drop_state_ == DropState::kNone, "a vnode must not be dropped twice");
    drop_state_ = DropState::kDropping;
  }
  void end_drop() {
    VORDB_ASSERT(drop_state_ == DropState::kDropping, "end_drop() must follow begin_drop()");
    drop_state_ = DropState::kDropped;
  }
  // Restores the dropped flag from the vnode's state record.
  void recover(bool was_dropped) {
    drop_state_ = was_dropped ? DropState::kDropped : DropState::kNone;
  }
  bool is_dropping() const { return drop_state_ == DropState::kDropping; }
  bool is_dropped() const { return drop_state_ == DropState::kDropped; }

 private:
  enum class DropState : uint8_t { kNone, kDropping, kDropped };

  uint64_t caught_up_move_ = 0;
  bool is_corrupt_ = false;
  DropState drop_state_ = DropState::kNone;
  VORDB_FIELDS(Lifecycle, caught_up_move_, is_corrupt_, drop_state_)
};

}  // namespace vordb::vnode
