#include "sim/explore/explorations.h"

namespace vordb::sim::explore {

namespace {

SetUp three_owners(size_t writes, size_t reads, size_t crashes, uint8_t w = 2, uint8_t r = 2) {
  SetUp setup;
  setup.nodes = 3;
  setup.owners = {0, 1, 2};
  setup.w = w;
  setup.r = r;
  setup.writes = writes;
  setup.reads = reads;
  setup.restarts = crashes;
  return setup;
}

// Returns the named model with the given numbers of client requests and no crashes.
SetUp few_calls(std::string_view name, size_t writes, size_t reads) {
  SetUp setup = named(setups(), name);
  setup.writes = writes;
  setup.reads = reads;
  setup.restarts = 0;
  return setup;
}

// Explores the named model without clients and with at most one deviation.
Exploration one_departure(std::string_view name, std::string_view setup, std::string_view text) {
  Exploration exploration;
  exploration.name = name;
  exploration.text = text;
  exploration.setup = few_calls(setup, 0, 0);
  exploration.all_orders = false;
  exploration.departures = 1;
  // Subsets of nodes 1 to 4: the outgoing or the incoming owner, alone or with others.
  exploration.groups = {0b00010, 0b00110, 0b01010, 0b01110, 0b10000, 0b11000, 0b10100};
  return exploration;
}

Exploration grow() {
  Exploration exploration = one_departure("grow", "grow", "one owner grows to three");
  exploration.setup.w = exploration.setup.r = 1;  // the partition starts with a single owner
  return exploration;
}

// A partition moves from its only owner to another node.
Exploration one_owner(std::string_view name, std::string_view text, size_t writes, size_t reads,
                      size_t departures) {
  Exploration exploration;
  exploration.name = name;
  exploration.text = text;
  SetUp& setup = exploration.setup;
  setup.nodes = 3;
  setup.owners = {1};
  setup.n = setup.w = setup.r = 1;
  setup.entries = {{Entry::Kind::kMove, {2}, 0}, {Entry::Kind::kCutOver, {}, 0}};
  setup.writes = writes;
  setup.reads = reads;
  exploration.all_orders = false;
  exploration.departures = departures;
  exploration.groups = {0b010, 0b100};
  exploration.writers = exploration.readers = {1, 2};
  return exploration;
}

// The new owner must obtain a write that the old owner acknowledged but did not replicate to it.
Exploration lost_write() {
  Exploration exploration = one_owner(
      "move-one-lost", "a write through the old owner, then a read through the new one", 1, 1, 0);
  exploration.departures = 1;
  exploration.departure_kinds = {Step::Kind::kLose, Step::Kind::kPart, Step::Kind::kMiss};
  exploration.writers = {1};
  exploration.readers = {2};
  return exploration;
}

// One of two owners is replaced, with one deviation: it is isolated, or (without reads) a node
// crashes.
Exploration one_of_two(std::string_view name, std::string_view text, uint8_t r, size_t reads) {
  Exploration exploration = one_owner(name, text, 1, reads, 0);
  SetUp& setup = exploration.setup;
  setup.nodes = 4;
  setup.owners = {1, 2};
  setup.n = 2;
  setup.r = r;
  setup.entries[0].owners = {2, 3};
  exploration.departures = 1;
  exploration.departure_kinds = {reads > 0 ? Step::Kind::kPart : Step::Kind::kCrash};
  exploration.groups = {0b0010};
  exploration.writers = {1};
  exploration.readers = {3};
  return exploration;
}

// Admin commands are issued at arbitrary points and the members run Paxos, with at most one
// deviation.
Exploration operators(std::string_view name, std::string_view setup, std::string_view text) {
  Exploration exploration;
  exploration.name = name;
  exploration.text = text;
  exploration.setup = named(chain_setups(), setup);
  exploration.setup.restarts = 0;
  exploration.all_orders = false;
  exploration.departures = 1;
  exploration.departure_kinds = {Step::Kind::kLose, Step::Kind::kDelay, Step::Kind::kCrash,
                                 Step::Kind::kPart};
  exploration.groups = {0b0001, 0b0010};
  return exploration;
}

// Like admin_exploration(), but explores all interleavings.
Exploration operators_in_any_order(std::string_view name, std::string_view setup,
                                   std::string_view text, size_t crashes) {
  Exploration exploration = operators(name, setup, text);
  exploration.all_orders = true;
  exploration.departures = 0;
  exploration.departure_kinds.clear();
  exploration.setup.restarts = crashes;
  return exploration;
}

SetUp canary() {
  SetUp setup = three_owners(1, 1, 0, 1, 1);
  setup.canary = true;
  return setup;
}

}  // namespace

const std::vector<Exploration>& explorations() {
  static const std::vector<Exploration> all = {
      {.name = "write", .text = "a write", .setup = three_owners(1, 0, 0), .writers = {0}},
      {.name = "write-lost",
       .text = "a write, with up to two lost messages",
       .setup = three_owners(1, 0, 0),
       .losses = 2,
       .writers = {0}},
      {.name = "write-crash",
       .text = "a write, and a crash of any node",
       .setup = three_owners(1, 0, 1),
       .writers = {0}},
      {.name = "write-read",
       .text = "a write and a read through another node",
       .setup = three_owners(1, 1, 0),
       .writers = {0},
       .readers = {2}},
      {.name = "write-read-crash",
       .text = "a write, a read through another node, and a crash of any node",
       .setup = three_owners(1, 1, 1),
       .writers = {0},
       .readers = {2}},
      {.name = "write-one-read-all",
       .text = "a write with W=1, a read with R=3, and a crash of any node",
       .setup = three_owners(1, 1, 1, 1, 3),
       .writers = {0},
       .readers = {2}},
      {.name = "two-writes-read",
       .text = "two writes through one node and a read through another",
       .setup = three_owners(2, 1, 0),
       .writers = {0},
       .readers = {2}},
      {.name = "two-writes-crash",
       .text = "two writes through one node, and a crash of any node",
       .setup = three_owners(2, 0, 1),
       .writers = {0}},
      {.name = "write-ticks",
       .text = "a write, with up to two ticks",
       .setup = three_owners(1, 0, 0),
       .ticks = 2,
       .writers = {0}},
      {.name = "canary",
       .text = "requires strict reads with W=1 and R=1, so a violation must be found",
       .setup = canary(),
       .writers = {0},
       .readers = {2}},
      one_departure("move", "move-234", "one of three owners is replaced"),
      one_departure("move-back", "aba", "an owner is replaced and then restored"),
      one_departure("move-called-off", "abort", "a move is aborted and restarted"),
      one_departure("move-twice", "twice", "two owners are replaced in sequence"),
      one_departure("shrink", "shrink", "three owners shrink to two, then one is lost"),
      grow(),
      one_departure("leave", "leave", "an owner is replaced and leaves the cluster"),
      one_departure("replace-wiped", "wipe-one", "an owner loses its disk and is replaced"),
      one_departure("replace-dead", "replace-dead", "two owners are lost in sequence"),
      one_owner("move-one", "the only owner is replaced; a write and a read through either node", 1,
                1, 0),
      lost_write(),
      one_owner("move-one-write", "the only owner is replaced; a write and one deviation", 1, 0, 1),
      one_owner("move-one-read", "the only owner is replaced; a read and one deviation", 0, 1, 1),
      one_of_two("move-two", "one of two owners is replaced; a W=1 write through it, and a read", 2,
                 1),
      one_of_two("move-two-write", "one of two owners is replaced; a write with W=1 and R=1", 1, 0),
      {.name = "move-calls",
       .text = "an owner is replaced; a write and a read through the old and new owners",
       .setup = few_calls("move-234", 1, 1),
       .all_orders = false,
       .writers = {1, 4},
       .readers = {1, 4}},
      {.name = "move-write",
       .text = "an owner is replaced; a write through the outgoing owner, and one deviation",
       .setup = few_calls("move-234", 1, 0),
       .all_orders = false,
       .departures = 1,
       .writers = {1}},
      operators_in_any_order("create", "chain-create", "a bucket is created", 0),
      operators_in_any_order("create-crash", "chain-create",
                             "a bucket is created, and any node crashes", 1),
      operators("two-create", "chain-two-create", "two members each create a bucket"),
      operators("join-and-remove", "chain-2prop", "a node joins while another is removed"),
      operators("two-join", "chain-grow", "two nodes join a single-node cluster"),
      operators("leave-and-create", "chain-leave",
                "one of two members leaves while a bucket is created"),
      operators("two-leave", "chain-leave-two", "two of four members leave concurrently"),
  };
  return all;
}

}  // namespace vordb::sim::explore
