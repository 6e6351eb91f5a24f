#include "properties/proofs/prover.h"

#include <cstdio>
#include <cstdlib>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <z3++.h>

namespace vordb::proofs {

namespace {

struct RunLeftOut {};  // an assumption does not hold
struct NoResult {};    // overflow or division by zero

std::string digits(Wide value) {
  std::string text;
  do {
    text.insert(text.begin(), char('0' + int(value % 10)));
    value /= 10;
  } while (value != 0);
  return text;
}

// Explores all paths of one law depth-first. Each run replays the branch decisions in `decisions_`
// and appends new ones; then the last decision with an unexplored alternative is flipped. The
// solver holds the path condition, with one scope per decision.
class Search {
 public:
  Search() : solver_(context_) {}

  Verdict prove(const std::function<bool()>& law) {
    for (;;) {
      if (!run(law)) return broken(law);
      while (!answers_.empty() && !answers_.back().alternative) {
        answers_.pop_back();
        solver_.pop();
      }
      if (answers_.empty()) {
        verdict_.holds = true;
        return verdict_;
      }
      turn_last_answer();
    }
  }

  Term any(int bits) {
    const std::string name = "n" + std::to_string(drawn_++);
    const z3::expr number = context_.int_const(name.c_str());
    require(number >= 0 && number <= most(bits));
    numbers_.push_back(number);
    return add(number);
  }

  bool any_answer() {
    return decide(context_.bool_const(("choice" + std::to_string(drawn_++)).c_str()));
  }

  Term calculate(Operation operation, const Term& a, const Term& b, int bits) {
    const z3::expr x = expression(a);
    const z3::expr y = expression(b);
    if (operation == Operation::kDivide) {
      if (!decide(y != 0)) throw NoResult{};
      return add(x / y);
    }
    const z3::expr result = operation == Operation::kAdd        ? x + y
                            : operation == Operation::kSubtract ? x - y
                                                                : x * y;
    if (!decide(result >= 0 && result <= most(bits))) throw NoResult{};
    return add(result);
  }

  bool less(const Term& a, const Term& b) {
    return a.index != b.index && decide(expression(a) < expression(b));
  }
  bool equal(const Term& a, const Term& b) {
    return a.index == b.index || decide(expression(a) == expression(b));
  }
  void require_less(const Term& a, const Term& b) { require(expression(a) < expression(b)); }
  void require_at_most(const Term& a, const Term& b) { require(expression(a) <= expression(b)); }

  std::string value(const Term& term) {
    return term.known() ? digits(term.value) : model_->eval(expression(term), true).to_string();
  }

  bool telling() const { return telling_; }
  void tell(const std::string& text) { verdict_.counterexample += text; }

 private:
  struct Answer {
    z3::expr question;
    bool yes;
    bool alternative;  // the opposite outcome is feasible and unexplored
  };

  // Returns false if the law is violated on this path.
  bool run(const std::function<bool()>& law) {
    next_ = drawn_ = 0;
    numbers_.clear();
    terms_.clear();
    known_.clear();
    for (const Answer& answer : answers_) known_.emplace(answer.question.id(), answer.yes);
    try {
      if (!law()) return false;
      ++verdict_.runs;
    } catch (const RunLeftOut&) {
    } catch (const NoResult&) {
      if (telling_) tell("  integer overflow or division by zero\n");
      return false;
    }
    return true;
  }

  // Replays the failing path to collect the counterexample, preferring small values.
  Verdict broken(const std::function<bool()>& law) {
    for (const z3::expr& number : numbers_) {
      for (const int high : {1, 3, 9}) {
        if (!possible(number <= high)) continue;
        solver_.add(number <= high);
        break;
      }
    }
    model_.reset();
    find_model();
    telling_ = true;
    run(law);
    return verdict_;
  }

