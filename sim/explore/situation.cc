#include "sim/explore/situation.h"

#include <algorithm>
#include <string>
#include <vector>

#include "core/base/assert.h"
#include "sim/machine/message_coverage.h"

namespace vordb::sim::explore {

namespace {

// Shorter than an isolation lasts, so that the search reaches writes with an unknown outcome.
constexpr uint64_t kPatienceMs = 500;
// A configuration change takes longer than a write.
constexpr uint64_t kPatienceOfOperatorsMs = 1000;

std::string text_of(const Partition& partition) {
  const auto list = [](const std::vector<NodeNumber>& nodes) {
    std::string text = "{";
    for (const NodeNumber node : nodes) text += std::to_string(node - 1);
    return text + "}";
  };
  std::string text = list(partition.owners);
  if (partition.move != 0) text += "->" + list(partition.next);
  if (!partition.draining.empty()) text += ", draining: " + list(partition.draining);
  return text;
}

bool are_owners(const std::vector<size_t>& nodes, const Partition& partition) {
  return nodes.size() == partition.owners.size() &&
         std::all_of(nodes.begin(), nodes.end(), [&](size_t node) {
           return contains(partition.owners, SmallCluster::number(node));
         });
}

EntryChain first_chain(const SetUp& setup, const Configuration& founded) {
  EntryChain chain(founded);
  if (!setup.wishes.empty()) return chain;  // such models have no data requests
  BucketConfig bucket;
  bucket.name = "b";
  bucket.type = BucketType::kOrswot;
  bucket.replication_n = setup.n;
  bucket.write_quorum = setup.w;
  bucket.read_quorum = setup.r;
  absl::StatusOr<Configuration> with_bucket = create_bucket(chain.newest(), bucket);
  VORDB_ASSERT(with_bucket.ok(), "the model's bucket configuration is invalid");
  chain.append(*std::move(with_bucket));
  return chain;
}

}  // namespace

const char* name_of(Step::Kind kind) {
  switch (kind) {
    case Step::Kind::kDeliver:
      return "deliver";
    case Step::Kind::kLose:
      return "lose";
    case Step::Kind::kDelay:
      return "delay";
    case Step::Kind::kDurable:
      return "durable";
    case Step::Kind::kCrash:
      return "crash";
    case Step::Kind::kTick:
      return "tick";
    case Step::Kind::kTell:
      return "tell";
    case Step::Kind::kEntry:
      return "entry";
    case Step::Kind::kDrained:
      return "drained";
    case Step::Kind::kWrite:
      return "write";
    case Step::Kind::kRead:
      return "read";
    case Step::Kind::kWish:
      return "wish";
    case Step::Kind::kPart:
      return "part";
    case Step::Kind::kMiss:
      return "miss";
    case Step::Kind::kHeal:
      return "heal";
  }
  return "";
}

Situation::Situation(const SetUp& setup)
    : setup_(&setup),
      cluster_(setup.nodes, setup.wishes.empty() ? kPatienceMs : kPatienceOfOperatorsMs),
      chain_(first_chain(setup, cluster_.used(0))),
      clients_(setup.holds_reads()),
      operators_(setup.wishes) {
  if (members_keep_chain()) return;
  cluster_.keep_chain();
  SetUp to_owners;
  if (!are_owners(setup.owners, chain_.newest().partitions[0]))
    to_owners.entries = {{Entry::Kind::kMove, setup.owners, 0}, {Entry::Kind::kCutOver, {}, 0}};
  setup_ = &to_owners;
  const bool there = come_to_rest();
  VORDB_ASSERT(there, "the empty partition did not move to the model's initial owners");
  cluster_.run(kQuietTicks);
  setup_ = &setup;
  entries_ = 0;
}

bool Situation::take(const Step& step, WalkReport& report) {
  switch (step.kind) {
    case Step::Kind::kDeliver:
      cluster_.deliver(step.what);
      break;
    case Step::Kind::kLose:
      cluster_.lose(step.what);
      break;
    case Step::Kind::kDelay:
      cluster_.delay(step.what);
      break;
    case Step::Kind::kDurable:
      if (cluster_.pending(step.node) == 0) return false;
      cluster_.make_durable(step.node);
      break;
    case Step::Kind::kCrash: {
      const Crash crash(step.what);
      ++crashes_;
      clients_.lose_answers(step.node);
      operators_.lose_answers(step.node);
      report.say(SmallCluster::name(step.node) + " crashes" +
                 (crash.kept > 0 ? " just after a batch became durable" : "") +
                 (crash.loses_letters ? ", loses its in-flight messages," : "") + " and restarts");
      cluster_.restart(step.node, crash.kept, crash.loses_letters);
      break;
    }
    case Step::Kind::kTick:
      cluster_.tick();
      break;
    case Step::Kind::kTell:
      if (!tell(step.node, step.what, report)) return false;
      break;
    case Step::Kind::kEntry:
      if (!choose_next_entry(report)) return false;
      break;
    case Step::Kind::kDrained:
      if (!chain_.try_append(chain_.with_drained(cluster_))) return false;
      break;
    case Step::Kind::kWrite:
      clients_.write(step.node, cluster_, report);
      break;
    case Step::Kind::kRead:
      clients_.read(step.node, cluster_, report);
      break;
    case Step::Kind::kWish:
      operators_.ask(cluster_, report);
      break;
    case Step::Kind::kPart:
      group_ = step.what;
      break;
    case Step::Kind::kMiss:
      misses_chain_ = step.node;
      break;
    case Step::Kind::kHeal:
      group_ = 0;
      misses_chain_ = 0;
      break;
  }
  look(report);
  return true;
}

void Situation::look(WalkReport& report) {
  clients_.look(cluster_, chain_.newest().epoch, report);
  if (members_keep_chain()) operators_.look(cluster_, report);
}

std::string Situation::describe(const Step& step) const {
  const auto letter = [&] {
    const SmallCluster::Letter& letter = cluster_.letters()[step.what];
    return "the " + name_of_message(letter.message->SerializeAsString()) + " from " +
           SmallCluster::name(letter.from) + " to " + SmallCluster::name(letter.to);
  };
  switch (step.kind) {
    case Step::Kind::kDeliver:
      return letter() + " arrives";
    case Step::Kind::kLose:
      return letter() + " is lost";
    case Step::Kind::kDelay:
      return letter() + " is delayed behind all other messages";
    case Step::Kind::kDurable:
      return "a batch of " + SmallCluster::name(step.node) + " becomes durable";
    case Step::Kind::kTick:
      return "the clock ticks";
    case Step::Kind::kDrained:
      return "committed: former owners have completed their handoff";
    case Step::Kind::kPart: {
      std::string nodes;
      for (size_t node = 0; node < cluster_.nodes(); ++node) {
        if ((step.what >> node & 1) != 0) nodes += " " + SmallCluster::name(node);
      }
      return "isolated from the other nodes:" + nodes;
    }
    case Step::Kind::kMiss:
      return SmallCluster::name(step.node) + " stops receiving configuration updates";
    case Step::Kind::kHeal:
      return "all faults heal: no node is isolated and all receive configuration updates";
    default:
      return "";
  }
}

bool Situation::tell(size_t node, uint64_t epoch, WalkReport& report) {
  if (!cluster_.is_up(node) || epoch <= cluster_.used(node).epoch) return false;
  const Configuration& told = chain_.at(epoch);
  report.say(SmallCluster::name(node) + " receives configuration " + text_of(told.partitions[0]));
  cluster_.tell(node, told);
  return true;
}

bool Situation::choose_next_entry(WalkReport& report) {
  if (!has_entries()) return false;
  const Entry& entry = setup_->entries[entries_];
  if (!chain_.try_append(chain_.with(entry, cluster_))) return false;
  ++entries_;
  if (entry.removes_node()) {
    cluster_.destroy(entry.node);
    report.say(SmallCluster::name(entry.node) + " is removed and its disk is destroyed");
  }
  report.say("committed: " + text_of(chain_.newest().partitions[0]));
  return true;
}

std::optional<Step> Situation::chain_step() const {
  if (members_keep_chain()) return std::nullopt;
  if (has_entries() && chain_.with(setup_->entries[entries_], cluster_))
    return Step{Step::Kind::kEntry};
  if (chain_.with_drained(cluster_)) return Step{Step::Kind::kDrained};
  const uint64_t newest = chain_.newest().epoch;
  for (size_t node = 0; node < cluster_.nodes(); ++node) {
    const bool hears = !is_cut_off(node) && (node == 0 || node != misses_chain_);
    if (hears && cluster_.is_up(node) && cluster_.used(node).epoch < newest)
      return Step{Step::Kind::kTell, node, newest};
  }
  return std::nullopt;
}

std::string Situation::why_not_over() const {
  if (members_keep_chain()) return operators_.why_unsettled(cluster_);
  if (has_entries()) return "a configuration entry of the model never becomes enabled";
  if (chain_.newest().partitions[0].move != 0) return "the partition move is still in progress";
  if (!at_rest()) return "former owners have not completed their handoff";
  if (clients_.waiting() > 0) return "a client request is still pending";
  return cluster_.why_owners_differ(chain_.newest());
}

bool Situation::at_rest() const {
  const Partition& partition = chain_.newest().partitions[0];
  return !has_entries() && partition.move == 0 && partition.draining.empty();
}

void Situation::tell_all() {
  cluster_.settle();  // a node that is still persisting a configuration ignores newer ones
  for (size_t node = 0; node < cluster_.nodes(); ++node) {
    if (cluster_.is_up(node) && cluster_.used(node).epoch < chain_.newest().epoch)
      cluster_.tell(node, chain_.newest());
  }
  cluster_.settle();
}

void Situation::let_pass(WalkReport& report) {
  if (!members_keep_chain()) {
    chain_.try_append(chain_.with_drained(cluster_));
    tell_all();
  }
  cluster_.run(1);
  look(report);
}

bool Situation::come_to_rest() {
  WalkReport unheard;
  for (int ticks = 0; ticks < kTicksToEnd; ++ticks) {
    choose_next_entry(unheard);
    chain_.try_append(chain_.with_drained(cluster_));
    tell_all();
    if (at_rest()) return true;
    cluster_.run(1);
  }
  return false;
}

void Situation::add_first_element() {
  WalkReport report;
  clients_.write(0, cluster_, report);
  cluster_.run(kQuietTicks);
  clients_.look(cluster_, chain_.newest().epoch, report);
  VORDB_ASSERT(clients_.acknowledged() == 1 && cluster_.why_owners_differ(chain_.newest()).empty(),
               "a fault-free write did not reach all owners");
}

void Situation::check_end(WalkReport& report) {
  if (members_keep_chain()) return operators_.check_end(cluster_, report);
  for (size_t node = 0; node < cluster_.nodes(); ++node) {
    if (cluster_.is_up(node) && cluster_.used(node).is_member(SmallCluster::number(node)))
      clients_.read_in_the_end(node, cluster_, report);
  }
}

}  // namespace vordb::sim::explore
