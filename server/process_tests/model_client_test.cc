#include "server/process_tests/model_client.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <set>
#include <utility>

namespace vordb::server {

ModelClient::ModelClient(std::string name, std::vector<NodeProcess*> nodes, uint64_t seed)
    : name_(std::move(name)), nodes_(std::move(nodes)), connections_(nodes_.size()), random_(seed) {
  for (const auto& [type, count] :
       {std::pair(BucketType::kLww, 80), {BucketType::kOrswot, 20}, {BucketType::kPnCounter, 20}}) {
    const std::string bucket = type == BucketType::kLww ? name_ : "";
    for (int i = 0; i < count; ++i)
      keys_.push_back({{type, fmt::format("{}-{}", name_, keys_.size()), bucket}});
  }
  pb::Request request;
  request.mutable_create_bucket()->mutable_config()->set_name(name_);
  request.mutable_create_bucket()->mutable_config()->set_type("lww");
  REQUIRE_MESSAGE(!call(request).has_error(), last_error_);
}

bool ModelClient::step() {
  // A listing reads one replica, so it is exact only on a single node.
  if (nodes_.size() == 1 && random_() % 100 == 0) return list_registers();
  Key& key = keys_[random_() % keys_.size()];
  return key.is_undecided || random_() % 3 == 0 ? read(key, false) : write(key);
}

void ModelClient::verify_all() {
  for (std::optional<io::FrameClient>& connection : connections_) connection.reset();
  for (Key& key : keys_) {
    if (!poll_until(60'000, [&] { return read(key, true); }))
      return record_violation(fmt::format("{} is unreadable: {}", key.name, last_error_));
  }
  if (nodes_.size() == 1 && !list_registers())
    record_violation("the listing failed: " + last_error_);
}

// Returns connection failures as error responses.
pb::Response ModelClient::call(const pb::Request& request) {
  const size_t index = random_() % nodes_.size();
  std::optional<io::FrameClient>& connection = connections_[index];
  if (!connection) {
    auto opened =
        io::FrameClient::connect(nodes_[index]->host(), nodes_[index]->tcp_port(), 30'000);
    if (opened.ok()) connection.emplace(*std::move(opened));
  }
  pb::Response response;
  if (!connection || !connection->call(request, &response).ok()) {
    response.mutable_error()->set_outcome(connection ? pb::UNKNOWN : pb::REJECTED);
    response.mutable_error()->set_message("connection failed");
    connection.reset();
  }
  if (response.has_error()) last_error_ = response.ShortDebugString();
  // None of the injected faults changes stored bytes.
  if (response.error().code() == "CORRUPT") record_violation(last_error_);
  return response;
}

pb::Request ModelClient::make_write(const Key& key) {
  const auto address = [&](auto* body) {
    body->set_bucket(key.bucket);
    body->set_key(key.name);
    body->set_context(key.context);
    body->set_w(majority());
    return body;
  };
  pb::Request request;
  const bool removes = random_() % 4 == 0;
  if (key.type == BucketType::kPnCounter) {
    address(request.mutable_counter_increment())->set_amount(int64_t(1 + random_() % 1000));
  } else if (key.type == BucketType::kOrswot) {
    const std::string element = fmt::format("{:.<500}", random_() % 30);
    if (removes) {
      address(request.mutable_set_remove())->set_element(element);
    } else {
      address(request.mutable_set_add())->set_element(element);
    }
  } else if (removes) {
    address(request.mutable_delete_());
  } else {
    // Large values cause frequent flushes and compactions, and span several WAL blocks.
    std::string value = std::to_string(random_());
    value.append(random_() % 50'000, '.');
    address(request.mutable_put())->set_value(value);
  }
  return request;
}

bool ModelClient::write(Key& key) {
  const pb::Request request = make_write(key);
  const pb::Response response = call(request);
  ledger_.record(request, response);
  if (response.has_ok()) key.context = response.ok().context();
  key.is_undecided = !response.has_ok() && response.error().outcome() != pb::REJECTED;
  return response.has_ok();
}

bool ModelClient::read(Key& key, bool from_all_replicas) {
  // The context covers a resolved write that may not have reached a majority yet.
  const pb::Response response =
      call(from_all_replicas ? read_request(key, uint32_t(nodes_.size()))
                             : read_request(key, majority(), key.context));
  if (response.has_error()) return false;
  if (const std::string violation = ledger_.check(key, response); !violation.empty())
    record_violation(key.name + " " + violation);
  if (from_all_replicas) {
    ledger_.resolve(key, response);
    key.is_undecided = false;
    key.context = response.has_value()           ? response.value().context()
                  : response.has_set_members()   ? response.set_members().context()
                  : response.has_counter_value() ? response.counter_value().context()
                                                 : response.not_found().context();
  }
  return true;
}

bool ModelClient::list_registers() {
  pb::Request request;
  request.mutable_list_keys()->set_bucket(name_);
  std::set<std::string> listed;
  for (bool more = true; more;) {
    const pb::Response response = call(request);
    if (response.has_error()) return false;
    listed.insert(response.keys().keys().begin(), response.keys().keys().end());
    request.mutable_list_keys()->set_after(response.keys().next());
    more = response.keys().has_next();
  }
  for (const Key& key : keys_) {
    if (key.type != BucketType::kLww) continue;
    const bool absent = listed.erase(key.name) == 0;
    if (!ledger_.allows_existence(key, !absent))
      record_violation(
          fmt::format("the listing {} {}", absent ? "omits" : "includes deleted", key.name));
  }
  if (!listed.empty()) record_violation("the listing includes the unknown key " + *listed.begin());
  return true;
}

void ModelClient::record_violation(const std::string& violation) {
  if (violation_.empty()) violation_ = violation;
}

TEST_CASE("model client: detects a change that it did not make") {
  for (const auto& [method, target, body] : {std::tuple("PUT", "/bucket/c/c-0", R"({"value":"v"})"),
                                             {"PUT", "/bucket/c/unknown", R"({"value":"v"})"},
                                             {"POST", "/set/c-80/add", R"({"element":"e"})"},
                                             {"POST", "/counter/c-100/increment", ""}}) {
    TempDir dir;
    NodeProcess node(dir.path() + "/data", {"--ring_size", "4"});
    node.start();
    ModelClient client("c", {&node}, 1);
    for (int i = 0; i < 100; ++i) REQUIRE(client.step());
    client.verify_all();
    REQUIRE(client.violation() == "");
    REQUIRE(node.http(method, target, body).status == 200);
    client.verify_all();
    CHECK(client.violation() != "");
  }
}

}  // namespace vordb::server
