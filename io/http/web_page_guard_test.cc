#include "core/node/http/web_page_guard.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

#include "io/testing/http_fixture.h"

namespace vordb::io::web_page_guard_test {
namespace {

using Headers = std::map<std::string, std::string>;

// Returns the error code for such a request, or an empty string if it is accepted.
std::string rejection_code(const Headers& headers, bool local = true,
                           boost::beast::http::verb method = boost::beast::http::verb::get) {
  HttpHead head;
  head.method(method);
  for (const auto& [name, value] : headers) head.insert(name, value);
  const auto problem = check_browser_request(
      head, local,
      {{"node.example.com", "127.0.0.1"}, {"db.example.com", "proxy.example.com:8443"}});
  return problem ? problem->code : "";
}

}  // namespace

TEST_CASE("web pages: non-browser clients, probes and browser navigation are accepted") {
  CHECK(rejection_code({}) == "");
  for (const char* host :
       {"localhost:4001", "127.0.0.1:4001", "[::1]:4001", "::1", "10.0.0.3", "127.1", "vordb",
        "node1:4001", "Admin.LocalHost:4001", "localhost.:4001", "DB.example.com:4001",
        "node.example.com:4001", "proxy.example.com:8443"}) {
    CHECK_MESSAGE(rejection_code({{"Host", host}}) == "", host);
  }
  CHECK(rejection_code({{"Host", "localhost"}, {"Sec-Fetch-Site", "none"}}) == "");
  CHECK(rejection_code({{"Host", "localhost"},
                        {"Sec-Fetch-Site", "cross-site"},
                        {"Sec-Fetch-Mode", "navigate"}}) == "");
}

TEST_CASE("web pages: only same-origin pages and allowed hosts may send requests") {
  const auto page = [](const char* origin, const char* host) {
    return rejection_code({{"Origin", origin}, {"Host", host}}, true,
                          boost::beast::http::verb::post);
  };
  CHECK(page("http://localhost:4001", "localhost:4001") == "");
  CHECK(page("https://db.example.com", "db.example.com") == "");
  // Behind a proxy that rewrites Host.
  CHECK(page("https://db.example.com", "127.0.0.1:4001") == "");
  CHECK(page("https://proxy.example.com:8443", "127.0.0.1:4001") == "");
  CHECK(page("http://intranet", "intranet:80") == "");
  CHECK(page("https://intranet:443", "intranet") == "");
  CHECK(page("https://intranet", "intranet:80") == "cross_site");
  CHECK(page("https://proxy.example.com", "127.0.0.1:4001") == "cross_site");
  CHECK(page("http://localhost:3000", "localhost:4001") == "cross_site");
  CHECK(page("https://evil.example", "localhost:4001") == "cross_site");
  // Other programs on this machine or on an allowed host.
  CHECK(page("http://127.0.0.1:3000", "localhost:4001") == "cross_site");
  CHECK(page("http://127.0.0.1", "localhost:4001") == "cross_site");
  CHECK(page("https://node.example.com", "localhost:4001") == "cross_site");
  CHECK(page("https://db.example.com:9000", "127.0.0.1:4001") == "cross_site");
  CHECK(page("null", "localhost:4001") == "cross_site");
  for (const char* site : {"cross-site", "same-site"}) {
    CHECK(rejection_code({{"Host", "localhost"}, {"Sec-Fetch-Site", site}}) == "cross_site");
    CHECK(rejection_code({{"Sec-Fetch-Site", site}, {"Sec-Fetch-Mode", "navigate"}}, true,
                         boost::beast::http::verb::post) == "cross_site");
  }
  CHECK(rejection_code(
            {{"Host", "a"}, {"Origin", "http://b"}, {"Sec-Fetch-Site", "same-origin"}}) == "");
  CHECK(rejection_code({{"Host", "a"},
                        {"Origin", "https://db.example.com"},
                        {"Sec-Fetch-Site", "same-site"}}) == "");
}

TEST_CASE("web pages: an unknown public host name is rejected on loopback") {
  CHECK(rejection_code({{"Host", "rebound.example:4001"}}) == "wrong_host");
  CHECK(rejection_code({{"Host", "localhost.evil.example"}}) == "wrong_host");
  CHECK(rejection_code({{"Host", "127.0.0.1.evil.example"}}) == "wrong_host");
  CHECK(rejection_code({{"Host", "proxy.example.com"}}) == "wrong_host");
  CHECK(rejection_code({{"Host", "rebound.example:4001"}}, false) == "");
}

TEST_CASE("web pages: a rejected request has no effect, and the response names the cause") {
  HttpServerOptions options;
  options.host_names.allowed_hosts = {"db.example.com"};
  testing::HttpFixture fixture(options);
  const auto send_request = [&](const std::string& head) {
    testing::RawClient client(fixture.port);
    client.send("POST /admin/force HTTP/1.1\r\n" + head +
                "\r\nContent-Length: 20\r\n\r\n{\"accept_loss\":true}");
    return testing::read_http_response(client);
  };
  const testing::RawHttpResponse page =
      send_request("Host: localhost:4001\r\nOrigin: https://evil.example");
  CHECK(page.status == 403);
  CHECK(page.body.contains("\"cross_site\""));
  CHECK(page.body.contains("https://evil.example"));
  const testing::RawHttpResponse rebound = send_request("Host: evil.example:4001");
  CHECK(rebound.status == 403);
  CHECK(rebound.body.contains("\"wrong_host\""));
  CHECK(rebound.body.contains("allowed_hosts"));
  const auto forced = [&] { return fixture.node.last_change.kind == ClusterChange::Kind::kForce; };
  CHECK_FALSE(fixture.thread.evaluate<bool>(forced));
  CHECK(send_request("Host: db.example.com").status == 200);
  testing::RawClient head(fixture.port);
  head.send("HEAD /healthz HTTP/1.1\r\nHost: evil.example\r\n\r\n");
  CHECK(testing::read_http_response(head, false).status == 403);
  CHECK(head.read_to_end() == "");
  CHECK(fixture.thread.evaluate<bool>(forced));
}

}  // namespace vordb::io::web_page_guard_test
