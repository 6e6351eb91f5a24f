#include "sim/workload/client.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "sim/checkers/error_oracle.h"
#include "sim/checkers/oracle.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kMaxAttempts = 6;
constexpr uint64_t kRetryAfterUs = 20'000;
// A node keeps an idempotency key for 10 minutes of HLC time, so a later retry may execute again.
constexpr uint64_t kIdempotencyWindowMs = 9 * 60'000;
// After this many consecutive refused connections, even a sticky client switches nodes.
constexpr uint32_t kMaxConnectFailures = 20;

}  // namespace

SimClient::SimClient(uint32_t index, const WorkloadPlan& plan, const WorkloadKeyspace& keyspace,
                     const Workload& workload, Chooser& chooser, OracleDispatcher& oracles,
                     ClientStats& stats, ClientHost& host)
    : index_(index),
      plan_(plan),
      keyspace_(keyspace),
      workload_(workload),
      choices_(chooser, {StreamKind::kClient, index}),
      call_choices_(chooser, {StreamKind::kRequests, index}),
      pipeline_choices_(chooser, {StreamKind::kPipeline, index}),
      oracles_(oracles),
      stats_(stats),
      host_(host) {}

void SimClient::on_wakeup() {
  if (early_response_.has_value())
    return on_response(*std::exchange(early_response_, std::nullopt), false);
  if (current_call_.has_value()) {
    if (!is_waiting_) send();  // a retry
    return;
  }
  if (mode_ == Mode::kScript) {
    if (!script_.empty()) begin_call(script_.front());
  } else if (mode_ == Mode::kLoad) {
    if (next_resend_.has_value()) {
      current_resend_ = std::exchange(next_resend_, std::nullopt);
      current_call_ = current_resend_->call;
      current_call_->attempts = 0;
      send();
      return;
    }
    if (!should_issue_call()) return;
    Call call = workload_.next(call_choices_);
    call.user = host_.pick_user(call_choices_);
    add_request_options(call, call_choices_);
    begin_call(std::move(call));
  }
}

void SimClient::schedule_next_call() {
  host_.schedule_wakeup(index_, choices_.below(Decision::kThinkTime, plan_.max_think_us + 1));
}

void SimClient::begin_call(Call call) {
  call.id = host_.next_call_id();
  listed_keys_.clear();
  choose_node(call);
  report_begin(call, host_.step());
  current_call_ = std::move(call);
  should_disconnect_ =
      mode_ == Mode::kLoad && choices_.chance(Decision::kDisconnect, plan_.disconnect_per_million);
  has_timeout_ = mode_ == Mode::kLoad && host_.node_count() > 1 &&
                 choices_.chance(Decision::kHasTimeout, plan_.timeout_per_million);
  const bool no_pipelining = should_disconnect_ || has_timeout_;
  send();
  if (!no_pipelining && mode_ == Mode::kLoad && is_waiting_ &&
      choices_.chance(Decision::kPipelineRequest, plan_.pipeline_per_million))
    send_pipelined();
}

void SimClient::report_begin(Call& call, Step step) {
  call.client = index_;
  call.span = {step, kNever};
  call.clock_bounds = host_.clock_bounds();
  clock_steps_at_begin_ = host_.clock_steps();
  ++stats_.calls;
  ++stats_.by_operation[size_t(call.operation)];
  oracles_.on_begin(call);
}

void SimClient::send() {
  ++current_call_->attempts;
  ++request_id_;
  sent_at_us_ = host_.now_us();
  is_disconnected_ = false;
  if (host_.is_tracing())
    trace_call(*current_call_, current_resend_.has_value() ? "sent again" : "sent");
  if (!current_call_->is_pinned) current_call_->node = node_for(*current_call_);
  if (!host_.send_request(current_call_->node,
                          {index_, request_id_, encode_call(keyspace_, *current_call_, request_id_),
                           current_call_->user})) {
    // Connection refused: the attempt does not count.
    --current_call_->attempts;
    is_waiting_ = false;
    if (!is_sticky() || ++connect_failures_ > kMaxConnectFailures) {
      connect_failures_ = 0;
      switch_node();
    }
    host_.schedule_wakeup(index_,
                          kRetryAfterUs + choices_.below(Decision::kRetryWait, kRetryAfterUs));
    return;
  }
  is_waiting_ = true;
  connect_failures_ = 0;
  if (should_disconnect_) {
    should_disconnect_ = false;
    ++stats_.abandoned;
    abandon(true);
  }
}

