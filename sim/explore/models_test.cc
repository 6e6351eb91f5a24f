// Random walks through every model; none may violate the quorum guarantees. VORDB_WALKS sets the
// number of walks. VORDB_WALK sets the first seed.
#include "sim/explore/models.h"

#include <doctest/doctest.h>

#include "sim/explore/paxos_walk.h"
#include "sim/explore/random_walk.h"
#include "sim/replay/seed_test.h"

namespace models_test {

using namespace vordb;
using namespace vordb::sim::explore;

namespace {

std::string text_of(const std::vector<std::string>& timeline) {
  std::string text;
  for (const std::string& line : timeline) text += "\n  " + line;
  return text;
}

// Runs `walk` for each seed, requires that it finds no violation, and passes its result to `count`.
// Returns the number of walks.
template <typename Walk, typename Count>
uint64_t run_walks(Walk walk, Count count) {
  const uint64_t first = sim::number_from_environment("VORDB_WALK", sim::first_test_seed(), 1);
  const uint64_t walks = vordb::sim::number_from_environment("VORDB_WALKS", 200, 1);
  for (uint64_t seed = first; seed < first + walks; ++seed) {
    const auto result = walk(seed);
    INFO("VORDB_WALKS=1 VORDB_WALK=" << seed << ":" << text_of(result.timeline));
    REQUIRE(result.violation == "");
    count(result);
  }
  return walks;
}

void walk(std::string_view name) {
  const Model& model = find_by_name(models(), name);
  const SystemState initial(model);
  size_t acknowledged = 0, reads = 0, stale_config_reads = 0;
  const uint64_t walks = run_walks([&](uint64_t seed) { return RandomWalk(initial, seed).run(); },
                                   [&](const RandomWalkResult& result) {
                                     acknowledged += result.acknowledged_writes;
                                     reads += result.completed_reads;
                                     stale_config_reads += result.stale_config_reads;
                                   });
  if (walks < 100) return;
  CHECK(acknowledged > walks / 10);
  CHECK(reads > walks / 10);
  CHECK((stale_config_reads > 0 || model.entries.empty()));
}

void walk_paxos(std::string_view name) {
  const SystemState initial(find_by_name(paxos_models(), name));
  size_t succeeded = 0, epochs = 0;
  const uint64_t walks = run_walks([&](uint64_t seed) { return PaxosWalk(initial, seed).run(); },
                                   [&](const PaxosWalkResult& result) {
                                     succeeded += result.successes;
                                     epochs += result.epochs;
                                   });
  CHECK(succeeded > walks / 2);
  CHECK(epochs > 2 * walks);
}

}  // namespace

TEST_CASE("model read-two: two reads, a write and a crash") { walk("read-two"); }
TEST_CASE("model wipe-one: an owner loses its disk and is replaced") { walk("wipe-one"); }
TEST_CASE("model move-w2-r2: one of three owners is replaced") { walk("move-w2-r2"); }
TEST_CASE("model move-w3-r1: an owner is replaced with W=3 and R=1") { walk("move-w3-r1"); }
TEST_CASE("model move-w1-r3: an owner is replaced with W=1 and R=3") { walk("move-w1-r3"); }
TEST_CASE("model shrink: three owners shrink to two, then one is lost") { walk("shrink"); }
TEST_CASE("model grow: one owner grows to three") { walk("grow"); }
TEST_CASE("model aba: an owner is replaced and then restored") { walk("aba"); }
TEST_CASE("model abort: a move is aborted and restarted") { walk("abort"); }
TEST_CASE("model leave: a W=1 write survives when its owner leaves") { walk("leave"); }
TEST_CASE("model replace-dead: two owners are lost in sequence") { walk("replace-dead"); }
TEST_CASE("model twice: two consecutive moves") { walk("twice"); }

TEST_CASE("model paxos-join-remove: a node is admitted while another is removed") {
  walk_paxos("paxos-join-remove");
}
TEST_CASE("model paxos-grow: one member grows to three") { walk_paxos("paxos-grow"); }
TEST_CASE("model paxos-four-creates: all members create buckets concurrently") {
  walk_paxos("paxos-four-creates");
}
TEST_CASE("model paxos-leave: the first of two members leaves") { walk_paxos("paxos-leave"); }
TEST_CASE("model paxos-leave-two: two of four members leave concurrently") {
  walk_paxos("paxos-leave-two");
}
TEST_CASE("model paxos-bucket: concurrent bucket and membership changes") {
  walk_paxos("paxos-bucket");
}

}  // namespace models_test
