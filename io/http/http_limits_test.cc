// Tests of the HTTP server with oversized requests, slow or non-reading clients, and request
// smuggling attempts.
#include <doctest/doctest.h>

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "io/testing/http_fixture.h"

namespace vordb::io::http_limits_test {

using namespace vordb::io::testing;

namespace {

const std::string kBody = R"({"value":"v"})";
const std::string kSmuggled = request("PUT", "/kv/smuggled", kBody);

// Sends `head` and `body`, followed by a valid request that must never be executed. Checks that at
// most one response precedes the close, and returns its status (0 if there is none).
int status_before_close(HttpFixture& fixture, const std::string& head,
                        const std::string& body = "") {
  RawClient client(fixture.port);
  client.try_send(head + body + kSmuggled);
  client.shutdown_write();
  const std::string all = client.read_to_end();
  CHECK(fixture.request_count() == 0);
  CHECK(all.find("HTTP/1.1 ", 1) == std::string::npos);
  return all.empty() ? 0 : std::stoi(all.substr(9, 3));
}

int status_of(RawClient& client, const std::string& target) {
  client.send(request("GET", target));
  return read_http_response(client).status;
}

}  // namespace

TEST_CASE("http limits: ambiguous framing is rejected, and later input is not executed") {
  HttpFixture fixture;
  for (const char* headers : {"Content-Length: 13\r\nContent-Length: 13\r\n",
                              "Content-Length: 13\r\nContent-Length: 14\r\n",
                              "Content-Length: 13, 13\r\n",
                              "Content-Length: +13\r\n",
                              "Content-Length: -1\r\n",
                              "Content-Length: 0x0d\r\n",
                              "Content-Length: 13 13\r\n",
                              "Content-Length: \r\n",
                              "Content-Length: x\r\n",
                              "Content-Length: 9223372036854775808\r\n",
                              "Content-Length: 99999999999999999999999\r\n",
                              "Content-Length: 13\r\nTransfer-Encoding: chunked\r\n",
                              "Transfer-Encoding: chunked\r\nContent-Length: 13\r\n",
                              "Transfer-Encoding: gzip\r\n",
                              "Transfer-Encoding: chunked, gzip\r\n",
                              "Transfer-Encoding: gzip, chunked\r\n",
                              "Transfer-Encoding: identity\r\n",
                              "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n",
                              "Transfer-Encoding: xchunked\r\n",
                              "Transfer-Encoding: \r\n",
                              "Transfer-Encoding : chunked\r\n",
                              "Content-Length : 13\r\n",
                              "Bad Header: x\r\n",
                              ": x\r\n",
                              "no colon\r\n",
                              "X: a\001b\r\n"}) {
    CAPTURE(headers);
    const std::string head = "PUT /kv/k HTTP/1.1\r\n" + std::string(headers) + "\r\n";
    CHECK(status_before_close(fixture, head) == 400);
    CHECK(status_before_close(fixture, head, kBody) == 400);
    CHECK(status_before_close(fixture, head, "d\r\n" + kBody + "\r\n0\r\n\r\n") == 400);
  }
  CHECK(status_before_close(fixture, "PUT /kv/k HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n") ==
        400);
}

TEST_CASE(
    "http limits: garbage, bad chunks and unknown versions close the connection with a 4xx or "
    "505") {
  HttpFixture fixture;
  const std::string chunked = "PUT /kv/k HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (const std::string& text :
       {std::string("garbage\r\n\r\n"), std::string("\x16\x03\x01\x02\x00\x01\r\n\r\n", 10),
        std::string("GET\r\n\r\n"), std::string("GET /kv/k\r\n\r\n"),
        std::string("GET /kv/k HTTP/1.1\n\n"), std::string("GET /kv/k HTTP/2.0\r\n\r\n"),
        std::string("GET /k v HTTP/1.1\r\n\r\n"), chunked + "zz\r\n", chunked + "-1\r\n\r\n",
        chunked + "ffffffffffffffffff\r\n", chunked + "4\r\n{}xxx\r\n",
        chunked + "1\r\n{\r\n0\r\nbad trailer\r\n\r\n", chunked + "f4241\r\n"}) {
    CAPTURE(text);
    const int status = status_before_close(fixture, text);
    CHECK(((status >= 400 && status < 500) || status == 505));
  }
}

