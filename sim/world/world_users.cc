// Simulated operators change users during the load: several changes at once, each through any node.
#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "sim/world/world.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kUserChangesAtOnceMax = 4;

std::string user_change_text(const UserChange& change) {
  constexpr const char* kVerbs[] = {"create", "grant",           "revoke",
                                    "rotate", "rotate --finish", "delete"};
  std::string text = absl::StrCat(kVerbs[size_t(change.kind)], " ", change.name);
  for (const Grant& grant : change.grants) absl::StrAppend(&text, " ", to_string(grant));
  return text;
}

}  // namespace

void World::change_users() {
  if (scenario_.workload.users == 0 || phase_ != Phase::kLoad) return;
  const Choices choices = chooser_.stream(StreamKind::kUsers);
  for (uint64_t left = choices.below(Decision::kUserChanges, kUserChangesAtOnceMax + 1); left > 0;
       --left) {
    SimNode& node = machine(uint32_t(choices.below(Decision::kMachine, nodes())));
    const bool runs = node.up() && node.paused_until_us() <= now_us_;
    if (!runs || !operators_->accepts_clients(node.number())) continue;
    const std::shared_ptr<const Configuration> known = node.shards()[0].configuration();
    const ClusterChange change = users_.next_change(*known, choices);
    trace_operator(absl::StrCat("user change ", change.request - kFirstUserRequest, " at ",
                                machine_name(node.number()), ": ", user_change_text(change.user)));
    user_oracle_.on_request(change, *known);
    node.change_cluster(change);
  }
}

// Checked immediately, because a little later every shard would have caught up anyway.
void World::on_user_change_response(uint32_t node, const ClusterChangeReply& reply) {
  trace_operator(absl::StrCat("user change ", reply.request - kFirstUserRequest, ": ",
                              reply.error ? reply.error->message : "ok"));
  uint64_t in_use = UINT64_MAX;
  for (const Shard& shard : machine(node).shards()) {
    user_oracle_.on_configuration(*shard.configuration(), findings_);
    in_use = std::min(in_use, shard.configuration()->epoch);
  }
  user_oracle_.on_response(reply, in_use, findings_);
}

}  // namespace vordb::sim
