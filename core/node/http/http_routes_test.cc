#include "core/node/http/http_routes.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace vordb::http_routes_test {
namespace {

HttpRoute route_request(const std::string& method, const std::string& target,
                        const std::string& body = "", const std::string& token = "") {
  static ClientCodec codec;
  HttpRequest request;
  request.method = method;
  request.target = *parse_target(target);
  request.body = body;
  request.context = "ctx";
  request.idempotency_key = token;
  return route(std::move(request), codec);
}

ClientRequest data(const HttpRoute& routed) {
  REQUIRE(routed.data);
  return *routed.data;
}

// Returns the status of the immediate response, or 0 if there is none.
int immediate_status(const std::string& method, const std::string& target,
                     const std::string& body = "") {
  const HttpRoute routed = route_request(method, target, body);
  return routed.response ? routed.response->status : 0;
}

}  // namespace

TEST_CASE("http routes: data operations") {
  struct Row {
    const char* method;
    const char* target;
    const char* body;
    Operation operation;
    const char* bucket;
    bool by_type;
  };
  for (const Row& row : std::vector<Row>{
           {"PUT", "/kv/k", R"({"value":"v"})", Operation::kPut, "", false},
           {"GET", "/kv/k", "", Operation::kGet, "", false},
           {"DELETE", "/kv/k", "", Operation::kDelete, "__default_lww__", false},
           {"GET", "/set/k", "", Operation::kSetMembers, "", false},
           {"DELETE", "/set/k", "", Operation::kDelete, "__default_set__", false},
           {"POST", "/set/k/add", R"({"element":"e"})", Operation::kSetAdd, "", false},
           {"POST", "/set/k/remove", R"({"elements":["e"]})", Operation::kSetRemove, "", false},
           {"GET", "/set/k/contains?element=e", "", Operation::kSetContains, "", false},
           {"GET", "/counter/k", "", Operation::kCounterValue, "", false},
           {"DELETE", "/counter/k", "", Operation::kDelete, "__default_counter__", false},
           {"POST", "/counter/k/increment", "", Operation::kCounterIncrement, "", false},
           {"POST", "/counter/k/decrement", "{}", Operation::kCounterDecrement, "", false},
           {"GET", "/bucket/b/k", "", Operation::kGet, "b", true},
           {"PUT", "/bucket/b/k", R"({"value":""})", Operation::kPut, "b", false},
           {"DELETE", "/bucket/b/k", "", Operation::kDelete, "b", false},
           {"POST", "/bucket/b/k/add", R"({"element":""})", Operation::kSetAdd, "b", false},
           {"POST", "/bucket/b/k/decrement", "", Operation::kCounterDecrement, "b", false},
           {"GET", "/bucket/b/k/contains?element=", "", Operation::kSetContains, "b", false}}) {
    CAPTURE(row.target);
    const HttpRoute routed = route_request(row.method, row.target, row.body);
    const ClientRequest request = data(routed);
    CHECK(request.operation == row.operation);
    CHECK(request.bucket == row.bucket);
    CHECK(request.key == "k");
    CHECK(request.is_generic_get == row.by_type);
    CHECK(request.context == "ctx");
    CHECK(routed.count_in_metrics);
  }
}

TEST_CASE("http routes: path, query, body and headers populate the request") {
  CHECK(data(route_request("PUT", "/kv/a%2Fb?w=2&_=1", R"({"value":"\u0000","key":"k"})", "tok"))
            .key == "a/b");
  CHECK(data(route_request("PUT", "/kv/k?w=2", R"({"value":"v"})", "tok")).w == 2);
  CHECK(data(route_request("PUT", "/kv/k", R"({"value":"\u0000"})", "tok")).value ==
        std::string(1, '\0'));
  CHECK(data(route_request("PUT", "/kv/k", R"({"value":"v"})", "tok")).request_token == "tok");
  CHECK(data(route_request("GET", "/set/k?limit=3&after=a%20b&r=3")).limit == 3);
  CHECK(data(route_request("GET", "/set/k?limit=3&after=a%20b&r=3")).after == "a b");
  CHECK(data(route_request("GET", "/set/k?limit=3&after=")).after == "");
  CHECK_FALSE(data(route_request("GET", "/set/k?limit=3")).after.has_value());
  CHECK(data(route_request("GET", "/set/k?limit=3&after=a%20b&r=3")).r == 3);
  CHECK(data(route_request("POST", "/set/k/add", R"({"elements":["x","y"]})")).elements ==
        std::vector<std::string>{"x", "y"});
  CHECK(data(route_request("POST", "/counter/k/increment", R"({"amount":9223372036854775807})"))
            .amount == 9223372036854775807u);
  CHECK(data(route_request("POST", "/counter/k/increment")).amount == 1);
  CHECK(data(route_request("GET", "/bucket/b?limit=5&after=_w")).after == "\xff");
  CHECK(data(route_request("GET", "/bucket/b?limit=5")).operation == Operation::kListKeys);
}

