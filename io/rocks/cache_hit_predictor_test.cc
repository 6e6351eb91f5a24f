#include "io/rocks/cache_hit_predictor.h"

#include <doctest/doctest.h>

namespace cache_hit_predictor_test {

TEST_CASE("cache hit predictor: attempts stop while they miss, and resume once they hit") {
  vordb::io::CacheHitPredictor predictor;
  // Runs 1,000 reads, of whose attempts one in `period` hits. Returns the number of attempts.
  const auto count_attempts = [&](int period) {
    int attempts = 0;
    for (int i = 0; i < 1000; ++i) {
      if (predictor.should_try()) predictor.record(/*is_hit=*/++attempts % period == 0);
    }
    return attempts;
  };
  CHECK(count_attempts(2) == 1000);
  CHECK(count_attempts(10) < 150);
  CHECK(count_attempts(1) > 700);
}

}  // namespace cache_hit_predictor_test
