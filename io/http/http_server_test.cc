#include "core/node/http/http_server.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "io/testing/http_fixture.h"

namespace vordb::io::http_server_test {

using namespace vordb::io::testing;

namespace {

const std::string kPut = request("PUT", "/kv/key", R"({"value":"v"})");
const std::string kGet = request("GET", "/kv/key");

}  // namespace

TEST_CASE("http: sequential requests on one connection") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  client.send(kPut);
  RawHttpResponse response = read_http_response(client);
  CHECK(response.status == 200);
  CHECK(response.has_header("Content-Type: application/json"));
  CHECK(response.body.contains(R"("timestamp":)"));
  client.send(kGet);
  CHECK(read_http_response(client).body == R"({"key":"key","value":"v"})");
  client.send(request("GET", "/kv/absent"));
  CHECK(read_http_response(client).status == 404);
  CHECK(fixture.thread.evaluate<uint64_t>([&] {
    return fixture.metrics.requests(Operation::kGet, Protocol::kHttp, RequestStatus::kNotFound);
  }) == 1);
}

TEST_CASE("http: pipelined requests take effect and receive responses in order") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  std::string stream;
  for (int i = 0; i < 50; ++i) {
    stream += request("PUT", "/kv/key", "{\"value\":\"" + std::to_string(i) + "\"}") + kGet;
  }
  client.send(stream + request("GET", "/status") + kGet);
  for (int i = 0; i < 50; ++i) {
    CHECK(read_http_response(client).status == 200);
    CHECK(read_http_response(client).body ==
          "{\"key\":\"key\",\"value\":\"" + std::to_string(i) + "\"}");
  }
  CHECK(read_http_response(client).body.contains("running"));
  CHECK(read_http_response(client).status == 200);
}

TEST_CASE("http: requests run concurrently, and responses are sent in request order") {
  HttpFixture fixture;
  fixture.backend.hold_requests = true;
  RawClient client(fixture.port);
  client.send(kPut + kGet);
  fixture.wait_for_requests(2);
  fixture.thread.run([&] {
    const std::vector<ClientRequest>& seen = fixture.backend.requests;
    CHECK(seen[0].connection != 0);
    CHECK(seen[0].connection == seen[1].connection);
    CHECK(fixture.backend.respond_to_held(1));
    CHECK(!fixture.backend.respond_to_held(1));
    CHECK(fixture.backend.respond_to_held(0));
  });
  CHECK(read_http_response(client).body.contains("timestamp"));
  CHECK(read_http_response(client).status == 404);  // the backend completed the GET before the PUT
}

TEST_CASE("http: an admin request waits for earlier requests and blocks later ones") {
  HttpFixture fixture;
  fixture.backend.hold_requests = true;
  RawClient client(fixture.port);
  client.send(kPut + kPut + request("POST", "/admin/join", R"({"seed_node":"node2@localhost"})") +
              kGet);
  fixture.wait_for_requests(2);
  fixture.thread.run([&] { CHECK(fixture.backend.respond_to_held(0)); });
  CHECK(read_http_response(client).status == 200);
  fixture.thread.run([&] {
    CHECK(fixture.node.last_change.node == "");
    CHECK(fixture.backend.requests.size() == 2);
    CHECK(fixture.backend.respond_to_held(1));
  });
  CHECK(read_http_response(client).status == 200);
  CHECK(read_http_response(client).body == R"({"ok":true})");
  CHECK(fixture.node.last_change.node == "node2@localhost");
  fixture.wait_for_requests(3);
  fixture.thread.run([&] { CHECK(fixture.backend.respond_to_held(2)); });
  CHECK(read_http_response(client).body == R"({"key":"key","value":"v"})");
}

