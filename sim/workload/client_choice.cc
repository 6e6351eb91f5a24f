// The client's random choices: the target node and the optional fields of a call.
#include <algorithm>
#include <utility>

#include "sim/checkers/oracle.h"
#include "sim/workload/client.h"

namespace vordb::sim {

namespace {
constexpr size_t kContextsKept = 8;
}

// Always true in a normal run. An edited recording can skip a call here and still keep the timing
// of the next one.
bool SimClient::should_issue_call() {
  if (calls_.yes(Decision::kSendsRequest)) return true;
  if (calls_.chance(Decision::kIdlesLong, 0)) {
    const uint64_t until_us = calls_.below(Decision::kIdleTime, kIdleUsMax);
    host_->schedule_wakeup(index_, std::max(until_us, host_->now_us()) - host_->now_us());
  } else {
    schedule_next_call();
  }
  return false;
}

bool SimClient::is_sticky() const {
  // Scripted calls must complete, so the client does not wait for an unavailable node.
  if (mode_ == Mode::kScript) return false;
  return uint64_t{index_} * 1'000'000 < uint64_t{plan_.sticky_per_million} * plan_.clients;
}

void SimClient::choose_node(Call& call) {
  if (call.pinned) return;
  if (!node_chosen_) {
    node_ = index_ % host_->nodes();
    node_chosen_ = true;
  } else if (host_->nodes() > 1 && !is_sticky() &&
             choices_.chance(Decision::kSwitchesNode, plan_.switch_per_million)) {
    switch_node();
  }
  call.node = node_;
}

void SimClient::switch_node() {
  if (host_->nodes() == 1) return;
  const uint32_t next = uint32_t(choices_.below(Decision::kNode, host_->nodes()));
  stats_->switches += next != node_;
  node_ = next;
}

// Adds a user to the call, and possibly an idempotency key and a saved causal token.
void SimClient::add_request_options(Call& call, const Choices& choices) {
  call.user = host_->pick_user(choices);
  const bool on_key = row_of(call.operation).is_key_op;
  const bool churns = catalogue_.bucket(call.bucket).churns;
  // Idempotency keys are dropped with their bucket, so a retry would execute again in a recreated
  // one.
  if (call.is_mutation() && on_key && !churns && call.w == 0 &&
      choices.chance(Decision::kHasToken, plan_.token_per_million))
    call.request_token =
        "t" + std::to_string(choices.bits(Decision::kToken)) + "-" + std::to_string(index_);
  const bool hostile = index_ < plan_.hostile;
  if (hostile && !call.request_token.empty())
    call.request_token = colliding_keys_.next(call) + "-" + std::to_string(index_);
  if (hostile && on_key && !contexts_.empty() && choices.chance(Decision::kForges, 500'000)) {
    call.context = forge_context(contexts_.back().context, choices);
    call.forged = true;
    return;
  }
  if (!on_key || churns || !choices.chance(Decision::kGivesContext, plan_.context_per_million))
    return;
  // A counter reset with a context has special semantics, which the oracles do not model.
  if (call.operation == Operation::kDelete) return;
  for (const SavedContext& saved : contexts_) {
    if (saved.bucket != call.bucket || saved.key != call.key) continue;
    call.context = saved.context;
    call.context_origin = saved.origin;
    call.context_of_whole_key = saved.whole_key;
    call.context_elements = saved.elements;
    call.guarantee = saved.guarantee;
    ++stats_->contexts_sent;
    return;
  }
}

void SimClient::save_context(const Call& call, const ClientReply& reply) {
  if (reply.context.empty()) return;
  std::erase_if(contexts_, [&](const SavedContext& s) {
    return s.bucket == call.bucket && s.key == call.key &&
           choices_.chance(Decision::kForgetsContext, 500'000);
  });
  if (contexts_.size() >= kContextsKept) contexts_.erase(contexts_.begin());
  const bool whole_key = !call.is_mutation() && call.operation != Operation::kSetContains &&
                         call.limit == 0 && !call.after;
  std::shared_ptr<std::vector<uint32_t>> elements;
  if (whole_key && call.operation == Operation::kSetMembers) {
    elements = std::make_shared<std::vector<uint32_t>>();
    for (const std::string& item : reply.items) {
      if (const auto element = Catalogue::element_index(item)) elements->push_back(*element);
    }
  }
  contexts_.push_back({call.bucket, call.key, reply.context, call.span, whole_key,
                       std::move(elements), oracles_->guarantee_of(call, reply)});
}

}  // namespace vordb::sim
