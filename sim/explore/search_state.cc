#include "sim/explore/search_state.h"

#include <algorithm>
#include <utility>

#include "sim/checkers/broken_assertion.h"
#include "sim/random/counted.h"

namespace vordb::sim::explore {

namespace {

// How long an isolation or a withheld configuration lasts once no other step is enabled: twice the
// duration of a move.
constexpr size_t kTicksParted = 14;

// Calls visit(index, receiver, is_first_on_its_link) for each in-flight message.
template <typename Visit>
void for_each_letter(const SmallCluster& cluster, Visit visit) {
  uint64_t links = 0;  // bit mask of the links seen so far
  for (size_t i = 0; i < cluster.letters().size(); ++i) {
    const SmallCluster::Letter& letter = cluster.letters()[i];
    const uint64_t link = uint64_t{1} << (letter.from * 8 + letter.to);
    visit(i, letter.to, (links & link) == 0);
    links |= link;
  }
}

// Runs `act` and reports a failed assertion as a violation.
template <typename Act>
void report_broken_assertions(WalkReport& report, Act act) {
  try {
    act();
  } catch (const BrokenAssertion& broken) {
    const std::string what = "assertion failed: " + broken.text;
    report.say(what);
    report.fail(Property::kAssertionsHold, what);
  }
}

bool is_departure(Step::Kind kind) {
  return kind == Step::Kind::kLose || kind == Step::Kind::kDelay || kind == Step::Kind::kCrash ||
         kind == Step::Kind::kPart || kind == Step::Kind::kMiss;
}

// Returns whether the exploration allows deviations of this kind.
bool departs_by(const Exploration& exploration, Step::Kind kind) {
  const std::vector<Step::Kind>& only = exploration.departure_kinds;
  return !exploration.all_orders && is_departure(kind) &&
         (only.empty() || std::find(only.begin(), only.end(), kind) != only.end());
}

}  // namespace

SearchState::SearchState(const Exploration& exploration)
    : exploration_(&exploration), now_(exploration.setup), plain_(!exploration.all_orders) {
  if (exploration.setup.wishes.empty()) now_.add_first_element();
  first_writes_ = now_.clients().writes();
}

const char* text_of(Promise promise) {
  switch (promise) {
    case Promise::kReadShowsAll:
      return "a read returns every element acknowledged or observed before it started";
    case Promise::kEnds:
      return "the cluster quiesces with byte-identical owners, and all members return all data";
    case Promise::kOneConfiguration:
      return "each epoch has exactly one configuration";
    case Promise::kSettles:
      return "admin commands finish, successful ones take effect, and all members agree";
  }
  return "";
}

std::string kind_of(const Exploration& exploration) {
  const SetUp& setup = exploration.setup;
  std::string text = counted(setup.nodes, "node");
  if (setup.wishes.empty())
    text += ", N=" + std::to_string(setup.n) + ", W=" + std::to_string(setup.w) +
            ", R=" + std::to_string(setup.r);
  text += "; ";
  text += exploration.all_orders
              ? "all interleavings"
              : "default schedule with at most " + counted(exploration.departures, "deviation");
  if (exploration.departures > 0) {
    const char* separator = " (";
    for (const Step::Kind kind : exploration.departure_kinds)
      text += std::exchange(separator, " or ") + std::string(name_of(kind));
    if (!exploration.departure_kinds.empty()) text += ")";
  }
  const std::pair<size_t, const char*> bounds[] = {
      {setup.writes, "write"},   {setup.reads, "read"},        {setup.wishes.size(), "command"},
      {setup.restarts, "crash"}, {exploration.losses, "loss"}, {exploration.ticks, "tick"}};
  for (const auto& [count, name] : bounds) {
    if (count > 0) text += ", " + counted(count, name);
  }
  return text;
}

std::vector<Step::Kind> expected_steps(const Exploration& exploration) {
  using Kind = Step::Kind;
  const SetUp& setup = exploration.setup;
  const auto departs = [&](Kind kind) {
    return exploration.departures > 0 && departs_by(exploration, kind);
  };
  const bool parts = departs(Kind::kPart) && !exploration.groups.empty();
  const std::pair<Kind, bool> kinds[] = {
      {Kind::kDeliver, true},
      {Kind::kDurable, true},
      {Kind::kWrite, setup.writes > 0},
      {Kind::kRead, setup.reads > 0},
      {Kind::kWish, !setup.wishes.empty()},
      {Kind::kCrash, departs(Kind::kCrash) || (exploration.all_orders && setup.restarts > 0)},
      {Kind::kLose, departs(Kind::kLose) || exploration.losses > 0},
      {Kind::kDelay, departs(Kind::kDelay)},
      {Kind::kPart, parts},
      {Kind::kMiss, departs(Kind::kMiss)},
      {Kind::kHeal, parts || departs(Kind::kMiss)},
      {Kind::kTick, !exploration.all_orders || exploration.ticks > 0},
      {Kind::kEntry, !setup.entries.empty()},
      {Kind::kTell, !setup.entries.empty()},
  };
  std::vector<Kind> expected;
  for (const auto& [kind, possible] : kinds) {
    if (possible) expected.push_back(kind);
  }
  return expected;
}

Promise promise_of_ends(const Exploration& exploration) {
  return exploration.setup.wishes.empty() ? Promise::kEnds : Promise::kSettles;
}

std::vector<Promise> promises_of(const Exploration& exploration, bool check_ends) {
  std::vector<Promise> promises;
  const SetUp& setup = exploration.setup;
  // Even without writes, reads must return the initial element.
  if (setup.reads > 0 && setup.holds_reads()) promises.push_back(Promise::kReadShowsAll);
  if (!setup.wishes.empty()) promises.push_back(Promise::kOneConfiguration);
  if (check_ends || !exploration.all_orders) promises.push_back(promise_of_ends(exploration));
  return promises;
}

void SearchState::add_calls(std::vector<Step>& steps) const {
  const SetUp& setup = exploration_->setup;
  if (now_.operators().has_wishes())
    steps.push_back({Step::Kind::kWish, now_.operators().next().through});
  const size_t writes = now_.clients().writes() - first_writes_;
  if (writes < setup.writes) {
    for (const size_t node : exploration_->writers) steps.push_back({Step::Kind::kWrite, node});
  }
  const bool writes_are_over = writes == setup.writes && now_.clients().waiting() == 0;
  if (now_.clients().reads() < setup.reads && (exploration_->all_orders || writes_are_over)) {
    for (const size_t node : exploration_->readers) steps.push_back({Step::Kind::kRead, node});
  }
}

// Enumerates the outcomes of a crash: any prefix of the pending batches may have become durable,
// and in-flight messages may be lost with the connections.
void SearchState::add_crashes(size_t node, std::vector<Step>& steps) const {
  if (!now_.cluster().is_up(node)) return;
  const auto& letters = now_.cluster().letters();
  const bool under_way = std::any_of(letters.begin(), letters.end(), [&](const auto& letter) {
    return letter.from == node || letter.to == node;
  });
  for (size_t kept = 0; kept <= now_.cluster().pending(node); ++kept) {
    for (const bool loses : {false, true}) {
      if (under_way || !loses)
        steps.push_back({Step::Kind::kCrash, node, Crash(kept, loses).what()});
    }
  }
}

void SearchState::add_any_order(std::vector<Step>& steps) const {
  const SmallCluster& cluster = now_.cluster();
  for_each_letter(cluster, [&](size_t index, size_t to, bool next_on_link) {
    if (!next_on_link && !exploration_->letters_overtake) return;
    steps.push_back({Step::Kind::kDeliver, to, index});
    if (losses_ < exploration_->losses) steps.push_back({Step::Kind::kLose, to, index});
  });
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (cluster.pending(node) > 0) steps.push_back({Step::Kind::kDurable, node});
    if (now_.crashes() < exploration_->setup.restarts) add_crashes(node, steps);
  }
  if (ticks_ < exploration_->ticks) steps.push_back({Step::Kind::kTick});
}

