// Tests access control in the HTTP and binary protocols: authentication, the permission that each
// route requires, limits, and the audit log.
#include <doctest/doctest.h>

#include <deque>
#include <tuple>

#include "absl/strings/escaping.h"
#include "core/cluster/access/authorization.h"
#include "io/access/secret_file.h"
#include "io/testing/frame_fixture.h"
#include "io/testing/http_fixture.h"

namespace vordb::io::client_access_test {
namespace {

using namespace vordb::io::testing;

User user(UserId id, const std::string& name, const std::string& grant) {
  return {id, name, {sha256("secret of " + name)}, {parse_grant(grant).value()}};
}
const User kShop = user(20, "shop", "read,write,buckets:*");
const User kWatcher = user(21, "watcher", "monitor");

template <typename Fixture>
void set_users(Fixture& f, std::vector<User> users, uint64_t epoch = 30) {
  const auto configuration = std::make_shared<Configuration>();
  configuration->epoch = epoch;
  configuration->users = std::move(users);
  f.thread.run([&] {
    f.access.authenticator.set_admin_secrets({"secret of admin"});
    if (f.access.authenticator.set_configuration(configuration))
      f.server->finish_revoked_connections();
  });
}

std::string basic(const std::string& pair) {
  return "Authorization: Basic " + absl::Base64Escape(pair) + "\r\n";
}
std::string auth_as(const std::string& name) { return basic(name + ":secret of " + name); }

int get(RawClient& client, const std::string& target, const std::string& headers) {
  client.send(request("GET", target, "", headers));
  return read_http_response(client).status;
}

std::string auth_frame(const std::string& name, const std::string& secret) {
  pb::Request request;
  request.mutable_auth()->set_user(name);
  request.mutable_auth()->set_secret(secret);
  return frame(request.SerializeAsString());
}

std::string error_code(RawClient& client, const std::string& frame) {
  client.send(frame);
  return read_response(client).error().code();
}

}  // namespace

TEST_CASE("access: every node route requires exactly its own permission") {
  HttpFixture f;
  set_users(f, {kShop, kWatcher});
  RawClient client(f.port);
  const auto body_for = [](const std::string& target) {
    if (target.starts_with("/admin/users/")) return R"({"name":"u"})";
    if (target == "/admin/join") return R"({"seed_node":"h:1"})";
    if (target == "/admin/plan") return R"({"node_id":"n","change":"join"})";
    return target == "/admin/full-sync" ? "" : R"({"node_id":"n"})";
  };
  // `statuses` are for an unauthenticated client, shop, watcher and admin, in this order.
  const auto expect = [&](const char* method, const std::string& target,
                          std::vector<int> statuses) {
    std::vector<int> got;
    for (const std::string& headers :
         {std::string(), auth_as("shop"), auth_as("watcher"), auth_as("admin")}) {
      const bool takes_body = std::string_view(method) != "GET";
      client.send(request(method, target, takes_body ? body_for(target) : "", headers));
      got.push_back(read_http_response(client).status);
    }
    CHECK_MESSAGE(got == statuses, target);
  };
  for (const char* target : {"/healthz", "/readyz"}) expect("GET", target, {200, 200, 200, 200});
  expect("OPTIONS", "/", {200, 200, 200, 200});
  for (const char* target :
       {"/status", "/metrics", "/admin/members", "/admin/ring", "/admin/handoff", "/admin/repair"})
    expect("GET", target, {401, 403, 200, 200});
  expect("POST", "/admin/plan", {401, 403, 200, 200});
  expect("GET", "/admin/users", {401, 403, 403, 200});
  for (const std::string verb :
       {"join", "leave", "down", "remove", "replace", "force", "full-sync", "users/create",
        "users/grant", "users/revoke", "users/rotate", "users/finish-rotation", "users/delete"}) {
    expect("POST", "/admin/" + verb, {401, 403, 403, 200});
    CHECK(f.log.count(R"("user":"admin","address":"127.0.0.1","action":"admin/)" + verb + '"') ==
          1);
  }
}

TEST_CASE("access: each HTTP request has its own user, as behind a proxy") {
  HttpFixture f;
  set_users(f, {kShop});
  RawClient client(f.port);
  CHECK(get(client, "/kv/k", auth_as("admin")) == 404);
  client.send(request("GET", "/kv/k"));
  CHECK(read_http_response(client).has_header("WWW-Authenticate: Basic"));
  CHECK(get(client, "/kv/k", auth_as("admin")) == 404);
  CHECK(get(client, "/kv/k", auth_as("shop")) == 404);
  CHECK(get(client, "/kv/k", basic("admin:secret of shop")) == 401);
  CHECK(get(client, "/kv/k", auth_as("shop")) == 404);
  CHECK(get(client, "/kv/k", auth_as("shop") + "Origin: https://evil.example\r\n") == 403);
  std::vector<UserId> users;
  f.thread.run([&] {
    for (const ClientRequest& seen : f.backend.requests) users.push_back(seen.user);
  });
  CHECK(users == std::vector<UserId>{kAdminUser, kAdminUser, kShop.id, kShop.id});
}

TEST_CASE("access: a protected bucket does not prompt for credentials") {
  HttpFixture f;
  SUBCASE("without authentication") {}
  SUBCASE("for the anonymous user") { set_users(f, {{22, "anonymous", {}, kShop.grants}}); }
  RawClient client(f.port);
  f.thread.run([&] { f.backend.hold_requests = true; });
  client.send(request("DELETE", "/buckets/__default_lww__"));
  f.wait_for_requests(1);
  f.thread.run([&] {
    f.backend.deliver(f.backend.requests[0].client,
                      ClientReply::from_error({ErrorCode::kForbidden, Outcome::kRejected, "", ""}));
  });
  CHECK(read_http_response(client).status == 403);
}

TEST_CASE("access: the anonymous user is prompted for credentials if it lacks a permission") {
  HttpFixture f;
  set_users(f, {{22, "anonymous", {}, kWatcher.grants}});
  RawClient client(f.port);
  CHECK(get(client, "/metrics", "") == 200);
  CHECK(get(client, "/metrics", basic("anonymous:")) == 401);
  CHECK(get(client, "/admin/users", "") == 401);
  f.thread.run([&] { f.backend.hold_requests = true; });
  client.send(request("GET", "/kv/k"));
  f.wait_for_requests(1);
  f.thread.run([&] {
    f.backend.deliver(f.backend.requests[0].client,
                      ClientReply::from_error(forbidden_error(Permission::kRead)));
  });
  CHECK(read_http_response(client).status == 401);
  set_users(f, {});
  CHECK(get(client, "/metrics", "") == 401);
}

TEST_CASE("access: a node outside a cluster serves admin and returns 503 to other users") {
  HttpFixture f;
  set_users(f, {}, 0);
  RawClient client(f.port);
  CHECK(get(client, "/status", auth_as("admin")) == 200);
  CHECK(get(client, "/status", basic("admin:wrong")) == 401);
  CHECK(get(client, "/kv/k", auth_as("shop")) == 503);
}

TEST_CASE("access: three failed logins close a connection, and the credentials are not logged") {
  HttpFixture http;
  set_users(http, {kShop});
  RawClient browser(http.port);
  for (const std::string& wrong :
       {basic("guess:guess"), basic("shop"), std::string("Authorization: B\r\n")}) {
    CHECK(get(browser, "/kv/k", auth_as("shop")) == 404);
    CHECK(get(browser, "/kv/k", wrong) == 401);
  }
  CHECK(browser.read_to_end() == "");
  CHECK(http.log.count("unknown user") > 0);
  CHECK(http.log.count("guess") == 0);

  FrameFixture f;
  set_users(f, {kShop});
  RawClient client(f.port);
  const std::string wrong = auth_frame("shop", "guess");
  client.send(wrong + wrong + wrong + auth_frame("shop", "secret of shop"));
  for (int i = 0; i < 3; ++i) CHECK(read_response(client).error().code() == "UNAUTHENTICATED");
  CHECK(client.read_to_end() == "");
  f.thread.run([&] { CHECK(f.metrics.connections(Protocol::kTcp).failed_logins == 3); });
}

TEST_CASE(
    "access: frames run as the last login's user, and are unauthenticated after a failed login") {
  FrameFixture f;
  set_users(f, {kShop});
  RawClient client(f.port);
  CHECK(error_code(client, get_frame(1, "k")) == "UNAUTHENTICATED");
  for (const std::string& wrong : {std::string("guess"), std::string(2000, 'x')}) {
    CHECK(error_code(client, auth_frame("shop", "secret of shop") +
                                 put_frame(2, "k", std::string(100000, 'v'))) == "");
    CHECK(read_response(client).has_ok());
    f.thread.run([&] { CHECK(f.backend.requests.back().user == kShop.id); });
    CHECK(error_code(client, auth_frame("admin", wrong)) != "");
    CHECK(error_code(client, get_frame(3, "k")) == "UNAUTHENTICATED");
  }
}

TEST_CASE("access: a large unauthenticated request is rejected before its body arrives") {
  FrameFixture f;
  set_users(f, {});
  RawClient client(f.port);
  CHECK(error_code(client, put_frame(1, "k", std::string(100000, 'v')).substr(0, 10)) ==
        "UNAUTHENTICATED");
  HttpFixture http;
  set_users(http, {});
  for (const char* header : {"Content-Length: 100000\r\n", "Transfer-Encoding: chunked\r\n"}) {
    RawClient browser(http.port);
    CHECK(get(browser, "/kv/k", header) == 401);
  }
}

TEST_CASE("access: revoking a secret closes only the connections that used it") {
  HttpFixture http;
  FrameFixture f;
  User rotating = kShop;
  rotating.secret_hashes.push_back(sha256("new"));
  set_users(http, {rotating});
  set_users(f, {rotating});
  RawClient old_http(http.port), new_http(http.port), old_frames(f.port), new_frames(f.port);
  CHECK(get(old_http, "/kv/k", auth_as("shop")) == 404);
  CHECK(get(new_http, "/kv/k", basic("shop:new")) == 404);
  CHECK(error_code(old_frames, auth_frame("shop", "secret of shop")) == "");
  CHECK(error_code(new_frames, auth_frame("shop", "new")) == "");
  rotating.secret_hashes = {sha256("new")};
  set_users(http, {rotating});
  set_users(f, {rotating});
  CHECK(old_http.read_to_end() == "");
  CHECK(old_frames.read_to_end() == "");
  CHECK(get(new_http, "/kv/k", basic("shop:new")) == 404);
  CHECK(error_code(new_frames, get_frame(1, "k")) == "");
}

TEST_CASE("access: a log throttle allows one line per second and address") {
  LogThrottle throttle;
  CHECK(throttle.try_acquire("a", 5));
  CHECK(!throttle.try_acquire("a", 1'000'004));
  CHECK(throttle.try_acquire("b", 1'000'004));
  CHECK(throttle.try_acquire("a", 1'000'005));
  int allowed = 1;
  for (int i = 0; i < 1000; ++i) allowed += throttle.try_acquire(std::to_string(i), 1'000'006);
  CHECK(allowed == 64);
}

TEST_CASE(
    "access: other rejections do not hide a user's denied command, and omissions are counted") {
  testing::MemoryLog log;
  {
    AuditLog audit(log.system);
    for (int i = 0; i < 3; ++i) audit.record({"", "proxy", "get", "", "no"}, 5);
    for (int i = 0; i < 70; ++i)
      audit.record({"shop", "proxy", "get", std::to_string(i), "forbidden"}, 5);
    audit.record({"shop", "proxy", "admin/force", "", "forbidden"}, 5);
    for (const char* bucket : {"a", "b", "b"})
      audit.record({"shop", "proxy", "delete_bucket", bucket, "forbidden"}, 5);
    CHECK(log.count("admin/force") == 1);
    CHECK(log.count("delete_bucket") == 2);
    audit.report_omitted(1'000'004);
    CHECK(log.count("omitted") == 0);
    audit.report_omitted(1'000'005);
    CHECK(log.count(R"("user":"","address":"","action":"","object":"","outcome":"omitted",)"
                    R"("count":2})") == 1);
    CHECK(log.count(R"("action":"get","object":"","outcome":"omitted","count":6})") == 1);
    for (const char* bucket : {"1", "2", "3", "4", "5"})
      audit.record({"anonymous", "proxy", "put", bucket, "forbidden"}, 1'000'006);
  }
  CHECK(log.count(R"("action":"put","object":"","outcome":"omitted","count":4})") == 1);
}

TEST_CASE("access: every rejection behind a proxy is logged or counted") {
  HttpFixture f;
  set_users(f, {kShop});
  RawClient proxy(f.port);
  for (int i = 0; i < 20; ++i) CHECK(get(proxy, "/kv/k", "") == 401);
  proxy.send(request("POST", "/admin/force", "", auth_as("shop")));
  CHECK(read_http_response(proxy).status == 403);
  REQUIRE(f.log.count(R"("user":"shop","address":"127.0.0.1","action":"admin/force")") == 1);
  f.wait_for([&] { return f.log.count("omitted") > 0 || f.log.count("unauthenticated") == 20; });
}

TEST_CASE("access: a blank secret can neither be set nor be used") {
  HttpFixture f;
  for (const std::string secret : {"", "\n", "\r\n"}) {
    set_users(f, {{20, "shop", {sha256(secret)}, kShop.grants}});
    RawClient client(f.port);
    CHECK(get(client, "/kv/k", basic("shop:" + secret)) == 401);
    const std::string body =
        R"({"name":"u","secret_sha256":")" + absl::BytesToHexString(sha256(secret)) + "\"}";
    for (const char* target : {"/admin/users/create", "/admin/users/rotate"}) {
      client.send(request("POST", target, body, auth_as("admin")));
      CHECK(read_http_response(client).status == 400);
    }
  }
}

