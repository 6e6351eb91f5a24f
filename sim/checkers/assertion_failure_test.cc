// An assertion that fails during a run is reported as a violation of that run.
#include "sim/checkers/assertion_failure.h"

#include <doctest/doctest.h>

#include "sim/scenario/scenario_file_test.h"
#include "sim/world/world.h"

namespace vordb::sim::assertion_failure_test {
namespace {

// Simulates buggy code by failing an assertion after a given number of events.
class FailsAt : public TraceListener {
 public:
  explicit FailsAt(uint64_t event) : left_(event) {}
  void on_event(const Event&, uint64_t) override {}
  void on_input(std::string_view) override { VORDB_ASSERT(--left_ > 0, "injected failure"); }
  void on_delivery(const PeerDelivery&) override {}
  void on_note(const EventSource&, std::string_view, uint64_t) override {}
  void on_state_change(const EventSource&, std::string_view, std::vector<StateChange>) override {}

 private:
  uint64_t left_;
};

TEST_CASE("a failed assertion ends its run with a violation and has no other effect") {
  const Scenario scenario = short_scenario("one-node-crashes");
  World world(scenario, 1);
  FailsAt listener(500);
  world.set_listener(&listener);
  const RunResult result = world.run();
  CHECK(result.outcome == RunOutcome::kViolation);
  REQUIRE(result.findings.violations().size() == 1);
  const Violation& first = result.findings.violations()[0];
  CHECK(first.property == Property::kAssertionsHold);
  CHECK(first.step == result.events);
  CHECK(first.text.starts_with("assertion_failure_test.cc:"));
  CHECK(first.text.ends_with(": injected failure (--left_ > 0)"));

  // The next run in this process is unaffected, and outside of runs assertions still abort.
  World next(scenario, 1);
  next.start();
  for (int i = 0; i < 1000; ++i) CHECK(next.advance());
  const bool none_left = set_assertion_handler(nullptr) == nullptr;
  CHECK(none_left);
}

}  // namespace
}  // namespace vordb::sim::assertion_failure_test
