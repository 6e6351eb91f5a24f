// Pub/sub (P1 in docs/internals/scripts.md). It stores nothing, and ignores the selected database.
#include <utility>

#include "core/base/sort_unique.h"
#include "core/redis/job.h"

namespace vordb::redis::procedure {

namespace {

constexpr size_t kMaxPatternBytes = 1024;
constexpr size_t kMaxNumsubBytes = 1 << 20;

SubscriptionKind kind_of(Arguments args) {
  return to_lower(args[0][0]) == 'p' ? SubscriptionKind::kPattern : SubscriptionKind::kChannel;
}

// Calls `change` with the broker. The messages that have arrived so far precede its replies.
void change_subscriptions(Job& job, absl::FunctionRef<void(Broker&)> change) {
  Session& session = job.session;
  session.host.with_services([&](NodeServices& services) {
    Broker& broker = services.broker;
    if (!std::exchange(session.is_subscriber, true))
      broker.add_subscriber(session.client.id, session.host.make_waker());
    broker.take_messages(session.client.id, session.client.is_resp3, SIZE_MAX, &job.output);
    change(broker);
    session.client.subscriptions = broker.subscription_count(session.client.id);
    session.client.patterns =
        broker.subscriptions(session.client.id, SubscriptionKind::kPattern).size();
  });
  session.update_client_list();
}

void confirm(Job& job, Arguments args, std::optional<std::string_view> name, const Broker& broker) {
  ReplyWriter out = job.out();
  out.push(3);
  out.bulk(to_lower(args[0]));
  name ? out.bulk(*name) : out.null();
  out.integer(int64_t(broker.subscription_count(job.session.client.id)));
}

// Collects the distinct names that all nodes return. Writes the error if there is one.
Task collect_names(Job& job, Arguments query, std::optional<std::vector<std::string>>* names) {
  std::vector<std::string> replies;
  co_await job.broadcast(query, &replies);
  if (replies.empty()) co_return;
  std::vector<std::string> all;
  for (std::string_view reply : replies) {
    if (is_error(reply)) co_return job.out().raw(reply);
    for (int64_t count = take_number(reply); count > 0 && !reply.empty(); --count)
      all.emplace_back(take_bulk(reply));
  }
  sort_unique(all);
  *names = std::move(all);
}

}  // namespace

Task subscribe(Job& job, Arguments args) {
  if (!job.try_authorize(Permission::kRead, kPubSubResource)) co_return;
  // A node that is not ready may not receive the messages of the others.
  if (!job.session.host.is_ready()) co_return job.out().error(kNotReadyError);
  const SubscriptionKind kind = kind_of(args);
  const size_t limit = kind == SubscriptionKind::kPattern ? kMaxPatternBytes : kMaxKeyBytes;
  for (const std::string_view name : args.subspan(1)) {
    if (name.size() > limit) co_return job.out().error(oversize_error("name", name.size(), limit));
  }
  change_subscriptions(job, [&](Broker& broker) {
    for (const std::string_view name : args.subspan(1)) {
      if (!broker.subscribe(job.session.client.id, kind, name, job.session.host.monotonic_us()))
        return job.out().error("OOM the node's subscriptions exceed 256 MiB; use another node");
      confirm(job, args, name, broker);
    }
  });
}

Task unsubscribe(Job& job, Arguments args) {
  const Broker::SubscriberId id = job.session.client.id;
  change_subscriptions(job, [&](Broker& broker) {
    std::vector<std::string> names(args.begin() + 1, args.end());
    const Broker::Names& all = broker.subscriptions(id, kind_of(args));
    if (names.empty()) names.assign(all.begin(), all.end());
    if (names.empty()) confirm(job, args, std::nullopt, broker);
    for (const std::string& name : names) {
      broker.unsubscribe(id, kind_of(args), name);
      confirm(job, args, name, broker);
    }
  });
  co_return;
}

Task publish(Job& job, Arguments args) {
  if (!job.try_authorize(Permission::kWrite, kPubSubResource)) co_return;
  if (args[1].size() > kMaxKeyBytes)
    co_return job.out().error(oversize_error("channel name", args[1].size(), kMaxKeyBytes));
  if (args[2].size() > kMaxValueBytes)
    co_return job.out().error(oversize_error("message", args[2].size(), kMaxValueBytes));
  const ArgumentList command{"publish", args[1], args[2]};
  std::vector<std::string> replies;
  co_await job.broadcast(command, &replies, /*is_query=*/false);
  if (!replies.empty()) job.out().raw(replies[0]);
}

Task pubsub_channels(Job& job, Arguments args) {
  if (args.size() > 3) co_return job.out().error(arity_error(*find_command("pubsub|channels")));
  if (!job.try_authorize(Permission::kRead, kPubSubResource)) co_return;
  const ArgumentList query{"channels", args.size() == 3 ? args[2] : "*"};
  if (query[1].size() > kMaxPatternBytes)
    co_return job.out().error(oversize_error("pattern", query[1].size(), kMaxPatternBytes));
  std::optional<std::vector<std::string>> names;
  co_await collect_names(job, query, &names);
  if (names) append_command(ArgumentList(names->begin(), names->end()), &job.output);
}

Task pubsub_numpat(Job& job, Arguments) {
  if (!job.try_authorize(Permission::kRead, kPubSubResource)) co_return;
  const ArgumentList query{"patterns"};
  std::optional<std::vector<std::string>> names;
  co_await collect_names(job, query, &names);
  if (names) job.out().integer(int64_t(names->size()));
}

Task pubsub_numsub(Job& job, Arguments args) {
  if (!job.try_authorize(Permission::kRead, kPubSubResource)) co_return;
  ArgumentList query(args.begin() + 1, args.end());
  query[0] = "numsub";
  if (const size_t bytes = encode_command(query).size(); bytes > kMaxNumsubBytes)
    co_return job.out().error(oversize_error("command", bytes, kMaxNumsubBytes));
  std::vector<std::string> replies;
  co_await job.broadcast(query, &replies);
  if (replies.empty()) co_return;
  std::vector<std::string_view> unread(replies.begin(), replies.end());
  job.out().array(2 * (args.size() - 2));
  for (const std::string_view channel : args.subspan(2)) {
    uint64_t sum = 0;
    for (std::string_view& reply : unread) sum += uint64_t(take_number(reply));
    job.out().bulk(channel);
    job.out().integer(int64_t(sum));
  }
}

}  // namespace vordb::redis::procedure