ClockBounds SimClient::bounds_at_end(const Call& call) const {
  const ClockBounds end = host_.clock_bounds();
  const bool stepped = host_.clock_steps() != clock_steps_at_begin_;
  return {stepped ? 0 : std::min(call.clock_bounds.low_ms, end.low_ms), end.high_ms};
}

void SimClient::on_response(std::string_view bytes, bool before_crash) {
  const std::optional<DecodedResponse> response = decode_client_response(bytes);
  if (!response.has_value())
    return host_.report_bad_response(index_, "bytes that are not a valid Response");
  if (pipelined_call_.has_value() && response->request_id == pipelined_call_->request_id) {
    pipelined_call_->early_response = std::string(bytes);
    return;
  }
  if (!current_call_.has_value() || !is_waiting_ || response->request_id != request_id_)
    return before_crash ? void() : on_late_response(response->request_id, response->reply);
  is_waiting_ = false;
  host_.check_response(*current_call_, response->reply, sent_at_us_);
  if (response->reply.kind == ClientReply::Kind::kError) return on_error(response->reply.error);
  finish(response->reply);
}

// Handles the response to an abandoned call. It only establishes when the call ended.
void SimClient::on_late_response(uint32_t request_id, const ClientReply& reply) {
  const auto found = std::find_if(
      abandoned_calls_.begin(), abandoned_calls_.end(),
      [&](const AbandonedCall& a) { return a.request_id == request_id && request_id != 0; });
  if (found == abandoned_calls_.end())
    return host_.report_bad_response(index_, "a response that matches no open request");
  found->request_id = 0;
  if (reply.kind == ClientReply::Kind::kError) return;
  // Only mutations are reported, and one that is being retried stays open.
  if (!found->call.is_mutation() || found->call.id == 0) {
    abandoned_calls_.erase(found);
    return;
  }
  Call call = std::move(found->call);
  abandoned_calls_.erase(found);
  call.span.end = host_.step();
  call.clock_bounds = {0, host_.clock_bounds().high_ms};
  oracles_.on_response(call, reply, host_.error_causes(call.node, 0));
}

void SimClient::abandon(bool response_possible) {
  AbandonedCall abandoned{*current_call_, response_possible ? request_id_ : 0, sent_at_us_};
  const bool retry = !current_call_->request_token.empty();
  if (retry) abandoned.call.id = 0;  // the retry reports the outcome
  if (retry) {
    abandoned_calls_.push_back(std::move(abandoned));
    is_waiting_ = false;
    ++stats_.retries;
    host_.schedule_wakeup(index_,
                          kRetryAfterUs + choices_.below(Decision::kRetryWait, kRetryAfterUs));
    return;
  }
  trace_call(*current_call_, "abandoned");
  abandoned_calls_.push_back(std::move(abandoned));
  end_call();
}

void SimClient::finish(const ClientReply& reply) {
  if (current_resend_.has_value()) {
    ++stats_.resends;
    oracles_.on_duplicate(current_resend_->call, current_resend_->first_reply, reply);
    current_resend_.reset();
    current_call_.reset();
    return schedule_next_call();
  }
  Call& call = *current_call_;
  if (call.operation == Operation::kListKeys) return finish_page(reply);
  call.span.end = host_.step();
  call.clock_bounds = bounds_at_end(call);
  ++(call.is_mutation() ? stats_.acknowledged_mutations : stats_.reads);
  if (mode_ == Mode::kLoad && call.is_mutation()) ++stats_.load_writes;
  if (host_.is_tracing())
    trace_call(call, "ok at " + std::to_string(reply.timestamp_ms) + " " + text_of(reply));
  oracles_.on_response(call, reply, host_.error_causes(call.node, sent_at_us_));
  if (call.is_mutation()) host_.on_acknowledged(call, reply);
  save_context(call, reply);
  const bool within_window =
      call.clock_bounds.high_ms - call.clock_bounds.low_ms < kIdempotencyWindowMs;
  if (!call.request_token.empty() && within_window && mode_ == Mode::kLoad &&
      choices_.chance(Decision::kResend, plan_.resend_per_million))
    next_resend_ = ResentCall{call, reply};
  end_call();
}

