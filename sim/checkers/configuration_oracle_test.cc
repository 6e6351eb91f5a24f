#include "sim/checkers/configuration_oracle.h"

#include <doctest/doctest.h>

namespace configuration_oracle_test {

using namespace vordb;
using vordb::sim::ConfigurationOracle;
using vordb::sim::Findings;
using vordb::sim::Property;

namespace {

Configuration initial_configuration() {
  Member member;
  member.node = 1;
  member.node_id = "n1";
  member.address = "n1:7001";
  member.admission_epoch = kFirstEpoch;
  return initial_configuration(std::string(16, 'c'), 8, {member}, BucketConfig{});
}

Configuration with_bucket(const Configuration& before, const char* name) {
  BucketConfig config;
  config.name = name;
  const auto created = create_bucket(before, config);
  REQUIRE_MESSAGE(created.ok(), created.status().ToString());
  return *created;
}

struct Oracle {
  Findings findings;
  ConfigurationOracle oracle{findings};

  bool clean() const { return findings.has_no_violations(); }
  uint64_t relevant() const {
    return findings.count(Property::kConfigurationAgreement).relevant_checks;
  }
};

}  // namespace

TEST_CASE("configuration oracle: nodes may follow one log at different rates") {
  Oracle o;
  const Configuration first = initial_configuration();
  const Configuration second = with_bucket(first, "a");
  const Configuration third = with_bucket(second, "b");
  o.oracle.on_configuration(0, 0, first);
  o.oracle.on_configuration(0, first.epoch, second);
  o.oracle.on_configuration(0, second.epoch, third);
  CHECK(o.relevant() == 0);
  o.oracle.on_configuration(1, 0, first);
  o.oracle.on_configuration(1, first.epoch, third);
  // After a crash, the node resumes from an earlier epoch.
  o.oracle.on_configuration(1, 0, second);
  CHECK(o.relevant() == 3);
  CHECK(o.clean());
}

TEST_CASE("configuration oracle: detects two configurations with the same epoch") {
  Oracle o;
  const Configuration first = initial_configuration();
  o.oracle.on_configuration(0, 0, with_bucket(first, "a"));
  o.oracle.on_configuration(1, 0, with_bucket(first, "b"));
  REQUIRE(o.findings.violations().size() == 1);
  CHECK(o.findings.violations()[0].text ==
        "n1 uses a configuration of epoch 33 that differs from the one used by n0");
}

TEST_CASE("configuration oracle: detects a return to an earlier epoch") {
  Oracle o;
  const Configuration first = initial_configuration();
  const Configuration second = with_bucket(first, "a");
  o.oracle.on_configuration(0, 0, second);
  o.oracle.on_configuration(0, second.epoch, first);
  REQUIRE(o.findings.violations().size() == 1);
  CHECK(o.findings.violations()[0].text ==
        "n0 uses a configuration of epoch 32 after using epoch 33");
}

TEST_CASE("configuration oracle: a node forced to continue alone forms a separate cluster") {
  Oracle o;
  const Configuration first = initial_configuration();
  Configuration alone = with_bucket(first, "a");
  alone.cluster_id = std::string(16, 'd');
  o.oracle.on_configuration(0, 0, with_bucket(first, "b"));
  o.oracle.on_configuration(1, 0, alone);
  CHECK(o.clean());
}

}  // namespace configuration_oracle_test
