// Walks through every set-up: none may break what quorums promise. VORDB_WALKS asks for another
// number of them, VORDB_WALK for another first seed than the fresh one of this commit.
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

// None of the walks may break anything; `count` takes what `walk` returned for a seed. Returns how
// many there were.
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

TEST_CASE("set-up read-two: two reads, a write and a crash") { walk("read-two"); }
TEST_CASE("set-up wipe-one: an owner loses its disk and is replaced") { walk("wipe-one"); }
TEST_CASE("set-up move-234: one owner of three is exchanged") { walk("move-234"); }
TEST_CASE("set-up move-31: the same with W=3 and R=1") { walk("move-31"); }
TEST_CASE("set-up move-13: the same with W=1 and R=3") { walk("move-13"); }
TEST_CASE("set-up shrink: three owners become two, of which one is lost") { walk("shrink"); }
TEST_CASE("set-up grow: one owner becomes three") { walk("grow"); }
TEST_CASE("set-up aba: owners go and come back") { walk("aba"); }
TEST_CASE("set-up abort: a move is called off and begun again") { walk("abort"); }
TEST_CASE("set-up leave: what one owner alone acknowledged outlives it") { walk("leave"); }
TEST_CASE("set-up replace-dead: two owners are lost, one after the other") { walk("replace-dead"); }
TEST_CASE("set-up twice: two moves in a row") { walk("twice"); }

TEST_CASE("set-up chain-2prop: a node is admitted while another is removed") {
  walk_chain("chain-2prop");
}
TEST_CASE("set-up chain-grow: one member becomes three") { walk_chain("chain-grow"); }
TEST_CASE("set-up chain-2epochs: buckets from all sides") { walk_chain("chain-2epochs"); }
TEST_CASE("set-up chain-leave: of two the founder leaves") { walk_chain("chain-leave"); }
TEST_CASE("set-up chain-leave-two: two of four leave at once") { walk_chain("chain-leave-two"); }
TEST_CASE("set-up chain-bucket: buckets and members at once") { walk_chain("chain-bucket"); }

}  // namespace setups_test
