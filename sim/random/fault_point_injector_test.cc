#include "sim/random/fault_point_injector.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "core/env/membership_fault_points.h"
#include "core/env/vnode_fault_points.h"

namespace fault_point_injector_test {

using namespace vordb;
using namespace vordb::sim;

TEST_CASE("fault points: each has a unique name") {
  std::set<std::string> names;
  for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point) {
    CHECK(names.insert(fault_point_name(fault_point)).second);
    CHECK(find_fault_point(fault_point_name(fault_point)) == fault_point);
  }
  CHECK(std::string(fault_point_name(index_of(MembershipFaultPoint::kDelayBootstrap))) ==
        "delay_bootstrap");
  CHECK_FALSE(find_fault_point("founds_never"));
}

TEST_CASE("fault points: disabled ones draw nothing, enabled ones fire at one of three rates") {
  Chooser chooser(3);
  FaultPointInjector none(FaultPlan{}, chooser);
  for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point)
    CHECK_FALSE(none.should_fire(fault_point, chooser));
  CHECK(chooser.draws() == 0);

  FaultPlan plan;
  plan.swarm = false;
  plan.fault_points_per_million = 1'000'000;
  FaultPointInjector all(plan, chooser);
  std::set<uint64_t> rates;
  for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point) {
    for (int i = 0; i < 5000; ++i) all.should_fire(fault_point, chooser);
    const FaultPointStats::Count& count = all.stats().fault_points[fault_point];
    CHECK(count.is_enabled);
    CHECK(count.reach_count == 5000);
    CHECK(count.fire_count > 0);
    rates.insert(count.fire_count < 50 ? 0 : count.fire_count < 500 ? 1 : 2);
  }
  CHECK(rates.size() == 3);
}

TEST_CASE("fault points: one that is reached only three times fires in most runs") {
  FaultPlan plan;
  plan.swarm = false;
  plan.fault_points_per_million = 1'000'000;
  const auto runs_that_fire = [&](FaultPoint fault_point) {
    int runs = 0;
    for (uint64_t seed = 0; seed < 200; ++seed) {
      Chooser chooser(seed);
      FaultPointInjector injector(plan, chooser);
      for (int i = 0; i < 3; ++i) injector.should_fire(index_of(fault_point), chooser);
      runs += injector.stats()[fault_point].fire_count > 0;
    }
    return runs;
  };
  CHECK(runs_that_fire(VnodeFaultPoint::kDelayErase) > 100);
  // Three rejections in a row would fail a request.
  CHECK(runs_that_fire(VnodeFaultPoint::kRejectPushRequest) < 30);
}

TEST_CASE("fault points: all are disabled in half of the runs of a swarm") {
  FaultPlan plan;
  plan.fault_points_per_million = 500'000;
  int quiet = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Chooser chooser(seed);
    const FaultPointInjector fault_points(plan, chooser);
    bool any = false;
    for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point)
      any |= fault_points.stats().fault_points[fault_point].is_enabled;
    quiet += !any;
  }
  CHECK(quiet > 70);
  CHECK(quiet < 130);
}

}  // namespace fault_point_injector_test
