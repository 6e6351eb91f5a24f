#include "core/redis/broker.h"

#include <doctest/doctest.h>

#include "core/redis/inbox.h"
#include "core/redis/script_cache.h"
#include "core/types/redis/script/script.h"

namespace vordb::redis::broker_test {

namespace {

Broker::SubscriberId add(Broker& broker, std::string_view channel, uint64_t now_us = 0) {
  const Broker::SubscriberId id = broker.add_subscriber([] {});
  REQUIRE(broker.subscribe(id, SubscriptionKind::kChannel, channel, now_us));
  return id;
}

Broker::SubscriberId add_patterns(Broker& broker, const std::string& prefix, int count) {
  const Broker::SubscriberId id = broker.add_subscriber([] {});
  for (int i = 0; i < count; ++i)
    broker.subscribe(id, SubscriptionKind::kPattern, prefix + std::to_string(i) + ":*", 0);
  return id;
}

struct Published {
  size_t receivers = 0;
  int slices = 0;
};

Published publish(Broker& broker, std::string_view channel, std::string_view payload) {
  Broker::Delivery delivery;
  for (int slices = 1;; ++slices) {
    if (Slice slice; broker.publish(channel, payload, delivery, slice))
      return {delivery.receivers, slices};
  }
}

}  // namespace

TEST_CASE("broker: the matching of one message is bounded") {
  Broker broker;
  const auto expensive = add_patterns(broker, "*u", 20'000), cheap = broker.add_subscriber([] {});
  broker.subscribe(cheap, SubscriptionKind::kPattern, "c*", 0);
  CHECK(publish(broker, "channel", "m").receivers == 1);
  CHECK_FALSE(broker.drop_reason(expensive));
  CHECK(publish(broker, std::string(60'000, 'c'), "m").receivers == 1);
  CHECK(broker.match_steps() < 30'000'000);
  CHECK(broker.drop_reason(expensive));
  CHECK_FALSE(broker.drop_reason(cheap));
}

TEST_CASE("broker: only a subscriber that falls behind is dropped") {
  Broker broker;
  const auto reader = add(broker, "c"), stalled = add(broker, "c");
  const std::string payload(1 << 20, 'x');
  for (int i = 0; i < 300; ++i) {
    CHECK(publish(broker, "c", payload).receivers == (i < 32 ? 2 : 1));
    std::string out;
    broker.take_messages(reader, {}, &out);
  }
  CHECK_FALSE(broker.drop_reason(reader));
  CHECK(broker.drop_reason(stalled));
}

TEST_CASE("broker: the total backlog is bounded, and counts a shared message once") {
  Broker broker;
  const std::string payload(8 << 20, 'x');
  std::vector<Broker::SubscriberId> ids(40);
  for (Broker::SubscriberId& id : ids) id = add(broker, "shared");
  CHECK(publish(broker, "shared", payload).receivers == 40);
  for (const Broker::SubscriberId id : ids) {
    broker.subscribe(id, SubscriptionKind::kChannel, std::to_string(id), 0);
    publish(broker, std::to_string(id), payload);
  }
  CHECK(publish(broker, "shared", "").receivers == 30);
}

TEST_CASE("broker: a loss drops only the subscribers that precede it") {
  Broker broker;
  const auto early = add(broker, "c", 100);
  add(broker, "c", 300);
  broker.record_loss(200);
  CHECK(broker.drop_reason(early));
  CHECK(publish(broker, "c", "m").receivers == 1);
}

TEST_CASE("broker: a shared message is taken in parts, with no reply inside") {
  Broker broker;
  const auto id = add(broker, "c");
  for (int i = 1; i < 60; ++i) add(broker, "c");
  const std::string payload(7'000'000, 'x');
  publish(broker, "c", payload);
  broker.add_replies(id, "+reply\r\n");
  std::string all;
  CHECK(broker.take_messages(id, {.is_idle = false}, &all));
  CHECK(all.empty());
  for (bool blocks_commands = true; blocks_commands;) {
    std::string part;
    blocks_commands = broker.take_messages(id, {}, &part);
    REQUIRE(part.size() < 300'000);
    all += part;
  }
  CHECK((all == encode_command(ArgumentList{"message", "c", payload}) + "+reply\r\n"));
}

TEST_CASE("broker: patterns are skipped by their prefix, or else matched in slices") {
  Broker broker;
  const auto id = add_patterns(broker, "user:", 20'000);
  for (const char* pattern : {"", "*", "u?er*", "[u]*", "\\user*", "user:77:x", "user:77:x*"})
    broker.subscribe(id, SubscriptionKind::kPattern, pattern, 0);
  for (const char* pattern : {"user:77:xy", "\xff*", "user:\xff", "user:\x7f", "user:\x80"})
    broker.subscribe(id, SubscriptionKind::kPattern, pattern, 0);
  CHECK(publish(broker, "user:77:x", "m").receivers == 7);
  CHECK(publish(broker, "user:77:x", "m").slices == 1);
  CHECK(publish(broker, "user:\x80", "m").receivers == 5);
  broker.remove_subscriber(id);
  add_patterns(broker, "*:", 20'000);
  CHECK(publish(broker, "user:77:x", "m").receivers == 1);
  CHECK(publish(broker, "user:77:x", "m").slices > 5);
  for (Slice slice; broker.collect_garbage(slice);) slice = {};
  CHECK(broker.topics(SubscriptionKind::kPattern).size() == 20'000);
}

TEST_CASE("inbox: a backlog pauses the publishers, and does not delay a query") {
  NodeServices services;
  add_patterns(services.broker, "*:", 100);
  Inbox inbox;
  const auto is_busy = [&] {
    return std::get<BroadcastReply>(inbox.take_load_change().value().message).is_busy;
  };
  for (int i = 0; i < 1000; ++i)
    inbox.add({.command = encode_command(ArgumentList{"publish", "c", "m"})}, 0);
  for (int copy = 0; copy < 2; ++copy)
    inbox.add({.query = 1, .command = encode_command(ArgumentList{"numsub", "c"})}, 0);
  std::vector<Envelope> responses;
  CHECK(inbox.advance(services, &responses));
  CHECK(responses.size() == 1);
  CHECK(is_busy());
  while (inbox.advance(services, &responses)) continue;
  CHECK(responses.size() == 1);
  CHECK_FALSE(is_busy());
}

TEST_CASE("script cache: evicts the least recently used script") {
  ScriptCache cache;
  const auto source = [](int i) { return std::to_string(i) + std::string(1 << 20, ' '); };
  for (int i = 0; i < 20; ++i) {
    cache.add(sha1_hex(source(i)), source(i));
    CHECK(cache.find(sha1_hex(source(0))));
  }
  CHECK_FALSE(cache.find(sha1_hex(source(1))));
  CHECK(cache.find(sha1_hex(source(19))));
}

}  // namespace vordb::redis::broker_test
