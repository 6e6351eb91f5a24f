#include "sim/explore/operators.h"

#include <algorithm>
#include <utility>

#include "core/api/messages.h"

namespace vordb::sim::explore {

namespace {

constexpr int kTicksToChange = 100;

std::string text_of(const Wish& wish) {
  switch (wish.kind) {
    case Wish::Kind::kJoin:
      return "add a node";
    case Wish::Kind::kLeave:
      return "decommission " + SmallCluster::name(wish.node);
    case Wish::Kind::kRemove:
      return "remove " + SmallCluster::name(wish.node);
    case Wish::Kind::kCreateBucket:
      return "create bucket " + wish.bucket;
  }
  return "";
}

ClientRequest creation_of(const std::string& bucket) {
  ClientRequest request;
  request.operation = Operation::kCreateBucket;
  request.config.name = bucket;
  return request;
}

const Member* member_named(const Configuration& configuration, const std::string& name) {
  for (const Member& m : configuration.members) {
    if (m.node_id == name && m.status != MemberStatus::kRemoved) return &m;
  }
  return nullptr;
}

// Returns null if the node is down, not yet admitted, or removed.
const Member* as_member(const SmallCluster& cluster, size_t node) {
  return cluster.is_up(node) ? member_named(cluster.used(node), SmallCluster::name(node)) : nullptr;
}

}  // namespace

void Operators::ask(SmallCluster& cluster, WalkReport& report) {
  const Wish& wish = next();
  Asked& asked = asked_.emplace_back();
  if (!cluster.is_up(wish.through)) {
    asked.answered = true;
    return;
  }
  report.say(SmallCluster::name(wish.through) + " receives admin command: " + text_of(wish));
  if (wish.kind == Wish::Kind::kJoin) {
    asked.joiner = cluster.nodes();
    cluster.add(wish.through);
  } else if (wish.kind == Wish::Kind::kCreateBucket) {
    asked.request = cluster.submit(wish.through, creation_of(wish.bucket));
  } else {
    ClusterChange change;
    const bool leaves = wish.kind == Wish::Kind::kLeave;
    change.kind = leaves ? ClusterChange::Kind::kLeave : ClusterChange::Kind::kRemove;
    change.node = SmallCluster::name(wish.node);
    change.accept_loss = true;
    asked.request = cluster.change(wish.through, std::move(change));
  }
}

void Operators::look(SmallCluster& cluster, WalkReport& report) {
  for (size_t wish = 0; wish < asked_.size(); ++wish) {
    if (!asked_[wish].answered) judge(wish, cluster, report);
  }
  compare(cluster, report);
}

void Operators::judge(size_t index, SmallCluster& cluster, WalkReport& report) {
  const Wish& wish = (*wishes_)[index];
  Asked& asked = asked_[index];
  if (wish.kind == Wish::Kind::kJoin) {
    const Member* self = as_member(cluster, asked.joiner);
    asked.answered = asked.done = self && self->status == MemberStatus::kUp;
  } else if (wish.kind == Wish::Kind::kCreateBucket) {
    const ClientReply* reply = cluster.reply(asked.request);
    asked.answered = reply != nullptr;
    asked.done = reply && reply->kind != ClientReply::Kind::kError;
  } else {
    const std::optional<ClientError>* answer = cluster.answer(asked.request);
    asked.answered = answer != nullptr;
    asked.done = answer && !*answer;
  }
  if (!asked.done) return;
  ++done_;
  report.say("admin command succeeded: " + text_of(wish));
  if (!holds_anywhere(index, cluster))
    report.fail(Property::kOperatorAnswered, "success reported too early: " + text_of(wish));
  // An operator may shut down a removed node immediately.
  if (wish.kind == Wish::Kind::kLeave || wish.kind == Wish::Kind::kRemove)
    cluster.destroy(wish.node);
}

void Operators::compare(const SmallCluster& cluster, WalkReport& report) {
  used_.resize(cluster.nodes());
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (!cluster.is_up(node)) continue;
    const Configuration& used = cluster.used(node);
    if (used.epoch == used_[node]) continue;
    used_[node] = used.epoch;
    const auto [at, fresh] = chosen_.try_emplace(used.epoch, checksum(used));
    if (fresh) report.say(SmallCluster::name(node) + " uses epoch " + std::to_string(used.epoch));
    compared_ += !fresh;
    if (at->second != checksum(used)) {
      report.fail(Property::kOneConfiguration,
                  "epoch " + std::to_string(used.epoch) + " has two configurations");
    }
  }
}

