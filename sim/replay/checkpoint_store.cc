#include "sim/replay/checkpoint_store.h"

#include <iterator>

#include "core/base/assert.h"

namespace vordb::sim {

namespace {

constexpr size_t kMaxCheckpoints = 256;

}  // namespace

void CheckpointStore::maybe_save(const World& world) {
  if (world.event_count() % interval_ != 0) return;
  copies_[world.event_count()] = std::make_unique<const World>(world);
  if (copies_.size() <= kMaxCheckpoints) return;
  interval_ *= 2;
  std::erase_if(copies_, [&](const auto& copy) { return copy.first % interval_ != 0; });
}

std::unique_ptr<World> CheckpointStore::restore(uint64_t event) const {
  const auto after = copies_.upper_bound(event);
  VORDB_ASSERT(after != copies_.begin(), "a checkpoint of the start of the run must exist");
  return std::make_unique<World>(*std::prev(after)->second);
}

}  // namespace vordb::sim
