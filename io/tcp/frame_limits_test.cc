// Tests of the binary protocol's size, memory and connection limits.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "io/testing/frame_fixture.h"

namespace vordb::io::frame_limits_test {

using namespace vordb::io::testing;

TEST_CASE("frame limits: an oversized frame is rejected by its length prefix alone") {
  FrameFixture fixture({.max_frame_bytes = 1000});
  RawClient client(fixture.port);
  client.send(put_frame(1, "k", std::string(900, 'v')) + std::string("\x00\x00\x03\xe9", 4));
  CHECK(read_response(client).has_ok());
  const pb::Response response = read_response(client);
  CHECK(response.error().code() == "TOO_LARGE");
  CHECK(response.error().hint() == "the limit is 1000 bytes");
  CHECK(client.read_to_end() == "");
}

TEST_CASE("frame limits: a schema violation is reported to the backend") {
  FrameFixture fixture;
  RawClient client(fixture.port);
  client.send(put_frame(1, "", "v"));
  CHECK(read_response(client).error().code() == "BAD_REQUEST");
  fixture.thread.run([&] {
    CHECK(fixture.backend.requests.empty());
    REQUIRE(fixture.backend.violated_constraints.size() == 1);
    CHECK(fixture.backend.violated_constraints[0].find("PutRequest.key") == 0);
  });
}

TEST_CASE("frame limits: a very large frame is transferred intact") {
  FrameFixture fixture;
  RawClient client(fixture.port);
  const std::string value(13u << 20, 'x');
  client.send(put_frame(1, "k", value) + get_frame(2, "k"));
  CHECK(read_response(client).has_ok());
  CHECK((read_response(client).value().value() == value));
}

TEST_CASE("frame limits: reading pauses while too many requests are in flight") {
  FrameFixture fixture({.max_in_flight = 10});
  fixture.backend.hold_requests = true;
  size_t window = 10;
  SUBCASE("up to max_in_flight") {}
  SUBCASE("one while the node is saturated") {
    fixture.thread.run([&] { fixture.backend.simulate_saturation = true; });
    window = 1;
  }
  RawClient client(fixture.port);
  std::string stream;
  for (uint32_t id = 0; id < 100; ++id) stream += put_frame(id, "k", "v");
  client.send(stream);
  fixture.wait_for_requests(window);
  for (size_t completed = 0; completed < 100; ++completed) {
    fixture.wait_for_requests(completed + 1);
    fixture.thread.run([&] {
      CHECK(fixture.backend.requests.size() <= completed + window);
      CHECK(fixture.backend.respond_to_held(completed));
    });
  }
  for (uint32_t id = 0; id < 100; ++id) CHECK(read_response(client).request_id() == id);
}

TEST_CASE("frame limits: a client that does not read gets backpressure, and others are served") {
  FrameFixture fixture;
  RawClient non_reader(fixture.port);
  const std::string value(100000, 'x');
  non_reader.send(put_frame(0, "k", value));
  CHECK(read_response(non_reader).has_ok());
  std::string stream;
  for (uint32_t id = 1; id <= 2000; ++id) stream += get_frame(id, "k");
  non_reader.send(stream);
  RawClient other(fixture.port);
  for (uint32_t id = 0; id < 50; ++id) {
    other.send(get_frame(id, "k"));
    CHECK(read_response(other).request_id() == id);
  }
  // 2,000 responses are 200 MB, far more than the socket buffers plus the limit.
  CHECK(fixture.thread.evaluate<size_t>([&] { return fixture.backend.requests.size(); }) < 500);
  for (uint32_t id = 1; id <= 2000; ++id) CHECK(read_response(non_reader).request_id() == id);
}

TEST_CASE("frame limits: the request window stays small until responses prove to be small") {
  FrameFixture fixture;
  fixture.backend.hold_requests = true;
  RawClient client(fixture.port);
  std::string stream;
  for (uint32_t id = 0; id < 1000; ++id) stream += get_frame(id, "k");
  client.send(stream);
  fixture.wait_for_requests(16);
  CHECK(fixture.thread.evaluate<size_t>([&] { return fixture.backend.requests.size(); }) == 16);
  size_t max_in_flight = 0;
  for (size_t completed = 0; completed < 1000; ++completed) {
    fixture.wait_for_requests(completed + 1);
    fixture.thread.run([&] {
      max_in_flight = std::max(max_in_flight, fixture.backend.requests.size() - completed);
      CHECK(fixture.backend.respond_to_held(completed));
    });
  }
  CHECK(max_in_flight > 500);
  for (uint32_t id = 0; id < 1000; ++id) CHECK(read_response(client).request_id() == id);
}

TEST_CASE("frame limits: large responses beyond the memory limit are rejected, not buffered") {
  FrameFixture fixture({.budget = BufferBudget(4u << 20)});
  fixture.backend.hold_requests = true;
  RawClient client(fixture.port);
  std::string stream;
  for (uint32_t id = 0; id < 10; ++id) stream += get_frame(id, "k");
  client.send(stream);
  fixture.wait_for_requests(10);
  fixture.thread.run([&] {
    fixture.backend.values["k"] = std::string(1u << 20, 'x');
    // The first request completes last, so the other responses must be buffered.
    for (size_t index = 10; index-- > 0;) fixture.backend.respond_to_held(index);
  });
  size_t values = 0, rejected = 0;
  for (uint32_t id = 0; id < 10; ++id) {
    const pb::Response response = read_response(client);
    CHECK(response.request_id() == id);
    values += response.has_value();
    rejected += response.has_error() && response.error().outcome() == pb::REJECTED;
  }
  CHECK(values >= 3);
  CHECK(values <= 5);
  CHECK(values + rejected == 10);
}

TEST_CASE("frame limits: a shard may use the memory that others leave, and always its own share") {
  const BufferBudget node(16u << 20, 16);
  BufferBudget other_shard = node.for_shard(1);
  FrameFixture fixture({.budget = node});
  const auto can_put = [&](size_t bytes) {
    RawClient client(fixture.port);
    client.try_send(put_frame(1, "k", std::string(bytes, 'v')));
    return read_response(client).has_ok();
  };
  CHECK(can_put(4u << 20));
  other_shard.update(0, 16u << 20);
  CHECK(can_put(200u << 10));
  CHECK(!can_put(4u << 20));
  other_shard.update(16u << 20, 0);
  CHECK(can_put(4u << 20));
}

TEST_CASE("frame limits: an idle connection with an incomplete frame is evicted for others") {
  FrameFixture fixture({.budget = BufferBudget(3u << 20)});
  const std::string large = put_frame(1, "k", std::string(2u << 20, 'v'));
  RawClient holder(fixture.port);
  holder.send(large.substr(0, large.size() - 1));
  const auto evictions = [&] {
    return fixture.thread.evaluate<uint64_t>(
        [&] { return fixture.metrics.connections(Protocol::kTcp).rejected; });
  };
  // The others are rejected until the holder has been idle for long enough.
  for (int attempt = 0; attempt < 5000 && evictions() == 0; ++attempt) {
    RawClient other(fixture.port);
    other.try_send(large);
    read_response(other);
  }
  REQUIRE(evictions() == 1);
  CHECK(holder.read_to_end() == "");
}

TEST_CASE("frame limits: a stopping server does not blame the connection limit") {
  FrameFixture fixture;
  fixture.thread.run([&] { fixture.server->stop(); });
  RawClient client(fixture.port);
  const pb::Response response = read_response(client);
  CHECK(response.error().outcome() == pb::REJECTED);
  CHECK(response.error().message() == "this node is shutting down");
}

TEST_CASE("frame limits: connections over the limit get an error response") {
  FrameFixture fixture({.max_connections = 2});
  RawClient first(fixture.port), second(fixture.port);
  for (RawClient* client : {&first, &second}) {
    client->send(put_frame(1, "k", "v"));
    CHECK(read_response(*client).has_ok());
  }
  RawClient third(fixture.port);
  CHECK(read_response(third).error().code() == "UNAVAILABLE");
  CHECK(third.read_to_end() == "");
  first.close();
  fixture.wait_for([&] { return fixture.server->connection_count() == 1; });
  RawClient fourth(fixture.port);
  fourth.send(put_frame(1, "k", "v"));
  CHECK(read_response(fourth).has_ok());
  CHECK(fixture.thread.evaluate<uint64_t>(
            [&] { return fixture.metrics.connections(Protocol::kTcp).rejected; }) == 1);
}

TEST_CASE("frame limits: idle connections are closed unless they await a response") {
  FrameFixture fixture({.idle_timeout_ms = 40});
  fixture.backend.hold_requests = true;
  RawClient waiting(fixture.port);
  waiting.send(put_frame(1, "k", "v"));
  fixture.wait_for_requests(1);
  RawClient idle(fixture.port);
  CHECK(idle.read_to_end() == "");  // by now, the other connection would have timed out
  fixture.thread.run([&] { CHECK(fixture.backend.respond_to_held(0)); });
  CHECK(read_response(waiting).has_ok());
}

}  // namespace vordb::io::frame_limits_test
