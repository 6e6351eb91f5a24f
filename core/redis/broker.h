// The pub/sub subscriptions of one node, and the messages that their connections have not taken yet
// (P1 in docs/internals/scripts.md). A subscriber that would miss a message is *dropped* instead:
// it receives nothing more, and its connection must be closed.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "core/redis/slice.h"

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

  // Returns a new ID, which is not 0. `wake` is called when the subscriber should call
  // take_messages(), and must not call the broker.
  SubscriberId add_subscriber(std::function<void()> wake);
  // If the subscriber has many subscriptions, collect_garbage() removes the rest of them.
  void remove_subscriber(SubscriberId id);
  // Returns whether garbage remains.
  bool collect_garbage(Slice& slice);
  // Returns false if the subscriptions would need too much memory. `now_us` is a monotonic time.
  bool subscribe(SubscriberId id, SubscriptionKind kind, std::string_view name, uint64_t now_us);
  void unsubscribe(SubscriberId id, SubscriptionKind kind, std::string_view name);
  const Names& subscriptions(SubscriberId id, SubscriptionKind kind) const {
    return subscribers_.at(id).names[size_t(kind)];
  }
  size_t subscription_count(SubscriberId id) const;
  // Queues encoded replies behind the messages that have arrived so far.
  void add_replies(SubscriberId id, std::string replies);

  struct Connection {
    bool is_resp3 = false;
    bool is_idle = true;     // no command is in flight, whose reply could land inside a message
    bool has_memory = true;  // it can buffer more than a small batch
  };
  // Appends a batch of the subscriber's messages as RESP. A large message that others share is
  // taken in parts. Returns true if the connection must start no command before its next call.
  bool take_messages(SubscriberId id, const Connection& connection, std::string* out);
  // Returns the reason why the subscriber was dropped, or null.
  const char* drop_reason(SubscriberId id) const { return subscribers_.at(id).drop_reason; }

  // ---- publishers

  // The progress of one message.
  struct Delivery {
    size_t receivers = 0;                     // the subscriptions that have received it
    bool is_dry_run = false;                  // they are only counted
    std::optional<std::string> next_pattern;  // nullopt: it has not started
    std::weak_ptr<const std::string> body;
    int64_t match_steps = 0;
  };
  // Continues a delivery until the slice is spent. Returns true if it is complete.
  bool publish(std::string_view channel, std::string_view payload, Delivery& delivery,
               Slice& slice);
  // Drops the subscribers that may have been due a lost message from the time `published_us`.
  void record_loss(uint64_t published_us);
  // The work of all deliveries so far, in steps of GlobMatcher.
  uint64_t match_steps() const { return match_steps_; }

  // The subscribers of each channel or pattern that has any.
  using Topics = std::map<std::string, std::set<SubscriberId>, std::less<>>;
  const Topics& topics(SubscriptionKind kind) const { return topics_[size_t(kind)]; }

 private:
  struct Message {
    std::string head;                         // the kind and, if any, the pattern; or replies
    std::shared_ptr<const std::string> body;  // the channel and the payload; null for replies
  };
  struct Subscriber {
    std::function<void()> wake;
    std::array<Names, 2> names = {};  // by SubscriptionKind
    uint64_t subscribed_us = 0;       // since when it has had a subscription
    std::deque<Message> backlog = {};
    uint64_t backlog_bytes = 0;
    size_t taken_bytes = 0;     // of the first message's body
    size_t queued_replies = 0;  // the entries of `backlog` without a body
    const char* drop_reason = nullptr;
  };

  void deliver(const std::set<SubscriberId>& ids, const std::string& head, std::string_view channel,
               std::string_view payload, Delivery& delivery, Slice& slice);
  void push_message(Subscriber& subscriber, Message message);
  void pop_message(Subscriber& subscriber);
  void limit_backlogs();
  void drop(Subscriber& subscriber, const char* reason);
  // Returns false if the slice is spent before the subscriber is gone.
  bool try_erase(SubscriberId id, Slice& slice);

  std::map<SubscriberId, Subscriber> subscribers_;
  SubscriberId last_id_ = 0;
  std::deque<SubscriberId> removed_;  // those that still have subscriptions
  std::array<Topics, 2> topics_;      // by SubscriptionKind
  uint64_t match_steps_ = 0;
  uint64_t subscription_bytes_ = 0;
  uint64_t backlog_bytes_ = 0;  // a body counts once
};

}  // namespace vordb::redis