  bool decide(const z3::expr& question) {
    const unsigned id = question.id();
    if (next_ < answers_.size() && answers_[next_].question.id() == id)
      return answers_[next_++].yes;
    if (const auto known = known_.find(id); known != known_.end()) return known->second;
    // The current model proves one outcome feasible, so only the other needs a solver query.
    find_model();
    const bool yes = model_->eval(question, true).is_true();
    const bool alternative = possible(yes ? !question : question);
    answer(question, yes, alternative);
    return yes;
  }

  void require(const z3::expr& condition) {
    const unsigned id = condition.id();
    if (next_ < answers_.size() && answers_[next_].question.id() == id) {
      ++next_;
      return;
    }
    if (known_.contains(id)) return;
    find_model();
    if (!model_->eval(condition, true).is_true()) {
      if (!possible(condition)) throw RunLeftOut{};
      model_.reset();
    }
    answer(condition, true, false);
  }

  void answer(const z3::expr& question, bool yes, bool alternative) {
    solver_.push();
    solver_.add(yes ? question : !question);
    answers_.push_back({question, yes, alternative});
    ++next_;
    known_.emplace(question.id(), yes);
  }

  void turn_last_answer() {
    Answer& last = answers_.back();
    last.yes = !last.yes;
    last.alternative = false;
    solver_.pop();
    solver_.push();
    solver_.add(last.yes ? last.question : !last.question);
    model_.reset();
  }

  bool possible(const z3::expr& condition) {
    solver_.push();
    solver_.add(condition);
    const bool possible = check();
    solver_.pop();
    return possible;
  }

  bool check() {
    ++verdict_.questions;
    const z3::check_result result = solver_.check();
    if (result == z3::unknown) {
      std::fprintf(stderr, "vordb-proofs: Z3 could not decide a query: %s\n",
                   solver_.reason_unknown().c_str());
      std::abort();
    }
    return result == z3::sat;
  }

  void find_model() {
    if (model_) return;
    if (!check()) std::abort();  // every decision was feasible when it was made
    model_.emplace(solver_.get_model());
  }

  z3::expr expression(const Term& term) {
    return term.known() ? context_.int_val(digits(term.value).c_str()) : terms_[size_t(term.index)];
  }
  Term add(const z3::expr& expression) {
    terms_.push_back(expression);
    return {0, int32_t(terms_.size()) - 1};
  }
  z3::expr most(int bits) { return context_.int_val(digits(~Wide{0} >> (128 - bits)).c_str()); }

  z3::context context_;
  z3::solver solver_;
  std::optional<z3::model> model_;  // cached model of the path condition
  std::vector<Answer> answers_;
  Verdict verdict_;
  bool telling_ = false;

  // State of the current run.
  std::vector<z3::expr> numbers_;  // drawn so far
  std::vector<z3::expr> terms_;
  std::map<unsigned, bool> known_;  // decided conditions, by Z3 expression ID
  size_t next_ = 0;                 // index into decisions_
  size_t drawn_ = 0;
};

Search* search = nullptr;

}  // namespace

Verdict prove(const std::function<bool()>& law) {
  Search own;
  search = &own;
  return own.prove(law);
}

Term any_number(int bits) { return search->any(bits); }
bool any_answer() { return search->any_answer(); }
void assume(bool condition) {
  if (!condition) throw RunLeftOut{};
}
void assume_less(const Term& a, const Term& b) { search->require_less(a, b); }
void assume_at_most(const Term& a, const Term& b) { search->require_at_most(a, b); }

bool telling() { return search->telling(); }
void tell(const std::string& text) { search->tell(text); }
std::string value_in_counterexample(const Term& term) { return search->value(term); }

Term calculate_unknown(Operation operation, const Term& a, const Term& b, int bits) {
  return search->calculate(operation, a, b, bits);
}
bool is_unknown_less(const Term& a, const Term& b) { return search->less(a, b); }
bool is_unknown_equal(const Term& a, const Term& b) { return search->equal(a, b); }

void refuse_unknown() {
  std::fprintf(stderr, "vordb-proofs: this operation does not support symbolic numbers\n");
  std::abort();
}

}  // namespace vordb::proofs
