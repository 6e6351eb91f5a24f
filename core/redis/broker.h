// The pub/sub subscriptions of one node, and the messages that their connections have not taken yet
// (P1 in docs/internals/scripts.md). A subscriber that would miss a message is *dropped* instead:
// it loses its subscriptions, and its connection must be closed.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

namespace vordb::redis {

enum class SubscriptionKind : uint8_t { kChannel, kPattern };

class Broker {
 public:
  using SubscriberId = uint64_t;
  using Names = std::set<std::string, std::less<>>;

  static constexpr uint64_t kMaxBacklogBytes = 32 << 20;  // per subscriber
  // The limit on all backlogs together, and that on all subscriptions.
  static constexpr uint64_t kMaxTotalBytes = 256 << 20;

  // ---- subscribers

  // Does nothing if the subscriber exists. `wake` is called when it should call take_messages(),
  // and must not call the broker.
  void add_subscriber(SubscriberId id, std::function<void()> wake);
  void remove_subscriber(SubscriberId id);
  // Returns false if the subscriptions would need too much memory. `now_us` is a monotonic time.
  bool subscribe(SubscriberId id, SubscriptionKind kind, std::string_view name, uint64_t now_us);
  void unsubscribe(SubscriberId id, SubscriptionKind kind, std::string_view name);
  const Names& subscriptions(SubscriberId id, SubscriptionKind kind) const {
    return subscribers_.at(id).names[size_t(kind)];
  }
  size_t subscription_count(SubscriberId id) const;
  // Appends the subscriber's messages as RESP, until `out` has `max_bytes`.
  void take_messages(SubscriberId id, bool is_resp3, size_t max_bytes, std::string* out);
  // Returns the reason why the subscriber was dropped, or null.
  const char* drop_reason(SubscriberId id) const { return subscribers_.at(id).drop_reason; }

  // ---- publishers

  // Returns the number of subscriptions that have received the message.
  size_t publish(std::string_view channel, std::string_view payload);
  // Drops the subscribers that may have been due a lost message from the time `published_us`.
  void record_loss(uint64_t published_us);

  // The subscribers of each channel or pattern that has any.
  using Topics = std::map<std::string, std::set<SubscriberId>, std::less<>>;
  const Topics& topics(SubscriptionKind kind) const { return topics_[size_t(kind)]; }

 private:
  struct Message {
    std::string head;                         // the kind and, if any, the pattern
    std::shared_ptr<const std::string> body;  // the channel and the payload
  };
  struct Subscriber {
    std::function<void()> wake;
    std::array<Names, 2> names = {};  // by SubscriptionKind
    uint64_t subscribed_us = 0;       // since when it has had a subscription
    std::deque<Message> backlog = {};
    uint64_t backlog_bytes = 0;
    const char* drop_reason = nullptr;
  };

  void pop_message(Subscriber& subscriber);
  void drop(SubscriberId id, const char* reason);

  std::map<SubscriberId, Subscriber> subscribers_;
  std::array<Topics, 2> topics_;  // by SubscriptionKind
  uint64_t subscription_bytes_ = 0;
  uint64_t backlog_bytes_ = 0;  // a body counts once
};

}  // namespace vordb::redis
