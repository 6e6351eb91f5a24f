// Turns a failed assertion in the code under test into an exception that ends the run. The failure
// is then reported, replayed and shrunk like any other violation, and the process survives.
#pragma once

#include <string>

#include "core/base/assert.h"

namespace vordb::sim {

struct BrokenAssertion {
  std::string text;
};

// While an instance exists, failed assertions throw AssertionFailure.
class ThrownAssertions {
 public:
  ThrownAssertions()
      : before_(handle_assertions([](const std::string& text) { throw BrokenAssertion{text}; })) {}
  ~ThrownAssertions() { handle_assertions(before_); }
  ThrownAssertions(const ThrownAssertions&) = delete;
  ThrownAssertions& operator=(const ThrownAssertions&) = delete;

 private:
  AssertionHandler before_;
};

}  // namespace vordb::sim
