// The lifecycle flags of a vnode: whether it has caught up for a move of its placement, whether its
// data is corrupt, and whether it was dropped (erased) after handoff (C19 to C23).
#pragma once

#include <cstdint>

#include "core/base/assert.h"
#include "core/base/fields.h"

namespace vordb::vnode {

class Lifecycle {
 public:
  // Records that the vnode has enough data for `move` to complete.
  void count_for(uint64_t move) { counts_for_ = move; }
  bool counts_for(uint64_t move) const { return move != 0 && counts_for_ == move; }
  // Clears the caught-up mark unless it is for `move`, the placement's current move (0: none).
  void keep_move(uint64_t move) {
    if (counts_for_ != move) counts_for_ = 0;
  }

  // A corrupt vnode permanently stops serving.
  void damage() { corrupt_ = true; }
  bool corrupt() const { return corrupt_; }

  // Call begin_drop() when adding the erasure to a batch, and end_drop() once that is durable.
  void begin_drop() {
    VORDB_ASSERT(end_ == End::kNone, "a vnode must not be dropped twice");
    end_ = End::kDropping;
  }
  void end_drop() {
    VORDB_ASSERT(end_ == End::kDropping, "end_drop() must follow begin_drop()");
    end_ = End::kDropped;
  }
  // Restores the dropped flag from the vnode's state record.
  void recover(bool dropped) { end_ = dropped ? End::kDropped : End::kNone; }
  bool dropping() const { return end_ == End::kDropping; }
  bool dropped() const { return end_ == End::kDropped; }

 private:
  enum class End : uint8_t { kNone, kDropping, kDropped };

  uint64_t counts_for_ = 0;
  bool corrupt_ = false;
  End end_ = End::kNone;
  VORDB_FIELDS(Lifecycle, counts_for_, corrupt_, end_)
};

}  // namespace vordb::vnode
