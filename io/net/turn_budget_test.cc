#include "core/node/redis/turn_budget.h"

#include <doctest/doctest.h>

#include <string>

#include "io/net/asio_loop.h"
#include "io/testing/memory_log.h"

namespace vordb::io::turn_budget_test {

TEST_CASE("turn budget: the loop turns between expensive slices, and cheap ones go first") {
  testing::MemoryLog log;
  AsioLoop loop(log.system);
  const auto budget = std::make_shared<TurnBudget>(loop);
  std::string order;
  const auto wait = [&](char name, uint64_t cost_us) {
    budget->wait(cost_us, [&, name, cost_us] {
      order += name;
      budget->charge(cost_us);
    });
  };
  while (!budget->is_spent()) budget->charge(100);
  for (const char name : {'A', 'B'}) wait(name, TurnBudget::kTurnUs);
  for (const char name : {'a', 'b'}) wait(name, 10);
  while (loop.context.poll_one() != 0) order += '|';
  CHECK(order == "abA|B||");
  CHECK_FALSE(budget->is_spent());
}

}  // namespace vordb::io::turn_budget_test