TEST_CASE("access: probes succeed while users hold all connections") {
  HttpFixture f({.max_connections = 1});
  set_users(f, {kShop, kWatcher});
  RawClient user(f.port);
  CHECK(get(user, "/kv/k", auth_as("shop")) == 404);
  for (const auto& [target, headers, status] : {std::tuple("/healthz", std::string(), 200),
                                                {"/metrics", auth_as("watcher"), 200},
                                                {"/metrics", "", 401},
                                                {"/kv/k", auth_as("shop"), 503}}) {
    RawClient client(f.port);
    CHECK(get(client, target, headers) == status);
  }
}

TEST_CASE("access: unauthenticated clients do not use the memory budget of users") {
  FrameFixture f({.budget = BufferBudget(100)});
  SUBCASE("no anonymous user") { set_users(f, {}); }
  SUBCASE("anonymous may only monitor") { set_users(f, {{22, "anonymous", {}, kWatcher.grants}}); }
  RawClient attacker(f.port), admin(f.port);
  attacker.flood(std::string(65536, '\0'));
  f.thread.run([&] { f.backend.values["k"] = std::string(100000, 'v'); });
  CHECK(error_code(admin, auth_frame("admin", "secret of admin")) == "");
  CHECK(error_code(admin, get_frame(1, "k")) == "");
}