TEST_CASE("http routes: malformed data requests are rejected") {
  for (const char* body : {"", "{", "[]", "null", "{}", R"({"value":1})", R"({"value":null})",
                           R"({"value":["a"]})", R"({"Value":"v"})", "{\"value\":\"\xff\"}"}) {
    CAPTURE(body);
    CHECK(immediate_status("PUT", "/kv/k", body) == 400);
  }
  for (const char* amount :
       {"0", "-1", "1.5", "1.0", "\"1\"", "true", "null", "9223372036854775808", "[1]"}) {
    CAPTURE(amount);
    CHECK(immediate_status("POST", "/counter/k/increment",
                           std::string("{\"amount\":") + amount + "}") == 400);
  }
  for (const char* body :
       {"", "{}", R"({"element":1})", R"({"elements":[]})", R"({"elements":["a",1]})",
        R"({"elements":"a"})", R"({"element":"a","elements":["b"]})"}) {
    CAPTURE(body);
    CHECK(immediate_status("POST", "/set/k/add", body) == 400);
  }
  for (const char* query : {"w=0", "w=256", "w=-1", "w=x", "w=", "w=1.5", "w=+1", "r=0", "limit=0",
                            "limit=4294967296"}) {
    CAPTURE(query);
    CHECK(immediate_status("GET", std::string("/kv/k?") + query) == 400);
  }
  CHECK(immediate_status("GET", "/kv/%ff") == 400);
  CHECK(immediate_status("GET", "/kv/") == 400);
  CHECK(immediate_status("GET", "/set/k/contains") == 400);
  CHECK(immediate_status("GET", "/bucket/b?after=!!") == 400);
  CHECK(immediate_status("POST", "/set/k/add", "{\"elements\":[" + std::string(2000, ' ') + "]}") ==
        400);
}

TEST_CASE("http routes: an error names the path, the value or the position that is wrong") {
  const auto names = [](const HttpRoute& routed, const char* text) {
    return routed.response->body.contains(text);
  };
  CHECK(names(route_request("GET", "/sets/fruit"), "/sets/fruit"));
  CHECK(names(route_request("GET", "/%ff"), "xff"));
  CHECK(names(route_request("PATCH", "/buckets/b", R"({"consistency":"strong"})"), "'strong'"));
  CHECK(names(route_request("POST", "/buckets", R"({"name":"b","consistency":"x"})"), "'x'"));
  CHECK(names(route_request("PUT", "/kv/k", R"({"value":"v"])"), "byte 13"));
  CHECK(names(route_request("GET", "/kv/%ff"), "\"key: must be valid UTF-8"));
}

TEST_CASE("http routes: an overlong bucket name is reported as not found") {
  const std::string name(65, 'b');
  CHECK(immediate_status("GET", "/buckets/" + name) == 404);
  CHECK(immediate_status("GET", "/bucket/" + name + "/k") == 404);
  CHECK(immediate_status("PUT", "/bucket/" + name + "/k", R"({"value":"v"})") == 400);
  CHECK(route_request("GET", "/buckets/" + name).response->body.contains("\"bucket_not_found\""));
}

