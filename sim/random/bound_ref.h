// A rebindable reference from one component of a simulation to another, which makes simulations
// copyable. A copy is unbound until its owner calls bind(). A copied simulation therefore cannot
// access the original, and a forgotten bind() fails an assertion at the first use.
#pragma once

#include "core/base/assert.h"

namespace vordb::sim {

template <typename T>
class BoundRef {
 public:
  BoundRef() = default;
  // NOLINTNEXTLINE(google-explicit-constructor): binds implicitly, like a reference
  BoundRef(T& target) : target_(&target) {}
  BoundRef(const BoundRef&) {}
  // A move stays within one simulation, so it keeps the target.
  BoundRef(BoundRef&& other) noexcept : target_(other.target_) {}
  // Keeps the current target.
  // NOLINTNEXTLINE(bugprone-unhandled-self-assignment): a no-op
  BoundRef& operator=(const BoundRef&) { return *this; }
  BoundRef& operator=(BoundRef&& other) noexcept {
    target_ = other.target_;
    return *this;
  }

  void bind(T& target) { target_ = &target; }

  T& operator*() const {
    VORDB_ASSERT(target_ != nullptr, "reference is unbound: call attach() after a copy");
    return *target_;
  }
  T* operator->() const { return &**this; }
  // NOLINTNEXTLINE(google-explicit-constructor): converts implicitly, like a reference
  operator T&() const { return **this; }

 private:
  T* target_ = nullptr;
};

}  // namespace vordb::sim