TEST_CASE("access: an unauthenticated client that does not read gets few responses") {
  const auto check = [](auto& f, Protocol protocol, const std::string& one) {
    set_users(f, {});
    std::string many;
    for (int i = 0; i < 1000; ++i) many += one;
    RawClient attacker(f.port);
    attacker.flood(many);
    // The client's own receive buffer holds about a thousand.
    f.thread.run([&] {
      CHECK(f.metrics.requests(Operation::kGet, protocol, RequestStatus::kError) < 3000);
    });
  };
  FrameFixture frames;
  check(frames, Protocol::kTcp, get_frame(1, "k"));
  HttpFixture http;
  check(http, Protocol::kHttp, request("GET", "/kv/k"));
}

TEST_CASE("access: at the connection limit, unauthenticated clients make room for users") {
  const auto check = [](auto& f, auto log_in) {
    set_users(f, {kShop});
    RawClient early(f.port);
    CHECK(log_in(early));
    RawClient slow(f.port, "127.0.0.2");
    std::deque<RawClient> attackers;
    for (int i = 0; i < 20; ++i) attackers.emplace_back(f.port);
    RawClient late(f.port);
    REQUIRE(log_in(late));
    CHECK(log_in(slow));
    CHECK(log_in(early));
    for (int i = 0; i < 16; ++i) CHECK(attackers[i].read_to_end() == "");
  };
  SUBCASE("binary") {
    FrameFixture f({.max_connections = 5});
    check(f,
          [](RawClient& c) { return error_code(c, auth_frame("shop", "secret of shop")).empty(); });
  }
  SUBCASE("HTTP") {
    HttpFixture f({.max_connections = 5});
    check(f, [](RawClient& c) { return get(c, "/kv/k", auth_as("shop")) == 404; });
  }
}

