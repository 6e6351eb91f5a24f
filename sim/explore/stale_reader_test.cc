// A scripted schedule that random walks reach too rarely.
#include <set>
#include <string>

#include <doctest/doctest.h>

#include "sim/explore/config_log.h"
#include "sim/explore/models.h"
#include "sim/explore/system_state.h"

namespace stale_reader_test {

using namespace vordb;
using namespace vordb::sim::explore;

namespace {

// Delivers all messages among `nodes` and makes their batches durable. Drops all other messages.
void settle_among(SmallCluster& cluster, const std::set<size_t>& nodes) {
  for (bool progressed = true; progressed;) {
    progressed = false;
    for (const size_t node : nodes) {
      for (; cluster.pending_batches(node) > 0; progressed = true) cluster.make_durable(node);
    }
    for (; !cluster.packets().empty(); progressed = true) {
      const auto& packet = cluster.packets().front();
      if (nodes.contains(packet.from) && nodes.contains(packet.to)) {
        cluster.deliver(0);
      } else {
        cluster.drop(0);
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
  const Model& model = find_by_name(models(), "move-w2-r2");
  SystemState initial(model);
  SmallCluster& cluster = initial.cluster();
  ConfigLog config_log = initial.config_log();
  REQUIRE(config_log.try_append(config_log.next_with(model.entries[0], cluster)));
  for (size_t node = 0; node < cluster.nodes(); ++node)
    cluster.send_config(node, config_log.newest());
  for (int ticks = 0;
       ticks < 100 && !config_log.try_append(config_log.next_with(model.entries[1], cluster));
       ++ticks) {
    cluster.run(1);
  }
  REQUIRE(config_log.newest().partitions[0].sites[0].move_epoch == 0);
  for (const size_t node : {3, 4}) cluster.send_config(node, config_log.newest());
  settle_among(cluster, {3, 4});

  ClientRequest add = make_request(Operation::kSetAdd);
  add.elements = {"a"};
  const ClientId write = cluster.submit(3, std::move(add));
  settle_among(cluster, {3, 4});
  REQUIRE(cluster.reply(write));
  REQUIRE(cluster.reply(write)->kind == ClientReply::Kind::kOk);

  const ClientId read = cluster.submit(1, make_request(Operation::kSetMembers));
  settle_among(cluster, {1, 2});
  CHECK(cluster.reply(read) == nullptr);  // n1 and n2 lack the element
  for (const size_t node : {0, 1, 2, 5}) cluster.send_config(node, config_log.newest());
  cluster.run(20);
  REQUIRE(cluster.reply(read));
  CHECK(cluster.reply(read)->items == std::vector<std::string>{"a"});
}

}  // namespace stale_reader_test