TEST_CASE("http routes: creating buckets") {
  const HttpRoute routed =
      route_request("POST", "/buckets", R"({"name":"a/b","type":"orswot","ttl_seconds":60,
                               "replication_n":5,"consistency":"session"})");
  const BucketConfig config = data(routed).config;
  CHECK(config.name == "a/b");
  CHECK(routed.echo.bucket == "a/b");
  CHECK(config.type == BucketType::kOrswot);
  CHECK(config.ttl_seconds == 60);
  CHECK(config.replication_n == 5);
  CHECK(config.quorums() == BucketQuorums{kMajority, 1});
  CHECK(data(route_request("POST", "/buckets", R"({"name":"b"})")).config.type == BucketType::kLww);
  for (const char* fields : {R"("type":"lww")",
                             R"("name":"")",
                             R"("name":5)",
                             R"("name":null)",
                             R"("name":"b","type":"map")",
                             R"("name":"b","type":"")",
                             R"("name":"b","type":1)",
                             R"("name":"b","ttl_seconds":-1)",
                             R"("name":"b","ttl_seconds":1.5)",
                             R"("name":"b","ttl_seconds":"60")",
                             R"("name":"b","ttl_seconds":1e30)",
                             R"("name":"b","ttl_seconds":9223372036854775807)",
                             R"("name":"b","replication_n":-1)",
                             R"("name":"b","replication_n":10)",
                             R"("name":"b","replication_n":2,"write_quorum":3)",
                             R"("name":"b","replication_n":2,"read_quorum":3)",
                             R"("name":"b","consistency":"most")",
                             R"("name":"b","consistency":"")",
                             R"("name":"b","consistency":2)",
                             R"("name":"b","write_quorum":"2")"}) {
    CAPTURE(fields);
    CHECK(immediate_status("POST", "/buckets", std::string("{") + fields + "}") == 400);
  }
  CHECK(immediate_status("POST", "/buckets", "{\"name\":\"" + std::string(65, 'b') + "\"}") == 400);
}

TEST_CASE("http routes: unknown routes and wrong methods") {
  for (const char* target :
       {"/", "/kv", "/kv/k/x", "/kv/k/add", "/set/k/increment", "/counter/k/add", "/bucket",
        "/bucket//k", "/bucket/b/k/x", "/bucket/b/k/add/x", "/buckets/", "/buckets/b/x",
        "/status/x", "/admin", "/admin/x", "/nothing", "//kv/k"}) {
    CAPTURE(target);
    CHECK(immediate_status("GET", target) == 404);
  }
  CHECK(route_request("GET", "/nothing").response->body.contains("\"not_found\""));
  CHECK(immediate_status("POST", "/kv/k") == 405);
  CHECK(immediate_status("PUT", "/set/k") == 405);
  CHECK(immediate_status("GET", "/set/k/add") == 405);
  CHECK(immediate_status("DELETE", "/buckets") == 405);
  CHECK(immediate_status("POST", "/status") == 405);
  CHECK(immediate_status("GET", "/admin/join") == 405);
  CHECK(route_request("PUT", "/set/k").response->allow == "GET, DELETE");
}

TEST_CASE("http routes: OPTIONS lists the allowed methods or runs the health probe") {
  for (const auto& [path, allow] :
       std::vector<std::pair<std::string, std::string>>{{"/kv/k", "GET, PUT, DELETE"},
                                                        {"/set/k", "GET, DELETE"},
                                                        {"/set/k/add", "POST"},
                                                        {"/bucket/b/k/increment", "POST"},
                                                        {"/bucket/b", "GET"},
                                                        {"/buckets", "GET, POST"},
                                                        {"/status", "GET"},
                                                        {"/admin/leave", "POST"},
                                                        {"/admin/plan", "POST"}}) {
    const std::string target = path;
    CAPTURE(target);
    const HttpRoute routed = route_request("OPTIONS", target);
    REQUIRE(routed.response);
    CHECK(routed.response->status == 200);
    CHECK(routed.response->allow == allow);
    CHECK(routed.response->body.empty());
    CHECK_FALSE(routed.count_in_metrics);
  }
  CHECK(immediate_status("OPTIONS", "/nothing") == 404);
  const HttpRoute alive = route_request("OPTIONS", "/healthz");
  CHECK(alive.response->status == 200);
  CHECK(alive.response->body.empty());
  // HAProxy's default health check is "OPTIONS /".
  for (const char* target : {"/readyz", "/"}) {
    CAPTURE(target);
    CHECK(route_request("OPTIONS", target).admin == AdminCall::kHealthProbe);
  }
}

