// Tests of overload control. The concurrency limit bounds the requests in flight, and further
// requests wait in a queue for at most 1 s. The byte budget (16 MiB by default) bounds the large
// values in flight: a request first reserves 9/8 of its value's size. The retry budget bounds the
// retries. I10 (availability) is in docs/internals/replication.md.
//
// The coordinator runs on node 1, and the test acts as the owners. A bucket named "lww 2,1" holds
// registers with N = 3, W = 2 and R = 1; "orswot" holds sets. Writes time out after 5 s, and reads
// after 3 s. Harness(n) sets the maximum concurrency limit, and a tick takes 50 ms. ack(op, node,
// source) reports that `node` has stored data from `source`. With op 0, it only shows that the node
// is responsive. Clients are numbered from 1.
#include "core/coordinator/load/admission.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>

#include "core/coordinator/testing/coordinator_harness.h"
#include "core/types/redis/data/key_layout.h"
#include "core/types/redis/testing/redis_test_support.h"

namespace vordb::coordinator::admission_test {
namespace {

struct Harness : CoordinatorHarness {
  explicit Harness(uint32_t limit) : CoordinatorHarness({1, 2, 3}) {
    options().max_requests_in_flight = limit;
  }
  // Each put uses a different key.
  ClientId put(uint64_t connection, const std::string& bucket = "lww 1,1") {
    ClientRequest put = request(Operation::kPut, bucket);
    put.connection = connection;
    put.key = std::to_string(++puts);
    return submit(std::move(put));
  }
  // Lets node 1 apply the oldest mutation that was sent to it.
  KeyMutation complete_next() {
    KeyMutation mutation = take<KeyMutation>(1);
    deliver(mutation_reply(mutation, 1));
    return mutation;
  }
  int puts = 0;
};

}  // namespace

TEST_CASE("admission: requests above the limit wait, and run in order as others complete") {
  Harness harness(2);
  for (int i = 0; i < 5; ++i) harness.put(1);
  for (int i = 1; i <= 5; ++i) {
    CHECK(harness.count<KeyMutation>() == size_t(std::min(2, 6 - i)));
    CHECK(harness.complete_next().key == std::to_string(i));
  }
  CHECK(harness.unfinished_requests() == 0);
}

TEST_CASE("admission: a request that waits too long is rejected and never runs") {
  Harness harness(1);
  harness.put(1);
  const ClientId queued = harness.put(2);
  harness.advance_ms(950);
  CHECK_FALSE(harness.has_reply(queued));
  harness.advance_ms(50);
  CHECK(harness.has_failed(queued, Outcome::kRejected));
  CHECK(harness.reply(queued).error.code == ErrorCode::kUnavailable);
  harness.complete_next();
  CHECK(harness.count<KeyMutation>() == 0);
}

TEST_CASE(
    "admission: under overload, a mutation that expires at its owner is reported as rejected") {
  Harness harness(1);
  harness.change_owners({2, 3, 4});
  ClientRequest put = harness.request(Operation::kPut, "lww 1,1");
  SUBCASE("with an idempotency key") { put.request_token = "token"; }
  SUBCASE("without an idempotency key") {}
  const ClientId client = harness.submit(put);
  const KeyMutation mutation = harness.take<KeyMutation>(2);
  harness.put(2);  // waits for admission
  harness.advance_ms(mutation.timeout_ms);
  const auto sent_again = [&] {
    while (harness.count<KeyMutation>(2) > 0) {
      if (harness.take<KeyMutation>(2).key == mutation.key) return true;
    }
    return false;
  };
  CHECK_FALSE(sent_again());  // a resend would turn the owner's rejection into an unknown outcome
  harness.deliver(harness.rejection(mutation, 2, ErrorCode::kUnavailable));
  harness.advance_ms(5000);
  CHECK(harness.has_failed(client, Outcome::kRejected));
}

TEST_CASE("admission: a flood is rejected at once, and starves neither other clients nor pings") {
  Harness harness(4);
  ClientId last = 0;
  for (int i = 0; i < 1000; ++i) last = harness.put(1);
  CHECK(harness.has_failed(last, Outcome::kRejected));
  CHECK(harness.unfinished_requests() < 100);  // 4 in flight, and a queue of 16 times as many
  CHECK(harness.has_succeeded(harness.submit(Operation::kPing, "")));
  CHECK(harness.has_succeeded(harness.submit(Operation::kListBuckets, "")));
  const ClientId other = harness.put(2);
  // `other` waits only for the requests in flight and for one round-robin quantum of the flood.
  for (uint32_t i = 0; i < 4 + AdmissionQueue::kQuantum + 1; ++i) harness.complete_next();
  CHECK(harness.has_succeeded(other));
}

TEST_CASE("admission: requests that wait for an unreachable replica do not block others (I10)") {
  Harness harness(2);
  for (int i = 0; i < 2; ++i) {
    harness.submit(Operation::kSetAdd, "orswot 3,1");
    harness.deliver(harness.ack(harness.complete_next().op, 2, 1));
  }
  harness.put(2);
  bool responds = false;
  SUBCASE("the replica is silent") {}
  SUBCASE("the replica is overloaded, but responds") { responds = true; }
  for (int tick = 0; tick < 10; ++tick) {
    if (responds) harness.deliver(harness.ack(0, 3, 1));
    harness.advance_ms(50);
  }
  CHECK(harness.count<KeyMutation>() == (responds ? 0 : 1));
}

TEST_CASE("admission: slow requests lower the limit even if it has not been reached") {
  const auto admitted_after = [](int in_flight) {
    Harness harness(512);
    for (int i = 0; i < in_flight; ++i) harness.put(uint64_t(i) + 1);
    harness.advance_ms(1000);
    // The first requests were uncontended, so their latency would count as the baseline.
    std::vector<KeyMutation> mutations;
    while (harness.count<KeyMutation>() > 0) mutations.push_back(harness.take<KeyMutation>(1));
    for (size_t i = 0; i < 4; ++i)
      harness.deliver(harness.mutation_reply(mutations[mutations.size() - 1 - i], 1));
    harness.advance_ms(50);
    for (int i = 0; i < 100; ++i) harness.put(uint64_t(i) + 1000);
    return harness.count<KeyMutation>();
  };
  CHECK(admitted_after(300) == 0);
  CHECK(admitted_after(8) == 100);  // too few to be the cause of the latency
}

TEST_CASE("admission: timeouts at responsive replicas lower the limit, and reads are not resent") {
  Harness harness(512);
  const auto read_page = [&] {
    ClientRequest request = harness.request(Operation::kSetMembers, "orswot 2,2");
    request.connection = uint64_t(++harness.puts);
    request.limit = 1000;
    harness.submit(std::move(request));
  };
  const auto advance_while_replicas_respond = [&](int ticks) {
    for (int tick = 0; tick < ticks; ++tick) {
      for (const NodeNumber node : {2u, 3u}) harness.deliver(harness.ack(0, node, 1));
      harness.advance_ms(50);
    }
  };
  for (int i = 0; i < 400; ++i) read_page();
  advance_while_replicas_respond(62);  // past the read timeout
  REQUIRE(harness.unfinished_requests() == 0);
  harness.drop_all();
  for (int i = 0; i < 400; ++i) read_page();
  CHECK(harness.count<KeyRead>(1) == ConcurrencyLimit::kMin);
  advance_while_replicas_respond(18);  // past the retry delay, but not the queue timeout
  CHECK(harness.count<KeyRead>(1) == ConcurrencyLimit::kMin);
}

TEST_CASE("byte budget: large reads run one at a time, and the excess is shed") {
  Harness harness(512);
  harness.knobs = kDefaultKnobs;  // enables the slow start of reads, which the harness disables
  constexpr uint64_t kBytes = 20 << 20;
  for (int i = 0; i < 3; ++i) harness.submit(Operation::kGet, "lww 2,2");
  // Before the first response, a read is assumed to need a third of the budget, so only two fit.
  REQUIRE(harness.count<KeyRead>(1) == 2);
  // A reply with only a size makes the coordinator reserve that size and read again.
  for (int i = 0; i < 2; ++i) {
    KeyReadReply size_only = harness.read_reply(harness.take<KeyRead>(2), 2);
    size_only.required_bytes = kBytes;
    harness.deliver(size_only);
    harness.take<KeyRead>(1);
  }
  const ClientId late = harness.submit(Operation::kGet, "lww 2,2");
  REQUIRE(harness.count<KeyRead>() == 2);  // one request, to R replicas only
  const KeyRead reserved = harness.take<KeyRead>(2);
  CHECK(reserved.max_bytes >= kBytes);
  harness.submit(Operation::kSetAdd, "orswot 2,1");
  CHECK(harness.count<KeyMutation>() == 1);  // a small request does not wait
  harness.respond_to_read(1);
  harness.deliver(harness.read_reply(reserved, 2));
  CHECK(harness.has_succeeded(1));
  CHECK(harness.count<KeyRead>() == 2);
  harness.advance_ms(1000);
  CHECK(harness.has_failed(late, Outcome::kRejected));
  CHECK(harness.unfinished_requests() == 2);  // the small write and the next large read
}

// At the end of the queue, it would be shed whenever the node is overloaded.
TEST_CASE("byte budget: a request whose reservation is too small keeps its place in the queue") {
  Harness harness(512);
  harness.options().max_bytes_in_flight = 1000;
  const auto put = [&](const char* bucket, size_t bytes) {
    ClientRequest request = harness.request(Operation::kPut, bucket);
    request.value.assign(bytes, 'x');
    harness.submit(request);
  };
  put("lww 2,2", 400);  // reads the previous value first
  put("lww 1,1", 600);
  REQUIRE(harness.count<KeyMutation>() == 0);
  KeyReadReply size_only = harness.read_reply(harness.take<KeyRead>(1), 1);
  size_only.required_bytes = 800;
  harness.drop_all();
  harness.deliver(size_only);
  CHECK(harness.count<KeyMutation>() == 0);
  CHECK(harness.take<KeyRead>(1).max_bytes >= 800);
}

TEST_CASE("byte budget: reads stop waiting once the values of their bucket are known to be small") {
  Harness harness(512);
  harness.knobs = kDefaultKnobs;  // enables the slow start of reads, which the harness disables
  for (int i = 0; i < 5; ++i) harness.submit(Operation::kGet, "lww 2,2");
  REQUIRE(harness.count<KeyRead>(1) == 2);
  // Both reservations still wait for another replica.
  harness.respond_to_read(1, std::make_shared<KeyState>());
  harness.advance_ms(50);
  CHECK(harness.count<KeyRead>(1) == 4);
}

TEST_CASE("byte budget: the first reads of a bucket do not wait for those of another (I10)") {
  Harness harness(512);
  harness.knobs = kDefaultKnobs;  // enables the slow start of reads, which the harness disables
  for (int i = 0; i < 100; ++i) harness.submit(Operation::kGet, "lww 2,2");  // never answered
  harness.drop_all();
  const ClientId first = harness.submit(Operation::kGet, "lww 1,1");
  for (int i = 0; i < 9; ++i) harness.submit(Operation::kGet, "lww 1,1");
  harness.advance_ms(50);
  REQUIRE(harness.count<KeyRead>(1) == 2);  // one for each bucket
  CHECK(harness.take<KeyRead>(1).max_bytes < harness.options().max_bytes_in_flight / 100);
  harness.respond_to_read(1, std::make_shared<KeyState>());
  CHECK(harness.has_succeeded(first));
  harness.advance_ms(50);
  CHECK(harness.count<KeyRead>(1) == 1 + 9);
}

TEST_CASE("byte budget: a large read that waits for a silent home does not block others (I10)") {
  CoordinatorHarness harness({2, 1, 3});  // the first owner is the home
  harness.configuration().add_bucket({1, {.name = "redis-0", .type = BucketType::kRedis}});
  harness.options().max_bytes_in_flight = 1000;
  ClientRequest get = harness.request(Operation::kRedisRead, "redis-0");
  get.key = redis::stored_key("k");
  get.value = sim::encode_inline_commands("GET k");
  harness.submit(get);
  KeyReadReply size_only = harness.read_reply(harness.take<KeyRead>(2), 2);
  size_only.required_bytes = 400;
  harness.deliver(size_only);
  ClientRequest put = harness.request(Operation::kPut, "lww 1,1");
  put.value.assign(600, 'x');
  harness.submit(put);
  REQUIRE(harness.count<KeyMutation>() == 0);
  harness.advance_ms(1100);
  CHECK(harness.count<KeyMutation>() == 1);
}

TEST_CASE("byte budget: large pages of a set need a reservation, unlike its small pages") {
  Harness harness(512);
  harness.knobs = kDefaultKnobs;  // enables the slow start of reads, which the harness disables
  harness.options().max_bytes_in_flight = 1 << 20;
  const auto read_page = [&](uint32_t limit) {
    ClientRequest request = harness.request(Operation::kSetMembers, "orswot 1,1");
    request.limit = limit;
    harness.submit(std::move(request));
  };
  read_page(1000);
  harness.respond_to_read(1, Harness::set_state({{std::string(100'000, 'x'), Harness::dot(1, 1)}}));
  read_page(1);
  harness.respond_to_read(1, Harness::set_state({{"x", Harness::dot(1, 1)}}));
  for (int i = 0; i < 100; ++i) read_page(1000);
  CHECK(harness.count<KeyRead>() == 9);  // 1 MiB / (9/8 * 100 kB)
  for (int i = 0; i < 100; ++i) read_page(1);
  CHECK(harness.count<KeyRead>() == 109);
}

TEST_CASE("byte budget: a large write that waits for a failed replica does not block others") {
  Harness harness(512);
  harness.options().max_bytes_in_flight = 1000;
  ClientRequest request = harness.request(Operation::kSetAdd, "orswot 3,1");
  request.elements = {std::string(400, 'x')};  // two such writes fit into the budget
  for (int i = 0; i < 3; ++i) harness.submit(request);
  for (int i = 0; i < 2; ++i) harness.deliver(harness.ack(harness.complete_next().op, 2, 1));
  harness.advance_ms(100);
  CHECK(harness.count<KeyMutation>() == 0);
  // Node 3 never acknowledges. If it is only silent, the writes keep their bytes for about 1.4 s.
  SUBCASE("it is suspected") { harness.suspect({3}); }
  SUBCASE("it is silent") { harness.advance_ms(1300); }
  harness.advance_ms(100);
  CHECK(harness.count<KeyMutation>() == 1);
}

// A write holds its bytes until all replicas have acknowledged it.
TEST_CASE("byte budget: large W=1 writes follow the replicas, and leave their slots to others") {
  Harness harness(2);
  harness.options().max_bytes_in_flight = 4;  // less than one value
  for (uint64_t connection : {1, 2, 3}) harness.put(connection);
  const KeyMutation first = harness.complete_next();
  CHECK(harness.has_succeeded(1));
  ClientRequest small = harness.request(Operation::kCounterIncrement, "pn_counter 1,1");
  small.value.clear();
  harness.submit(small);
  CHECK(harness.complete_next().operation == Operation::kCounterIncrement);
  harness.deliver(harness.ack(first.op, 2, 1));
  CHECK(harness.count<KeyMutation>() == 0);
  harness.deliver(harness.ack(first.op, 3, 1));
  CHECK(harness.count<KeyMutation>() == 1);
}

TEST_CASE("byte budget: the retry of an applied write releases its bytes with its response") {
  Harness harness(2);
  harness.options().max_bytes_in_flight = 4;  // less than one value
  for (uint64_t connection : {1, 2}) harness.put(connection);
  KeyMutationReply reply = harness.mutation_reply(harness.take<KeyMutation>(1), 1);
  reply.is_repeated = true;
  harness.deliver(reply);
  CHECK(harness.has_succeeded(1));
  CHECK(harness.count<KeyMutation>() == 1);
}

TEST_CASE("byte budget: after a timeout, transfers of a similar size are rejected for a while") {
  Harness harness(512);
  harness.options().max_bytes_in_flight = 1000;
  const auto put = [&](size_t bytes) {
    harness.drop_all();
    ClientRequest request = harness.request(Operation::kPut, "lww 2,1");
    request.value.assign(bytes, 'x');
    return harness.submit(request);
  };
  bool has_failed_replicas = false;
  SUBCASE("the replicas are overloaded") {}
  SUBCASE("the replicas have failed") { has_failed_replicas = true; }
  const ClientId slow = put(900);
  const OpId op = harness.complete_next().op;
  if (has_failed_replicas) harness.suspect({2, 3});
  harness.advance_ms(5100);
  REQUIRE(harness.has_failed(slow, Outcome::kUnknown));
  for (const NodeNumber node : {2, 3}) harness.deliver(harness.ack(op, node, 1));
  put(50);
  harness.deliver(harness.ack(harness.complete_next().op, 2, 1));
  harness.advance_ms(500);
  const ClientId next = put(900);
  CHECK(harness.count<KeyMutation>() == (has_failed_replicas ? 1 : 0));
  if (has_failed_replicas) return;
  CHECK(harness.has_failed(next, Outcome::kRejected));
  harness.advance_ms(TransferBackoff::kMaxDelayUs / 1000);
  put(900);
  CHECK(harness.count<KeyMutation>() == 1);
}

TEST_CASE("response sizes: a key has its last size, and an unknown key that of its bucket") {
  const auto read = [](BucketId bucket, uint64_t key_hash) {
    return KeyRead{.bucket = bucket, .key_hash = key_hash};
  };
  // record() takes a size and the largest small size, which is estimated as 0. estimate() takes the
  // result for an unknown bucket. Each new small key halves a bucket's estimate.
  ResponseSizes sizes;
  sizes.record(read(1, 1), 8000, 100);
  sizes.record(read(1, 2), 10, 100);
  CHECK(sizes.estimate(read(1, 2), 500) == 0);
  CHECK(sizes.estimate(read(1, 3), 500) == 4000);
  CHECK(sizes.estimate(read(2, 4), 500) == 500);
  for (uint64_t key = 10; key < 20; ++key) sizes.record(read(1, key), 10, 100);
  CHECK(sizes.estimate(read(1, 3), 500) == 0);
  CHECK(sizes.estimate(read(1, 1), 500) == 8000);
}

TEST_CASE("concurrency limit: it follows the capacity, not the distance to the replicas") {
  // Runs a saturated server for 20 s, and returns the final limit.
  const auto run = [](uint64_t round_trip_us, uint64_t service_us) {
    constexpr size_t kMax = 512;
    ConcurrencyLimit limit;
    for (uint64_t now_us = 1'000'000; now_us < 21'000'000; now_us += 50'000) {
      const size_t in_flight = limit.value(kMax);
      for (int i = 0; i < 4; ++i) {
        limit.record_latency(std::max(round_trip_us, in_flight * service_us),
                             /*is_uncontended=*/in_flight <= ConcurrencyLimit::kMin, now_us);
      }
      limit.adjust(kMax, /*demand=*/2 * kMax, /*max_target_us=*/1'000'000, now_us);
    }
    return limit.value(kMax);
  };
  CHECK(run(1'000, 50) == 512);
  // At 1 ms per request, the target latency of 100 ms allows about 100 requests.
  CHECK(run(1'000, 1'000) < 130);
  CHECK(run(1'000, 1'000) > 70);
  CHECK(run(400'000, 50) == 512);
  CHECK(run(1'000, 32'000) == ConcurrencyLimit::kMin);  // too slow even at the minimum
}

TEST_CASE("retry budget: late acknowledgements cause a bounded number of pushes") {
  constexpr size_t kWrites = 2000;
  Harness harness(kWrites);
  for (size_t i = 0; i < kWrites; ++i) {
    harness.put(i + 1, "lww 2,1");
    harness.complete_next();
  }
  harness.advance_ms(250);  // every write is now due for a retry, which sends a KeyPush
  CHECK(harness.count<KeyPush>(1) == RetryBudget::kBurst);
  harness.drop_all();
  harness.advance_ms(1000);
  CHECK(harness.count<KeyPush>(1) > 0);
  CHECK(harness.count<KeyPush>(1) < kWrites / 2);  // the budget gains 16 retries per tick
}

}  // namespace vordb::coordinator::admission_test
