#include "sim/workload/client.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "sim/checkers/error_oracle.h"
#include "sim/checkers/oracle.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kAttemptsMax = 6;
constexpr uint64_t kRetryAfterUs = 20'000;
// A node keeps an idempotency key for 10 minutes of HLC time, so a later retry may execute again.
constexpr uint64_t kIdempotencyWindowMs = 9 * 60'000;
// After this many consecutive refused connections, even a sticky client switches nodes.
constexpr uint32_t kConnectFailuresMax = 20;

}  // namespace

SimClient::SimClient(uint32_t index, const WorkloadPlan& plan, const Catalogue& catalogue,
                     const Workload& workload, Chooser& chooser, Oracles& oracles,
                     ClientStats& stats, ClientHost& host)
    : index_(index),
      plan_(plan),
      catalogue_(catalogue),
      workload_(workload),
      choices_(chooser, {StreamKind::kClient, index}),
      calls_(chooser, {StreamKind::kCalls, index}),
      pipelined_calls_(chooser, {StreamKind::kPipeline, index}),
      oracles_(oracles),
      stats_(stats),
      host_(host) {}

void SimClient::on_wakeup() {
  if (early_response_.has_value())
    return on_response(*std::exchange(early_response_, std::nullopt), false);
  if (current_.has_value()) {
    if (!waiting_) send();  // a retry
    return;
  }
  if (mode_ == Mode::kScript) {
    if (!script_.empty()) begin_call(script_.front());
  } else if (mode_ == Mode::kLoad) {
    if (to_repeat_.has_value()) {
      repeating_ = std::exchange(to_repeat_, std::nullopt);
      current_ = repeating_->call;
      current_->attempts = 0;
      send();
      return;
    }
    if (!should_issue_call()) return;
    Call call = workload_->next(calls_);
    add_request_options(call, calls_);
    begin_call(std::move(call));
  }
}

void SimClient::schedule_next_call() {
  host_->schedule_wakeup(index_, choices_.below(Decision::kThinkTime, plan_.think_us_max + 1));
}

void SimClient::begin_call(Call call) {
  call.id = host_->next_call_id();
  listed_.clear();
  choose_node(call);
  report_begin(call, host_->step());
  current_ = std::move(call);
  hang_up_ = mode_ == Mode::kLoad && choices_.chance(Decision::kHangsUp, plan_.abandon_per_million);
  has_timeout_ = mode_ == Mode::kLoad && host_->nodes() > 1 &&
                 choices_.chance(Decision::kIsImpatient, plan_.timeout_per_million);
  const bool no_pipelining = hang_up_ || has_timeout_;
  send();
  if (!no_pipelining && mode_ == Mode::kLoad && waiting_ &&
      choices_.chance(Decision::kPipelines, plan_.pipeline_per_million))
    send_pipelined();
}

void SimClient::report_begin(Call& call, Step step) {
  call.client = index_;
  call.span = {step, kNever};
  call.now = host_->clock_bounds();
  clock_steps_at_begin_ = host_->clock_steps();
  ++stats_->calls;
  ++stats_->by_operation[size_t(call.operation)];
  oracles_->on_begin(call);
}

void SimClient::send() {
  ++current_->attempts;
  ++request_id_;
  sent_at_us_ = host_->now_us();
  disconnected_ = false;
  if (host_->is_tracing()) trace_call(*current_, repeating_.has_value() ? "sent again" : "sent");
  if (!current_->pinned) current_->node = node_;
  if (!host_->send_request(index_, current_->node, current_->user,
                           encode_call(catalogue_, *current_, request_id_))) {
    // Connection refused: the attempt does not count.
    --current_->attempts;
    waiting_ = false;
    if (!is_sticky() || ++connect_failures_ > kConnectFailuresMax) {
      connect_failures_ = 0;
      switch_node();
    }
    host_->schedule_wakeup(index_,
                           kRetryAfterUs + choices_.below(Decision::kRetryWait, kRetryAfterUs));
    return;
  }
  waiting_ = true;
  connect_failures_ = 0;
  if (hang_up_) {
    hang_up_ = false;
    ++stats_->abandoned;
    abandon(true);
  }
}

