// Tests that the descriptor shares fit within any open file limit.
#include "core/node/base/descriptor_budget.h"

#include <doctest/doctest.h>

#include <string>

namespace vordb::descriptor_budget_test {
namespace {

DescriptorRequest make_request(uint64_t limit, uint16_t shards = 1) {
  return {limit, shards, 1000, 4096};
}

TEST_CASE("descriptors: the recommended limit is the lowest that satisfies every request") {
  for (const uint16_t shards : {1, 3, 256}) {
    CAPTURE(shards);
    const uint64_t enough = allocate_descriptors(make_request(1 << 20, shards))->recommended_limit;
    const DescriptorBudget all = *allocate_descriptors(make_request(enough, shards));
    CHECK_FALSE(all.has_reduced_connections);
    CHECK(all.store_files == 512);
    CHECK(all.peer_connections == 256);
    CHECK(all.tcp_connections == 1000);
    CHECK(all.http_connections == 4096);
    CHECK(allocate_descriptors(make_request(enough - 1, shards))->has_reduced_connections);
  }
}

TEST_CASE("descriptors: the shares and the reserve fit into every accepted limit") {
  for (const uint16_t shards : {1, 2, 16}) {
    for (uint64_t limit = 0; limit < 8000; ++limit) {
      CAPTURE(limit);
      const absl::StatusOr<DescriptorBudget> shares =
          allocate_descriptors(make_request(limit, shards));
      if (!shares.ok()) {
        CHECK(limit < 196u + 16 * shards);
        continue;
      }
      const uint64_t connections =
          shares->tcp_connections + shares->http_connections + shares->peer_connections;
      CHECK(shares->store_files + connections * 9 / 8 + 112 + 16 * shards <= limit);
      CHECK(shares->store_files >= 48);
      CHECK(shares->tcp_connections >= 8);
      CHECK(shares->http_connections >= 8);
      CHECK(shares->peer_connections >= 8);
    }
  }
}

TEST_CASE("descriptors: the store gets the surplus, up to a maximum") {
  const uint64_t enough = allocate_descriptors(make_request(1 << 20))->recommended_limit;
  CHECK(allocate_descriptors(make_request(enough + 1000))->store_files == 1512);
  CHECK(allocate_descriptors(make_request(UINT64_MAX))->store_files == 65536);
}

TEST_CASE("descriptors: one protocol's unused share goes to the other") {
  const DescriptorBudget shares = *allocate_descriptors({1024, 1, 10, 4096});
  CHECK(shares.tcp_connections == 10);
  CHECK(shares.http_connections > 300);
  CHECK(allocate_descriptors({1024, 1, 4096, 10})->tcp_connections > 300);
}

TEST_CASE("descriptors: the error for a low limit states the required limit") {
  const absl::StatusOr<DescriptorBudget> shares = allocate_descriptors(make_request(64));
  REQUIRE_FALSE(shares.ok());
  const std::string message(shares.status().message());
  CHECK(message.contains("the open file limit is 64"));
  CHECK(message.contains("at least 212"));
  CHECK(message.contains("6661 for all"));
}

}  // namespace
}  // namespace vordb::descriptor_budget_test
