// Fixture for HTTP tests: an HttpServer on a loopback port with a fake backend and a fake node, and
// helpers that build requests and read responses.
#pragma once

#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/node/http/http_server.h"
#include "io/access/tls_acceptor.h"
#include "io/net/listener.h"
#include "io/testing/fake_backend.h"
#include "io/testing/loopback.h"

namespace vordb::io::testing {

// A NodeAdmin that responds immediately with fixed data. Commands complete with `outcome`.
class FakeNodeAdmin : public NodeAdmin {
 public:
  NodeStatus state;
  AdminOutcome outcome;
  ClusterChange last_change;
  bool hold_health = false;  // health() stores its callback in held_health
  AdminCallback<ClusterHealth> held_health;

  void status(AdminCallback<NodeStatus> done) override { done(state); }
  void members(AdminCallback<MembersInfo> done) override {
    MemberInfo member;
    member.node_id = "node1";
    member.address = "127.0.0.1:7001";
    member.status = "up";
    member.node = 1;
    member.incarnation = 16;
    member.features = {"short-replicas"};
    done({{member}});
  }
  void health(AdminCallback<ClusterHealth> done) override {
    if (!hold_health) return done({});
    held_health = std::move(done);
  }
  void ring(AdminCallback<RingInfo> done) override {
    done({4, 2, {"short-replicas"}, {{4, {"node1"}, {}}, {4, {"node1"}, {"node2"}}}});
  }
  void handoff_status(AdminCallback<HandoffInfo> done) override { done({}); }
  void repair_status(AdminCallback<RepairInfo> done) override { done({}); }
  void preview_change(PlanRequest query, AdminCallback<PlanInfo> done) override {
    PlanInfo plan;
    plan.node_id = query.node_id;
    done(plan);
  }
  void change_cluster(ClusterChange change, AdminCallback<AdminOutcome> done) override {
    last_change = std::move(change);
    done(outcome);
  }
  void save_recording(AdminCallback<AdminOutcome> done) override { done(outcome); }
  void start_scrub(std::string, AdminCallback<AdminOutcome> done) override { done(outcome); }
  void scrub_status(AdminCallback<ScrubInfo> done) override { done({}); }
  void member_reports(AdminCallback<MemberReports> done) override { done({}); }
  void largest_keys(bool, AdminCallback<LargestKeys> done) override { done({}); }
  void compaction(bool, AdminCallback<CompactionStatus> done) override { done({}); }
  // Responds from another thread, as a real scrape of several shards does.
  void metrics(AdminCallback<std::string> done) override {
    std::thread([done = std::move(done)] { done("# HELP x y\n# TYPE x counter\nx 1\n"); }).join();
  }
};

class HttpFixture {
 public:
  explicit HttpFixture(const HttpServerOptions& options = {}, TlsAcceptorOptions tls_options = {})
      : tls(thread.loop.context, tls_options, audit) {
    server = std::make_unique<HttpServer>(thread.loop, backend, node, options, metrics, access);
    backend.deliver = [this](ClientId client, ClientReply reply) {
      return server->deliver(client, std::move(reply));
    };
    thread.run([this] {
      listener = std::make_unique<Listener>(
          thread.loop.context,
          std::vector<Listener::Target>{
              {&thread.loop.context, [this](StreamPtr s) { server->adopt(std::move(s)); }}});
      REQUIRE(listener->listen("127.0.0.1", 0).ok());
      port = listener->port();
    });
  }
  ~HttpFixture() {
    thread.run([this] {
      listener.reset();
      server.reset();
    });
    thread.stop();
  }

  // Blocks until `condition`, evaluated on the loop's thread, is true.
  void wait_for(const std::function<bool()>& condition) {
    while (!thread.evaluate<bool>(condition)) std::this_thread::yield();
  }
  void wait_for_requests(size_t count) {
    wait_for([&] { return backend.requests.size() >= count; });
  }
  size_t request_count() {
    return thread.evaluate<size_t>([&] { return backend.requests.size(); });
  }

  FakeBackend backend;
  FakeNodeAdmin node;
  ShardMetrics metrics;
  LoopThread thread;
  MemoryLog& log = thread.log;
  AuditLog audit{log.system};
  TlsAcceptor tls;
  NodeActivity activity{log.system};
  ClientAccess access{audit, tls, activity};
  std::unique_ptr<HttpServer> server;
  std::unique_ptr<Listener> listener;
  uint16_t port = 0;
};

struct RawHttpResponse {
  int status = 0;
  std::string head;  // status line and headers, without the final blank line
  std::string body;

  bool has_header(const std::string& header_line) const {
    return head.contains("\r\n" + header_line);
  }
};

// Reads one response. Pass `with_body` = false for the response to a HEAD request.
inline RawHttpResponse read_http_response(RawClient& client, bool with_body = true) {
  RawHttpResponse response;
  response.head = client.read_through("\r\n\r\n");
  response.head.resize(response.head.size() - 4);
  REQUIRE(response.head.rfind("HTTP/1.1 ", 0) == 0);
  response.status = std::stoi(response.head.substr(9, 3));
  const size_t length = response.head.find("\r\nContent-Length: ");
  if (length != std::string::npos && with_body) {
    response.body = client.read(size_t(std::stoul(response.head.substr(length + 18))));
  }
  return response;
}

inline std::string request(const std::string& method, const std::string& target,
                           const std::string& body = "", const std::string& headers = "") {
  std::string text = method + " " + target + " HTTP/1.1\r\nHost: x\r\n" + headers;
  if (!body.empty()) text += "Content-Length: " + std::to_string(body.size()) + "\r\n";
  return text + "\r\n" + body;
}

}  // namespace vordb::io::testing
