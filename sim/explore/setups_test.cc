// Random walks through every model; none may violate the quorum guarantees. VORDB_WALKS sets the
// number of walks. VORDB_WALK sets the first seed, which by default changes with each commit.
#include "sim/explore/setups.h"

#include <doctest/doctest.h>

#include "sim/explore/chain_walk.h"
#include "sim/explore/walk.h"
#include "sim/replay/fresh_seed_test.h"

namespace setups_test {

using namespace vordb;
using namespace vordb::sim::explore;

namespace {

std::string text_of(const std::vector<std::string>& story) {
  std::string text;
  for (const std::string& line : story) text += "\n  " + line;
  return text;
}

// Runs `walk` for each seed, requires that it finds no violation, and passes its result to `count`.
// Returns the number of walks.
template <typename Walk, typename Count>
uint64_t go_through(Walk walk, Count count) {
  const uint64_t asked = vordb::sim::number_from_environment("VORDB_WALK", 0, 1);
  const uint64_t first = asked != 0 ? asked : vordb::sim::first_fresh_seed();
  const uint64_t walks = vordb::sim::number_from_environment("VORDB_WALKS", 200, 1);
  for (uint64_t seed = first; seed < first + walks; ++seed) {
    const auto result = walk(seed);
    INFO("VORDB_WALKS=1 VORDB_WALK=" << seed << ":" << text_of(result.story));
    REQUIRE(result.violation == "");
    count(result);
  }
  return walks;
}

void walk(std::string_view name) {
  const SetUp& setup = named(setups(), name);
  const Situation beginning(setup);
  size_t acknowledged = 0, shown = 0, behind = 0;
  const uint64_t walks = go_through([&](uint64_t seed) { return Walk(beginning, seed).run(); },
                                    [&](const WalkResult& result) {
                                      acknowledged += result.acknowledged;
                                      shown += result.shown;
                                      behind += result.behind;
                                    });
  if (walks < 100) return;
  CHECK(acknowledged > walks / 10);
  CHECK(shown > walks / 10);
  CHECK((behind > 0 || setup.entries.empty()));
}

void walk_chain(std::string_view name) {
  const Situation founded(named(chain_setups(), name));
  size_t done = 0, epochs = 0;
  const uint64_t walks = go_through([&](uint64_t seed) { return ChainWalk(founded, seed).run(); },
                                    [&](const ChainWalkResult& result) {
                                      done += result.done;
                                      epochs += result.epochs;
                                    });
  CHECK(done > walks / 2);
  CHECK(epochs > 2 * walks);
}

}  // namespace

TEST_CASE("model read-two: two reads, a write and a crash") { walk("read-two"); }
TEST_CASE("model wipe-one: an owner loses its disk and is replaced") { walk("wipe-one"); }
TEST_CASE("model move-234: one of three owners is replaced") { walk("move-234"); }
TEST_CASE("model move-31: an owner is replaced with W=3 and R=1") { walk("move-31"); }
TEST_CASE("model move-13: an owner is replaced with W=1 and R=3") { walk("move-13"); }
TEST_CASE("model shrink: three owners shrink to two, then one is lost") { walk("shrink"); }
TEST_CASE("model grow: one owner grows to three") { walk("grow"); }
TEST_CASE("model aba: an owner is replaced and then restored") { walk("aba"); }
TEST_CASE("model abort: a move is aborted and restarted") { walk("abort"); }
TEST_CASE("model leave: a W=1 write survives when its owner leaves") { walk("leave"); }
TEST_CASE("model replace-dead: two owners are lost in sequence") { walk("replace-dead"); }
TEST_CASE("model twice: two consecutive moves") { walk("twice"); }

TEST_CASE("model chain-2prop: a node is admitted while another is removed") {
  walk_chain("chain-2prop");
}
TEST_CASE("model chain-grow: one member grows to three") { walk_chain("chain-grow"); }
TEST_CASE("model chain-2epochs: all members create buckets concurrently") {
  walk_chain("chain-2epochs");
}
TEST_CASE("model chain-leave: the first of two members leaves") { walk_chain("chain-leave"); }
TEST_CASE("model chain-leave-two: two of four members leave concurrently") {
  walk_chain("chain-leave-two");
}
TEST_CASE("model chain-bucket: concurrent bucket and membership changes") {
  walk_chain("chain-bucket");
}

}  // namespace setups_test