TEST_CASE("http: input split at any byte is parsed identically") {
  HttpFixture fixture;
  const std::string stream =
      "PUT /kv/key HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
      "4;ext=\"a;b\"\r\n{\"va\r\nB\r\nlue\":\"val\"}\r\n0;last\r\nX-Trailer: y\r\n\r\n" +
      kGet;
  for (size_t split = 1; split < stream.size(); ++split) {
    CAPTURE(split);
    RawClient client(fixture.port);
    client.send(stream.substr(0, split));
    // After two loop iterations, the server has read the first part.
    fixture.thread.run([] {});
    fixture.thread.run([] {});
    client.send(stream.substr(split));
    CHECK(read_http_response(client).status == 200);
    CHECK(read_http_response(client).body == R"({"key":"key","value":"val"})");
  }
}

TEST_CASE("http: a request sent byte by byte is parsed") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  for (const char byte : kPut) client.send(std::string_view(&byte, 1));
  CHECK(read_http_response(client).status == 200);
}

TEST_CASE("http: trailers are ignored") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  client.send(
      "PUT /kv/key HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
      "d\r\n{\"value\":\"v\"}\r\n0\r\nConnection: close\r\nIdempotency-Key: evil\r\n\r\n" +
      kGet);
  CHECK(!read_http_response(client).has_header("Connection: close"));
  CHECK(read_http_response(client).status == 200);
  CHECK(fixture.thread.evaluate<std::string>(
            [&] { return fixture.backend.requests[0].request_token; }) == "");
}

TEST_CASE("http: connection close and HTTP/1.0") {
  HttpFixture fixture;
  RawClient closing(fixture.port);
  closing.send(request("GET", "/kv/key", "", "Connection: close\r\n") + kGet);
  CHECK(read_http_response(closing).has_header("Connection: close"));
  CHECK(closing.read_to_end() == "");
  RawClient old(fixture.port);
  old.send("GET /healthz HTTP/1.0\r\n\r\n");
  const RawHttpResponse response = read_http_response(old);
  CHECK(response.status == 200);
  CHECK(!response.has_header("Transfer-Encoding"));
  CHECK(old.read_to_end() == "");
  CHECK(fixture.request_count() == 1);
}

TEST_CASE("http: expect 100-continue") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  client.send("PUT /kv/key HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 13\r\n\r\n");
  CHECK(client.read_through("\r\n\r\n") == "HTTP/1.1 100 Continue\r\n\r\n");
  client.send(R"({"value":"v"})");
  CHECK(read_http_response(client).status == 200);
  // "100 Continue" must not precede the response to an earlier request.
  fixture.thread.run([&] { fixture.backend.hold_requests = true; });
  client.send(kGet + "PUT /kv/key HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 13\r\n\r\n");
  fixture.wait_for_requests(2);
  fixture.thread.run([&] {
    fixture.backend.hold_requests = false;
    fixture.backend.respond_to_held(1);
  });
  CHECK(read_http_response(client).body == R"({"key":"key","value":"v"})");
  CHECK(client.read_through("\r\n\r\n") == "HTTP/1.1 100 Continue\r\n\r\n");
  client.send(R"({"value":"v"})");
  CHECK(read_http_response(client).status == 200);
  client.send("PUT /kv/key HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 1000001\r\n\r\n");
  CHECK(read_http_response(client).status == 413);
  CHECK(client.read_to_end() == "");
}

TEST_CASE("http: HEAD returns the headers of GET without a body") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  client.send(kPut + request("HEAD", "/kv/key") + kGet);
  CHECK(read_http_response(client).status == 200);
  const RawHttpResponse head = read_http_response(client, false);
  CHECK(head.status == 200);
  CHECK(head.has_header("Content-Length: 25"));
  CHECK(read_http_response(client).body.size() == 25);
}