ClockBounds SimClient::bounds_at_end(const Call& call) const {
  const ClockBounds end = host_->clock_bounds();
  const bool stepped = host_->clock_steps() != clock_steps_at_begin_;
  return {stepped ? 0 : std::min(call.now.low_ms, end.low_ms), end.high_ms};
}

void SimClient::on_response(std::string_view bytes, bool before_crash) {
  const std::optional<DecodedResponse> response = decode_client_response(bytes);
  if (!response.has_value())
    return host_->report_bad_response(index_, "bytes that are not a valid Response");
  if (pipelined_.has_value() && response->request_id == pipelined_->request_id) {
    pipelined_->early_response = std::string(bytes);
    return;
  }
  if (!current_.has_value() || !waiting_ || response->request_id != request_id_)
    return before_crash ? void() : on_late_response(response->request_id, response->reply);
  waiting_ = false;
  host_->check_response(*current_, response->reply, sent_at_us_);
  if (response->reply.kind == ClientReply::Kind::kError) return on_error(response->reply.error);
  finish(response->reply);
}

// Handles the response to an abandoned call. It only establishes when the call ended.
void SimClient::on_late_response(uint32_t request_id, const ClientReply& reply) {
  const auto found = std::find_if(abandoned_.begin(), abandoned_.end(), [&](const Abandoned& a) {
    return a.request_id == request_id && request_id != 0;
  });
  if (found == abandoned_.end())
    return host_->report_bad_response(index_, "a response that matches no open request");
  found->request_id = 0;
  if (reply.kind == ClientReply::Kind::kError) return;
  // Only mutations are reported, and one that is being retried stays open.
  if (!found->call.is_mutation() || found->call.id == 0) {
    abandoned_.erase(found);
    return;
  }
  Call call = std::move(found->call);
  abandoned_.erase(found);
  call.span.end = host_->step();
  call.now = {0, host_->clock_bounds().high_ms};
  oracles_->on_response(call, reply, host_->error_causes(call.node, 0));
}

void SimClient::abandon(bool response_possible) {
  Abandoned abandoned{*current_, response_possible ? request_id_ : 0, sent_at_us_};
  const bool retry = !current_->request_token.empty();
  if (retry) abandoned.call.id = 0;  // the retry reports the outcome
  if (retry) {
    abandoned_.push_back(std::move(abandoned));
    waiting_ = false;
    ++stats_->retries;
    host_->schedule_wakeup(index_,
                           kRetryAfterUs + choices_.below(Decision::kRetryWait, kRetryAfterUs));
    return;
  }
  trace_call(*current_, "abandoned");
  abandoned_.push_back(std::move(abandoned));
  end_call();
}

void SimClient::finish(const ClientReply& reply) {
  if (repeating_.has_value()) {
    ++stats_->repeats;
    oracles_->on_duplicate(repeating_->call, repeating_->first, reply);
    repeating_.reset();
    current_.reset();
    return schedule_next_call();
  }
  Call& call = *current_;
  if (call.operation == Operation::kListKeys) return finish_page(reply);
  call.span.end = host_->step();
  call.now = bounds_at_end(call);
  ++(call.is_mutation() ? stats_->acknowledged : stats_->reads);
  if (host_->is_tracing())
    trace_call(call, "ok at " + std::to_string(reply.timestamp_ms) + " " + text_of(reply));
  oracles_->on_response(call, reply, host_->error_causes(call.node, sent_at_us_));
  if (call.is_mutation()) host_->on_acknowledged(call, reply);
  save_context(call, reply);
  const bool within_window = call.now.high_ms - call.now.low_ms < kIdempotencyWindowMs;
  if (!call.request_token.empty() && within_window && mode_ == Mode::kLoad &&
      choices_.chance(Decision::kRepeats, plan_.repeat_per_million))
    to_repeat_ = Repeat{call, reply};
  end_call();
}

