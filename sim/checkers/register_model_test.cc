// Tests RegisterModel with valid and invalid histories.
#include "sim/checkers/register_model.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "sim/random/chooser.h"

namespace vordb::sim::register_model_test {
namespace {

using Verdict = RegisterModel::Verdict;
constexpr ClockBounds kNow{1'000, 1'000};

void put(RegisterModel& model, uint64_t call, Span span,
         RegisterModel::ExpiryBounds deadline = {}) {
  model.on_put_begin(call, span.begin, deadline);
  model.on_acknowledged(call, span, deadline);
}

void erase(RegisterModel& model, uint64_t call, Span span) {
  model.on_delete_begin(call, span.begin);
  model.on_acknowledged(call, span, {});
}

TEST_CASE("register: only written values can be read") {
  RegisterModel model;
  CHECK(model.check_absent({1, 2}, kNow) == Verdict::kOk);
  CHECK(model.check_read(7, {3, 4}, kNow) == Verdict::kNeverWritten);
  put(model, 1, {5, 6});
  CHECK(model.check_read(1, {7, 8}, kNow) == Verdict::kOk);
}

TEST_CASE("register: an acknowledged value is not lost") {
  RegisterModel model;
  put(model, 1, {1, 2});
  CHECK(model.is_known_state(true));
  CHECK(model.check_absent({3, 4}, kNow) == Verdict::kMissing);
}

TEST_CASE("register: an overwritten value is stale") {
  RegisterModel model;
  put(model, 1, {1, 2});
  put(model, 2, {3, 4});
  CHECK(model.check_read(1, {5, 6}, kNow) == Verdict::kStale);
}

TEST_CASE("register: reads do not go back in time") {
  RegisterModel model;
  put(model, 1, {1, 2});
  model.on_put_begin(2, 3, {});
  CHECK(model.check_read(2, {4, 5}, kNow) == Verdict::kOk);
  CHECK(model.check_read(1, {6, 7}, kNow) == Verdict::kStale);
}

TEST_CASE("register: concurrent puts end in one order for all readers") {
  RegisterModel model;
  put(model, 1, {1, 10});
  put(model, 2, {1, 10});
  CHECK(model.check_read(2, {11, 12}, kNow) == Verdict::kOk);
  CHECK(model.check_read(2, {13, 14}, kNow) == Verdict::kOk);
  CHECK(model.check_read(1, {15, 16}, kNow) == Verdict::kStale);
}

TEST_CASE("register: a deleted value stays deleted") {
  RegisterModel model;
  put(model, 1, {1, 2});
  erase(model, 2, {3, 4});
  CHECK(model.is_known_state(false));
  CHECK(model.check_absent({5, 6}, kNow) == Verdict::kOk);
  CHECK(model.check_read(1, {7, 8}, kNow) == Verdict::kStale);
}

TEST_CASE("register: a value cannot reappear after a read found it absent") {
  RegisterModel model;
  put(model, 1, {1, 2});
  model.on_delete_begin(2, 3);
  CHECK(model.check_absent({4, 5}, kNow) == Verdict::kOk);
  CHECK(model.check_read(1, {6, 7}, kNow) == Verdict::kStale);
}

TEST_CASE("register: a put with an unknown outcome may take effect late, but only once") {
  RegisterModel model;
  put(model, 1, {1, 2});
  model.on_put_begin(2, 3, {});
  model.on_indeterminate(2, kNever, {});
  CHECK(model.has_unknown_outcome());
  CHECK(model.check_read(1, {4, 5}, kNow) == Verdict::kOk);
  CHECK(model.check_read(2, {6, 7}, kNow) == Verdict::kOk);
  CHECK(model.check_read(1, {8, 9}, kNow) == Verdict::kStaleIndeterminate);
}

TEST_CASE("register: a put in flight at a crash took effect before it or never") {
  RegisterModel model;
  put(model, 1, {1, 2});
  model.on_put_begin(2, 3, {});
  model.on_indeterminate(2, 5, {});
  CHECK(model.check_read(1, {6, 7}, kNow) == Verdict::kOk);
  CHECK(model.check_read(2, {8, 9}, kNow) == Verdict::kStaleIndeterminate);
}

TEST_CASE("register: an unknown put cannot overwrite a later acknowledged one") {
  RegisterModel model;
  model.on_put_begin(1, 1, {});
  model.on_indeterminate(1, 3, {});
  put(model, 2, {4, 5});
  CHECK(model.check_read(1, {6, 7}, kNow) == Verdict::kStaleIndeterminate);
}

TEST_CASE("register: a rejected value must never be read") {
  RegisterModel model;
  model.on_put_begin(1, 1, {});
  CHECK(model.check_read(1, {2, 3}, kNow) == Verdict::kOk);
  CHECK_FALSE(model.on_rejected(1));
  model.on_put_begin(2, 4, {});
  CHECK(model.on_rejected(2));
  CHECK(model.check_read(2, {5, 6}, kNow) == Verdict::kNeverWritten);
}

TEST_CASE("register: a value expires at its deadline and not before") {
  RegisterModel model;
  put(model, 1, {1, 2}, {2'000, 2'001});
  CHECK(model.check_absent({3, 4}, {1'000, 1'000}) == Verdict::kMissing);
  CHECK(model.check_read(1, {5, 6}, {1'990, 2'010}) == Verdict::kOk);
  CHECK(model.is_certainly_expired({2'002, 2'010}));
  CHECK(RegisterModel(model).check_read(1, {7, 8}, {2'002, 2'010}) == Verdict::kExpired);
  CHECK(model.check_absent({9, 10}, {2'002, 2'010}) == Verdict::kOk);
  CHECK(model.check_absent({9, 10}, {2'002, 2'010}) == Verdict::kOk);
  // The value stays expired even if the clock is set back.
  CHECK(model.check_read(1, {11, 12}, {1'000, 2'010}) == Verdict::kStale);
}

TEST_CASE("register: data of a dropped bucket does not reappear") {
  RegisterModel model;
  put(model, 1, {1, 2});
  model.on_dropped({3, 4}, true);
  CHECK(RegisterModel(model).check_read(1, {5, 6}, kNow) == Verdict::kStale);
  CHECK(model.check_absent({7, 8}, kNow) == Verdict::kOk);
}

TEST_CASE("register: a listing includes exactly the existing registers") {
  RegisterModel model;
  CHECK_FALSE(model.may_be_present({1, 2}, kNow));
  put(model, 1, {3, 4});
  CHECK(model.may_be_present({5, 6}, kNow));
  CHECK_FALSE(model.may_be_absent({5, 6}, kNow));
  erase(model, 2, {7, 8});
  CHECK_FALSE(model.may_be_present({9, 10}, kNow));
  CHECK(model.may_be_absent({9, 10}, kNow));
}

// Runs random calls against a reference register and returns whether the model accepts them. If
// `faulty`, reads return old values.
bool run_history(uint64_t seed, bool faulty, size_t& largest) {
  Chooser chooser(seed);
  RegisterModel model;
  struct OpenCall {
    uint64_t call;
    int kind;  // 0 delete, 1 put, 2 read
    Step begin;
    bool done;
    uint64_t seen;
  };
  std::vector<OpenCall> open;
  std::vector<uint64_t> past;
  uint64_t actual = 0;
  for (Step step = 1; step <= 300; ++step) {
    if (chooser.below(3) == 0 && open.size() < 5) {
      const int kind = chooser.chance(150'000) ? 0 : int(1 + chooser.below(2));
      open.push_back({step, kind, step, false, 0});
      if (kind == 1) model.on_put_begin(step, step, {});
      if (kind == 0) model.on_delete_begin(step, step);
    } else if (!open.empty()) {
      const size_t at = size_t(chooser.below(open.size()));
      OpenCall& op = open[at];
      if (!op.done) {
        op.done = true;
        if (op.kind < 2) actual = op.kind == 1 ? op.call : 0;
        if (op.kind == 1) past.push_back(actual);
        op.seen = actual;
      } else {
        if (op.kind == 2) {
          // An old value is certainly overwritten only if later puts have ended, so the model need
          // not detect every stale read.
          if (faulty && past.size() > 12) op.seen = past[past.size() - 12];
          const Verdict verdict = op.seen == 0 ? model.check_absent({op.begin, step}, kNow)
                                               : model.check_read(op.seen, {op.begin, step}, kNow);
          if (verdict != Verdict::kOk) return false;
        } else if (chooser.chance(200'000)) {
          model.on_indeterminate(op.call, step, {});
        } else {
          model.on_acknowledged(op.call, {op.begin, step}, {});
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

TEST_CASE("register: accepts 2,000 linearizable histories and rejects most with stale reads") {
  size_t largest = 0;
  int caught = 0;
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    REQUIRE(run_history(seed, false, largest));
    caught += !run_history(seed, true, largest);
  }
  CHECK(largest < 80);
  CHECK(caught > 1'900);
}

}  // namespace
}  // namespace vordb::sim::register_model_test
