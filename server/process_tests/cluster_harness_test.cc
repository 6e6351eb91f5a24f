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

std::optional<pb::Response> send_request(NodeProcess& node, const pb::Request& request) {
  absl::StatusOr<io::FrameClient> client = io::FrameClient::connect(
      node.host(), node.tcp_port(), kResponseTimeoutMs, node.client_options());
  pb::Response response;
  if (!client.ok() || !client->call(request, &response).ok()) return std::nullopt;
  return response;
}

Json get_json(NodeProcess& node, const std::string& target) {
  const absl::StatusOr<io::HttpClientResponse> response =
      io::http_call(node.host(), node.http_port(), "GET", target, "", 5000, node.client_options());
  if (!response.ok()) return Json();
  return Json::parse(response->body, nullptr, false);
}

}  // namespace

bool has_substring(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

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
  if (std::find(flags_.begin(), flags_.end(), "--durability") == flags_.end())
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

std::string Ledger::find_violation(NodeProcess& node) const {
  for (const auto& [key, value] : registers) {
    pb::Request request;
    request.mutable_get()->set_key(key);
    const auto response = send_request(node, request);
    if (!response) return "no response";
    if (!response->has_value() || response->value().value() != value)
      return fmt::format("register {}: {}", key, response->ShortDebugString());
  }
  for (const auto& [key, elements] : additions) {
    pb::Request request;
    request.mutable_set_members()->set_key(key);
    const auto response = send_request(node, request);
    if (!response) return "no response";
    const auto& members = response->set_members().members();
    const std::set<std::string> found(members.begin(), members.end());
    for (const std::string& element : elements) {
      if (!found.contains(element)) return fmt::format("set {} is missing {}", key, element);
    }
    const auto maybe = unknown_additions.find(key);
    for (const std::string& element : found) {
      if (elements.contains(element)) continue;
      if (maybe == unknown_additions.end() || !maybe->second.contains(element))
        return fmt::format("set {} contains {}, which was never added", key, element);
    }
  }
  for (const auto& [key, sum] : increments) {
    pb::Request request;
    request.mutable_counter_value()->set_key(key);
    const auto response = send_request(node, request);
    if (!response) return "no response";
    const uint64_t value = uint64_t(response->counter_value().value());
    const auto maybe = unknown_increments.find(key);
    const uint64_t max_value = sum + (maybe == unknown_increments.end() ? 0 : maybe->second);
    if (value < sum || value > max_value)
      return fmt::format("counter {} is {}, expected {} to {}", key, value, sum, max_value);
  }
  return "";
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
  pb::Request request;
  if (op % 3 == 0) {
    request.mutable_put()->set_key(item);
    request.mutable_put()->set_value(key);
    request.mutable_put()->set_w(w);
  } else if (op % 3 == 1) {
    request.mutable_set_add()->set_key(key);
    request.mutable_set_add()->set_element(item);
    request.mutable_set_add()->set_w(w);
  } else {
    request.mutable_counter_increment()->set_key(key);
    request.mutable_counter_increment()->set_w(w);
  }
  pb::Response response;
  const bool responded = client->call(request, &response).ok();
  if (!responded) client.reset();
  const bool done = responded && response.has_ok();
  const bool rejected =
      responded && response.has_error() && response.error().outcome() == pb::REJECTED;
  ++(done       ? ledger_.acknowledged_writes
     : rejected ? ledger_.rejected_writes
                : ledger_.unknown_writes);
  if (done) ++acknowledged_writes_;
  if (rejected) return;
  if (op % 3 == 0) {
    if (done) ledger_.registers[item] = key;
  } else if (op % 3 == 1) {
    (done ? ledger_.additions : ledger_.unknown_additions)[key].insert(item);
  } else {
    ++(done ? ledger_.increments : ledger_.unknown_increments)[key];
  }
}

void check_ledger(Cluster& cluster, const std::vector<size_t>& numbers, const Ledger& ledger) {
  for (const size_t number : numbers) {
    std::string problem;
    poll_until(kConvergenceTimeoutMs, [&] {
      problem = ledger.find_violation(cluster.node(number));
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
  Ledger ledger;
  ledger.additions["s"] = {"a"};
  ledger.increments["c"] = 1;
  ledger.registers["k"] = "v";
  CHECK(ledger.find_violation(node) == "");
  ledger.additions["s"] = {"a", "b"};
  CHECK(ledger.find_violation(node) == "set s is missing b");
  ledger.additions["s"] = {};
  CHECK(ledger.find_violation(node) == "set s contains a, which was never added");
  ledger.unknown_additions["s"] = {"a"};
  CHECK(ledger.find_violation(node) == "");
  ledger.increments["c"] = 2;
  CHECK(ledger.find_violation(node) == "counter c is 1, expected 2 to 2");
  ledger.increments["c"] = 0;
  CHECK(ledger.find_violation(node) == "counter c is 1, expected 0 to 0");
  ledger.unknown_increments["c"] = 1;
  CHECK(ledger.find_violation(node) == "");
  ledger.registers["k"] = "w";
  CHECK(has_substring(ledger.find_violation(node), "register k: "));
}

}  // namespace vordb::server
