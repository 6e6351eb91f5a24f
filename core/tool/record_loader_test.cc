#include "core/tool/record_loader.h"

#include <doctest/doctest.h>

#include <deque>
#include <nlohmann/json.hpp>
#include <string>

#include "core/tool/command_error.h"

namespace vordb::record_loader_test {
namespace {

// A cluster with the list [a, b]. Its only up-to-date replica fails before the first LINDEX.
struct FailingCluster final : ToolEnv {
  struct Channel final : FrameChannel {
    explicit Channel(FailingCluster& owner) : cluster(owner) {}
    void queue(const pb::Request& request) override {
      responses.push_back(cluster.respond(request.redis().commands()));
    }
    absl::Status flush() override { return absl::OkStatus(); }
    absl::Status receive(pb::Response* response) override {
      *response = responses.front();
      responses.pop_front();
      return absl::OkStatus();
    }
    FailingCluster& cluster;
    std::deque<pb::Response> responses;
  };

  pb::Response respond(const std::string& command) {
    const auto is = [&](const char* name) { return command.contains(name); };
    has_failed |= is("LINDEX");
    appends += is("EVAL");
    pb::Response response;
    if (has_failed) response.add_missing_replicas("n2");
    response.mutable_value()->set_value(is("EVAL")     ? ":3\r\n"
                                        : is("LINDEX") ? "$-1\r\n"
                                        : has_failed   ? ":0\r\n"
                                                       : ":2\r\n");
    return response;
  }

  uint64_t steady_ms() override { return now_ms; }
  uint64_t wall_ms() override { return now_ms; }
  void sleep_ms(uint64_t duration_ms) override { now_ms += duration_ms; }
  int timeout_ms() const override { return 1000; }
  std::string user() const override { return ""; }
  pb::Response call(const pb::Request&) override { return {}; }
  absl::StatusOr<std::unique_ptr<FrameChannel>> connect() override {
    return std::make_unique<Channel>(*this);
  }
  nlohmann::ordered_json call_admin(const std::string&, const std::string&, const std::string&, int,
                                    std::string*) override {
    return {};
  }
  nlohmann::ordered_json try_get(const std::string&) override { return {}; }
  bool exists(const std::string&) override { return false; }
  std::unique_ptr<std::istream> open(const std::string&) override { return nullptr; }
  std::unique_ptr<StagedOutput> stage(const std::string&, bool) override { return nullptr; }
  void remove(const std::string&) override {}
  void inform(const std::string&) override {}
  void warn(const std::string&) override {}
  void require_confirmation(bool, const std::string&) override {}

  uint64_t now_ms = 0;
  bool has_failed = false;
  int appends = 0;
};

TEST_CASE("load: a resumed list is not continued if a replica fails during its check") {
  FailingCluster cluster;
  BulkClient client(cluster, 10);
  pb::DumpData data;
  data.set_bucket("redis-0");
  pb::DumpRecord& record = *data.add_records();
  record.set_key("jobs");
  for (const char* element : {"a", "b", "c"}) record.add_list(element);
  UnverifiedCounters unverified;
  CHECK_THROWS_AS(load_records(client, BucketType::kRedis, std::move(data), unverified, true),
                  CommandError);
  CHECK(cluster.has_failed);
  CHECK(cluster.appends == 0);
}

}  // namespace
}  // namespace vordb::record_loader_test