void SimClient::finish_page(const ClientReply& reply) {
  Call& call = *current_;
  if (host_->is_tracing()) {
    std::string names;
    for (const std::string& name : reply.items) names += " " + name;
    host_->note(index_, "call " + std::to_string(call.id) + " lists" + names +
                            (reply.next ? ", next " + *reply.next : ""));
  }
  listed_.insert(listed_.end(), reply.items.begin(), reply.items.end());
  if (reply.next) {
    call.after = reply.next;
    waiting_ = false;
    host_->schedule_wakeup(index_, choices_.below(Decision::kPageWait, 1000));
    return;
  }
  call.span.end = host_->step();
  call.now = bounds_at_end(call);
  ++stats_->reads;
  oracles_->on_listing(call, listed_);
  end_call();
}

void SimClient::on_error(const ClientError& error) {
  const ErrorCauses error_causes = host_->error_causes(current_->node, sent_at_us_);
  if (!is_sticky() && host_->nodes() > 1 && choices_.chance(Decision::kSwitchesNode, 500'000))
    switch_node();
  if (repeating_.has_value()) {
    oracles_->on_attempt_failed(*current_, error, error_causes);
    repeating_.reset();
    current_.reset();
    host_->schedule_wakeup(index_, kRetryAfterUs);
    return;
  }
  Call& call = *current_;
  const bool rejected = error.outcome == Outcome::kRejected;
  const bool final_rejection =
      rejected && (!call.is_mutation() || call.attempts <= 1) && mode_ != Mode::kScript;
  const bool is_bucket_error =
      error.code == ErrorCode::kBucketNotFound || error.code == ErrorCode::kBucketExists;
  if (final_rejection || (rejected && is_bucket_error && call.attempts <= 1)) {
    call.span.end = host_->step();
    call.now = bounds_at_end(call);
    ++stats_->rejected;
    trace_call(call, "rejected");
    ClientReply reply;
    reply.kind = ClientReply::Kind::kError;
    reply.error = error;
    oracles_->on_response(call, reply, error_causes);
    return end_call();
  }
  oracles_->on_attempt_failed(call, error, error_causes);
  if (rejected && mode_ == Mode::kScript && call.is_mutation()) {
    // The attempt had no effect, so it does not count.
    --call.attempts;
    ++stats_->retries;
    host_->schedule_wakeup(index_, kRetryAfterUs);
    return;
  }
  // A retry must not be reordered after a pipelined call.
  const bool repeatable =
      !pipelined_.has_value() && (!call.is_mutation() || !call.request_token.empty());
  if (repeatable && (call.attempts < kAttemptsMax || mode_ == Mode::kScript)) {
    ++stats_->retries;
    host_->schedule_wakeup(index_, kRetryAfterUs << std::min(call.attempts, 4u));
    return;
  }
  ++stats_->unknown;
  call.request_token.clear();
  abandon(false);
}

void SimClient::on_node_crash(uint32_t node) {
  for (Abandoned& abandoned : abandoned_) {
    if (abandoned.call.node == node) abandoned.request_id = 0;
  }
  if (to_repeat_.has_value() && to_repeat_->call.node == node) to_repeat_.reset();
  if (!current_.has_value()) return;
  current_->crossed_crash = true;
  if (!waiting_ || current_->node != node) return;
  crashed_at_ = host_->step();
  disconnected_ = true;
}

void SimClient::on_settled() {
  settled_at_ = host_->step();
  for (Abandoned& abandoned : abandoned_) {
    Call& call = abandoned.call;
    if (call.id == 0 || !call.is_mutation()) continue;
    call.now.high_ms = host_->clock_bounds().high_ms;
    oracles_->on_indeterminate(call, settled_at_);
    call.id = 0;
  }
  std::erase_if(abandoned_, [](const Abandoned& abandoned) { return abandoned.request_id == 0; });
}

void SimClient::on_tick() {
  const uint64_t before_us = host_->drained_before_us();
  for (Abandoned& abandoned : abandoned_) {
    Call& call = abandoned.call;
    if (call.id == 0 || !call.is_mutation() || call.drained || abandoned.sent_at_us >= before_us)
      continue;
    call.drained = true;
    call.now.high_ms = host_->clock_bounds().high_ms;
    oracles_->on_drained(call, host_->step());
  }
  if (!has_timeout_ || !waiting_ || disconnected_ ||
      host_->now_us() < sent_at_us_ + plan_.timeout_ms * 1000)
    return;
  ++stats_->timeouts;
  has_timeout_ = false;
  if (!is_sticky()) switch_node();
  if (repeating_.has_value()) {
    // The original response is already recorded, so there is nothing to report.
    current_->id = 0;
    abandoned_.push_back({*current_, request_id_, sent_at_us_});
    repeating_.reset();
    current_.reset();
    waiting_ = false;
    return host_->schedule_wakeup(index_, kRetryAfterUs);
  }
  if (current_->is_mutation() && current_->request_token.empty()) ++stats_->unknown;
  abandon(true);
}

// Keeps a call with an unknown outcome open until on_settled().
void SimClient::keep_unresolved(Call call) {
  abandoned_.push_back({std::move(call), 0, sent_at_us_});
}

void SimClient::on_disconnect() {
  if (!current_.has_value() || !disconnected_) return;
  disconnected_ = false;
  waiting_ = false;
  early_response_.reset();
  drop_pipelined();
  Call& call = *current_;
  if (repeating_.has_value()) {
    repeating_.reset();
    current_.reset();
    host_->schedule_wakeup(index_, kRetryAfterUs);
    return;
  }
  const uint64_t age_ms =
      host_->clock_bounds().high_ms - std::min(call.now.low_ms, host_->clock_bounds().high_ms);
  const bool idempotent =
      !call.request_token.empty() && age_ms < kIdempotencyWindowMs && call.attempts < kAttemptsMax;
  if (!call.is_mutation() || idempotent) {
    ++stats_->retries;
    host_->schedule_wakeup(index_,
                           kRetryAfterUs + choices_.below(Decision::kRetryWait, kRetryAfterUs));
    return;
  }
  give_up(call);
  end_call();
}

// Gives up on a mutation whose connection was closed.
void SimClient::give_up(Call call) {
  ++stats_->unknown;
  call.now.high_ms = host_->clock_bounds().high_ms;
  trace_call(call, "unknown");
  if (settled_at_ >= crashed_at_) {
    oracles_->on_indeterminate(call, settled_at_);
  } else {
    keep_unresolved(std::move(call));
  }
}

void SimClient::end_call() {
  if (mode_ == Mode::kScript && !script_.empty()) script_.pop_front();
  current_.reset();
  waiting_ = false;
  if (pipelined_.has_value()) return promote_pipelined();
  if (mode_ == Mode::kScript) return host_->schedule_wakeup(index_, 0);
  schedule_next_call();
}

std::optional<uint64_t> SimClient::waiting_since_us() const {
  if (!waiting_ || disconnected_) return std::nullopt;
  return sent_at_us_;
}

void SimClient::trace_call(const Call& call, const std::string& status) {
  if (!host_->is_tracing()) return;
  std::string details;
  for (const uint32_t element : call.elements) {
    details += " " + printable_element(Catalogue::element_name(element));
  }
  if (call.limit > 0) details += " limit " + std::to_string(call.limit);
  if (call.after) details += " after '" + *call.after + "'";
  host_->note(index_, "call " + std::to_string(call.id) + " " + to_string(call.operation) + " " +
                          std::to_string(call.bucket) + "/" + std::to_string(call.key) + details +
                          " via node " + std::to_string(call.node) +
                          (call.user == kAdminUser ? "" : " as user " + std::to_string(call.user)) +
                          " " + status + ", attempt " + std::to_string(call.attempts) +
                          (call.request_token.empty() ? "" : ", token " + call.request_token) +
                          (call.context.empty() ? "" : ", with context"));
}

// Pipelining: a second call is sent on the same connection before the response to the first.
//
// If the calls conflict, a node executes the second only after it has responded to the first. They
// conflict if they use the same key and one is a mutation, or if one operates on the other's
// bucket. The oracles then treat the second call as beginning at the first response, so any earlier
// read or effect is a violation. The client handles the responses in the order of the calls.

namespace {

constexpr uint64_t kSoonUs = 1;

bool is_bucket_operation(Operation operation) {
  return changes_bucket_table(operation) || operation == Operation::kGetBucket;
}

bool waits_for(const Call& first, const Call& call, bool single_node) {
  if (first.operation == Operation::kPing || call.operation == Operation::kPing) return false;
  if (first.operation == Operation::kListBuckets || call.operation == Operation::kListBuckets)
    return changes_bucket_table(first.operation) || changes_bucket_table(call.operation);
  if (first.bucket != call.bucket) return false;
  if (is_bucket_operation(first.operation) || is_bucket_operation(call.operation)) return true;
  if (call.operation == Operation::kListKeys) return first.is_mutation();
  if (first.key != call.key) return false;
  // A single node executes two mutations in order, but acknowledges them together.
  if (first.is_mutation() && call.is_mutation()) return !single_node;
  return first.is_mutation() || call.is_mutation();
}

}  // namespace

void SimClient::send_pipelined() {
  // The pipelined call would have to wait for all pages of the listing.
  if (current_->operation == Operation::kListKeys) return;
  PipelinedCall pipelined;
  pipelined.call = workload_->next_after(*current_, pipelined_calls_);
  Call& call = pipelined.call;
  add_request_options(call, pipelined_calls_);
  call.id = host_->next_call_id();
  call.client = index_;
  call.node = current_->node;
  call.attempts = 1;
  ++stats_->pipelined;
  pipelined.request_id = request_id_ + 1;
  pipelined.begun = !waits_for(*current_, call, host_->nodes() == 1);
  if (pipelined.begun) {
    report_begin(call, host_->step());
  } else {
    ++stats_->ordered;
  }
  if (host_->is_tracing()) trace_call(call, "pipelined");
  host_->send_request(index_, call.node, call.user,
                      encode_call(catalogue_, call, pipelined.request_id));
  pipelined_ = std::move(pipelined);
}

bool SimClient::needs_immediate_delivery(std::string_view bytes) const {
  if (!pipelined_.has_value() || !waiting_) return false;
  const std::optional<DecodedResponse> response = decode_client_response(bytes);
  return response.has_value() && response->request_id == request_id_;
}

// Makes the pipelined call current, after the previous call has ended.
void SimClient::promote_pipelined() {
  PipelinedCall pipelined = *std::exchange(pipelined_, std::nullopt);
  request_id_ = pipelined.request_id;
  waiting_ = true;
  listed_.clear();
  if (!pipelined.begun) {
    // The call cannot read or write anything before the next event.
    report_begin(pipelined.call, host_->step() + 1);
    sent_at_us_ = host_->now_us();
  }
  current_ = std::move(pipelined.call);
  early_response_ = std::move(pipelined.early_response);
  if (early_response_.has_value()) host_->schedule_wakeup(index_, kSoonUs);
}

// The connection was closed. A call that was waiting for the previous response never began.
void SimClient::drop_pipelined() {
  if (!pipelined_.has_value()) return;
  const PipelinedCall pipelined = *std::exchange(pipelined_, std::nullopt);
  request_id_ = pipelined.request_id;
  if (pipelined.begun && pipelined.call.is_mutation()) give_up(pipelined.call);
}

// The client's random choices: the target node and the optional fields of a call.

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
