#include "sim/explore/search_state.h"

#include <algorithm>
#include <utility>

#include "sim/checkers/assertion_failure.h"
#include "sim/random/pluralize.h"

namespace vordb::sim::explore {

namespace {

// How long an isolation or a withheld configuration lasts once no other step is enabled: twice the
// duration of a move.
constexpr size_t kFaultDurationTicks = 14;

// Calls visit(index, receiver, is_first_on_its_link) for each in-flight message.
template <typename Visit>
void for_each_packet(const SmallCluster& cluster, Visit visit) {
  uint64_t links = 0;  // bit mask of the links seen so far
  for (size_t i = 0; i < cluster.packets().size(); ++i) {
    const SmallCluster::Packet& packet = cluster.packets()[i];
    const uint64_t link = uint64_t{1} << (packet.from * 8 + packet.to);
    visit(i, packet.to, (links & link) == 0);
    links |= link;
  }
}

// Runs `act` and reports a failed assertion as a violation.
template <typename Act>
void report_broken_assertions(PathReport& report, Act act) {
  try {
    act();
  } catch (const AssertionFailure& broken) {
    const std::string message = "assertion failed: " + broken.text;
    report.log(message);
    report.fail(Property::kAssertionsHold, message);
  }
}

bool is_deviation(Step::Kind kind) {
  return kind == Step::Kind::kLose || kind == Step::Kind::kDelay || kind == Step::Kind::kCrash ||
         kind == Step::Kind::kIsolate || kind == Step::Kind::kWithhold;
}

// Returns whether the exploration allows deviations of this kind.
bool allows_deviation(const Exploration& exploration, Step::Kind kind) {
  const std::vector<Step::Kind>& only = exploration.deviation_kinds;
  return !exploration.exhaustive && is_deviation(kind) &&
         (only.empty() || std::ranges::contains(only, kind));
}

}  // namespace

SearchState::SearchState(const Exploration& exploration)
    : exploration_(&exploration),
      system_(exploration.model),
      on_default_schedule_(!exploration.exhaustive) {
  if (exploration.model.commands.empty()) system_.add_first_element();
  initial_writes_ = system_.clients().writes();
}

const char* text_of(CheckedProperty property) {
  switch (property) {
    case CheckedProperty::kReadYourWrites:
      return "a read returns every element acknowledged or observed before it started";
    case CheckedProperty::kConvergence:
      return "the cluster quiesces with identical replicas, and every member returns all data";
    case CheckedProperty::kConfigurationAgreement:
      return "each epoch has exactly one configuration";
    case CheckedProperty::kAdminCompletion:
      return "admin commands finish, successful ones take effect, and all members agree";
  }
  return "";
}

std::string describe_search(const Exploration& exploration) {
  const Model& model = exploration.model;
  std::string text = pluralize(model.nodes, "node");
  if (model.commands.empty())
    text += ", N=" + std::to_string(model.n) + ", W=" + std::to_string(model.w) +
            ", R=" + std::to_string(model.r);
  text += "; ";
  text += exploration.exhaustive
              ? "all interleavings"
              : "default schedule with at most " + pluralize(exploration.deviations, "deviation");
  if (exploration.deviations > 0) {
    const char* separator = " (";
    for (const Step::Kind kind : exploration.deviation_kinds)
      text += std::exchange(separator, " or ") + std::string(name_of(kind));
    if (!exploration.deviation_kinds.empty()) text += ")";
  }
  const std::pair<size_t, const char*> bounds[] = {
      {model.writes, "write"},   {model.reads, "read"},        {model.commands.size(), "command"},
      {model.restarts, "crash"}, {exploration.losses, "loss"}, {exploration.ticks, "tick"}};
  for (const auto& [count, name] : bounds) {
    if (count > 0) text += ", " + pluralize(count, name);
  }
  return text;
}

std::vector<Step::Kind> expected_steps(const Exploration& exploration) {
  using Kind = Step::Kind;
  const Model& model = exploration.model;
  const auto deviates = [&](Kind kind) {
    return exploration.deviations > 0 && allows_deviation(exploration, kind);
  };
  const bool isolates = deviates(Kind::kIsolate) && !exploration.isolation_groups.empty();
  const std::pair<Kind, bool> kinds[] = {
      {Kind::kDeliver, true},
      {Kind::kMakeDurable, true},
      {Kind::kWrite, model.writes > 0},
      {Kind::kRead, model.reads > 0},
      {Kind::kAdmin, !model.commands.empty()},
      {Kind::kCrash, deviates(Kind::kCrash) || (exploration.exhaustive && model.restarts > 0)},
      {Kind::kLose, deviates(Kind::kLose) || exploration.losses > 0},
      {Kind::kDelay, deviates(Kind::kDelay)},
      {Kind::kIsolate, isolates},
      {Kind::kWithhold, deviates(Kind::kWithhold)},
      {Kind::kHeal, isolates || deviates(Kind::kWithhold)},
      {Kind::kTick, !exploration.exhaustive || exploration.ticks > 0},
      {Kind::kCommitEntry, !model.entries.empty()},
      {Kind::kSendConfig, !model.entries.empty()},
  };
  std::vector<Kind> expected;
  for (const auto& [kind, possible] : kinds) {
    if (possible) expected.push_back(kind);
  }
  return expected;
}

CheckedProperty terminal_property(const Exploration& exploration) {
  return exploration.model.commands.empty() ? CheckedProperty::kConvergence
                                            : CheckedProperty::kAdminCompletion;
}

std::vector<CheckedProperty> checked_properties(const Exploration& exploration,
                                                bool check_termination) {
  std::vector<CheckedProperty> properties;
  const Model& model = exploration.model;
  // Even without writes, reads must return the initial element.
  if (model.reads > 0 && model.has_strict_reads())
    properties.push_back(CheckedProperty::kReadYourWrites);
  if (!model.commands.empty()) properties.push_back(CheckedProperty::kConfigurationAgreement);
  if (check_termination || !exploration.exhaustive)
    properties.push_back(terminal_property(exploration));
  return properties;
}

void SearchState::add_requests(std::vector<Step>& steps) const {
  const Model& model = exploration_->model;
  if (system_.admin_workload().has_commands())
    steps.push_back({Step::Kind::kAdmin, system_.admin_workload().next().receiver});
  const size_t writes = system_.clients().writes() - initial_writes_;
  if (writes < model.writes) {
    for (const size_t node : exploration_->writers) steps.push_back({Step::Kind::kWrite, node});
  }
  const bool writes_done = writes == model.writes && system_.clients().pending_requests() == 0;
  if (system_.clients().reads() < model.reads && (exploration_->exhaustive || writes_done)) {
    for (const size_t node : exploration_->readers) steps.push_back({Step::Kind::kRead, node});
  }
}

// Enumerates the outcomes of a crash: any prefix of the pending batches may have become durable,
// and in-flight messages may be lost with the connections.
void SearchState::add_crashes(size_t node, std::vector<Step>& steps) const {
  if (!system_.cluster().is_up(node)) return;
  const auto& packets = system_.cluster().packets();
  const bool in_flight = std::any_of(packets.begin(), packets.end(), [&](const auto& packet) {
    return packet.from == node || packet.to == node;
  });
  for (size_t kept = 0; kept <= system_.cluster().pending_batches(node); ++kept) {
    for (const bool loses : {false, true}) {
      if (in_flight || !loses)
        steps.push_back({Step::Kind::kCrash, node, Crash(kept, loses).encoded()});
    }
  }
}

void SearchState::add_enabled_steps(std::vector<Step>& steps) const {
  const SmallCluster& cluster = system_.cluster();
  for_each_packet(cluster, [&](size_t index, size_t to, bool next_on_link) {
    if (!next_on_link && !exploration_->reorder_within_link) return;
    steps.push_back({Step::Kind::kDeliver, to, index});
    if (losses_ < exploration_->losses) steps.push_back({Step::Kind::kLose, to, index});
  });
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (cluster.pending_batches(node) > 0) steps.push_back({Step::Kind::kMakeDurable, node});
    if (system_.crashes() < exploration_->model.restarts) add_crashes(node, steps);
  }
  if (ticks_ < exploration_->ticks) steps.push_back({Step::Kind::kTick});
}

