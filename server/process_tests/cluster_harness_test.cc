#include "server/process_tests/cluster_harness.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "proto/client.pb.h"

namespace vordb::server {
namespace {

using Json = nlohmann::json;

constexpr int kStableTimeoutMs = 60000;
constexpr int kConvergenceTimeoutMs = 30000;
constexpr int kResponseTimeoutMs = 15000;

Json get_json(NodeProcess& node, const std::string& target) {
  const absl::StatusOr<io::HttpClientResponse> response =
      io::http_call(node.host(), node.http_port(), "GET", target, "", 5000, node.client_options());
  if (!response.ok()) return Json();
  return Json::parse(response->body, nullptr, false);
}

}  // namespace

bool has_substring(const std::string& text, const std::string& part) { return text.contains(part); }

Cluster::Cluster(size_t count, std::vector<std::string> flags) : flags_(std::move(flags)) {
  for (size_t number = 1; number <= count; ++number) {
    add_node();
    start(number);
    if (number > 1) join(number, 1);
  }
  std::vector<size_t> all;
  for (size_t number = 1; number <= count; ++number) all.push_back(number);
  wait_until_stable(all);
}

NodeProcess& Cluster::add_node() {
  const size_t number = nodes_.size() + 1;
  std::vector<std::string> flags = {"--node_id", fmt::format("node{}", number),
                                    "--sync_interval_ms", "200"};
  // These tests choose higher quorums by bucket. server/system_tests has those of the default
  // level.
  flags.insert(flags.end(), {"--default_consistency", "eventual"});
  if (!std::ranges::contains(flags_, "--durability"))
    flags.insert(flags.end(), {"--durability", "buffered"});
  flags.insert(flags.end(), flags_.begin(), flags_.end());
  nodes_.push_back(
      std::make_unique<NodeProcess>(fmt::format("{}/n{}", dir_.path(), number), std::move(flags)));
  return *nodes_.back();
}

void Cluster::start(size_t number) { node(number).start(); }

void Cluster::join(size_t number, size_t seed) {
  const io::HttpClientResponse response = node(number).http(
      "POST", "/admin/join", Json({{"seed_node", node(seed).cluster_address()}}).dump(), 45000);
  REQUIRE_MESSAGE(response.status == 200, "node" << number << ": " << response.body << "\nlog:\n"
                                                 << node(number).log() << "\nseed's log:\n"
                                                 << node(seed).log());
}

void Cluster::wipe(size_t number) { std::filesystem::remove_all(node(number).data_dir()); }

bool Cluster::is_stable(const std::vector<size_t>& numbers) {
  for (const size_t number : numbers) {
    const Json members = get_json(node(number), "/admin/members");
    const Json handoff = get_json(node(number), "/admin/handoff");
    if (!members.is_object() || !handoff.is_object()) return false;
    if (members["members"].size() != numbers.size()) return false;
    for (const Json& member : members["members"]) {
      if (member["status"] != "up") return false;
    }
    if (handoff["moving"] != 0 || handoff["draining"] != 0) return false;
  }
  return true;
}

void Cluster::wait_until_stable(const std::vector<size_t>& numbers) {
  const bool done = poll_until(kStableTimeoutMs, [&] { return is_stable(numbers); });
  std::string diagnostics;
  for (const size_t number : numbers) {
    if (done) break;
    diagnostics += fmt::format(
        "node{}: {} {}\n{}\n", number, get_json(node(number), "/admin/members").dump(),
        get_json(node(number), "/admin/handoff").dump().substr(0, 500), node(number).log());
  }
  REQUIRE_MESSAGE(done, diagnostics);
}

pb::Request put_request(const std::string& key, const std::string& value, uint32_t w) {
  pb::Request request;
  request.mutable_put()->set_key(key);
  request.mutable_put()->set_value(value);
  request.mutable_put()->set_w(w);
  return request;
}

pb::Request add_request(const std::string& key, const std::string& element, uint32_t w) {
  pb::Request request;
  request.mutable_set_add()->set_key(key);
  request.mutable_set_add()->set_element(element);
  request.mutable_set_add()->set_w(w);
  return request;
}

pb::Request increment_request(const std::string& key, uint32_t w) {
  pb::Request request;
  request.mutable_counter_increment()->set_key(key);
  request.mutable_counter_increment()->set_w(w);
  return request;
}

LoadGenerator::LoadGenerator(Cluster& cluster, std::vector<size_t> targets, std::string name,
                             io::ClientOptions options)
    : cluster_(cluster),
      targets_(std::move(targets)),
      name_(std::move(name)),
      options_(std::move(options)),
      thread_([this] { run(); }) {}

void LoadGenerator::stop() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
  clients_.clear();
}

