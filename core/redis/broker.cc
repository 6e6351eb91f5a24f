#include "core/redis/broker.h"

#include <algorithm>
#include <utility>

#include "core/types/redis/commands/glob.h"
#include "core/types/redis/commands/resp.h"

namespace vordb::redis {

namespace {

constexpr uint64_t kMessageOverheadBytes = 64;
constexpr size_t kBatchBytes = 32 << 10;
// The subscribers of a large message copy about this much of it at a time, all together.
constexpr size_t kCopiedBytes = 16 << 20;
constexpr int64_t kMaxStepsPerPattern = 2'000'000;
// All later messages wait for a delivery. Beyond this total, an expensive pattern drops its
// subscribers.
constexpr int64_t kMaxStepsPerMessage = 20'000'000;
constexpr int64_t kMaxStepsPerCheapPattern = 256;
constexpr const char* kBacklogReason = "it does not read its messages fast enough";

uint64_t subscription_bytes(std::string_view name) { return 2 * name.size() + 256; }

// If a literal prefix of `pattern` rules out the channel, returns a name up to which all later
// patterns have the same prefix.
std::optional<std::string> end_of_mismatches(std::string_view pattern, std::string_view channel) {
  for (size_t i = 0; i < pattern.size(); ++i) {
    const char c = pattern[i];
    if (c == '*' || c == '?' || c == '[' || c == '\\') break;
    if (i < channel.size() && c == channel[i]) continue;
    if (c == '\xff') break;
    return std::string(pattern.substr(0, i)) + char(uint8_t(c) + 1);
  }
  return std::nullopt;
}

}  // namespace

// ---- subscribers

Broker::SubscriberId Broker::add_subscriber(std::function<void()> wake) {
  subscribers_.emplace(++last_id_, Subscriber{std::move(wake)});
  return last_id_;
}

void Broker::remove_subscriber(SubscriberId id) {
  Subscriber& subscriber = subscribers_.at(id);
  subscriber.wake = [] {};
  drop(subscriber, "it was removed");
  if (Slice slice; !try_erase(id, slice)) removed_.push_back(id);
}

bool Broker::try_erase(SubscriberId id, Slice& slice) {
  for (const SubscriptionKind kind : {SubscriptionKind::kChannel, SubscriptionKind::kPattern}) {
    for (const Names& names = subscriptions(id, kind); !names.empty();) {
      if (slice.is_spent()) return false;
      slice.charge_item(*names.begin());
      unsubscribe(id, kind, std::string(*names.begin()));
    }
  }
  subscribers_.erase(id);
  return true;
}

bool Broker::collect_garbage(Slice& slice) {
  while (!removed_.empty() && try_erase(removed_.front(), slice)) removed_.pop_front();
  return !removed_.empty();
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

void Broker::add_replies(SubscriberId id, std::string replies) {
  Subscriber& subscriber = subscribers_.at(id);
  if (subscriber.drop_reason) return;
  ++subscriber.queued_replies;
  push_message(subscriber, {std::move(replies), nullptr});
  limit_backlogs();
}

bool Broker::take_messages(SubscriberId id, const Connection& connection, std::string* out) {
  Subscriber& subscriber = subscribers_.at(id);
  while (!subscriber.backlog.empty()) {
    const Message& message = subscriber.backlog.front();
    if (!message.body) {
      out->append(message.head);
      pop_message(subscriber);
      continue;
    }
    if (out->size() >= kBatchBytes) break;
    const size_t share = kCopiedBytes / size_t(message.body.use_count());
    const size_t max_bytes = connection.has_memory ? std::max(share, kBatchBytes) : kBatchBytes;
    const std::string_view rest = std::string_view(*message.body).substr(subscriber.taken_bytes);
    const bool is_continued = subscriber.taken_bytes != 0;
    if (!is_continued) {
      if (rest.size() > max_bytes && !connection.is_idle) return true;
      out->append(connection.is_resp3 ? ">" : "*").append(message.head);
    }
    out->append(rest.substr(0, max_bytes));
    subscriber.taken_bytes += max_bytes;
    if (rest.size() > max_bytes) return true;
    pop_message(subscriber);
    // Commands get a turn between two large messages.
    if (is_continued && subscriber.queued_replies == 0) break;
  }
  return subscriber.taken_bytes != 0 || subscriber.queued_replies != 0;
}

void Broker::push_message(Subscriber& subscriber, Message message) {
  const uint64_t own_bytes = message.head.size() + kMessageOverheadBytes;
  subscriber.backlog_bytes += own_bytes + (message.body ? message.body->size() : 0);
  backlog_bytes_ += own_bytes;
  subscriber.backlog.push_back(std::move(message));
}

void Broker::pop_message(Subscriber& subscriber) {
  const Message& message = subscriber.backlog.front();
  const uint64_t own_bytes = message.head.size() + kMessageOverheadBytes;
  subscriber.backlog_bytes -= own_bytes + (message.body ? message.body->size() : 0);
  backlog_bytes_ -= own_bytes + (message.body.use_count() == 1 ? message.body->size() : 0);
  subscriber.queued_replies -= size_t{!message.body};
  subscriber.taken_bytes = 0;
  subscriber.backlog.pop_front();
}

void Broker::limit_backlogs() {
  const auto backlog_of = [](const auto& row) { return row.second.backlog_bytes; };
  while (backlog_bytes_ > kMaxTotalBytes) {
    const auto largest = std::max_element(
        subscribers_.begin(), subscribers_.end(),
        [&](const auto& a, const auto& b) { return backlog_of(a) < backlog_of(b); });
    drop(largest->second, kBacklogReason);
  }
}

void Broker::drop(Subscriber& subscriber, const char* reason) {
  if (subscriber.drop_reason) return;
  while (!subscriber.backlog.empty()) pop_message(subscriber);
  subscriber.drop_reason = reason;
  subscriber.wake();
}

// ---- publishers

void Broker::deliver(const std::set<SubscriberId>& ids, const std::string& head,
                     std::string_view channel, std::string_view payload, Delivery& delivery,
                     Slice& slice) {
  for (const SubscriberId id : ids) {
    slice.charge_item(head);
    Subscriber& subscriber = subscribers_.at(id);
    if (subscriber.drop_reason) continue;
    ++delivery.receivers;
    if (delivery.is_dry_run) continue;
    // Only the backlogs own a body, so that pop_message() recognizes the last reference.
    std::shared_ptr<const std::string> body = delivery.body.lock();
    if (!body) {
      std::string encoded;
      encoded.reserve(channel.size() + payload.size() + kMessageOverheadBytes);
      for (const std::string_view part : {channel, payload})
        ReplyWriter(&encoded, false).bulk(part);
      slice.charge_item(encoded);
      backlog_bytes_ += encoded.size();
      delivery.body = body = std::make_shared<const std::string>(std::move(encoded));
    }
    if (subscriber.backlog.empty()) subscriber.wake();
    push_message(subscriber, {head, std::move(body)});
    if (subscriber.backlog_bytes > kMaxBacklogBytes) drop(subscriber, kBacklogReason);
  }
  limit_backlogs();
}

bool Broker::publish(std::string_view channel, std::string_view payload, Delivery& delivery,
                     Slice& slice) {
  if (!delivery.next_pattern) {
    delivery.next_pattern.emplace();
    const Topics& channels = topics(SubscriptionKind::kChannel);
    slice.charge_item(channel);
    if (const auto found = channels.find(channel); found != channels.end())
      deliver(found->second, "3\r\n$7\r\nmessage\r\n", channel, payload, delivery, slice);
  }
  const Topics& patterns = topics(SubscriptionKind::kPattern);
  for (auto next = patterns.lower_bound(*delivery.next_pattern); next != patterns.end();) {
    const auto& [pattern, ids] = *next;
    if (slice.is_spent()) {
      delivery.next_pattern = pattern;
      return false;
    }
    if (const std::optional<std::string> end = end_of_mismatches(pattern, channel)) {
      slice.charge_item(pattern);
      next = patterns.lower_bound(*end);
      continue;
    }
    GlobMatcher glob(kMaxStepsPerPattern);
    const auto is_dropped = [&](SubscriberId id) { return drop_reason(id) != nullptr; };
    const bool is_over_limit = delivery.match_steps > kMaxStepsPerMessage;
    if (is_over_limit && std::ranges::all_of(ids, is_dropped)) {
      slice.charge_item(pattern);
    } else if (glob.matches(pattern, channel)) {
      deliver(ids, encode_command(ArgumentList{"pmessage", pattern}).replace(0, 2, "4"), channel,
              payload, delivery, slice);
    }
    if (glob.is_exhausted() || (is_over_limit && glob.steps() > kMaxStepsPerCheapPattern)) {
      for (const SubscriberId id : ids)
        drop(subscribers_.at(id), "matching its pattern takes too long");
    }
    slice.charge(glob.steps());
    delivery.match_steps += glob.steps();
    match_steps_ += uint64_t(glob.steps());
    ++next;
  }
  return true;
}

void Broker::record_loss(uint64_t published_us) {
  for (auto& [id, subscriber] : subscribers_) {
    if (subscription_count(id) != 0 && subscriber.subscribed_us <= published_us)
      drop(subscriber, "messages from another node were lost");
  }
}

}  // namespace vordb::redis