TEST_CASE("http limits: oversized headers, chunk headers and trailers get a 431") {
  HttpFixture fixture;
  const std::string chunked = "PUT /kv/k HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  CHECK(status_before_close(fixture, "GET /kv/" + std::string(70000, 'k') + " HTTP/1.1\r\n\r\n") ==
        431);
  CHECK(status_before_close(
            fixture, "GET /kv/k HTTP/1.1\r\nX: " + std::string(70000, 'x') + "\r\n\r\n") == 431);
  CHECK(status_before_close(fixture, chunked + "1;" + std::string(200000, 'e')) == 431);
  CHECK(status_before_close(fixture, chunked + "0\r\nX: " + std::string(200000, 'x')) == 431);
  RawClient client(fixture.port);
  client.send(request("GET", "/kv/" + std::string(20000, 'k')));
  CHECK(read_http_response(client).status == 404);
}

TEST_CASE("http limits: a body at the limit is accepted, and a larger one gets a 413") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  const std::string value(900000, 'x');
  const std::string body = "{\"value\":\"" + value + "\"}";
  client.send(request("PUT", "/kv/k", body) + request("GET", "/kv/k"));
  CHECK(read_http_response(client).status == 200);
  CHECK((read_http_response(client).body == "{\"key\":\"k\",\"value\":\"" + value + "\"}"));
  const std::string largest = body + std::string(1000000 - body.size(), ' ');
  client.send(request("PUT", "/kv/k", largest));
  CHECK(read_http_response(client).status == 200);
  // Rejected by its Content-Length alone; the body is never sent.
  client.send("PUT /kv/k HTTP/1.1\r\nContent-Length: 1000001\r\n\r\n");
  CHECK(read_http_response(client).status == 413);
  CHECK(client.read_to_end() == "");
  RawClient chunks(fixture.port);
  std::string stream = "PUT /kv/k HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (int i = 0; i < 101; ++i) stream += "2710\r\n" + std::string(10000, 'x') + "\r\n";
  chunks.try_send(stream);
  CHECK(read_http_response(chunks).status == 413);
}

TEST_CASE("http limits: a rejected client receives the response while it is still sending") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  client.send("PUT /kv/k HTTP/1.1\r\nContent-Length: 9000000\r\n\r\n");
  client.try_send(std::string(3000000, 'x'));
  CHECK(read_http_response(client).status == 413);
}

TEST_CASE("http limits: unused bodies are consumed, not parsed as requests") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  client.send(request("GET", "/kv/k", kSmuggled) + request("POST", "/nothing", kSmuggled) +
              request("DELETE", "/kv/k", kSmuggled) + request("OPTIONS", "/kv/k", kSmuggled) +
              request("GET", "/healthz"));
  CHECK(read_http_response(client).status == 400);
  CHECK(read_http_response(client).status == 404);
  CHECK(read_http_response(client).status == 400);
  CHECK(read_http_response(client).has_header("Allow: GET, PUT, DELETE"));
  CHECK(read_http_response(client).body == R"({"status":"alive"})");
  fixture.thread.run([&] {
    for (const ClientRequest& seen : fixture.backend.requests) CHECK(seen.key == "k");
  });
}

TEST_CASE("http limits: clients stuck in mid-request do not delay others") {
  HttpFixture fixture;
  std::vector<std::unique_ptr<RawClient>> stuck;
  const std::string put = request("PUT", "/kv/k", kBody);
  for (size_t i = 0; i < 150; ++i) {
    stuck.push_back(std::make_unique<RawClient>(fixture.port));
    stuck.back()->send(put.substr(0, 1 + i % (put.size() - 1)));
  }
  RawClient client(fixture.port);
  client.send(put);
  CHECK(read_http_response(client).status == 200);
  CHECK(fixture.request_count() == 1);
}

TEST_CASE("http limits: a pipelining client that does not read gets backpressure") {
  HttpFixture fixture;
  RawClient non_reader(fixture.port);
  non_reader.send(request("PUT", "/kv/k", "{\"value\":\"" + std::string(500000, 'x') + "\"}"));
  CHECK(read_http_response(non_reader).status == 200);
  std::string stream;
  for (int i = 0; i < 300; ++i) stream += request("GET", "/kv/k");
  non_reader.send(stream);
  RawClient other(fixture.port);
  for (int i = 0; i < 50; ++i) {
    other.send(request("GET", "/kv/absent"));
    CHECK(read_http_response(other).status == 404);
  }
  CHECK(fixture.request_count() < 200);
  for (int i = 0; i < 300; ++i) CHECK(read_http_response(non_reader).body.size() > 500000);
}

TEST_CASE(
    "http limits: slow and idle clients time out, but a client awaiting a response does not") {
  HttpFixture fixture({.idle_timeout_ms = 40, .request_timeout_ms = 40});
  fixture.backend.hold_requests = true;
  RawClient waiting(fixture.port);
  waiting.send(request("PUT", "/kv/k", kBody));
  fixture.wait_for_requests(1);
  RawClient slow(fixture.port);
  slow.send("GET /kv/k HTT");
  CHECK(read_http_response(slow).status == 408);
  RawClient idle(fixture.port);
  CHECK(idle.read_to_end() == "");
  fixture.thread.run([&] { fixture.backend.respond_to_held(0); });
  CHECK(read_http_response(waiting).status == 200);
}

