// Turns a failed assertion in the code under test into an exception that ends the simulated run.
// The failure is reported, replayed and minimized like any violation, and the simulator survives.
#pragma once

#include <string>

#include "core/base/assert.h"

namespace vordb::sim {

struct AssertionFailure {
  std::string text;
};

// While an instance exists, failed assertions throw AssertionFailure.
class ScopedThrowOnAssert {
 public:
  ScopedThrowOnAssert()
      : previous_(
            set_assertion_handler([](const std::string& text) { throw AssertionFailure{text}; })) {}
  ~ScopedThrowOnAssert() { set_assertion_handler(previous_); }
  ScopedThrowOnAssert(const ScopedThrowOnAssert&) = delete;
  ScopedThrowOnAssert& operator=(const ScopedThrowOnAssert&) = delete;

 private:
  AssertionHandler previous_;
};

}  // namespace vordb::sim
