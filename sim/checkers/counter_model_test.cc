// Tests CounterModel with valid and invalid histories.
#include "sim/checkers/counter_model.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "sim/random/chooser.h"

namespace vordb::sim::counter_model_test {
namespace {

void add(CounterModel& model, uint64_t call, int64_t amount, Span span) {
  model.on_add_begin(call, amount, span.begin);
  model.on_acknowledged(call, span);
}

void reset(CounterModel& model, uint64_t call, Span span) {
  model.on_reset_begin(call, span.begin);
  model.on_acknowledged(call, span);
}

TEST_CASE("counter: an acknowledged increment counts once") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  CHECK(model.is_known_present());
  for (const int64_t wrong : {0, 10, 15, -5}) {
    CounterModel copy = model;
    CHECK_FALSE(copy.check_read(wrong, {3, 4}));
  }
  CHECK_FALSE(CounterModel(model).check_absent({3, 4}));
  CHECK(model.check_read(5, {3, 4}));
}

TEST_CASE("counter: in a cluster, a reset in flight may be partly visible") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  add(model, 2, 7, {3, 4});
  model.on_reset_begin(3, 5);
  add(model, 4, 100, {6, 7});
  const auto explained = [&](int64_t value, Span span, bool allow_partial_reset) {
    return CounterModel(model).check_read(value, span, allow_partial_reset);
  };
  CHECK(explained(107, {8, 9}, true));
  CHECK_FALSE(explained(107, {8, 9}, false));
  CHECK_FALSE(explained(108, {8, 9}, true));
  model.on_acknowledged(3, {5, 10});
  CHECK(explained(107, {8, 11}, true));
  CHECK_FALSE(explained(107, {11, 12}, true));
  CHECK(explained(100, {11, 12}, true));
}

TEST_CASE("counter: an increment in flight counts at most once, and a read may omit it") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  model.on_add_begin(2, 7, 3);
  CHECK(model.check_read(5, {4, 5}));
  CHECK(model.check_read(12, {6, 7}));
  CHECK_FALSE(model.check_read(19, {8, 9}));
}

TEST_CASE("counter: an unacknowledged increment stays visible once it was read") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  model.on_add_begin(2, 7, 3);
  model.on_add_begin(3, 9, 3);
  CHECK(model.check_read(12, {4, 6}));
  CHECK(CounterModel(model).check_read(5, {5, 8}));
  for (const int64_t stale : {5, 14}) CHECK_FALSE(CounterModel(model).check_read(stale, {7, 8}));
  for (const int64_t valid : {12, 21}) CHECK(CounterModel(model).check_read(valid, {7, 8}));
  CHECK_FALSE(CounterModel(model).on_rejected(2));
  CHECK(CounterModel(model).on_rejected(3));
  model.on_indeterminate(2, 9);
  CHECK_FALSE(CounterModel(model).check_read(5, {10, 11}));
  reset(model, 4, {10, 11});
  CHECK(CounterModel(model).check_absent({12, 13}));
  CHECK_FALSE(CounterModel(model).check_read(7, {12, 13}));
}

TEST_CASE("counter: a read that two subsets explain confirms neither") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  model.on_add_begin(2, 7, 3);
  model.on_add_begin(3, 7, 3);
  CHECK(model.check_read(12, {4, 6}));
  CHECK(CounterModel(model).check_read(5, {7, 8}));
  CHECK(model.on_rejected(2));
  model.on_reset_begin(4, 9);
  model.on_add_begin(5, 5, 9);
  CHECK(model.check_read(5, {10, 11}));
  CHECK(CounterModel(model).check_absent({12, 13}));
}

TEST_CASE("counter: any subset of unknown increments may count, until a quiescent read fixes it") {
  CounterModel model;
  add(model, 1, 100, {1, 2});
  for (uint64_t call = 2; call <= 4; ++call) {
    model.on_add_begin(call, int64_t(1) << call, 3);
    model.on_indeterminate(call, 5);
  }
  CHECK(model.has_unknown_outcome());
  CHECK_FALSE(CounterModel(model).check_read(101, {6, 7}));
  CHECK(model.check_read(100 + 4 + 16, {6, 7}));
  CHECK_FALSE(CounterModel(model).check_read(100 + 4 + 8, {8, 9}));
  CHECK_FALSE(CounterModel(model).check_read(100, {8, 9}));
  CHECK(model.check_read(120, {8, 9}));
}

TEST_CASE("counter: decrements are subtracted") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  add(model, 2, -8, {3, 4});
  CHECK_FALSE(CounterModel(model).check_read(13, {5, 6}));
  CHECK(model.check_read(-3, {5, 6}));
}

TEST_CASE("counter: a counter that returns to zero still exists") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  add(model, 2, -5, {3, 4});
  CHECK_FALSE(CounterModel(model).check_absent({5, 6}));
  CHECK(model.check_read(0, {5, 6}));
}

TEST_CASE("counter: increments that a delete observed do not reappear") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  reset(model, 2, {3, 4});
  CHECK(model.is_known_absent());
  CHECK_FALSE(CounterModel(model).check_read(5, {5, 6}));
  CHECK(CounterModel(model).check_absent({5, 6}));
  add(model, 3, 3, {7, 8});
  CHECK_FALSE(CounterModel(model).check_read(8, {9, 10}));
  CHECK(model.check_read(3, {9, 10}));
}

