#include "core/storage/hlc_upper_bounds.h"

#include <doctest/doctest.h>

namespace hlc_upper_bounds_test {

using namespace vordb;
using namespace vordb::vnode;

TEST_CASE("upper bounds: decoding returns the maximum over all shards and detects corruption") {
  Batch batch;
  put_hlc_upper_bound(0, Hlc{10}, &batch);
  put_hlc_upper_bound(3, Hlc{30}, &batch);
  put_hlc_upper_bound(1, Hlc{20}, &batch);
  std::vector<Record> rows;
  batch.for_each([&](const Batch::Write& write) {
    rows.push_back({std::string(write.key), std::string(write.value)});
  });
  REQUIRE(rows.size() == 3);

  Hlc highest;
  REQUIRE(decode_hlc_upper_bounds(rows, &highest).ok());
  CHECK(highest == Hlc{30});
  rows[1].value[0] ^= 1;
  CHECK(absl::IsDataLoss(decode_hlc_upper_bounds(rows, &highest)));
}

}  // namespace hlc_upper_bounds_test
