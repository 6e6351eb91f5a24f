#include "io/rocks/read_pool.h"

#include <doctest/doctest.h>

#include <atomic>
#include <future>
#include <latch>
#include <string>

namespace vordb::io::read_pool_test {
namespace {

TEST_CASE("read pool: client reads go first, and every eighth turn is a background read") {
  std::latch blocked(2), release_first(1), done(19);
  std::string order;
  {
    ReadPool pool(2);
    pool.post([&] { blocked.count_down(), release_first.wait(); }, false);
    pool.post([&] { blocked.count_down(), done.wait(); }, false);
    blocked.wait();
    for (const char kind : std::string(3, 'B') + std::string(16, 'c'))
      pool.post([&, kind] { order += kind, done.count_down(); }, kind == 'B');
    pool.post([&] { order += 'F'; }, false, /*is_high_priority=*/true);
    release_first.count_down();
  }
  CHECK(order == "FccccccBcccccccBcccB");
}

TEST_CASE("read pool: blocked background reads leave threads for clients, and all run in the end") {
  std::latch release(1), clients(2);
  std::atomic<int> started = 0, served = 0;
  std::promise<void> all_served;
  {
    ReadPool pool(4);
    for (int i = 0; i < 10; ++i) pool.post([&] { ++started, release.wait(); }, true);
    while (started < 2) std::this_thread::yield();
    pool.post([&] { clients.arrive_and_wait(); }, false);
    pool.post([&] { clients.arrive_and_wait(); }, false);
    for (int i = 0; i < 100; ++i)
      pool.post([&] { ++served == 100 ? all_served.set_value() : void(); }, false);
    CHECK(all_served.get_future().wait_for(std::chrono::seconds(20)) == std::future_status::ready);
    CHECK(started == 2);
    release.count_down();
  }
  CHECK(started == 10);
}

TEST_CASE("read pool: no read starts while too many bytes of results are unprocessed") {
  ReadPool pool(2);
  std::shared_ptr<void> first = pool.hold(ReadPool::kMaxUnprocessedBytes - 1);
  std::shared_ptr<void> second;
  std::promise<void> below_limit, above_limit;
  pool.post([&] { second = pool.hold(1), below_limit.set_value(); }, false);
  below_limit.get_future().wait();
  pool.post([&] { above_limit.set_value(); }, false);
  const std::future<void> started = above_limit.get_future();
  CHECK(started.wait_for(std::chrono::milliseconds(50)) == std::future_status::timeout);
  first.reset();
  started.wait();
}

}  // namespace
}  // namespace vordb::io::read_pool_test