void SearchState::add_departures(std::vector<Step>& steps) const {
  const SmallCluster& cluster = now_.cluster();
  const auto may = [this](Step::Kind kind) { return departs_by(*exploration_, kind); };
  if (may(Step::Kind::kLose)) {
    for_each_letter(cluster, [&](size_t index, size_t to, bool next_on_link) {
      if (next_on_link) steps.push_back({Step::Kind::kLose, to, index});
    });
  }
  const std::optional<size_t> next = next_letter();
  if (may(Step::Kind::kDelay) && next && cluster.letters().size() > 1)
    steps.push_back({Step::Kind::kDelay, 0, *next});
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (may(Step::Kind::kCrash)) add_crashes(node, steps);
  }
  if (now_.has_parted()) return;
  if (may(Step::Kind::kPart)) {
    for (const uint64_t group : exploration_->groups)
      steps.push_back({Step::Kind::kPart, 0, group});
  }
  if (may(Step::Kind::kMiss)) {
    for (size_t node = 1; node < cluster.nodes(); ++node) {
      if (cluster.is_up(node)) steps.push_back({Step::Kind::kMiss, node});
    }
  }
}

// Returns the oldest message whose sender and receiver are not isolated from each other.
std::optional<size_t> SearchState::next_letter() const {
  const auto& letters = now_.cluster().letters();
  for (size_t i = 0; i < letters.size(); ++i) {
    if (now_.is_cut_off(letters[i].from) == now_.is_cut_off(letters[i].to)) return i;
  }
  return std::nullopt;
}