TEST_CASE("http limits: at the connection limit, data requests get a 503 and probes succeed") {
  HttpFixture fixture({.max_connections = 1});
  std::optional<RawClient> first(fixture.port);
  CHECK(status_of(*first, "/kv/k") == 404);
  std::string prefix;
  SUBCASE("idle") {}
  SUBCASE("unfinished head") { prefix = "GET /healthz HT"; }
  SUBCASE("unfinished body") { prefix = "GET /healthz HTTP/1.1\r\nContent-Length: 2\r\n\r\n{"; }
  SUBCASE("unread response") { prefix = request("GET", "/healthz"); }
  std::deque<RawClient> holders;
  for (const char* target : {"/healthz", "/readyz", "/metrics", "/status", "/admin/health"}) {
    for (int i = 0; i < 10; ++i) holders.emplace_back(fixture.port).try_send(prefix);
    RawClient probe(fixture.port);
    CHECK(status_of(probe, target) == 200);
    CHECK(probe.read_to_end() == "");
  }
  fixture.wait_for([&] { return fixture.server->connection_count() <= 3; });

  RawClient second(fixture.port);
  second.send(request("PUT", "/kv/k", kBody));
  const auto response = read_http_response(second);
  CHECK(response.status == 503);
  CHECK(response.has_header("Retry-After: 1"));
  CHECK(second.read_to_end() == "");
  CHECK(status_of(*first, "/kv/k") == 404);

  first.reset();
  holders.clear();
  fixture.wait_for([&] { return fixture.server->connection_count() == 0; });
  RawClient third(fixture.port);
  CHECK(status_of(third, "/kv/k") == 404);
}

TEST_CASE("http limits: connections without a request make room for others") {
  HttpFixture fixture({.max_connections = 2});
  std::deque<RawClient> idle;
  for (int i = 0; i < 10; ++i) idle.emplace_back(fixture.port);
  RawClient client(fixture.port);
  CHECK(status_of(client, "/kv/k") == 404);
  CHECK(idle.front().read_to_end() == "");
}

TEST_CASE("http limits: a probe that awaits its response is not evicted") {
  HttpFixture fixture({.max_connections = 1});
  RawClient first(fixture.port);
  CHECK(status_of(first, "/kv/k") == 404);
  fixture.thread.run([&] { fixture.node.hold_health = true; });
  RawClient check(fixture.port);
  check.send(request("GET", "/admin/health"));
  fixture.wait_for([&] { return fixture.node.held_health != nullptr; });
  std::deque<RawClient> idle;
  for (int i = 0; i < 10; ++i) idle.emplace_back(fixture.port);
  CHECK(idle.front().read_to_end() == "");
  fixture.thread.run([&] { std::exchange(fixture.node.held_health, nullptr)({}); });
  CHECK(read_http_response(check).status == 200);
}

TEST_CASE("http limits: a saturated node accepts one pipelined request at a time") {
  HttpFixture fixture;
  fixture.thread.run(
      [&] { fixture.backend.hold_requests = fixture.backend.simulate_saturation = true; });
  RawClient client(fixture.port);
  client.send(request("GET", "/kv/a") + request("GET", "/kv/b"));
  for (size_t completed = 0; completed < 2; ++completed) {
    fixture.wait_for_requests(completed + 1);
    fixture.thread.run([&] {
      CHECK(fixture.backend.requests.size() == completed + 1);
      fixture.backend.respond_to_held(completed);
    });
    CHECK(read_http_response(client).status == 404);
  }
}

TEST_CASE("http limits: a deeply nested body is rejected, and the connection stays usable") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  client.send(request("PUT", "/kv/k",
                      "{\"value\":" + std::string(200000, '[') + std::string(200000, ']') + "}"));
  CHECK(read_http_response(client).status == 400);
  client.send(request("GET", "/healthz"));
  CHECK(read_http_response(client).status == 200);
}

TEST_CASE("http limits: the head limit also applies to a head that arrives in pieces") {
  HttpFixture f({.max_head_bytes = 2000});
  RawClient client(f.port), other(f.port);
  client.send("GET /healthz HTTP/1.1\r\nHost: x\r\na");
  for (int i = 0; i < 30; ++i) {
    // A round trip on another connection, so that the server reads each piece separately.
    other.send(request("GET", "/healthz"));
    read_http_response(other);
    client.try_send(": " + std::string(100, 'v') + "\r\na");
  }
  client.try_send(": v\r\n\r\n");
  CHECK(read_http_response(client).status == 431);
}

}  // namespace vordb::io::http_limits_test