TEST_CASE("http: context and idempotency headers") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  fixture.thread.run([&] { fixture.backend.hold_requests = true; });
  client.send(
      request("PUT", "/kv/key", R"({"value":"v"})",
              "X-Vordb-Context: " + std::string(5461, '_') + "w\r\nidempotency-key: tok\r\n"));
  fixture.wait_for_requests(1);
  fixture.thread.run([&] {
    CHECK(fixture.backend.requests[0].context == std::string(4096, '\xff'));
    CHECK(fixture.backend.requests[0].request_token == "tok");
    ClientReply reply;
    reply.context = "\xfe";
    fixture.server->deliver(fixture.backend.requests[0].client, std::move(reply));
  });
  CHECK(read_http_response(client).has_header("X-Vordb-Context: _g"));
  for (const std::string& header :
       {std::string("X-Vordb-Context: !!\r\n"),
        "X-Vordb-Context: " + std::string(5463, 'A') + "\r\n", std::string("Idempotency-Key: \r\n"),
        "Idempotency-Key: " + std::string(65, 'k') + "\r\n",
        std::string("Idempotency-Key: a\r\nIdempotency-Key: b\r\n")}) {
    RawClient rejected(fixture.port);
    rejected.send(request("PUT", "/kv/key", R"({"value":"v"})", header));
    CHECK(read_http_response(rejected).status == 400);
  }
  CHECK(fixture.request_count() == 1);
}

TEST_CASE("http: a half-closed client receives its responses, and a partial request is ignored") {
  HttpFixture fixture;
  fixture.backend.hold_requests = true;
  RawClient client(fixture.port);
  client.send(kPut + kPut.substr(0, kPut.size() - 1));
  client.shutdown_write();
  fixture.wait_for_requests(1);
  fixture.thread.run([&] { fixture.backend.respond_to_held(0); });
  CHECK(read_http_response(client).status == 200);
  CHECK(client.read_to_end() == "");
  CHECK(fixture.request_count() == 1);
}

TEST_CASE("http: the reply for a disconnected client is discarded") {
  HttpFixture fixture;
  fixture.backend.hold_requests = true;
  {
    RawClient client(fixture.port);
    client.send(kPut);
    fixture.wait_for_requests(1);
  }
  fixture.thread.run([&] { CHECK(fixture.backend.respond_to_held(0)); });
  fixture.wait_for([&] { return fixture.server->connection_count() == 0; });
  fixture.thread.run([&] { CHECK(!fixture.backend.respond_to_held(0)); });
}

TEST_CASE("http: status, administration, health and metrics") {
  HttpFixture fixture;
  RawClient client(fixture.port);
  fixture.node.state.num_vnodes = 256;
  client.send(request("GET", "/status"));
  CHECK(read_http_response(client).body.contains(R"("status":"running","num_vnodes":256)"));
  client.send(request("GET", "/admin/members"));
  CHECK(
      read_http_response(client).body.contains(R"("node_id":"node1","address":"127.0.0.1:7001")"));
  client.send(request("GET", "/admin/ring"));
  CHECK(read_http_response(client).body.contains(R"("owners":[["node1"],["node1"]])"));
  client.send(request("POST", "/admin/full-sync"));
  CHECK(read_http_response(client).body == R"({"ok":true,"action":"full_sync_triggered"})");
  fixture.node.outcome.error =
      ClientError{ErrorCode::kUnavailable, Outcome::kRejected, "no response", "is the seed up?"};
  client.send(request("POST", "/admin/join", R"({"seed_node":"node2@localhost"})"));
  CHECK(read_http_response(client).status == 503);
  CHECK(fixture.node.last_change.node == "node2@localhost");
  fixture.node.state.is_serving = false;
  client.send(request("GET", "/readyz") + request("GET", "/healthz") + request("GET", "/metrics"));
  CHECK(read_http_response(client).status == 503);
  CHECK(read_http_response(client).status == 200);
  const RawHttpResponse metrics = read_http_response(client);
  CHECK(metrics.has_header("Content-Type: text/plain; version=0.0.4; charset=utf-8"));
  CHECK(metrics.body == "# HELP x y\n# TYPE x counter\nx 1\n");
}