void SearchState::add_deviations(std::vector<Step>& steps) const {
  const SmallCluster& cluster = system_.cluster();
  const auto allows = [this](Step::Kind kind) { return allows_deviation(*exploration_, kind); };
  if (allows(Step::Kind::kLose)) {
    for_each_packet(cluster, [&](size_t index, size_t to, bool next_on_link) {
      if (next_on_link) steps.push_back({Step::Kind::kLose, to, index});
    });
  }
  const std::optional<size_t> next = next_packet();
  if (allows(Step::Kind::kDelay) && next && cluster.packets().size() > 1)
    steps.push_back({Step::Kind::kDelay, 0, *next});
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (allows(Step::Kind::kCrash)) add_crashes(node, steps);
  }
  if (system_.has_active_fault()) return;
  if (allows(Step::Kind::kIsolate)) {
    for (const uint64_t group : exploration_->isolation_groups)
      steps.push_back({Step::Kind::kIsolate, 0, group});
  }
  if (allows(Step::Kind::kWithhold)) {
    for (size_t node = 1; node < cluster.nodes(); ++node) {
      if (cluster.is_up(node)) steps.push_back({Step::Kind::kWithhold, node});
    }
  }
}

// Returns the oldest message whose sender and receiver are not isolated from each other.
std::optional<size_t> SearchState::next_packet() const {
  const auto& packets = system_.cluster().packets();
  for (size_t i = 0; i < packets.size(); ++i) {
    if (system_.is_isolated(packets[i].from) == system_.is_isolated(packets[i].to)) return i;
  }
  return std::nullopt;
}

