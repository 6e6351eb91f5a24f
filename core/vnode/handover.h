// Handoff: the steps by which a vnode joins or leaves the owners of its placement (C17 to C23). A
// new vnode is activated once it has the fence, and then catches up for the move. A former owner
// erases its data once the current owners have all of it.
#pragma once

#include "core/vnode/part.h"

namespace vordb::vnode {

class Handover : Part {
 public:
  explicit Handover(const Part& part) : Part(part) {}

  // Activates an unfenced vnode if the peer's announcement allows it.
  void learn_to_take_part(const PeerView& view);
  // Re-evaluates the vnode's progress after an announcement, a commit or a tick.
  void note_progress();

 private:
  void become_fenced(Hlc at_least);
  size_t owners_held() const;
  bool holds_a_complete_owner() const;
  void learn_answers();
  void fetch_the_rest();
  bool all_is_received() const;
  void consider_drop();
  void erase_all(Batch& batch) const;
};

}  // namespace vordb::vnode
