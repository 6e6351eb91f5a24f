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

struct AssumptionFailed {};  // an assumption does not hold
struct ArithmeticError {};   // overflow or division by zero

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
      if (!run(law)) return build_counterexample(law);
      while (!decisions_.empty() && !decisions_.back().has_alternative) {
        decisions_.pop_back();
        solver_.pop();
      }
      if (decisions_.empty()) {
        verdict_.holds = true;
        return verdict_;
      }
      flip_last_decision();
    }
  }

  Term any(int bits) {
    const std::string name = "n" + std::to_string(drawn_++);
    const z3::expr number = context_.int_const(name.c_str());
    require(number >= 0 && number <= max_value(bits));
    numbers_.push_back(number);
    return add(number);
  }

  bool any_bool() {
    return decide(context_.bool_const(("choice" + std::to_string(drawn_++)).c_str()));
  }

  Term calculate(Operation operation, const Term& a, const Term& b, int bits) {
    const z3::expr x = expression(a);
    const z3::expr y = expression(b);
    if (operation == Operation::kDivide) {
      if (!decide(y != 0)) throw ArithmeticError{};
      return add(x / y);
    }
    const z3::expr result = operation == Operation::kAdd        ? x + y
                            : operation == Operation::kSubtract ? x - y
                                                                : x * y;
    if (!decide(result >= 0 && result <= max_value(bits))) throw ArithmeticError{};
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
    return term.is_concrete() ? digits(term.value)
                              : model_->eval(expression(term), true).to_string();
  }

  bool is_reporting() const { return reporting_; }
  void report(const std::string& text) { verdict_.counterexample += text; }

 private:
  struct Decision {
    z3::expr condition;
    bool outcome;
    bool has_alternative;  // the opposite outcome is feasible and unexplored
  };

  // Returns false if the law is violated on this path.
  bool run(const std::function<bool()>& law) {
    next_ = drawn_ = 0;
    numbers_.clear();
    terms_.clear();
    decided_.clear();
    for (const Decision& decision : decisions_)
      decided_.emplace(decision.condition.id(), decision.outcome);
    try {
      if (!law()) return false;
      ++verdict_.paths;
    } catch (const AssumptionFailed&) {
      return true;  // the law does not apply on this path
    } catch (const ArithmeticError&) {
      if (reporting_) report("  integer overflow or division by zero\n");
      return false;
    }
    return true;
  }

  // Replays the failing path to collect the counterexample, preferring small values.
  Verdict build_counterexample(const std::function<bool()>& law) {
    for (const z3::expr& number : numbers_) {
      for (const int high : {1, 3, 9}) {
        if (!is_feasible(number <= high)) continue;
        solver_.add(number <= high);
        break;
      }
    }
    model_.reset();
    find_model();
    reporting_ = true;
    run(law);
    return verdict_;
  }

  bool decide(const z3::expr& condition) {
    const unsigned id = condition.id();
    if (next_ < decisions_.size() && decisions_[next_].condition.id() == id)
      return decisions_[next_++].outcome;
    if (const auto decided = decided_.find(id); decided != decided_.end()) return decided->second;
    // The current model proves one outcome feasible, so only the other needs a solver query.
    find_model();
    const bool outcome = model_->eval(condition, true).is_true();
    const bool has_alternative = is_feasible(outcome ? !condition : condition);
    push_decision(condition, outcome, has_alternative);
    return outcome;
  }

  void require(const z3::expr& condition) {
    const unsigned id = condition.id();
    if (next_ < decisions_.size() && decisions_[next_].condition.id() == id) {
      ++next_;
      return;
    }
    if (decided_.contains(id)) return;
    find_model();
    if (!model_->eval(condition, true).is_true()) {
      if (!is_feasible(condition)) throw AssumptionFailed{};
      model_.reset();
    }
    push_decision(condition, true, false);
  }

  void push_decision(const z3::expr& condition, bool outcome, bool has_alternative) {
    solver_.push();
    solver_.add(outcome ? condition : !condition);
    decisions_.push_back({condition, outcome, has_alternative});
    ++next_;
    decided_.emplace(condition.id(), outcome);
  }

  void flip_last_decision() {
    Decision& last = decisions_.back();
    last.outcome = !last.outcome;
    last.has_alternative = false;
    solver_.pop();
    solver_.push();
    solver_.add(last.outcome ? last.condition : !last.condition);
    model_.reset();
  }

  bool is_feasible(const z3::expr& condition) {
    solver_.push();
    solver_.add(condition);
    const bool feasible = check();
    solver_.pop();
    return feasible;
  }

  bool check() {
    ++verdict_.solver_queries;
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
    return term.is_concrete() ? context_.int_val(digits(term.value).c_str())
                              : terms_[size_t(term.index)];
  }
  Term add(const z3::expr& expression) {
    terms_.push_back(expression);
    return {0, int32_t(terms_.size()) - 1};
  }
  z3::expr max_value(int bits) {
    return context_.int_val(digits(~Wide{0} >> (128 - bits)).c_str());
  }

  z3::context context_;
  z3::solver solver_;
  std::optional<z3::model> model_;  // cached model of the path condition
  std::vector<Decision> decisions_;
  Verdict verdict_;
  bool reporting_ = false;

  // State of the current run.
  std::vector<z3::expr> numbers_;  // drawn so far
  std::vector<z3::expr> terms_;
  std::map<unsigned, bool> decided_;  // decided conditions, by Z3 expression ID
  size_t next_ = 0;                   // index into decisions_
  size_t drawn_ = 0;
};

Search* search = nullptr;

}  // namespace

Verdict prove(const std::function<bool()>& law) {
  Search current;
  search = &current;
  Verdict verdict = current.prove(law);
  if (verdict.holds && verdict.paths == 0) {
    verdict.holds = false;
    verdict.counterexample = "no input satisfies the assumptions, so the law proves nothing\n";
  }
  return verdict;
}

Term any_number(int bits) { return search->any(bits); }
bool any_bool() { return search->any_bool(); }
void assume(bool condition) {
  if (!condition) throw AssumptionFailed{};
}
void assume_less(const Term& a, const Term& b) { search->require_less(a, b); }
void assume_at_most(const Term& a, const Term& b) { search->require_at_most(a, b); }

bool is_reporting() { return search->is_reporting(); }
void report(const std::string& text) { search->report(text); }
std::string value_in_counterexample(const Term& term) { return search->value(term); }

Term calculate_symbolic(Operation operation, const Term& a, const Term& b, int bits) {
  return search->calculate(operation, a, b, bits);
}
bool is_symbolic_less(const Term& a, const Term& b) { return search->less(a, b); }
bool is_symbolic_equal(const Term& a, const Term& b) { return search->equal(a, b); }

void abort_on_symbolic() {
  std::fprintf(stderr, "vordb-proofs: this operation does not support symbolic numbers\n");
  std::abort();
}

}  // namespace vordb::proofs
