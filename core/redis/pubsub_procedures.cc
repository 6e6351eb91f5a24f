// Pub/sub (P1 in docs/internals/scripts.md). It stores nothing, and ignores the selected database.
#include <algorithm>
#include <utility>

#include "core/redis/job.h"
#include "core/redis/unsupported.h"

namespace vordb::redis::procedure {

namespace {

constexpr size_t kMaxPatternBytes = 1024;
constexpr size_t kMaxNumsubBytes = 1 << 20;

SubscriptionKind kind_of(Arguments args) {
  return to_lower(args[0][0]) == 'p' ? SubscriptionKind::kPattern : SubscriptionKind::kChannel;
}

// Calls `change` with the broker, once per slice, until it returns true. Its replies join the
// subscriber's backlog, so that each is in order with the messages.
Task change_subscriptions(Job& job, std::function<bool(Broker&)> change) {
  Session& session = job.session;
  for (bool is_done = false; !is_done;) {
    session.host.with_services([&](NodeServices& services) {
      Broker& broker = services.broker;
      if (session.subscriber == 0)
        session.subscriber = broker.add_subscriber(session.host.make_waker());
      is_done = change(broker);
      broker.add_replies(session.subscriber, std::exchange(job.output, {}));
      session.client.subscriptions = broker.subscription_count(session.subscriber);
      session.client.patterns =
          broker.subscriptions(session.subscriber, SubscriptionKind::kPattern).size();
    });
    session.awaits_messages = true;
    if (!is_done) co_await job.yield();
  }
  session.update_client_list();
}

void confirm(Job& job, Arguments args, std::optional<std::string_view> name, const Broker& broker) {
  job.slice.charge_item(name.value_or(""));
  ReplyWriter out = job.out();
  out.push(3);
  out.bulk(to_lower(args[0]));
  name ? out.bulk(*name) : out.null();
  out.integer(int64_t(broker.subscription_count(job.session.subscriber)));
}

// Replies with the distinct names that all nodes return, or with their number.
Task merge_names(Job& job, Arguments query, bool counts_only) {
  std::vector<std::string> replies;
  co_await job.broadcast(query, &replies);
  if (replies.empty()) co_return;
  if (const auto error = std::ranges::find_if(replies, is_error); error != replies.end())
    co_return job.out().raw(*error);
  // The unread part of each reply, by its next name.
  std::multimap<std::string_view, std::string_view> unread;
  const auto add = [&](std::string_view rest) {
    if (rest.empty()) return;
    const std::string_view name = take_bulk(rest);
    unread.emplace(name, rest);
  };
  for (const std::string& reply : replies) add(reply);
  std::string names;
  size_t count = 0;
  for (std::string_view last; !unread.empty();) {
    const auto [name, rest] = *unread.begin();
    unread.erase(unread.begin());
    add(rest);
    if (count == 0 || name != last) {
      ++count;
      if (!counts_only) ReplyWriter(&names, false).bulk(name);
    }
    last = name;
    job.slice.charge_item(name);
    if (job.slice.is_spent()) co_await job.yield();
  }
  counts_only ? job.out().integer(int64_t(count)) : job.out().array(count);
  job.output += names;
}

// The count precedes the message, because a subscriber may leave once it has received that. It also
// serves the commands that had arrived when it began, so a pipeline needs few round trips.
Task count_remote_receivers(Job& job, std::string_view channel) {
  constexpr uint64_t kReuseUs = 10'000;
  const SessionHost& host = job.session.host;
  Session::RemoteReceivers& known = job.session.remote_receivers;
  if (known.channel == channel && known.received_bytes == host.received_bytes() &&
      host.monotonic_us() < known.expires_us)
    co_return;
  known = {std::string(channel), host.received_bytes()};
  ClientRequest request = job.session.make_database_request(Operation::kRedisBroadcast);
  request.value = encode_command(ArgumentList{"receivers", channel});
  request.all_replicas = request.is_site_query = true;
  ClientReply reply;
  co_await job.send(std::move(request), &reply);
  for (std::string_view response : reply.items) known.count += take_number(response);
  known.expires_us = host.monotonic_us() + kReuseUs;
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
    // The client would wait forever.
    if (name.starts_with("__keyspace@") || name.starts_with("__keyevent@") ||
        (kind == SubscriptionKind::kPattern && name.starts_with("__key"))) {
      co_return job.out().error(
          concat({"ERR ", kNoNotificationsReason, ", so '", name.substr(0, 128),
                  "' would get no messages; use PUBLISH in the application"}));
    }
  }
  size_t next = 1;
  const auto change = [&](Broker& broker) {
    const uint64_t now_us = job.session.host.monotonic_us();
    for (; next < args.size() && !job.slice.is_spent(); ++next) {
      if (!broker.subscribe(job.session.subscriber, kind, args[next], now_us)) {
        job.out().error("OOM the node's subscriptions exceed 256 MiB; use another node");
        return true;
      }
      confirm(job, args, args[next], broker);
    }
    return next == args.size();
  };
  co_await change_subscriptions(job, change);
}

Task unsubscribe(Job& job, Arguments args) {
  size_t next = 1;
  const auto change = [&](Broker& broker) {
    const Broker::Names& all = broker.subscriptions(job.session.subscriber, kind_of(args));
    const auto is_done = [&] { return args.size() == 1 ? all.empty() : next == args.size(); };
    if (is_done()) confirm(job, args, std::nullopt, broker);
    while (!is_done() && !job.slice.is_spent()) {
      const std::string name(args.size() == 1 ? std::string_view(*all.begin()) : args[next++]);
      broker.unsubscribe(job.session.subscriber, kind_of(args), name);
      confirm(job, args, name, broker);
    }
    return is_done();
  };
  co_await change_subscriptions(job, change);
}

Task publish(Job& job, Arguments args) {
  if (!job.try_authorize(Permission::kWrite, kPubSubResource)) co_return;
  if (args[1].size() > kMaxKeyBytes)
    co_return job.out().error(oversize_error("channel name", args[1].size(), kMaxKeyBytes));
  if (args[2].size() > kMaxValueBytes)
    co_return job.out().error(oversize_error("message", args[2].size(), kMaxValueBytes));
  if (job.session.host.configuration().members.size() > 1)
    co_await count_remote_receivers(job, args[1]);
  const ArgumentList command{"publish", args[1], args[2]};
  std::vector<std::string> replies;
  co_await job.broadcast(command, &replies, /*is_query=*/false);
  if (replies.empty()) co_return;
  std::string_view local = replies[0];
  job.out().integer(take_number(local) + job.session.remote_receivers.count);
}

Task pubsub_channels(Job& job, Arguments args) {
  if (args.size() > 3) co_return job.out().error(arity_error(*find_command("pubsub|channels")));
  if (!job.try_authorize(Permission::kRead, kPubSubResource)) co_return;
  const ArgumentList query{"channels", args.size() == 3 ? args[2] : "*"};
  if (query[1].size() > kMaxPatternBytes)
    co_return job.out().error(oversize_error("pattern", query[1].size(), kMaxPatternBytes));
  co_await merge_names(job, query, /*counts_only=*/false);
}

Task pubsub_numpat(Job& job, Arguments) {
  if (!job.try_authorize(Permission::kRead, kPubSubResource)) co_return;
  const ArgumentList query{"patterns"};
  co_await merge_names(job, query, /*counts_only=*/true);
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
    job.slice.charge_item(channel);
    if (job.slice.is_spent()) co_await job.yield();
  }
}

}  // namespace vordb::redis::procedure