void Operators::lose_answers(size_t node) {
  for (size_t wish = 0; wish < asked_.size(); ++wish) {
    const Wish& asked = (*wishes_)[wish];
    if (asked.kind != Wish::Kind::kJoin && asked.through == node) asked_[wish].answered = true;
  }
}

std::string Operators::why_unsettled(const SmallCluster& cluster) const {
  for (size_t wish = 0; wish < asked_.size(); ++wish) {
    if (!asked_[wish].answered)
      return "admin command does not finish: " + text_of((*wishes_)[wish]);
  }
  uint64_t epoch = 0;
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (!cluster.is_up(node)) continue;
    const Configuration& used = cluster.used(node);
    if (used.epoch == 0) return SmallCluster::name(node) + " is not admitted";
    if (!as_member(cluster, node)) continue;
    if (epoch != 0 && used.epoch != epoch) return "members do not converge on one configuration";
    for (const Member& m : used.members) {
      if (m.status == MemberStatus::kJoining || m.status == MemberStatus::kLeaving)
        return m.node_id + " is stuck joining or leaving";
    }
    epoch = used.epoch;
  }
  return epoch != 0 ? "" : "no members remain";
}

// Returns whether `configuration` reflects the command at `index`.
bool Operators::holds(size_t wish, const Configuration& configuration) const {
  const Wish& asked = (*wishes_)[wish];
  switch (asked.kind) {
    case Wish::Kind::kJoin:
      return member_named(configuration, SmallCluster::name(asked_[wish].joiner)) != nullptr;
    case Wish::Kind::kLeave:
    case Wish::Kind::kRemove:
      return member_named(configuration, SmallCluster::name(asked.node)) == nullptr;
    case Wish::Kind::kCreateBucket:
      return configuration.bucket(asked.bucket) != nullptr;
  }
  return false;
}

bool Operators::holds_anywhere(size_t wish, const SmallCluster& cluster) const {
  for (size_t node = 0; node < cluster.nodes(); ++node) {
    if (cluster.is_up(node) && holds(wish, cluster.used(node))) return true;
  }
  return false;
}

void Operators::check_end(SmallCluster& cluster, WalkReport& report) const {
  size_t member = 0;
  while (!as_member(cluster, member)) ++member;
  for (size_t wish = 0; wish < asked_.size(); ++wish) {
    if (asked_[wish].done && !holds(wish, cluster.used(member))) {
      report.fail(Property::kOperatorAnswered,
                  "successful admin command was undone: " + text_of((*wishes_)[wish]));
    }
  }
  const ClientReply* reply =
      cluster.await(cluster.submit(member, creation_of("last")), kTicksToChange);
  if (!reply || reply->kind == ClientReply::Kind::kError) {
    report.fail(Property::kClusterSettles, "remaining members cannot change the configuration: " +
                                               (reply ? reply->error.message : "no response"));
  }
}

void Operators::add_to(Fingerprint& fingerprint) const {
  for (const Asked& asked : asked_) {
    fingerprint.add(asked.joiner);
    fingerprint.add(uint64_t(asked.answered) << 1 | uint64_t(asked.done));
  }
  for (const auto& [epoch, digest] : chosen_) {
    fingerprint.add(epoch);
    fingerprint.add(digest);
  }
}

}  // namespace vordb::sim::explore