TEST_CASE("counter: an increment concurrent with a delete may or may not survive") {
  for (const int64_t seen : {0, 7}) {
    CounterModel model;
    add(model, 1, 5, {1, 2});
    model.on_reset_begin(2, 3);
    model.on_add_begin(3, 7, 4);
    model.on_acknowledged(2, {3, 5});
    model.on_acknowledged(3, {4, 6});
    CHECK_FALSE(CounterModel(model).check_read(12, {7, 8}));
    CHECK_FALSE(CounterModel(model).check_read(5, {7, 8}));
    if (seen == 0) {
      CHECK(model.check_absent({7, 8}));
    } else {
      CHECK(model.check_read(seen, {7, 8}));
    }
  }
}

TEST_CASE("counter: a delete with an unknown outcome may or may not take effect") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  model.on_reset_begin(2, 3);
  model.on_indeterminate(2, 4);
  CHECK(CounterModel(model).check_read(5, {5, 6}));
  CHECK(model.check_absent({5, 6}));
  CHECK_FALSE(model.check_read(5, {7, 8}));
}

TEST_CASE("counter: expired values do not reappear") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  model.on_cleared({3, 4}, true);
  CHECK_FALSE(CounterModel(model).check_read(5, {5, 6}));
  add(model, 2, 1, {7, 8});
  CHECK_FALSE(CounterModel(model).check_read(6, {9, 10}));
  CHECK(model.check_read(1, {9, 10}));
}

// A pipelined call has such a span if its response is the next event.
TEST_CASE("counter: an expiry explains an absence even within a single-step span") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  model.on_cleared({5, 5}, false);
  CHECK(model.check_absent({5, 5}));
}

TEST_CASE("counter: an increment with an unknown outcome may have purged an expired counter") {
  for (const bool cancelled : {false, true}) {
    CounterModel model;
    add(model, 1, 100, {1, 2});
    model.on_purge_begin(2, 3);
    model.on_add_begin(2, 5, 3);
    if (cancelled) model.cancel_purge(2);
    model.on_indeterminate(2, 4);
    CHECK(CounterModel(model).check_read(105, {6, 7}));
    CHECK(CounterModel(model).check_read(100, {6, 7}));
    CHECK(CounterModel(model).check_read(5, {6, 7}) != cancelled);
  }
}

TEST_CASE("counter: a rejected increment has no effect") {
  CounterModel model;
  add(model, 1, 5, {1, 2});
  model.on_add_begin(2, 9, 3);
  model.on_rejected(2);
  CHECK_FALSE(CounterModel(model).check_read(14, {4, 5}));
}

TEST_CASE("counter: a listing includes exactly the existing counters") {
  CounterModel model;
  CHECK_FALSE(model.may_be_present({1, 2}));
  add(model, 1, 5, {3, 4});
  CHECK(model.may_be_present({5, 6}));
  CHECK_FALSE(model.may_be_absent({5, 6}));
}

// Runs random calls against a reference counter and returns whether the model accepts them. If
// `faulty`, about every tenth increment is applied twice.
bool run_history(uint64_t seed, bool faulty, size_t& largest) {
  Chooser chooser(seed);
  CounterModel model;
  struct OpenCall {
    uint64_t call;
    int kind;  // 0 delete, 1 add, 2 read
    int64_t amount;
    Step begin;
    bool done;
    bool exists;
    int64_t seen;
  };
  std::vector<OpenCall> open;
  int64_t actual = 0;
  bool exists = false;
  for (Step step = 1; step <= 300; ++step) {
    if (chooser.below(3) == 0 && open.size() < 4) {
      const int kind = chooser.chance(80'000) ? 0 : int(1 + chooser.below(2));
      const int64_t amount = int64_t(chooser.below(2'000'001)) - 1'000'000;
      open.push_back({step, kind, amount, step, false, false, 0});
      if (kind == 1) model.on_add_begin(step, amount, step);
      if (kind == 0) model.on_reset_begin(step, step);
    } else if (!open.empty()) {
      const size_t at = size_t(chooser.below(open.size()));
      OpenCall& op = open[at];
      if (!op.done) {
        op.done = true;
        if (op.kind == 0) actual = 0, exists = false;
        if (op.kind == 1) actual += op.amount, exists = true;
        if (op.kind == 1 && faulty && op.call % 10 == 0) actual += op.amount;
        op.seen = actual;
        op.exists = exists;
      } else {
        if (op.kind == 2) {
          const Span span{op.begin, step};
          if (!(op.exists ? model.check_read(op.seen, span) : model.check_absent(span)))
            return false;
        } else if (chooser.chance(200'000)) {
          model.on_indeterminate(op.call, step);
        } else {
          model.on_acknowledged(op.call, {op.begin, step});
        }
        open.erase(open.begin() + long(at));
      }
    }
    Step horizon = step;
    for (const OpenCall& op : open) horizon = std::min(horizon, op.begin);
    model.prune_before(horizon);
    largest = std::max(largest, model.size());
  }
  return true;
}

TEST_CASE("counter: accepts 2,000 correct histories and rejects most that double-count") {
  size_t largest = 0;
  int caught = 0;
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    REQUIRE(run_history(seed, false, largest));
    caught += !run_history(seed, true, largest);
  }
  CHECK(largest < 80);
  CHECK(caught > 1'500);
}

}  // namespace
}  // namespace vordb::sim::counter_model_test
