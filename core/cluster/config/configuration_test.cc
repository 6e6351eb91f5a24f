// Tests of configurations: buckets, validation and serialization.
#include "core/cluster/config/configuration.h"

#include <doctest/doctest.h>

#include "proto/storage.pb.h"

namespace configuration_test {

using namespace vordb;

namespace {

Configuration single_node() {
  Member first;
  first.node = 1;
  first.node_id = "node1";
  first.address = "127.0.0.1:7001";
  first.zone = "z";
  BucketConfig defaults;
  defaults.replication_n = 3;
  defaults.ttl_seconds = 7;
  return initial_configuration(std::string(16, 'c'), 256, {first}, defaults);
}

BucketConfig named(std::string name) {
  BucketConfig config;
  config.name = std::move(name);
  return config;
}

std::string error_of(const BucketConfig& config) {
  const absl::Status status = check_bucket_config(config);
  CHECK((status.ok() || absl::IsInvalidArgument(status)));
  return std::string(status.message());
}

pb::Configuration message_of(const Configuration& configuration) {
  pb::Configuration message;
  to_pb(configuration, &message);
  return message;
}

}  // namespace

TEST_CASE("configuration: a new cluster has one member and the three default buckets") {
  const Configuration c = single_node();
  CHECK(c.epoch == kFirstEpoch);
  REQUIRE(c.members.size() == 1);
  CHECK(c.members[0].admission_epoch == kFirstEpoch);
  CHECK(c.buckets.size() == 3);
  const std::pair<BucketId, BucketType> defaults[] = {{kDefaultLww, BucketType::kLww},
                                                      {kDefaultSet, BucketType::kOrswot},
                                                      {kDefaultCounter, BucketType::kPnCounter}};
  for (const auto& [id, type] : defaults) {
    const Bucket* bucket = c.bucket(std::string_view(row_of(type).default_bucket));
    REQUIRE(bucket);
    CHECK(bucket->id == id);
    CHECK(bucket->config.type == type);
    CHECK(bucket->ttl_ms() == 7000);
    CHECK(c.bucket(id) == bucket);
  }
  CHECK(is_default_bucket(kDefaultCounter));
  CHECK_FALSE(is_default_bucket(kFirstEpoch));
}

TEST_CASE("configuration: a new bucket's ID is its epoch, and the entry links to its predecessor") {
  const Configuration before = single_node();
  const auto after = create_bucket(before, named("b"));
  REQUIRE(after.ok());
  CHECK(after->epoch == before.epoch + 1);
  CHECK(after->previous_checksum == checksum(before));
  REQUIRE(after->bucket("b"));
  CHECK(after->bucket("b")->id == after->epoch);
  CHECK_FALSE(before.bucket("b"));
  CHECK(absl::IsAlreadyExists(create_bucket(*after, named("b")).status()));
  CHECK(absl::IsInvalidArgument(create_bucket(*after, named("")).status()));
  Configuration full = *after;
  for (BucketId id = 100; full.bucket_names.size() < 9'999; ++id)
    full.add_bucket(Bucket{id, named(std::to_string(id))});
  full.epoch = 20'000;
  const auto last = create_bucket(full, named("last"));
  REQUIRE(last.ok());
  CHECK(absl::IsInvalidArgument(create_bucket(*last, named("excess")).status()));
}

TEST_CASE("configuration: a bucket recreated with the same name has a new ID") {
  const auto created = create_bucket(single_node(), named("b"));
  REQUIRE(created.ok());
  const BucketId first = created->bucket("b")->id;
  const auto dropped = delete_bucket(*created, "b");
  REQUIRE(dropped.ok());
  CHECK_FALSE(dropped->bucket("b"));
  CHECK_FALSE(dropped->bucket(first));
  CHECK(absl::IsNotFound(delete_bucket(*dropped, "b").status()));
  const auto recreated = create_bucket(*dropped, named("b"));
  REQUIRE(recreated.ok());
  CHECK(recreated->bucket("b")->id > first);
}

TEST_CASE("configuration: the default buckets cannot be deleted") {
  for (const BucketType type : {BucketType::kLww, BucketType::kOrswot, BucketType::kPnCounter}) {
    CHECK(absl::IsPermissionDenied(
        delete_bucket(single_node(), row_of(type).default_bucket).status()));
  }
}

TEST_CASE("configuration: invalid bucket settings are rejected with the valid range") {
  BucketConfig good = named(std::string(64, 'n'));
  good.replication_n = 9;
  good.write_quorum = 9;
  good.read_quorum = 9;
  good.ttl_seconds = 100ull * 365 * 24 * 3600;
  CHECK(error_of(good).empty());
  CHECK(error_of(named("")) == "bucket name must be 1 to 64 bytes");
  CHECK(error_of(named(std::string(65, 'n'))) == "bucket name must be 1 to 64 bytes");
  CHECK(error_of(named("\xff")) == "bucket name must be valid UTF-8");
  BucketConfig bad = good;
  ++bad.ttl_seconds;
  CHECK(error_of(bad) == "ttl_seconds must be at most 3153600000 (100 years)");
  bad = good;
  bad.replication_n = 10;
  CHECK(error_of(bad) == "replication_n must be between 1 and 9");
  bad.replication_n = 0;
  CHECK(error_of(bad) == "replication_n must be between 1 and 9");
  bad.replication_n = 2;
  bad.write_quorum = 3;
  CHECK(error_of(bad) == "write_quorum must be between 1 and replication_n, which is 2");
  bad.write_quorum = 2;
  bad.read_quorum = 0;
  CHECK(error_of(bad) == "read_quorum must be between 1 and replication_n, which is 2");
}

TEST_CASE("configuration: serialization round-trips and is canonical") {
  auto created = create_bucket(single_node(), named("z"));
  REQUIRE(created.ok());
  created = create_bucket(*created, named("a"));
  REQUIRE(created.ok());
  created = delete_bucket(*created, "z");
  REQUIRE(created.ok());
  const pb::Configuration message = message_of(*created);
  const auto decoded = from_pb(message);
  REQUIRE(decoded.ok());
  CHECK(*decoded == *created);
  CHECK(checksum(*decoded) == checksum(*created));
  CHECK(message_of(*decoded).SerializeAsString() == message.SerializeAsString());
  CHECK(checksum(*created) != checksum(single_node()));
}

TEST_CASE("configuration: corrupt configurations are rejected") {
  const pb::Configuration good = message_of(single_node());
  pb::Configuration bad = good;
  bad.set_epoch(kFirstEpoch - 1);
  CHECK(absl::IsDataLoss(from_pb(bad).status()));
  bad = good;
  bad.set_ring_size(0);
  CHECK(absl::IsDataLoss(from_pb(bad).status()));
  bad.set_ring_size(65537);
  CHECK(absl::IsDataLoss(from_pb(bad).status()));
  bad = good;
  bad.mutable_buckets(0)->mutable_config()->set_type("map");
  CHECK(absl::IsDataLoss(from_pb(bad).status()));
  bad = good;
  bad.mutable_buckets(0)->mutable_config()->set_write_quorum(4);
  CHECK(absl::IsDataLoss(from_pb(bad).status()));
}

}  // namespace configuration_test
