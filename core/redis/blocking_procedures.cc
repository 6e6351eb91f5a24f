// BLPOP and the other commands that pop from the first of several keys (ordered/multi_pop.h).
//
// A command that finds no element registers a *waiter* at the home of each key, with a read that
// also shows whether the key has elements by then. It is then suspended on its own node until a
// home wakes it, and tries the pop again. It renews its waiters every second, so a lost wake-up or
// a change of home only delays it (B1 in docs/internals/redis.md).
#include <algorithm>
#include <optional>
#include <vector>

#include "core/api/key_interest.h"
#include "core/redis/job.h"
#include "core/types/redis/ordered/multi_pop.h"

namespace vordb::redis::procedure {

namespace {

// The latest attempt to pop.
struct Attempt {
  std::string_view key;
  std::string reply = "*-1\r\n";  // to the plain pop, or an error

  bool has_result() const { return !MultiPop::is_empty(reply); }
};

// Whether a command that has begun to wait continues after this error, which had no effect.
bool is_transient(std::string_view reply) {
  return reply.starts_with("-NOREPLICAS") || reply.starts_with("-CLUSTERDOWN") ||
         reply.starts_with("-WRONGTYPE");
}

Task try_pop(Job& job, const MultiPop& pop, std::string_view key, Attempt* attempt) {
  const ArgumentList command = pop.plain_pop(key);
  const size_t before = job.output.size();
  co_await job.execute(*find_command(command[0]), command);
  *attempt = {key, job.output.substr(before)};
  job.output.resize(before);
}

bool have_pops_ended(const Job& job) {
  return job.command().has(Command::kBlocks) && job.session.host.have_blocking_pops_ended();
}

// With several keys, reads first find those that exist. A pop costs a commit even if it fails.
Task pop_first(Job& job, const MultiPop& pop, Attempt* attempt) {
  const Arguments keys = pop.keys();
  std::vector<std::string_view> candidates;
  const auto make = [&](size_t i) {
    ClientRequest request = job.request({"type", keys[i]});
    request.allows_stale = false;
    return request;
  };
  const auto take = [&](size_t i, ClientReply& reply) {
    if (reply.value != "+none\r\n") candidates.push_back(keys[i]);  // the pop repeats an error
    return true;
  };
  if (keys.size() == 1) {
    candidates.push_back(keys[0]);
  } else {
    co_await job.send_all(keys.size(), make, take);
  }
  for (size_t i = 0; i < candidates.size() && !attempt->has_result(); ++i)
    co_await try_pop(job, pop, candidates[i], attempt);
}

// The waiters of one blocked command.
class Waiters {
 public:
  Waiters(Job& job, const MultiPop& pop)
      : job_(job), pop_(pop), id_((job.session.host.random() | 1) * (kWaiterIndexMask + 1)) {}

  uint64_t id() const { return id_; }

  // Adds or renews the waiters, and pops from the first key that has elements.
  Task renew(Attempt* attempt) {
    const std::string wanted = concat({"+", to_string(pop_.type()), "\r\n"});
    std::optional<size_t> ready;
    const auto make = [&](size_t i) { return request("await-elements", i); };
    const auto take = [&](size_t i, ClientReply& reply) {
      if (!ready && reply.value == wanted) ready = i;
      if (is_error(reply.value) && !is_transient(reply.value)) attempt->reply = reply.value;
      return true;
    };
    co_await job_.send_all(pop_.keys().size(), make, take);
    if (ready && !attempt->has_result()) co_await pop_from(*ready, attempt);
  }

  // Waits for at most `limit_ms`, and pops from the key that was woken, if any.
  Task suspend(uint64_t limit_ms, Attempt* attempt) {
    const auto limit = uint32_t(std::min<uint64_t>(limit_ms, UINT32_MAX));
    ClientReply reply;
    co_await job_.send(job_.session.make_wait_request(id_, limit), &reply);
    if (uint64_t(reply.counter) < pop_.keys().size())
      co_await pop_from(size_t(reply.counter), attempt);
  }

  // The reply to the client does not wait for this, unless there are very many keys.
  Task remove() {
    constexpr size_t kMaxDetached = 64;
    const size_t count = pop_.keys().size();
    const auto make = [&](size_t i) { return request("stop-waiting", i); };
    const auto ignore = [](size_t, ClientReply&) { return true; };
    if (count > kMaxDetached) co_await job_.send_all(count, make, ignore);
    for (size_t i = 0; i < count && count <= kMaxDetached; ++i)
      job_.session.submit_detached(make(i));
  }

 private:
  ClientRequest request(std::string_view name, size_t index) const {
    return job_.request(
        {name, pop_.keys()[index], std::to_string(int64_t(id_ + index)), to_string(pop_.type())});
  }

  // An element that is popped for a client that has gone would be lost.
  Task pop_from(size_t index, Attempt* attempt) {
    if (job_.session.may_block() && !have_pops_ended(job_))
      co_await try_pop(job_, pop_, pop_.keys()[index], attempt);
    if (is_transient(attempt->reply)) *attempt = {};
  }

  Job& job_;
  const MultiPop& pop_;
  const uint64_t id_;
};

Task block(Job& job, const MultiPop& pop, uint64_t start_us, Attempt* attempt) {
  Session& session = job.session;
  const auto remaining_ms = [&] {
    const uint64_t elapsed_ms = (session.host.monotonic_us() - start_us) / 1000;
    return pop.timeout_ms() == 0 ? UINT64_MAX
                                 : pop.timeout_ms() - std::min(pop.timeout_ms(), elapsed_ms);
  };
  const auto continues = [&] {
    return !attempt->has_result() && session.may_block() && remaining_ms() != 0;
  };
  if (!continues()) co_return;
  Waiters waiters(job, pop);
  session.begin_blocking(waiters.id());
  while (continues() && !have_pops_ended(job)) {
    co_await waiters.renew(attempt);
    if (continues()) co_await waiters.suspend(remaining_ms(), attempt);
  }
  session.end_blocking();
  co_await waiters.remove();
}

// A reply before the drain would make the client repeat the command, or close its connections.
Task await_drain(Job& job, const MultiPop& pop) {
  Waiters unregistered(job, pop);
  job.session.begin_blocking(unregistered.id());
  for (Attempt none; job.session.may_block();) co_await unregistered.suspend(UINT64_MAX, &none);
  job.session.end_blocking();
}

}  // namespace

Task multi_pop(Job& job, Arguments args) {
  const MultiPop pop(*find_command(args[0]), args);
  if (!pop.error().empty()) co_return job.out().error(pop.error());
  const uint64_t start_us = job.session.host.monotonic_us();
  // In a transaction, the job's command is EXEC, which never blocks.
  const bool blocks = job.command().has(Command::kBlocks);
  Attempt attempt;
  if (have_pops_ended(job)) {
    co_await await_drain(job, pop);
    job.session.host.end_connection();
    co_return job.out().error("LOADING the node is shutting down; retry on another node");
  }
  co_await pop_first(job, pop, &attempt);
  if (blocks) co_await block(job, pop, start_us, &attempt);
  if (!attempt.has_result() && have_pops_ended(job)) co_await await_drain(job, pop);
  // The commands that follow must not run as if the wait had ended normally.
  if (blocks && !attempt.has_result() && !job.session.may_block())
    job.session.host.end_connection();
  pop.write_reply(attempt.key, attempt.reply, blocks, job.out());
}

}  // namespace vordb::redis::procedure
