// Keeps periodic copies of the simulation state (World), from which any earlier event can be
// reached by a short replay. The interval doubles as the run grows, which bounds the number of
// copies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "sim/world/world.h"

namespace vordb::sim {

class CheckpointStore {
 public:
  // Copies the world if a checkpoint is due. Call before handling each event.
  void maybe_save(const World& world);
  // Returns a copy of the latest checkpoint with at most `event` handled events. maybe_save() must
  // have been called at the start of the run.
  std::unique_ptr<World> restore(uint64_t event) const;
  // Discards the checkpoints after `event`, because the run may now continue differently.
  void discard_after(uint64_t event) { copies_.erase(copies_.upper_bound(event), copies_.end()); }

 private:
  // Keyed by the number of handled events.
  std::map<uint64_t, std::unique_ptr<const World>> copies_;
  uint64_t interval_ = 500;  // in events
};

}  // namespace vordb::sim
