#include "core/shard/site_lag.h"

#include <doctest/doctest.h>

namespace vordb {
namespace {

TEST_CASE("S10: the lag behind a site does not drop when the site becomes unreachable") {
  Configuration configuration;
  configuration.sites = {"a", "b"};
  configuration.members = {
      {.node = 1, .site = "a"}, {.node = 2, .site = "b"}, {.node = 3, .site = "b"}};
  ShardStats stats;
  // Node 2 failed an hour ago, which must not count as lag.
  stats.peers[2].silence_ms = stats.peers[2].lag_ms = 3'600'000;
  stats.peers[3].lag_ms = 15'000;
  stats.unresponsive_members = {2};
  const auto lag_ms = [&] { return site_lags(configuration, 1, stats, stats.peers).at(0).lag_ms; };
  CHECK(lag_ms() == 15'000);
  stats.unresponsive_members = {2, 3};
  stats.peers[3].silence_ms = 2'000;
  CHECK(lag_ms() == 15'000);
  stats.peers[3].silence_ms = 20'000;
  CHECK(lag_ms() == 20'000);
}

}  // namespace
}  // namespace vordb
