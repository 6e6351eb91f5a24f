// Tests PresenceModel with valid and invalid histories of one set element.
#include "sim/checkers/presence_model.h"

#include <doctest/doctest.h>

#include "sim/random/chooser.h"

namespace vordb::sim::presence_model_test {
namespace {

void write(PresenceModel& presence, uint64_t call, bool present, Span span) {
  presence.on_begin(call, present, span.begin);
  presence.on_acknowledged(call, span);
}

TEST_CASE("presence: an element that was never added is absent") {
  PresenceModel presence;
  CHECK(presence.observe(false, {1, 2}));
  CHECK_FALSE(presence.observe(true, {3, 4}));
}

TEST_CASE("presence: an acknowledged add is not lost") {
  PresenceModel presence;
  write(presence, 1, true, {1, 2});
  CHECK(presence.is_known_state(true));
  CHECK(presence.observe(true, {3, 4}));
  CHECK_FALSE(presence.observe(false, {5, 6}));
}

TEST_CASE("presence: a removed element does not reappear") {
  PresenceModel presence;
  write(presence, 1, true, {1, 2});
  write(presence, 2, false, {3, 4});
  CHECK(presence.is_known_state(false));
  CHECK(presence.observe(false, {5, 6}));
  CHECK_FALSE(presence.observe(true, {7, 8}));
}

TEST_CASE("presence: a concurrent add and remove may end either way, but the result is stable") {
  for (const bool end : {false, true}) {
    PresenceModel presence;
    write(presence, 1, true, {1, 4});
    write(presence, 2, false, {2, 5});
    CHECK(presence.observe(end, {6, 7}));
    // Once observed, the result cannot change.
    CHECK(presence.observe(end, {8, 9}));
    CHECK_FALSE(presence.observe(!end, {10, 11}));
  }
}

TEST_CASE("presence: a read concurrent with an add may or may not see it") {
  PresenceModel presence;
  presence.on_begin(1, true, 1);
  CHECK(presence.observe(false, {2, 3}));
  CHECK(presence.observe(true, {4, 5}));
  CHECK_FALSE(presence.observe(false, {6, 7}));
}

TEST_CASE("presence: an add with an unknown outcome took effect before its end or never") {
  PresenceModel presence;
  presence.on_begin(1, true, 1);
  presence.on_indeterminate(1, 5);
  PresenceModel other = presence;
  CHECK(presence.observe(true, {6, 7}));
  CHECK_FALSE(presence.observe(false, {8, 9}));
  CHECK(other.observe(false, {6, 7}));
  CHECK_FALSE(other.observe(true, {8, 9}));
}

TEST_CASE("presence: a remove with an unknown outcome does not affect a later add") {
  PresenceModel presence;
  write(presence, 1, true, {1, 2});
  presence.on_begin(2, false, 3);
  presence.on_indeterminate(2, 6);
  write(presence, 3, true, {7, 8});
  CHECK_FALSE(presence.observe(false, {9, 10}));
}

TEST_CASE("presence: a rejected add has no effect") {
  PresenceModel presence;
  presence.on_begin(1, true, 1);
  presence.on_rejected(1);
  CHECK_FALSE(presence.observe(true, {3, 4}));
}

TEST_CASE("presence: a remove with a context keeps newer adds") {
  PresenceModel presence;
  write(presence, 1, true, {1, 2});
  const Span origin{3, 4};
  write(presence, 2, true, {5, 6});
  presence.on_begin(3, false, 7);
  presence.on_acknowledged(3, {7, 8}, origin);
  CHECK_FALSE(presence.may_observe(false, {9, 10}));
  CHECK(presence.observe(true, {9, 10}));
}

TEST_CASE("presence: a remove with a context removes the adds that it covers") {
  PresenceModel presence;
  write(presence, 1, true, {1, 2});
  presence.on_begin(2, false, 5);
  presence.on_acknowledged(2, {5, 6}, {3, 4});
  CHECK_FALSE(presence.may_observe(true, {7, 8}));
  CHECK(presence.observe(false, {7, 8}));
}

TEST_CASE("presence: a possible expiry allows an absence, and a certain one requires it") {
  PresenceModel presence;
  write(presence, 1, true, {1, 2});
  presence.on_cleared({2, 5}, false);
  CHECK(presence.may_observe(false, {6, 7}));
  CHECK(presence.may_observe(true, {6, 7}));
  presence.on_cleared({3, 8}, true);
  CHECK_FALSE(presence.may_observe(true, {9, 10}));
}

// A pipelined call has such a span if its response is the next event.
TEST_CASE("presence: an expiry explains an absence even within a single-step span") {
  PresenceModel presence;
  write(presence, 1, true, {1, 2});
  presence.on_cleared({5, 5}, false);
  CHECK(presence.observe(false, {5, 5}));
}

// The reference is a linearizable one-bit register, so the model must accept every observation,
// even while it prunes old history.
TEST_CASE("presence: accepts 2,000 linearizable histories") {
  uint64_t observations = 0;
  size_t largest = 0;
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    Chooser chooser(seed);
    PresenceModel presence;
    struct OpenCall {
      uint64_t call;
      int kind;  // 0 remove, 1 add, 2 read
      Step begin;
      bool done;
      bool seen;
    };
    std::vector<OpenCall> open;
    bool actual = false;
    uint64_t next_call = 1;
    for (Step step = 1; step <= 200; ++step) {
      const uint64_t action = chooser.below(3);
      if (action == 0 && open.size() < 4) {
        open.push_back({next_call++, int(chooser.below(3)), step, false, false});
        if (open.back().kind < 2) presence.on_begin(open.back().call, open.back().kind == 1, step);
      } else if (!open.empty()) {
        const size_t at = size_t(chooser.below(open.size()));
        OpenCall& op = open[at];
        if (!op.done) {
          op.done = true;  // it takes effect now
          if (op.kind < 2) actual = op.kind == 1;
          op.seen = actual;
        } else {
          if (op.kind == 2) {
            ++observations;
            REQUIRE(presence.observe(op.seen, {op.begin, step}));
          } else if (chooser.chance(200'000)) {
            presence.on_indeterminate(op.call, step);
          } else {
            presence.on_acknowledged(op.call, {op.begin, step});
          }
          open.erase(open.begin() + long(at));
        }
      }
      Step horizon = step;
      for (const OpenCall& op : open) horizon = std::min(horizon, op.begin);
      presence.prune_before(horizon);
      largest = std::max(largest, presence.size());
    }
  }
  CHECK(observations > 10'000);
  CHECK(largest < 64);
}

}  // namespace
}  // namespace vordb::sim::presence_model_test
