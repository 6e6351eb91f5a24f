// A scripted schedule that random walks reach too rarely.
#include <set>
#include <string>

#include <doctest/doctest.h>

#include "sim/explore/entries.h"
#include "sim/explore/setups.h"
#include "sim/explore/situation.h"

namespace stale_reader_test {

using namespace vordb;
using namespace vordb::sim::explore;

namespace {

// Delivers all messages among `nodes` and makes their batches durable. Drops all other messages.
void settle_among(SmallCluster& cluster, const std::set<size_t>& nodes) {
  for (bool moved = true; moved;) {
    moved = false;
    for (const size_t node : nodes) {
      for (; cluster.pending(node) > 0; moved = true) cluster.make_durable(node);
    }
    for (; !cluster.letters().empty(); moved = true) {
      const auto& letter = cluster.letters().front();
      if (nodes.contains(letter.from) && nodes.contains(letter.to)) {
        cluster.deliver(0);
      } else {
        cluster.lose(0);
      }
    }
  }
}

}  // namespace

// The coordinator cannot know whether the cutover has happened, after which the new owners accept
// writes on their own.
TEST_CASE(
    "C14: a coordinator that still sees a move in progress does not read only from the old "
    "owners") {
  const SetUp& setup = named(setups(), "move-234");
  Situation beginning(setup);
  SmallCluster& cluster = beginning.cluster();
  EntryChain chain = beginning.chain();
  REQUIRE(chain.try_append(chain.with(setup.entries[0], cluster)));
  for (size_t node = 0; node < cluster.nodes(); ++node) cluster.tell(node, chain.newest());
  for (int ticks = 0; ticks < 100 && !chain.try_append(chain.with(setup.entries[1], cluster));
       ++ticks) {
    cluster.run(1);
  }
  REQUIRE(chain.newest().partitions[0].move == 0);
  for (const size_t node : {3, 4}) cluster.tell(node, chain.newest());
  settle_among(cluster, {3, 4});

  ClientRequest add = request_of(Operation::kSetAdd);
  add.elements = {"a"};
  const ClientId write = cluster.submit(3, std::move(add));
  settle_among(cluster, {3, 4});
  REQUIRE(cluster.reply(write));
  REQUIRE(cluster.reply(write)->kind == ClientReply::Kind::kOk);

  const ClientId read = cluster.submit(1, request_of(Operation::kSetMembers));
  settle_among(cluster, {1, 2});
  CHECK(cluster.reply(read) == nullptr);  // n1 and n2 lack the element
  for (const size_t node : {0, 1, 2, 5}) cluster.tell(node, chain.newest());
  cluster.run(20);
  REQUIRE(cluster.reply(read));
  CHECK(cluster.reply(read)->items == std::vector<std::string>{"a"});
}

}  // namespace stale_reader_test
