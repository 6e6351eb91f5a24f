// Runs sequential code that blocks in simulated time. The code has its own thread for a stack, but
// only one of the two threads runs at any moment, so a run stays deterministic.
#pragma once

#include <functional>
#include <memory>

namespace vordb::sim {

class Coroutine {
 public:
  // `body` starts with the first resume().
  explicit Coroutine(std::function<void()> body);
  // Unwinds the stack of a suspended body.
  ~Coroutine();

  // Runs the body until it suspends or returns, and rethrows its exception, if any.
  void resume();
  // Called by the body. Returns with the next resume().
  void suspend();
  bool is_done() const;

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace vordb::sim
