#include "core/redis/broker.h"

#include <algorithm>
#include <utility>

#include "core/types/redis/commands/glob.h"
#include "core/types/redis/commands/resp.h"

namespace vordb::redis {

namespace {

constexpr uint64_t kMessageOverheadBytes = 64;
constexpr const char* kBacklogReason = "it does not read its messages fast enough";

uint64_t subscription_bytes(std::string_view name) { return 2 * name.size() + 256; }

}  // namespace

// ---- subscribers

void Broker::add_subscriber(SubscriberId id, std::function<void()> wake) {
  subscribers_.try_emplace(id, Subscriber{std::move(wake)});
}

void Broker::remove_subscriber(SubscriberId id) {
  if (!subscribers_.contains(id)) return;
  drop(id, nullptr);
  subscribers_.erase(id);
}

bool Broker::subscribe(SubscriberId id, SubscriptionKind kind, std::string_view name,
                       uint64_t now_us) {
  Subscriber& subscriber = subscribers_.at(id);
  if (subscriber.drop_reason || subscriber.names[size_t(kind)].contains(name)) return true;
  if (subscription_bytes_ + subscription_bytes(name) > kMaxTotalBytes) return false;
  if (subscription_count(id) == 0) subscriber.subscribed_us = now_us;
  subscriber.names[size_t(kind)].emplace(name);
  topics_[size_t(kind)][std::string(name)].insert(id);
  subscription_bytes_ += subscription_bytes(name);
  return true;
}

void Broker::unsubscribe(SubscriberId id, SubscriptionKind kind, std::string_view name) {
  if (subscribers_.at(id).names[size_t(kind)].erase(std::string(name)) == 0) return;
  const auto topic = topics_[size_t(kind)].find(name);
  topic->second.erase(id);
  if (topic->second.empty()) topics_[size_t(kind)].erase(topic);
  subscription_bytes_ -= subscription_bytes(name);
}

size_t Broker::subscription_count(SubscriberId id) const {
  const Subscriber& subscriber = subscribers_.at(id);
  return subscriber.names[0].size() + subscriber.names[1].size();
}

void Broker::take_messages(SubscriberId id, bool is_resp3, size_t max_bytes, std::string* out) {
  Subscriber& subscriber = subscribers_.at(id);
  for (; !subscriber.backlog.empty() && out->size() < max_bytes; pop_message(subscriber)) {
    const Message& message = subscriber.backlog.front();
    out->append(is_resp3 ? ">" : "*").append(message.head).append(*message.body);
  }
}

void Broker::pop_message(Subscriber& subscriber) {
  const Message& message = subscriber.backlog.front();
  const uint64_t own_bytes = message.head.size() + kMessageOverheadBytes;
  subscriber.backlog_bytes -= own_bytes + message.body->size();
  backlog_bytes_ -= own_bytes + (message.body.use_count() == 1 ? message.body->size() : 0);
  subscriber.backlog.pop_front();
}

void Broker::drop(SubscriberId id, const char* reason) {
  for (const SubscriptionKind kind : {SubscriptionKind::kChannel, SubscriptionKind::kPattern}) {
    for (const std::string& name : Names(subscriptions(id, kind))) unsubscribe(id, kind, name);
  }
  Subscriber& subscriber = subscribers_.at(id);
  while (!subscriber.backlog.empty()) pop_message(subscriber);
  subscriber.drop_reason = reason;
  if (reason) subscriber.wake();
}

// ---- publishers

size_t Broker::publish(std::string_view channel, std::string_view payload) {
  size_t receivers = 0;
  std::shared_ptr<std::string> body;
  std::map<SubscriberId, const char*> dropped;
  const auto deliver = [&](const std::set<SubscriberId>& ids, const std::string& head) {
    if (!body) {
      body = std::make_shared<std::string>();
      for (const std::string_view part : {channel, payload})
        ReplyWriter(body.get(), false).bulk(part);
      backlog_bytes_ += body->size();
    }
    for (const SubscriberId id : ids) {
      Subscriber& subscriber = subscribers_.at(id);
      if (subscriber.backlog.empty()) subscriber.wake();
      subscriber.backlog.push_back({head, body});
      subscriber.backlog_bytes += head.size() + kMessageOverheadBytes + body->size();
      backlog_bytes_ += head.size() + kMessageOverheadBytes;
      if (subscriber.backlog_bytes > kMaxBacklogBytes) dropped[id] = kBacklogReason;
    }
    receivers += ids.size();
  };
  const Topics& channels = topics(SubscriptionKind::kChannel);
  if (const auto found = channels.find(channel); found != channels.end())
    deliver(found->second, "3\r\n$7\r\nmessage\r\n");
  GlobMatcher glob;
  for (const auto& [pattern, ids] : topics(SubscriptionKind::kPattern)) {
    if (glob.matches(pattern, channel)) {
      deliver(ids, encode_command(ArgumentList{"pmessage", pattern}).replace(0, 2, "4"));
    } else if (glob.is_exhausted()) {
      for (const SubscriberId id : ids) dropped[id] = "matching its pattern takes too long";
      glob = {};
    }
  }
  body.reset();  // pop_message() recognizes the last reference
  for (const auto& [id, reason] : dropped) drop(id, reason);
  while (backlog_bytes_ > kMaxTotalBytes) {
    const auto backlog_of = [](const auto& row) { return row.second.backlog_bytes; };
    drop(std::max_element(
             subscribers_.begin(), subscribers_.end(),
             [&](const auto& a, const auto& b) { return backlog_of(a) < backlog_of(b); })
             ->first,
         kBacklogReason);
  }
  return receivers;
}

void Broker::record_loss(uint64_t published_us) {
  for (const auto& [id, subscriber] : subscribers_) {
    if (subscription_count(id) != 0 && subscriber.subscribed_us <= published_us)
      drop(id, "messages from another node were lost");
  }
}

}  // namespace vordb::redis
