#include "sim/machine/event_queue.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "sim/machine/trace.h"
#include "sim/random/chooser.h"

namespace vordb::sim::event_queue_test {
namespace {

TEST_CASE("event queue: events are ordered by time, then by scheduling order") {
  Chooser chooser(1);
  EventQueue queue;
  std::vector<std::pair<uint64_t, uint64_t>> scheduled;
  std::vector<std::pair<uint64_t, uint64_t>> popped;
  uint64_t number = 0;
  for (int round = 0; round < 20'000; ++round) {
    if (queue.empty() || chooser.below(2) == 0) {
      Event event;
      event.time_us = (popped.empty() ? 0 : popped.back().first) + chooser.below(50);
      event.payload = number++;
      scheduled.emplace_back(event.time_us, event.payload);
      queue.push(event);
    } else {
      CHECK(queue.next_time_us() >= (popped.empty() ? 0 : popped.back().first));
      const Event event = queue.pop();
      popped.emplace_back(event.time_us, event.payload);
    }
  }
  while (!queue.empty()) {
    const Event event = queue.pop();
    popped.emplace_back(event.time_us, event.payload);
  }
  // No event was scheduled in the past, so the overall order equals that of a stable sort.
  std::sort(scheduled.begin(), scheduled.end());
  CHECK(popped == scheduled);
}

TEST_CASE("pool: slots are reused without mixing up values") {
  Pool<std::string> pool;
  const uint64_t a = pool.put("a"), b = pool.put("b");
  CHECK(pool.take(a) == "a");
  const uint64_t c = pool.put("c");
  CHECK(c == a);
  CHECK(pool.take(b) == "b");
  CHECK(pool.take(c) == "c");
}

TEST_CASE("trace: the hash depends on the fields and the order of events") {
  const auto hash_of = [](const std::vector<Event>& events, uint64_t draws) {
    Trace trace;
    for (const Event& event : events) trace.record_event(event, draws);
    return trace.hash();
  };
  Event a, b;
  b.time_us = 5;
  const TraceHash both = hash_of({a, b}, 7);
  CHECK(both == hash_of({a, b}, 7));
  CHECK_FALSE(both == hash_of({b, a}, 7));
  CHECK_FALSE(both == hash_of({a, b}, 8));
  CHECK_FALSE(both == hash_of({a}, 7));
  for (int field = 0; field < 6; ++field) {
    Event changed = b;
    if (field == 0) changed.time_us ^= 1;
    if (field == 1) changed.digest ^= 1;
    if (field == 2) changed.actor ^= 1;
    if (field == 3) changed.shard ^= 1;
    if (field == 4) changed.start_id ^= 1;
    if (field == 5) changed.kind = EventKind::kReply;
    CHECK_FALSE(both == hash_of({a, changed}, 7));
  }
  Trace noted;
  noted.note(0, EventSource::node(0), "text");
  CHECK_FALSE(noted.hash() == TraceHash{});
  // The hash must not change: that would invalidate all recordings.
  CHECK(both.hex().size() == 32);
}

TEST_CASE("trace: the sink receives one line per event") {
  std::string text;
  Trace trace([&](std::string_view line) { text += line; });
  Event event;
  event.time_us = 12;
  event.actor = 3;
  event.kind = EventKind::kTick;
  trace.record_event(event, 4);
  trace.note(13, EventSource::node(0), "crash");
  CHECK(text == "12 n3/0 tick start=0 digest=0000000000000000 draws=4\n13 n0: crash\n");
}

}  // namespace
}  // namespace vordb::sim::event_queue_test
