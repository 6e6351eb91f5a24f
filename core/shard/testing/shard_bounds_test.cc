// Tests that the work per turn and the size of a batch are bounded regardless of the size of a key.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/shard/testing/shard_lab.h"

namespace shard_bounds_test {

using vordb::BucketType;
using vordb::ClientId;
using vordb::ClientReply;
using vordb::ClientRequest;
using vordb::ErrorCode;
using vordb::Operation;
using vordb::Outcome;
using vordb::sim::ShardLab;

namespace {

constexpr int kPage = 1000;  // maximum number of entries that one dot touches

void fill(ShardLab& lab, const std::string& key, int elements, const std::string& bucket = "") {
  for (int i = 0; i < elements;) {
    std::vector<std::string> some;
    for (; i < elements && some.size() < 500; ++i) some.push_back("element " + std::to_string(i));
    REQUIRE(lab.add(key, std::move(some), bucket).kind == ClientReply::Kind::kOk);
  }
}

ClientRequest deletion(const std::string& key, const std::string& bucket = "") {
  ClientRequest request;
  request.operation = Operation::kDelete;
  request.bucket = bucket.empty() ? "__default_set__" : bucket;
  request.key = key;
  return request;
}

}  // namespace

TEST_CASE(
    "shard: a large set is deleted one page per turn and batch, interleaved with other requests") {
  ShardLab lab;
  fill(lab, "large", 3 * kPage + 500);
  const ClientId large = lab.submit(deletion("large"));
  lab.flush();
  CHECK(lab.disk().newest_writes() >= uint32_t(kPage));
  CHECK(lab.disk().newest_writes() < uint32_t(2 * kPage));
  CHECK(!lab.answered(large));
  CHECK(lab.put("other", "value").kind == ClientReply::Kind::kOk);  // settles the deletion too
  REQUIRE(lab.answered(large));
  CHECK(lab.reply(large).kind == ClientReply::Kind::kOk);
  CHECK(lab.members("large").items.empty());
}

TEST_CASE("shard: a request for a key waits for the key's deletion to finish") {
  ShardLab lab;
  fill(lab, "large", 2 * kPage + 500);
  const ClientId large = lab.submit(deletion("large"));
  lab.flush();
  ClientRequest add;
  add.operation = Operation::kSetAdd;
  add.key = "large";
  add.elements = {"new"};
  const ClientId after = lab.submit(add);
  lab.flush();
  CHECK(!lab.answered(after));
  lab.settle();
  CHECK(lab.reply(large).kind == ClientReply::Kind::kOk);
  CHECK(lab.reply(after).kind == ClientReply::Kind::kOk);
  CHECK(lab.members("large").items == std::vector<std::string>{"new"});
}

TEST_CASE("shard: an expired set is purged one page per turn before it is written again") {
  ShardLab lab;
  REQUIRE(lab.create("brief", BucketType::kOrswot, 10).kind == ClientReply::Kind::kOk);
  fill(lab, "large", 2 * kPage + 500, "brief");
  lab.advance(20'000);
  ClientRequest add;
  add.operation = Operation::kSetAdd;
  add.bucket = "brief";
  add.key = "large";
  add.elements = {"new"};
  const ClientId again = lab.submit(add);
  lab.flush();
  CHECK(lab.disk().newest_writes() >= uint32_t(kPage));
  CHECK(lab.disk().newest_writes() < uint32_t(2 * kPage));
  lab.settle();
  CHECK(lab.reply(again).kind == ClientReply::Kind::kOk);
  CHECK(lab.members("large", "brief").items == std::vector<std::string>{"new"});
}

TEST_CASE("shard: the sweep purges an expired set one page per turn") {
  ShardLab lab;
  REQUIRE(lab.create("brief", BucketType::kOrswot, 10).kind == ClientReply::Kind::kOk);
  fill(lab, "large", 3 * kPage, "brief");
  const size_t filled = lab.disk().records().size();
  lab.advance(20'000);
  lab.run_for(30'000);
  CHECK(lab.disk().records().size() < filled - 2 * kPage);
  CHECK(lab.members("large", "brief").items.empty());
}

TEST_CASE("shard: a deletion that fails midway has an unknown outcome") {
  ShardLab lab;
  fill(lab, "large", 2 * kPage);
  const ClientId large = lab.submit(deletion("large"));
  lab.flush();
  for (auto& [name, value] : lab.disk().records()) {
    if (name.second.find("element 999") != std::string::npos) value = "damaged";
  }
  lab.settle();
  REQUIRE(lab.answered(large));
  CHECK(lab.reply(large).error.code == ErrorCode::kCorrupt);
  CHECK(lab.reply(large).error.outcome == Outcome::kUnknown);
}

}  // namespace shard_bounds_test