std::optional<Step> SearchState::plain_step() const {
  const SmallCluster& cluster = now_.cluster();
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (cluster.pending(node) > 0) return Step{Step::Kind::kDurable, node};
  }
  if (const std::optional<size_t> letter = next_letter())
    return Step{Step::Kind::kDeliver, cluster.letters()[*letter].to, *letter};
  if (const std::optional<Step> next = now_.chain_step()) return next;
  if (now_.has_parted())
    return Step{ticks_parted_ < kTicksParted ? Step::Kind::kTick : Step::Kind::kHeal};
  if (now_.why_not_over().empty()) return std::nullopt;
  return Step{Step::Kind::kTick};
}

SearchState::Choices SearchState::choices() const {
  Choices choices;
  if (!plain_) {
    add_any_order(choices.steps);
    choices.over = choices.steps.empty();
  } else {
    const std::optional<Step> plain = plain_step();
    choices.over = !plain;
    if (plain) choices.steps.push_back(*plain);
    if (departures_ < exploration_->departures) add_departures(choices.steps);
  }
  add_calls(choices.steps);
  return choices;
}

void SearchState::check_end(WalkReport& report) const {
  Situation end = now_;
  report_broken_assertions(report, [&] { end.check_end(report); });
}

void SearchState::take(const Step& step, WalkReport& report) {
  using Kind = Step::Kind;
  losses_ += step.kind == Kind::kLose;
  ticks_ += step.kind == Kind::kTick;
  ticks_parted_ = !now_.has_parted() ? 0 : ticks_parted_ + (step.kind == Kind::kTick);
  if (plain_) {
    departures_ += is_departure(step.kind);
    if (ticks_ > size_t(kTicksToEnd))
      report.fail(Property::kClusterSettles, "cluster does not quiesce: " + now_.why_not_over());
  }
  report_broken_assertions(report, [&] { now_.take(step, report); });
}

void SearchState::go_plain_way() {
  plain_ = true;
  losses_ = ticks_ = ticks_parted_ = departures_ = 0;
}

uint64_t SearchState::key() const {
  Fingerprint all;
  using Order = SmallCluster::LetterOrder;
  const Order order = plain_                           ? Order::kMatters
                      : exploration_->letters_overtake ? Order::kMattersNot
                                                       : Order::kMattersWithinLink;
  const auto [high, low] = now_.cluster().fingerprint(order);
  all.add(high);
  all.add(low);
  now_.clients().add_to(all);
  now_.operators().add_to(all);
  for (const size_t number :
       {now_.entries(), now_.crashes(), losses_, ticks_, ticks_parted_, departures_})
    all.add(number);
  all.add(now_.chain().newest().epoch);
  all.add(now_.group());
  all.add(now_.misses_chain());
  return all.digest().first;
}

}  // namespace vordb::sim::explore