TEST_CASE("http routes: administration") {
  CHECK(route_request("GET", "/status").admin == AdminCall::kStatus);
  CHECK(route_request("GET", "/readyz").admin == AdminCall::kReadiness);
  CHECK(route_request("GET", "/admin/members").admin == AdminCall::kListMembers);
  CHECK(route_request("POST", "/admin/full-sync", "{}").admin == AdminCall::kStartScrub);
  CHECK(immediate_status("GET", "/healthz") == 200);
  CHECK_FALSE(route_request("POST", "/admin/join", R"({"seed_node":"[::1]:7001"})").response);
  const HttpRoute join = route_request("POST", "/admin/join", R"({"seed_node":"n@h:5"})");
  CHECK(join.admin == AdminCall::kChangeCluster);
  CHECK(join.change.kind == ClusterChange::Kind::kJoin);
  CHECK(join.change.node == "n@h:5");
  for (const char* body :
       {"", "{}", "[]", R"({"seed_node":""})", R"({"seed_node":5})", R"({"seed_node":null})",
        R"({"seed_node":"nonsense"})", R"({"seed_node":"::1:7001"})"}) {
    CAPTURE(body);
    CHECK(immediate_status("POST", "/admin/join", body) == 400);
  }
}

TEST_CASE("http routes: membership changes") {
  const HttpRoute remove =
      route_request("POST", "/admin/remove", R"({"node_id":"node2","accept_loss":true})");
  CHECK(remove.admin == AdminCall::kChangeCluster);
  CHECK(remove.change.kind == ClusterChange::Kind::kRemove);
  CHECK(remove.change.node == "node2");
  CHECK(remove.change.accept_loss);
  CHECK(!route_request("POST", "/admin/remove", R"({"node_id":"n"})").change.accept_loss);
  CHECK(route_request("POST", "/admin/down", R"({"node_id":"n"})").change.kind ==
        ClusterChange::Kind::kDown);
  CHECK(route_request("POST", "/admin/leave").change.node == "");
  CHECK(route_request("POST", "/admin/leave", "{}").change.kind == ClusterChange::Kind::kLeave);
  CHECK(route_request("POST", "/admin/leave", R"({"node_id":"n"})").change.node == "n");
  const HttpRoute plan =
      route_request("POST", "/admin/plan", R"({"change":"leave","node_id":"n","zone":"z"})");
  CHECK(plan.admin == AdminCall::kPlanChange);
  CHECK(plan.plan.change == ClusterChange::Kind::kLeave);
  CHECK(plan.plan.node_id == "n");
  CHECK(plan.plan.zone == "z");
  for (const char* body : {"", "{}", R"({"node_id":""})", R"({"node_id":5})",
                           R"({"node_id":"n","accept_loss":"yes"})"}) {
    CAPTURE(body);
    CHECK(immediate_status("POST", "/admin/remove", body) == 400);
  }
  for (const char* body :
       {"", "{}", R"({"change":"join"})", R"({"change":"x","node_id":"n"})",
        R"({"change":"down","node_id":"n"})", R"({"change":"join","node_id":"n","zone":1})"}) {
    CAPTURE(body);
    CHECK(immediate_status("POST", "/admin/plan", body) == 400);
  }
  CHECK(immediate_status("POST", "/admin/leave", R"({"node_id":5})") == 400);
  CHECK(immediate_status("GET", "/admin/remove") == 405);
  CHECK(immediate_status("POST", "/admin/handoff") == 405);
}

