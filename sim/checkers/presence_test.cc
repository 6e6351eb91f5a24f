// Tests PresenceModel with valid and invalid histories of one set element.
#include "sim/checkers/presence.h"

#include <doctest/doctest.h>

#include "sim/random/chooser.h"

namespace vordb::sim::presence_test {
namespace {

void write(Presence& presence, uint64_t call, bool present, Span span) {
  presence.began(call, present, span.begin);
  presence.acknowledged(call, span);
}

TEST_CASE("presence: an element that was never added is absent") {
  Presence presence;
  CHECK(presence.observe(false, {1, 2}));
  CHECK_FALSE(presence.observe(true, {3, 4}));
}

TEST_CASE("presence: an acknowledged add is not lost") {
  Presence presence;
  write(presence, 1, true, {1, 2});
  CHECK(presence.last_known(true));
  CHECK(presence.observe(true, {3, 4}));
  CHECK_FALSE(presence.observe(false, {5, 6}));
}

TEST_CASE("presence: a removed element does not reappear") {
  Presence presence;
  write(presence, 1, true, {1, 2});
  write(presence, 2, false, {3, 4});
  CHECK(presence.last_known(false));
  CHECK(presence.observe(false, {5, 6}));
  CHECK_FALSE(presence.observe(true, {7, 8}));
}

TEST_CASE("presence: a concurrent add and remove may end either way, but the result is stable") {
  for (const bool end : {false, true}) {
    Presence presence;
    write(presence, 1, true, {1, 4});
    write(presence, 2, false, {2, 5});
    CHECK(presence.observe(end, {6, 7}));
    // Once observed, the result cannot change.
    CHECK(presence.observe(end, {8, 9}));
    CHECK_FALSE(presence.observe(!end, {10, 11}));
  }
}

TEST_CASE("presence: a read concurrent with an add may or may not see it") {
  Presence presence;
  presence.began(1, true, 1);
  CHECK(presence.observe(false, {2, 3}));
  CHECK(presence.observe(true, {4, 5}));
  CHECK_FALSE(presence.observe(false, {6, 7}));
}

TEST_CASE("presence: an add with an unknown outcome took effect before its end or never") {
  Presence presence;
  presence.began(1, true, 1);
  presence.lost_sight(1, 5);
  Presence other = presence;
  CHECK(presence.observe(true, {6, 7}));
  CHECK_FALSE(presence.observe(false, {8, 9}));
  CHECK(other.observe(false, {6, 7}));
  CHECK_FALSE(other.observe(true, {8, 9}));
}

TEST_CASE("presence: a remove with an unknown outcome does not affect a later add") {
  Presence presence;
  write(presence, 1, true, {1, 2});
  presence.began(2, false, 3);
  presence.lost_sight(2, 6);
  write(presence, 3, true, {7, 8});
  CHECK_FALSE(presence.observe(false, {9, 10}));
}

TEST_CASE("presence: a rejected add has no effect") {
  Presence presence;
  presence.began(1, true, 1);
  presence.refused(1);
  CHECK_FALSE(presence.observe(true, {3, 4}));
}

TEST_CASE("presence: a remove with a context keeps newer adds") {
  Presence presence;
  write(presence, 1, true, {1, 2});
  const Span origin{3, 4};
  write(presence, 2, true, {5, 6});
  presence.began(3, false, 7);
  presence.acknowledged(3, {7, 8}, origin);
  CHECK_FALSE(presence.explains(false, {9, 10}));
  CHECK(presence.observe(true, {9, 10}));
}

TEST_CASE("presence: a remove with a context removes the adds that it covers") {
  Presence presence;
  write(presence, 1, true, {1, 2});
  presence.began(2, false, 5);
  presence.acknowledged(2, {5, 6}, {3, 4});
  CHECK_FALSE(presence.explains(true, {7, 8}));
  CHECK(presence.observe(false, {7, 8}));
}

TEST_CASE("presence: a possible expiry allows an absence, and a certain one requires it") {
  Presence presence;
  write(presence, 1, true, {1, 2});
  presence.vanished({2, 5}, false);
  CHECK(presence.explains(false, {6, 7}));
  CHECK(presence.explains(true, {6, 7}));
  presence.vanished({3, 8}, true);
  CHECK_FALSE(presence.explains(true, {9, 10}));
}

// A pipelined call has such a span if its response is the next event.
TEST_CASE("presence: an expiry explains an absence even within a single-step span") {
  Presence presence;
  write(presence, 1, true, {1, 2});
  presence.vanished({5, 5}, false);
  CHECK(presence.observe(false, {5, 5}));
}

// The reference is a linearizable one-bit register, so the model must accept every observation,
// even while it prunes old history.
TEST_CASE("presence: accepts 2,000 linearizable histories") {
  uint64_t observations = 0;
  size_t largest = 0;
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    Chooser chooser(seed);
    Presence presence;
    struct Open {
      uint64_t call;
      int kind;  // 0 remove, 1 add, 2 read
      Step begin;
      bool done;
      bool seen;
    };
    std::vector<Open> open;
    bool truth = false;
    uint64_t next_call = 1;
    for (Step step = 1; step <= 200; ++step) {
      const uint64_t what = chooser.below(3);
      if (what == 0 && open.size() < 4) {
        open.push_back({next_call++, int(chooser.below(3)), step, false, false});
        if (open.back().kind < 2) presence.began(open.back().call, open.back().kind == 1, step);
      } else if (!open.empty()) {
        const size_t at = size_t(chooser.below(open.size()));
        Open& one = open[at];
        if (!one.done) {
          one.done = true;  // it takes effect now
          if (one.kind < 2) truth = one.kind == 1;
          one.seen = truth;
        } else {
          if (one.kind == 2) {
            ++observations;
            REQUIRE(presence.observe(one.seen, {one.begin, step}));
          } else if (chooser.chance(200'000)) {
            presence.lost_sight(one.call, step);
          } else {
            presence.acknowledged(one.call, {one.begin, step});
          }
          open.erase(open.begin() + long(at));
        }
      }
      Step horizon = step;
      for (const Open& one : open) horizon = std::min(horizon, one.begin);
      presence.forget_before(horizon);
      largest = std::max(largest, presence.size());
    }
  }
  CHECK(observations > 10'000);
  CHECK(largest < 64);
}

}  // namespace
}  // namespace vordb::sim::presence_test