TEST_CASE("http: OPTIONS on a probe returns the status of GET without a body, as HAProxy expects") {
  HttpFixture fixture;
  for (const bool serving : {true, false}) {
    fixture.node.state.is_serving = serving;
    RawClient client(fixture.port);
    client.send(request("OPTIONS", "/readyz") + request("OPTIONS", "/healthz") +
                request("OPTIONS", "/kv/k"));
    for (const int status : {serving ? 200 : 503, 200, 200}) {
      const RawHttpResponse response = read_http_response(client);
      CHECK(response.status == status);
      CHECK(response.has_header("Content-Length: 0"));
      CHECK(response.has_header("Allow: GET"));
    }
    for (const std::string target : {"/", "*"}) {
      RawClient haproxy(fixture.port);
      haproxy.send("OPTIONS " + target + " HTTP/1.0\r\n\r\n");
      CHECK(read_http_response(haproxy).status == (serving ? 200 : 503));
      CHECK(haproxy.read_to_end() == "");
    }
  }
  // A browser's CORS preflight request.
  RawClient browser(fixture.port);
  browser.send(request("OPTIONS", "/kv/k", "",
                       "Origin: http://evil.example\r\nAccess-Control-Request-Method: PUT\r\n"));
  CHECK(read_http_response(browser).status == 403);
  CHECK(fixture.request_count() == 0);
}

TEST_CASE("http: stop completes the requests in flight and then closes") {
  HttpFixture fixture;
  fixture.backend.hold_requests = true;
  RawClient busy(fixture.port), idle(fixture.port);
  busy.send(kPut + kPut + kPut.substr(0, 20));
  fixture.wait_for_requests(2);
  fixture.wait_for([&] { return fixture.server->connection_count() == 2; });
  fixture.thread.run([&] { fixture.server->stop(); });
  CHECK(idle.read_to_end() == "");
  fixture.thread.run([&] {
    fixture.backend.respond_to_held(0);
    fixture.backend.respond_to_held(1);
  });
  CHECK(!read_http_response(busy).has_header("Connection: close"));
  CHECK(read_http_response(busy).has_header("Connection: close"));
  CHECK(busy.read_to_end() == "");
}

TEST_CASE("http: a header that requests unsupported behavior is rejected by name") {
  HttpFixture f;
  for (const std::string name :
       {"If-None-Match", "if-match", "If-Unmodified-Since", "Content-Range", "Content-Encoding",
        "X-HTTP-Method-Override", "X-Vordb-TTL"}) {
    RawClient client(f.port);
    client.send(request("PUT", "/kv/k", R"({"value":"v"})", name + ": *\r\n"));
    const RawHttpResponse response = read_http_response(client);
    CHECK(response.status == 400);
    CHECK(response.body.contains(name));
  }
  CHECK(f.request_count() == 0);
  RawClient cache(f.port);
  cache.send(request("GET", "/kv/absent", "", "If-None-Match: \"a\"\r\nX-Request-Id: 1\r\n"));
  CHECK(read_http_response(cache).status == 404);
}

TEST_CASE("http: the response to a GET can be PUT without loss") {
  HttpFixture f;
  const std::string binary("\xfb\xff\0a\xe6\x97", 6);
  f.thread.run([&] { f.backend.values["k"] = binary; });
  RawClient client(f.port);
  const auto put = [&](const std::string& body) {
    client.send(request("PUT", "/kv/copy", body));
    if (read_http_response(client).status == 400) return std::string("rejected");
    return f.thread.evaluate<std::string>([&] { return f.backend.values["copy"]; });
  };
  client.send(request("GET", "/kv/k"));
  CHECK(put(read_http_response(client).body) == binary);
  CHECK(put(R"({"value_base64":"+/8="})") == "\xfb\xff");
  CHECK(put(R"({"value_base64":"-_8"})") == "\xfb\xff");
  CHECK(put(R"({"value_base64":"!"})") == "rejected");
  CHECK(put(R"({"value":"","value_base64":5})") == "rejected");
  CHECK(put(R"({"value":"edited","value_base64":"+/8="})") == "rejected");
}

}  // namespace vordb::io::http_server_test