void LoadGenerator::run() {
  for (uint64_t op = 0; !stopping_; ++op) send_write(targets_[op % targets_.size()], op);
}

void LoadGenerator::send_write(size_t number, uint64_t op) {
  std::optional<io::FrameClient>& client = clients_[number];
  if (!client) {
    NodeProcess& node = cluster_.node(number);
    absl::StatusOr<io::FrameClient> connected =
        io::FrameClient::connect(node.host(), node.tcp_port(), kResponseTimeoutMs, options_);
    if (!connected.ok()) {
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
      return;
    }
    client.emplace(*std::move(connected));
  }
  const uint32_t w = 1 + uint32_t(op / 3 % 2);
  const std::string key = fmt::format("{}-{}", name_, op % 7);
  const std::string item = fmt::format("{}-e{}", name_, op);
  const pb::Request request = op % 3 == 0   ? put_request(item, key, w)
                              : op % 3 == 1 ? add_request(key, item, w)
                                            : increment_request(key, w);
  pb::Response response;
  if (!client->call(request, &response).ok()) {
    client.reset();
    response.Clear();
  }
  ledger_.record(request, response);
  if (response.has_ok()) {
    ++acknowledged_writes_;
  } else if (response.error().outcome() != pb::REJECTED) {
    ++unknown_writes_;
  }
}

std::string find_violation(const Ledger& ledger, NodeProcess& node) {
  absl::StatusOr<io::FrameClient> client = io::FrameClient::connect(
      node.host(), node.tcp_port(), kResponseTimeoutMs, node.client_options());
  if (!client.ok()) return "no connection";
  for (const LedgerKey& key : ledger.keys()) {
    pb::Response response;
    if (!client->call(read_request(key), &response).ok()) return "no response";
    const std::string violation = ledger.check(key, response);
    if (!violation.empty()) return key.name + " " + violation;
  }
  return "";
}

void check_ledger(Cluster& cluster, const std::vector<size_t>& numbers, const Ledger& ledger) {
  for (const size_t number : numbers) {
    std::string problem;
    poll_until(kConvergenceTimeoutMs, [&] {
      problem = find_violation(ledger, cluster.node(number));
      return problem.empty();
    });
    CHECK_MESSAGE(problem.empty(), "node" << number << ": " << problem);
    const std::string log = cluster.node(number).log();
    CHECK_MESSAGE(!has_substring(log, "a connection from"),
                  "the node received malformed peer traffic: " << log);
  }
}

TEST_CASE("a ledger detects missing and unexpected data") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  node.start();
  REQUIRE(node.http("POST", "/set/s/add", R"({"element":"a"})").status == 200);
  REQUIRE(node.http("POST", "/counter/c/increment", "").status == 200);
  REQUIRE(node.http("PUT", "/kv/k", R"({"value":"v"})").status == 200);
  const pb::Request add = add_request("s", "a"), increment = increment_request("c");
  const auto violation = [&](const std::vector<pb::Request>& acknowledged,
                             const std::vector<pb::Request>& unknown = {}) {
    Ledger ledger;
    for (const pb::Request& write : acknowledged) ledger.record_acknowledged(write);
    for (const pb::Request& write : unknown) ledger.record_unknown(write);
    return find_violation(ledger, node);
  };
  CHECK(violation({add, increment, put_request("k", "v")}) == "");
  CHECK(violation({}, {add, increment, put_request("k", "v")}) == "");
  CHECK(violation({add, add_request("s", "b")}) == "s lacks the acknowledged element b");
  CHECK(violation({}, {add_request("s", "b")}) == "s has the unexpected element a");
  CHECK(violation({increment, increment}) ==
        "c is 1, expected 2 plus some of 0 unknown increments");
  CHECK(violation({put_request("k", "w")}) == "k is v, expected w or one of 0 unknown writes");

  pb::Response rejected;
  rejected.mutable_error()->set_outcome(pb::REJECTED);
  for (const pb::Request& write : {add, increment, put_request("k", "v")}) {
    Ledger ledger;
    ledger.record(write, rejected);
    CHECK(find_violation(ledger, node) != "");
  }
  Ledger superseded;
  superseded.record_unknown(put_request("k", "v"));
  superseded.record_acknowledged(put_request("k", "w"));
  CHECK(find_violation(superseded, node) != "");
}

}  // namespace vordb::server
