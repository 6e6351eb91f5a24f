// A table of a shard's vnodes (partition replicas), indexed by placement, which is a partition and
// a replication factor. Copies of the table share each vnode until one of them edits it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/cow.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/vnode/vnode.h"

namespace vordb {

class VnodeTable {
 public:
  using Slot = Cow<vnode::Vnode>;

  explicit VnodeTable(uint32_t ring_size) : ring_size_(ring_size) {}

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  // Returns null if the placement has no vnode. The pointer is valid until a vnode is added.
  auto* find(this auto& self, PlacementId id) {
    const size_t index = self.index_of(id);
    const bool exists =
        id.partition < self.ring_size_ && index < self.slots_.size() && self.slots_[index];
    return exists ? &*self.slots_[index] : nullptr;
  }

  // The placement must not have a vnode yet.
  vnode::Vnode& add(PlacementId id, vnode::Vnode vnode) {
    VORDB_ASSERT(id.partition < ring_size_ && !find(id),
                 "placement is invalid or already has a vnode");
    const size_t index = index_of(id);
    if (index >= slots_.size()) slots_.resize(index + 1);
    ++size_;
    return slots_[index].emplace(std::move(vnode)).edit();
  }

  // The placement must have a vnode.
  void erase(PlacementId id) {
    VORDB_ASSERT(find(id), "placement has no vnode");
    slots_[index_of(id)].reset();
    --size_;
  }

  void clear() {
    slots_.clear();
    size_ = 0;
  }

  // Advances `cursor` to the next vnode, wrapping around at the end, and returns that vnode. The
  // table must not be empty.
  Slot& next(PlacementId& cursor) {
    VORDB_ASSERT(size_ > 0, "vnode table is empty");
    for (size_t index = index_of(cursor) + 1;; ++index) {
      if (index >= slots_.size()) index = 0;
      if (!slots_[index]) continue;
      cursor = (*slots_[index])->id();
      return *slots_[index];
    }
  }

  // Calls visit(Slot&) for each vnode, in placement order.
  template <typename Visitor>
  void for_each(Visitor&& visit) {
    for (auto& slot : slots_) {
      if (slot) visit(*slot);
    }
  }
  // Calls visit(const Slot& in_other, const Slot& in_this) for each vnode that both tables have.
  template <typename Visitor>
  void for_each_pair(const VnodeTable& other, Visitor&& visit) const {
    for (size_t index = 0; index < std::min(slots_.size(), other.slots_.size()); ++index) {
      if (slots_[index] && other.slots_[index]) visit(*other.slots_[index], *slots_[index]);
    }
  }
  // Calls visit(const vnode::Vnode&) for each vnode, in placement order.
  template <typename Visitor>
  void for_each(Visitor&& visit) const {
    for (const auto& slot : slots_) {
      if (slot) visit(**slot);
    }
  }

 private:
  size_t index_of(PlacementId id) const { return size_t(id.n) * ring_size_ + id.partition; }

  uint32_t ring_size_;
  // Indexed by index_of(); other shards' partitions stay empty.
  std::vector<std::optional<Slot>> slots_;
  size_t size_ = 0;
  VORDB_FIELDS(VnodeTable, ring_size_, slots_, size_)
};

}  // namespace vordb