std::optional<Step> SearchState::default_step() const {
  const SmallCluster& cluster = system_.cluster();
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (cluster.pending_batches(node) > 0) return Step{Step::Kind::kMakeDurable, node};
  }
  if (const std::optional<size_t> packet = next_packet())
    return Step{Step::Kind::kDeliver, cluster.packets()[*packet].to, *packet};
  if (const std::optional<Step> next = system_.config_step()) return next;
  if (system_.has_active_fault())
    return Step{fault_ticks_ < kFaultDurationTicks ? Step::Kind::kTick : Step::Kind::kHeal};
  if (system_.nonterminal_reason().empty()) return std::nullopt;
  return Step{Step::Kind::kTick};
}

SearchState::EnabledSteps SearchState::enabled_steps() const {
  EnabledSteps choices;
  if (!on_default_schedule_) {
    add_enabled_steps(choices.steps);
    choices.is_terminal = choices.steps.empty();
  } else {
    const std::optional<Step> step = default_step();
    choices.is_terminal = !step;
    if (step) choices.steps.push_back(*step);
    if (deviations_ < exploration_->deviations) add_deviations(choices.steps);
  }
  add_requests(choices.steps);
  return choices;
}

void SearchState::check_final_state(PathReport& report) const {
  SystemState end = system_;
  report_broken_assertions(report, [&] { end.check_final_state(report); });
}

void SearchState::take(const Step& step, PathReport& report) {
  using Kind = Step::Kind;
  losses_ += step.kind == Kind::kLose;
  ticks_ += step.kind == Kind::kTick;
  fault_ticks_ = !system_.has_active_fault() ? 0 : fault_ticks_ + (step.kind == Kind::kTick);
  if (on_default_schedule_) {
    deviations_ += is_deviation(step.kind);
    if (ticks_ > size_t(kMaxTicksToFinish))
      report.fail(Property::kClusterConvergence,
                  "cluster does not quiesce: " + system_.nonterminal_reason());
  }
  report_broken_assertions(report, [&] { system_.take(step, report); });
}

void SearchState::use_default_schedule() {
  on_default_schedule_ = true;
  losses_ = ticks_ = fault_ticks_ = deviations_ = 0;
}

uint64_t SearchState::key() const {
  Fingerprint all;
  using Order = SmallCluster::PacketOrder;
  const Order order = on_default_schedule_                ? Order::kTotal
                      : exploration_->reorder_within_link ? Order::kIgnored
                                                          : Order::kPerLink;
  const auto [high, low] = system_.cluster().fingerprint(order);
  all.add(high);
  all.add(low);
  system_.clients().add_to(all);
  system_.admin_workload().add_to(all);
  for (const size_t number :
       {system_.committed_entries(), system_.crashes(), losses_, ticks_, fault_ticks_, deviations_})
    all.add(number);
  all.add(system_.config_log().newest().epoch);
  all.add(system_.isolated_nodes());
  all.add(system_.stale_node());
  return all.digest().first;
}

}  // namespace vordb::sim::explore
