#include "sim/random/fault_point_injector.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "core/env/membership_fault_points.h"

namespace site_faults_test {

using namespace vordb;
using namespace vordb::sim;

TEST_CASE("fault points: each has a unique name") {
  std::set<std::string> names;
  for (size_t site = 0; site < site_count(); ++site) {
    CHECK(names.insert(site_name(site)).second);
    CHECK(find_fault_point(site_name(site)) == site);
  }
  CHECK(std::string(site_name(index_of(MembershipSite::kDelayBootstrap))) == "bootstraps_later");
  CHECK_FALSE(find_fault_point("founds_never"));
}

TEST_CASE("fault points: disabled ones draw nothing, enabled ones fire at one of three rates") {
  Chooser chooser(3);
  FaultPointInjector none(FaultPlan{}, chooser);
  for (size_t site = 0; site < site_count(); ++site) CHECK_FALSE(none.should_fire(site, chooser));
  CHECK(chooser.draws() == 0);

  FaultPlan plan;
  plan.swarm = false;
  plan.fault_points_per_million = 1'000'000;
  FaultPointInjector all(plan, chooser);
  std::set<uint64_t> rates;
  for (size_t site = 0; site < site_count(); ++site) {
    for (int i = 0; i < 5000; ++i) all.should_fire(site, chooser);
    const SiteStats::Count& count = all.stats().sites[site];
    CHECK(count.is_enabled);
    CHECK(count.reach_count == 5000);
    CHECK(count.fire_count > 0);
    rates.insert(count.fire_count < 50 ? 0 : count.fire_count < 500 ? 1 : 2);
  }
  CHECK(rates.size() == 3);
}

TEST_CASE("fault points: all are disabled in half of the runs of a swarm") {
  FaultPlan plan;
  plan.fault_points_per_million = 500'000;
  int quiet = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Chooser chooser(seed);
    const FaultPointInjector sites(plan, chooser);
    bool any = false;
    for (size_t site = 0; site < site_count(); ++site) any |= sites.stats().sites[site].is_enabled;
    quiet += !any;
  }
  CHECK(quiet > 70);
  CHECK(quiet < 130);
}

}  // namespace site_faults_test
