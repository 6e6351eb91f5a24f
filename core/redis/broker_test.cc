#include "core/redis/broker.h"

#include <doctest/doctest.h>

#include "core/redis/script_cache.h"
#include "core/types/redis/script/script.h"

namespace vordb::redis::broker_test {

namespace {

void add(Broker& broker, Broker::SubscriberId id, std::string_view channel, uint64_t now_us = 0) {
  broker.add_subscriber(id, [] {});
  REQUIRE(broker.subscribe(id, SubscriptionKind::kChannel, channel, now_us));
}

}  // namespace

TEST_CASE("broker: only a subscriber that falls behind is dropped") {
  Broker broker;
  add(broker, 1, "c");
  add(broker, 2, "c");
  const std::string payload(1 << 20, 'x');
  for (int i = 0; i < 300; ++i) {
    CHECK(broker.publish("c", payload) == (i < 32 ? 2 : 1));
    std::string out;
    broker.take_messages(1, /*is_resp3=*/false, SIZE_MAX, &out);
  }
  CHECK_FALSE(broker.drop_reason(1));
  CHECK(broker.drop_reason(2));
}

TEST_CASE("broker: the total backlog is bounded, and counts a shared message once") {
  Broker broker;
  const std::string payload(8 << 20, 'x');
  for (Broker::SubscriberId id = 0; id < 40; ++id) add(broker, id, "shared");
  broker.publish("shared", payload);
  CHECK(broker.topics(SubscriptionKind::kChannel).at("shared").size() == 40);
  for (Broker::SubscriberId id = 0; id < 40; ++id) {
    add(broker, id, std::to_string(id));
    broker.publish(std::to_string(id), payload);
  }
  CHECK(broker.topics(SubscriptionKind::kChannel).at("shared").size() == 30);
}

TEST_CASE("broker: a loss drops only the subscribers that precede it") {
  Broker broker;
  add(broker, 1, "c", 100);
  add(broker, 2, "c", 300);
  broker.record_loss(200);
  CHECK(broker.drop_reason(1));
  CHECK(broker.publish("c", "m") == 1);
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
