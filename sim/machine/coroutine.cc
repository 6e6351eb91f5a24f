#include "sim/machine/coroutine.h"

#include <condition_variable>
#include <exception>
#include <mutex>
#include <thread>
#include <utility>

namespace vordb::sim {

namespace {

struct CoroutineCancelled {};

}  // namespace

struct Coroutine::State {
  void pass_turn(bool to_body) {
    const std::lock_guard lock(mutex);
    is_body_running = to_body;
    turn_changed.notify_one();
  }
  void await_turn(bool is_body) {
    std::unique_lock lock(mutex);
    turn_changed.wait(lock, [&] { return is_body_running == is_body; });
    if (is_body && is_cancelled) throw CoroutineCancelled();
  }

  std::mutex mutex;
  std::condition_variable turn_changed;
  bool is_body_running = false;
  bool is_cancelled = false;
  bool is_done = false;
  std::exception_ptr error;
  std::thread thread;
};

Coroutine::Coroutine(std::function<void()> body) : state_(std::make_unique<State>()) {
  state_->thread = std::thread([&state = *state_, body = std::move(body)] {
    try {
      state.await_turn(/*is_body=*/true);
      body();
    } catch (...) {
      state.error = std::current_exception();
    }
    state.is_done = true;
    state.pass_turn(/*to_body=*/false);
  });
}

Coroutine::~Coroutine() {
  state_->is_cancelled = true;
  state_->pass_turn(/*to_body=*/true);
  state_->thread.join();
}

void Coroutine::resume() {
  if (state_->is_done) return;
  state_->pass_turn(/*to_body=*/true);
  state_->await_turn(/*is_body=*/false);
  if (state_->error) std::rethrow_exception(std::exchange(state_->error, nullptr));
}

void Coroutine::suspend() {
  state_->pass_turn(/*to_body=*/false);
  state_->await_turn(/*is_body=*/true);
}

bool Coroutine::is_done() const { return state_->is_done; }

}  // namespace vordb::sim
