#include "sim/checkers/user_oracle.h"

#include <doctest/doctest.h>

namespace vordb::sim::user_oracle_test {
namespace {

Configuration entry(uint64_t epoch, const char* grant) {
  Configuration configuration;
  configuration.epoch = epoch;
  configuration.users.push_back({20, "shop", {"hash"}, {*parse_grant(grant)}});
  return configuration;
}

TEST_CASE("user oracle: an entry must apply a pending change before it is acknowledged") {
  Findings findings;
  UserOracle oracle;
  oracle.on_configuration(entry(20, "read:a"), findings);
  ClusterChange change;
  change.user = {UserChange::Kind::kGrant, "shop", "", {*parse_grant("write:a")}};
  oracle.on_request(change, entry(20, "read:a"));
  bool holds = false;
  SUBCASE("applied as requested") {
    oracle.on_configuration(entry(21, "read,write:a"), findings);
    oracle.on_response({}, 21, findings);
    holds = true;
  }
  SUBCASE("an earlier grant is lost") { oracle.on_configuration(entry(21, "write:a"), findings); }
  SUBCASE("acknowledged while a shard is behind") {
    oracle.on_configuration(entry(21, "read,write:a"), findings);
    oracle.on_response({}, 20, findings);
  }
  SUBCASE("applied after its rejection") {
    oracle.on_response({0, ClientError{}}, 20, findings);
    oracle.on_configuration(entry(21, "read,write:a"), findings);
  }
  CHECK((findings.count(Property::kUserChangesConsistent).failed_checks == 0) == holds);
}

}  // namespace
}  // namespace vordb::sim::user_oracle_test