TEST_CASE(
    "access: large unauthenticated HTTP headers share a budget, and a user's long key still fits") {
  HttpFixture f;
  set_users(f, {kShop});
  std::string head = "PUT /kv/k HTTP/1.1\r\nContent-Length: 1\r\n";
  SUBCASE("one unfinished header") { head += "a: " + std::string(60000, 'a'); }
  SUBCASE("many headers and no body") {
    for (int i = 0; i < 1000; ++i) head += "a:\r\n";
    head += "\r\n";
  }
  RawClient probe(f.port);
  std::deque<RawClient> attackers;
  for (int i = 0; i < 100; ++i) attackers.emplace_back(f.port).try_send(head);
  CHECK(attackers.front().read_to_end() == "");
  RawClient client(f.port);
  CHECK(get(client, "/kv/" + std::string(60000, 'k'), auth_as("shop")) == 404);
  CHECK(get(probe, "/healthz", "") == 200);
}

TEST_CASE("access: repeated or numerous grants cannot push one out of the audit line") {
  HttpFixture f;
  set_users(f, {kShop});
  RawClient client(f.port);
  std::string body = R"({"name":"shop","grants":[)";
  for (int i = 0; i < 25000; ++i) body += "\"read:carts" + std::to_string(i % 500) + "\",";
  client.send(
      request("POST", "/admin/users/grant", body + R"("write:z*","admin"]})", auth_as("admin")));
  CHECK(read_http_response(client).status == 200);
  CHECK(f.log.count("shop admin ") == 1);
  CHECK(f.log.count(" write:z*") == 1);
  client.send(
      request("POST", "/admin/remove", R"({"node_id":"n","accept_loss":true})", auth_as("admin")));
  CHECK(read_http_response(client).status == 200);
  CHECK(f.log.count("n accept_loss") == 1);
  client.send(request("POST", "/admin/remove", R"({"site":"west"})", auth_as("admin")));
  CHECK(read_http_response(client).status == 200);
  CHECK(f.log.count("site=west") == 1);
}

}  // namespace vordb::io::client_access_test