TEST_CASE("http routes: fields and parameters that would be ignored are rejected by name") {
  struct Row {
    std::string method, target, body, name;
  };
  for (const Row& row : std::vector<Row>{
           {"POST", "/buckets", R"({"name":"b","ttl":60,"w":2})", "ttl"},
           {"POST", "/buckets?w=2", R"({"name":"b"})", "w"},
           {"POST", "/counter/k/increment", R"({"increment":5})", "increment"},
           {"POST", "/counter/k/increment", R"({"value":5})", "value"},
           {"POST", "/counter/k/increment?amount=5", "", "amount"},
           {"PUT", "/kv/k", R"({"value":"v","ttl_seconds":5})", "ttl_seconds"},
           {"PUT", "/kv/k?w=3&w=1", R"({"value":"v"})", "w"},
           {"PUT", "/kv/k", R"({"value":"v","value":"w"})", "value"},
           {"GET", "/set/k/contains?element=a&element=b", "", "element"},
           {"POST", "/admin/remove", R"({"node_id":"a","node_id":"b"})", "node_id"},
           {"PUT", "/kv/k?W=3", R"({"value":"v"})", "W"},
           {"POST", "/set/k/add", R"({"element":"e","w":3})", "w"},
           {"DELETE", "/set/k", R"({"element":"e"})", "element"},
           {"DELETE", "/set/k?element=e", "", "element"},
           {"DELETE", "/set/k?limit=1", "", "limit"},
           {"DELETE", "/buckets/b", R"({"key":"k"})", "key"},
           {"GET", "/bucket/b?prefix=a", "", "prefix"},
           {"POST", "/admin/leave", R"({"node":"n2"})", "node"},
           {"POST", "/admin/leave?node_id=n2", "", "node_id"},
           {"POST", "/admin/full-sync", R"({"bucket":"b"})", "bucket"},
           {"POST", "/admin/users/delete", R"({"name":"u","grants":["admin"]})", "grants"},
           {"POST", "/admin/users/grant", R"({"name":"u","secret_sha256":""})", "secret_sha256"}}) {
    const HttpResponse response =
        route_request(row.method, row.target, row.body).response.value_or(HttpResponse{});
    CAPTURE(row.target);
    CHECK(response.status == 400);
    CHECK(response.body.contains("'" + row.name + "'"));
  }
  CHECK(immediate_status("GET", "/readyz?verbose") == 0);
}

TEST_CASE("http routes: a route that takes no body rejects one") {
  for (const auto& [method, target] :
       std::vector<std::pair<std::string, std::string>>{{"DELETE", "/set/k"},
                                                        {"DELETE", "/bucket/b/k"},
                                                        {"DELETE", "/buckets/b"},
                                                        {"GET", "/kv/k"},
                                                        {"GET", "/set/k/contains?element=a"},
                                                        {"GET", "/buckets"},
                                                        {"GET", "/status"},
                                                        {"GET", "/healthz"},
                                                        {"POST", "/admin/full-sync"}}) {
    const std::string route = method + " " + target;
    CAPTURE(route);
    for (const char* body : {"element=a", R"({"element":"a")", R"(["a"])", "null"})
      CHECK(immediate_status(method, target, body) == 400);
    CHECK(immediate_status(method, target, "{}") != 400);
  }
}

TEST_CASE("http routes: a mutation that ignores Idempotency-Key rejects it") {
  struct Row {
    std::string method, target, body;
  };
  for (const Row& row : std::vector<Row>{{"POST", "/buckets", R"({"name":"b"})"},
                                         {"DELETE", "/buckets/b", ""},
                                         {"POST", "/admin/leave", ""},
                                         {"POST", "/admin/full-sync", ""},
                                         {"POST", "/admin/users/delete", R"({"name":"u"})"}}) {
    CAPTURE(row.target);
    CHECK(immediate_status(row.method, row.target, row.body) == 0);
    const HttpResponse response =
        route_request(row.method, row.target, row.body, "tok").response.value_or(HttpResponse{});
    CHECK(response.status == 400);
    CHECK(response.body.contains("Idempotency-Key"));
  }
  CHECK(data(route_request("DELETE", "/bucket/b/k", "", "tok")).request_token == "tok");
  CHECK(route_request("GET", "/buckets/b", "", "tok").data);
}

TEST_CASE("http routes: value_base64 must be canonical") {
  const auto put = [](const std::string& text) {
    return immediate_status("PUT", "/kv/k", R"({"value_base64":")" + text + R"("})");
  };
  for (const char* text : {"", "YQ==", "YQ", "+/8=", "-_8=", "-_8"}) CHECK(put(text) == 0);
  for (const char* text : {"Y Q==", "YR==", "YQ==\\n", "YQ..", "YQ=", "-_9", "+_8=", "="}) {
    CAPTURE(text);
    CHECK(put(text) == 400);
  }
}

}  // namespace vordb::http_routes_test
