#include "core/shard/node_context.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "core/storage/causal_token.h"

namespace vordb::node_context_test {

TEST_CASE("node context: restarts of one owner displace neither dots nor the other owners") {
  const crdt::ReplicaId steady{1, 1, 1};
  NodeContext context;
  crdt::CausalPast shown;
  for (uint64_t generation = 1; generation <= 40; ++generation) {
    const crdt::ReplicaId restarted{2, 1, generation};
    Observation observation;
    for (const crdt::Dot& dot : {crdt::Dot{steady, generation}, crdt::Dot{restarted, 1}}) {
      observation.dots[dot.replica].raise(dot);
      shown.add(dot);
    }
    context.add(observation);
    KeyMutation removal{.checks_node_context = true};
    context.attach(removal, /*local=*/nullptr, /*is_remote=*/true);
    REQUIRE(removal.node_context.size() <= 16);
    crdt::CausalPast required;
    for (const ShownWrites& writes : removal.node_context) {
      required.join(writes.token->past);
      REQUIRE(writes.token->past.contains({steady, 1}) == (writes.replica == steady));
    }
    REQUIRE(required.covers(shown));
  }
}

}  // namespace vordb::node_context_test