void SimClient::finish_page(const ClientReply& reply) {
  Call& call = *current_call_;
  if (host_.is_tracing()) {
    std::string names;
    for (const std::string& name : reply.items) names += " " + name;
    host_.note(index_, "call " + std::to_string(call.id) + " lists" + names +
                           (reply.next ? ", next " + *reply.next : ""));
  }
  listed_keys_.insert(listed_keys_.end(), reply.items.begin(), reply.items.end());
  call.has_missed_replica |= !reply.missing_replicas.empty();
  if (reply.next) {
    call.after = reply.next;
    is_waiting_ = false;
    host_.schedule_wakeup(index_, choices_.below(Decision::kPageWait, 1000));
    return;
  }
  call.span.end = host_.step();
  call.clock_bounds = bounds_at_end(call);
  ++stats_.reads;
  oracles_.on_listing(call, listed_keys_);
  end_call();
}

void SimClient::on_error(const ClientError& error) {
  const ErrorCauses error_causes = host_.error_causes(current_call_->node, sent_at_us_);
  if (!is_sticky() && host_.node_count() > 1 && choices_.chance(Decision::kSwitchNode, 500'000))
    switch_node();
  if (current_resend_.has_value()) {
    oracles_.on_attempt_failed(*current_call_, error, error_causes);
    current_resend_.reset();
    current_call_.reset();
    host_.schedule_wakeup(index_, kRetryAfterUs);
    return;
  }
  Call& call = *current_call_;
  const bool rejected = error.outcome == Outcome::kRejected;
  // The audit cannot wait for a repair by an operator, or for more nodes.
  const bool is_permanent =
      call.is_audit &&
      (error.code == ErrorCode::kCorrupt || (error_causes.corruption && host_.node_count() == 1) ||
       keyspace_.bucket(call.bucket).config.quorums().write.count > error_causes.site_size);
  const bool final_rejection =
      is_permanent ||
      (rejected && (!call.is_mutation() || call.attempts <= 1) && mode_ != Mode::kScript);
  const bool is_bucket_error =
      error.code == ErrorCode::kBucketNotFound || error.code == ErrorCode::kBucketExists;
  if (final_rejection || (rejected && is_bucket_error && call.attempts <= 1)) {
    call.span.end = host_.step();
    call.clock_bounds = bounds_at_end(call);
    ++stats_.rejected;
    trace_call(call, "rejected");
    ClientReply reply;
    reply.kind = ClientReply::Kind::kError;
    reply.error = error;
    oracles_.on_response(call, reply, error_causes);
    return end_call();
  }
  oracles_.on_attempt_failed(call, error, error_causes);
  if (rejected && mode_ == Mode::kScript && call.is_mutation()) {
    // The attempt had no effect, so it does not count.
    --call.attempts;
    ++stats_.retries;
    host_.schedule_wakeup(index_, kRetryAfterUs);
    return;
  }
  // A retry must not be reordered after a pipelined call.
  const bool repeatable =
      !pipelined_call_.has_value() && (!call.is_mutation() || !call.request_token.empty());
  if (repeatable && (call.attempts < kMaxAttempts || mode_ == Mode::kScript)) {
    ++stats_.retries;
    host_.schedule_wakeup(index_, kRetryAfterUs << std::min(call.attempts, 4u));
    return;
  }
  ++stats_.unknown;
  call.request_token.clear();
  abandon(false);
}

void SimClient::on_node_crash(uint32_t node) {
  for (AbandonedCall& abandoned : abandoned_calls_) {
    if (abandoned.call.node == node) abandoned.request_id = 0;
  }
  if (next_resend_.has_value() && next_resend_->call.node == node) next_resend_.reset();
  if (!current_call_.has_value()) return;
  current_call_->spans_crash = true;
  if (!is_waiting_ || current_call_->node != node) return;
  crash_step_ = host_.step();
  is_disconnected_ = true;
}

void SimClient::on_settled() {
  settle_step_ = host_.step();
  for (AbandonedCall& abandoned : abandoned_calls_) {
    Call& call = abandoned.call;
    if (call.id == 0 || !call.is_mutation()) continue;
    call.clock_bounds.high_ms = host_.clock_bounds().high_ms;
    oracles_.on_indeterminate(call, settle_step_);
    call.id = 0;
  }
  std::erase_if(abandoned_calls_,
                [](const AbandonedCall& abandoned) { return abandoned.request_id == 0; });
}

void SimClient::on_tick() {
  const uint64_t before_us = host_.drained_before_us();
  for (AbandonedCall& abandoned : abandoned_calls_) {
    Call& call = abandoned.call;
    if (call.id == 0 || !call.is_mutation() || call.is_drained || abandoned.sent_at_us >= before_us)
      continue;
    call.is_drained = true;
    call.clock_bounds.high_ms = host_.clock_bounds().high_ms;
    oracles_.on_no_longer_queued(call, host_.step());
  }
  if (!has_timeout_ || !is_waiting_ || is_disconnected_ ||
      host_.now_us() < sent_at_us_ + plan_.timeout_ms * 1000)
    return;
  ++stats_.timeouts;
  has_timeout_ = false;
  if (!is_sticky()) switch_node();
  if (current_resend_.has_value()) {
    // The original response is already recorded, so there is nothing to report.
    current_call_->id = 0;
    abandoned_calls_.push_back({*current_call_, request_id_, sent_at_us_});
    current_resend_.reset();
    current_call_.reset();
    is_waiting_ = false;
    return host_.schedule_wakeup(index_, kRetryAfterUs);
  }
  if (current_call_->is_mutation() && current_call_->request_token.empty()) ++stats_.unknown;
  abandon(true);
}

// Keeps a call with an unknown outcome open until on_settled().
void SimClient::keep_unresolved(Call call) {
  abandoned_calls_.push_back({std::move(call), 0, sent_at_us_});
}

void SimClient::on_disconnect() {
  if (!current_call_.has_value() || !is_disconnected_) return;
  is_disconnected_ = false;
  is_waiting_ = false;
  early_response_.reset();
  drop_pipelined();
  Call& call = *current_call_;
  if (current_resend_.has_value()) {
    current_resend_.reset();
    current_call_.reset();
    host_.schedule_wakeup(index_, kRetryAfterUs);
    return;
  }
  const uint64_t age_ms = host_.clock_bounds().high_ms -
                          std::min(call.clock_bounds.low_ms, host_.clock_bounds().high_ms);
  const bool idempotent =
      !call.request_token.empty() && age_ms < kIdempotencyWindowMs && call.attempts < kMaxAttempts;
  if (!call.is_mutation() || idempotent) {
    ++stats_.retries;
    host_.schedule_wakeup(index_,
                          kRetryAfterUs + choices_.below(Decision::kRetryWait, kRetryAfterUs));
    return;
  }
  report_unknown_outcome(call);
  end_call();
}

// Gives up on a mutation whose connection was closed.
void SimClient::report_unknown_outcome(Call call) {
  ++stats_.unknown;
  call.clock_bounds.high_ms = host_.clock_bounds().high_ms;
  trace_call(call, "unknown");
  if (settle_step_ >= crash_step_) {
    oracles_.on_indeterminate(call, settle_step_);
  } else {
    keep_unresolved(std::move(call));
  }
}

void SimClient::end_call() {
  if (mode_ == Mode::kScript && !script_.empty()) script_.pop_front();
  current_call_.reset();
  is_waiting_ = false;
  if (pipelined_call_.has_value()) return promote_pipelined();
  if (mode_ == Mode::kScript) return host_.schedule_wakeup(index_, 0);
  schedule_next_call();
}

std::optional<uint64_t> SimClient::waiting_since_us() const {
  if (!is_waiting_ || is_disconnected_) return std::nullopt;
  return sent_at_us_;
}

void SimClient::trace_call(const Call& call, const std::string& status) {
  if (!host_.is_tracing()) return;
  std::string details;
  for (const uint32_t element : call.elements) {
    details += " " + printable_element(WorkloadKeyspace::element_name(element));
  }
  if (call.limit > 0) details += " limit " + std::to_string(call.limit);
  if (call.after) details += " after '" + *call.after + "'";
  host_.note(index_, "call " + std::to_string(call.id) + " " + to_string(call.operation) + " " +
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
  if (current_call_->operation == Operation::kListKeys) return;
  PipelinedCall pipelined;
  pipelined.call = workload_.next_after(*current_call_, pipeline_choices_);
  Call& call = pipelined.call;
  call.user = current_call_->user;
  add_request_options(call, pipeline_choices_);
  choose_site(call, current_call_->node);
  if (call.site && *call.site != current_call_->node % plan_.sites) return;
  call.id = host_.next_call_id();
  call.client = index_;
  call.node = current_call_->node;
  call.attempts = 1;
  ++stats_.pipelined;
  pipelined.request_id = request_id_ + 1;
  pipelined.has_begun = !waits_for(*current_call_, call, host_.node_count() == 1);
  if (pipelined.has_begun) {
    report_begin(call, host_.step());
  } else {
    ++stats_.pipeline_waits;
    call.clock_bounds = host_.clock_bounds();
  }
  if (host_.is_tracing()) trace_call(call, "pipelined");
  host_.send_request(
      call.node, {index_, pipelined.request_id, encode_call(keyspace_, call, pipelined.request_id),
                  call.user, /*is_pipelined=*/true});
  pipelined_call_ = std::move(pipelined);
}

// Makes the pipelined call current, after the previous call has ended.
void SimClient::promote_pipelined() {
  PipelinedCall pipelined = *std::exchange(pipelined_call_, std::nullopt);
  request_id_ = pipelined.request_id;
  is_waiting_ = true;
  listed_keys_.clear();
  if (!pipelined.has_begun) {
    // The call cannot read or write anything before the next event, but may have its timestamp.
    const uint64_t sent_ms = pipelined.call.clock_bounds.low_ms;
    report_begin(pipelined.call, host_.step() + 1);
    pipelined.call.clock_bounds.low_ms = std::min(sent_ms, pipelined.call.clock_bounds.low_ms);
    sent_at_us_ = host_.now_us();
  }
  current_call_ = std::move(pipelined.call);
  early_response_ = std::move(pipelined.early_response);
  if (early_response_.has_value()) host_.schedule_wakeup(index_, kSoonUs);
}

// The connection was closed. A call that was waiting for the previous response never began.
void SimClient::drop_pipelined() {
  if (!pipelined_call_.has_value()) return;
  const PipelinedCall pipelined = *std::exchange(pipelined_call_, std::nullopt);
  request_id_ = pipelined.request_id;
  if (pipelined.has_begun && pipelined.call.is_mutation()) report_unknown_outcome(pipelined.call);
}

// The client's random choices: the target node and the optional fields of a call.

namespace {
constexpr size_t kContextsKept = 8;
}

// Always true in a normal run. An edited recording can skip a call here and still keep the timing
// of the next one.
bool SimClient::should_issue_call() {
  if (call_choices_.yes(Decision::kSendRequest)) return true;
  ++stats_.skipped;
  if (call_choices_.chance(Decision::kIsIdleLong, 0)) {
    const uint64_t until_us = call_choices_.below(Decision::kIdleTime, kMaxIdleUs);
    host_.schedule_wakeup(index_, std::max(until_us, host_.now_us()) - host_.now_us());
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
  if (call.is_pinned) return;
  if (!has_node_) {
    node_ = index_ % host_.node_count();
    has_node_ = true;
  } else if (host_.node_count() > 1 && !is_sticky() &&
             choices_.chance(Decision::kSwitchNode, plan_.switch_node_per_million)) {
    switch_node();
  }
  choose_site(call, node_);
  call.node = node_for(call);
}

// An idempotency key is valid only in the site of the first attempt (S6).
void SimClient::choose_site(Call& call, uint32_t node) const {
  call.site = keyspace_.bucket(call.bucket).site;
  if (!call.site && !call.request_token.empty()) call.site = node % plan_.sites;
}

uint32_t SimClient::node_for(const Call& call) const {
  if (!call.site) return node_;
  const uint32_t node = node_ - node_ % plan_.sites + *call.site;
  return node < host_.node_count() ? node : *call.site;
}

void SimClient::switch_node() {
  if (host_.node_count() == 1) return;
  const uint32_t next = uint32_t(choices_.below(Decision::kNode, host_.node_count()));
  stats_.node_switches += next != node_;
  node_ = next;
}

// May add an idempotency key and a saved causal token to a call that has its user.
void SimClient::add_request_options(Call& call, const ChoiceStream& choices) {
  if (call.lifetime_ms != 0) call.expires_at_ms = host_.clock_bounds().low_ms + call.lifetime_ms;
  const bool on_key = row_of(call.operation).is_key_op;
  const bool recreate_during_run = keyspace_.bucket(call.bucket).recreate_during_run;
  // Idempotency keys are dropped with their bucket, so a retry would execute again in a recreated
  // one. They are also lost with their site.
  const bool can_retry =
      !recreate_during_run && (!plan_.can_lose_sites || keyspace_.bucket(call.bucket).site);
  if (call.is_mutation() && on_key && can_retry && call.w == 0 &&
      choices.chance(Decision::kHasIdempotencyKey, plan_.idempotency_key_per_million))
    call.request_token = "t" + std::to_string(choices.bits(Decision::kIdempotencyKey)) + "-" +
                         std::to_string(index_);
  const bool is_malicious = index_ < plan_.malicious_clients;
  if (is_malicious && !call.request_token.empty())
    call.request_token = colliding_keys_.next(call) + "-" + std::to_string(index_);
  if (is_malicious && on_key && !contexts_.empty() &&
      choices.chance(Decision::kTamperWithContext, 500'000)) {
    call.context = tamper_with_context(contexts_.back().context, choices);
    call.is_context_tampered = true;
    return;
  }
  if (!on_key || recreate_during_run ||
      !choices.chance(Decision::kSendContext, plan_.causal_context_per_million))
    return;
  // A counter reset with a context has special semantics, which the oracles do not model.
  if (call.operation == Operation::kDelete) return;
  for (const SavedContext& saved : contexts_) {
    if (saved.bucket != call.bucket || saved.key != call.key) continue;
    call.context = saved.context;
    call.context_origin = saved.origin;
    call.context_covers_key = saved.covers_whole_key;
    call.context_elements = saved.elements;
    call.guarantee = saved.guarantee;
    ++stats_.contexts_sent;
    return;
  }
}

void SimClient::save_context(const Call& call, const ClientReply& reply) {
  if (reply.context.empty()) return;
  std::erase_if(contexts_, [&](const SavedContext& s) {
    return s.bucket == call.bucket && s.key == call.key &&
           choices_.chance(Decision::kDiscardContext, 500'000);
  });
  if (contexts_.size() >= kContextsKept) contexts_.erase(contexts_.begin());
  const bool covers_whole_key = !call.is_mutation() && call.operation != Operation::kSetContains &&
                                call.limit == 0 && !call.after;
  std::shared_ptr<std::vector<uint32_t>> elements;
  if (covers_whole_key && call.operation == Operation::kSetMembers) {
    elements = std::make_shared<std::vector<uint32_t>>();
    for (const std::string& item : reply.items) {
      if (const auto element = WorkloadKeyspace::element_index(item)) elements->push_back(*element);
    }
  }
  contexts_.push_back({call.bucket, call.key, reply.context, call.span, covers_whole_key,
                       std::move(elements), oracles_.implied_guarantee(call, reply)});
}

}  // namespace vordb::sim
