#include "sim/explore/explorations.h"

namespace vordb::sim::explore {

namespace {

Model three_owners(size_t writes, size_t reads, size_t crashes, uint8_t w = 2, uint8_t r = 2) {
  Model model;
  model.nodes = 3;
  model.owners = {0, 1, 2};
  model.w = w;
  model.r = r;
  model.writes = writes;
  model.reads = reads;
  model.restarts = crashes;
  return model;
}

// Returns the named model with the given numbers of client requests and no crashes.
Model with_requests(std::string_view name, size_t writes, size_t reads) {
  Model model = find_by_name(models(), name);
  model.writes = writes;
  model.reads = reads;
  model.restarts = 0;
  return model;
}

// Returns the exploration `name`, which runs `model` (see models.cc) without clients and departs
// from the default event order at most once.
Exploration with_one_schedule_deviation(std::string_view name, std::string_view model,
                                        std::string_view description) {
  Exploration exploration;
  exploration.name = name;
  exploration.description = description;
  exploration.model = with_requests(model, 0, 0);
  exploration.exhaustive = false;
  exploration.deviations = 1;
  // Subsets of nodes 1 to 4: the outgoing or the incoming owner, alone or with others.
  exploration.isolation_groups = {0b00010, 0b00110, 0b01010, 0b01110, 0b10000, 0b11000, 0b10100};
  return exploration;
}

Exploration grow_to_three_owners() {
  Exploration exploration =
      with_one_schedule_deviation("grow", "grow", "a partition grows from one owner to three");
  exploration.model.w = exploration.model.r = 1;  // the partition starts with a single owner
  return exploration;
}

// A partition moves from its only owner to another node.
Exploration single_owner_move(std::string_view name, std::string_view description, size_t writes,
                              size_t reads, size_t deviations) {
  Exploration exploration;
  exploration.name = name;
  exploration.description = description;
  Model& model = exploration.model;
  model.nodes = 3;
  model.owners = {1};
  model.n = model.w = model.r = 1;
  model.entries = {{ConfigEntry::Kind::kMove, {2}, 0}, {ConfigEntry::Kind::kCutOver, {}, 0}};
  model.writes = writes;
  model.reads = reads;
  exploration.exhaustive = false;
  exploration.deviations = deviations;
  exploration.isolation_groups = {0b010, 0b100};
  exploration.writers = exploration.readers = {1, 2};
  return exploration;
}

// The new owner must obtain a write that the old owner acknowledged but did not replicate to it.
Exploration lost_write() {
  Exploration exploration = single_owner_move(
      "move-one-lost",
      "the only owner is replaced; a write through it, then a read through the new owner", 1, 1, 0);
  exploration.deviations = 1;
  exploration.deviation_kinds = {Step::Kind::kLose, Step::Kind::kIsolate, Step::Kind::kWithhold};
  exploration.writers = {1};
  exploration.readers = {2};
  return exploration;
}

// The only owner in a site is replaced, while a second site has a replica. If `is_lost`, the owner
// fails, and its successor must get a write from the second site (S5).
Exploration site_move(std::string_view name, std::string_view description, bool is_lost) {
  Exploration exploration = single_owner_move(name, description, 1, is_lost ? 0 : 1, 1);
  Model& model = exploration.model;
  model.nodes = 4;
  model.remote_nodes = 1;
  if (is_lost) model.entries.insert(model.entries.begin(), {ConfigEntry::Kind::kRemoveLost, {}, 1});
  exploration.deviation_kinds = {Step::Kind::kLose, Step::Kind::kIsolate};
  exploration.isolation_groups = {0b1000};
  exploration.writers = {is_lost ? 3u : 1u};
  exploration.readers = {2};
  return exploration;
}

// One of two owners is replaced, with one deviation: it is isolated, or (without reads) a node
// crashes.
Exploration one_of_two(std::string_view name, std::string_view description, uint8_t r,
                       size_t reads) {
  Exploration exploration = single_owner_move(name, description, 1, reads, 0);
  Model& model = exploration.model;
  model.nodes = 4;
  model.owners = {1, 2};
  model.n = 2;
  model.r = r;
  model.entries[0].owners = {2, 3};
  exploration.deviations = 1;
  exploration.deviation_kinds = {reads > 0 ? Step::Kind::kIsolate : Step::Kind::kCrash};
  exploration.isolation_groups = {0b0010};
  exploration.writers = {1};
  exploration.readers = {3};
  return exploration;
}

// Admin commands are issued at arbitrary points and the members run Paxos, with at most one
// deviation.
Exploration admin_exploration(std::string_view name, std::string_view model,
                              std::string_view description) {
  Exploration exploration;
  exploration.name = name;
  exploration.description = description;
  exploration.model = find_by_name(paxos_models(), model);
  exploration.model.restarts = 0;
  exploration.exhaustive = false;
  exploration.deviations = 1;
  exploration.deviation_kinds = {Step::Kind::kLose, Step::Kind::kDelay, Step::Kind::kCrash,
                                 Step::Kind::kIsolate};
  exploration.isolation_groups = {0b0001, 0b0010};
  return exploration;
}

// Like admin_exploration(), but explores all interleavings.
Exploration exhaustive_admin_exploration(std::string_view name, std::string_view model,
                                         std::string_view description, size_t crashes) {
  Exploration exploration = admin_exploration(name, model, description);
  exploration.exhaustive = true;
  exploration.deviations = 0;
  exploration.deviation_kinds.clear();
  exploration.model.restarts = crashes;
  return exploration;
}

Model canary() {
  Model model = three_owners(1, 1, 0, 1, 1);
  model.is_canary = true;
  return model;
}

std::vector<Exploration> replication_explorations() {
  return {
      {.name = "write",
       .description = "one write is replicated to three owners",
       .model = three_owners(1, 0, 0),
       .writers = {0}},
      {.name = "write-lost",
       .description = "one write is replicated while up to two messages are lost",
       .model = three_owners(1, 0, 0),
       .losses = 2,
       .writers = {0}},
      {.name = "write-crash",
       .description = "one write is replicated while any node crashes",
       .model = three_owners(1, 0, 1),
       .writers = {0}},
      {.name = "write-read",
       .description = "a client writes through one node and reads through another",
       .model = three_owners(1, 1, 0),
       .writers = {0},
       .readers = {2}},
      {.name = "write-read-crash",
       .description =
           "a client writes through one node and reads through another while any node crashes",
       .model = three_owners(1, 1, 1),
       .writers = {0},
       .readers = {2}},
      {.name = "write-one-read-all",
       .description = "a client writes with W=1 and reads with R=3 while any node crashes",
       .model = three_owners(1, 1, 1, 1, 3),
       .writers = {0},
       .readers = {2}},
      {.name = "two-writes-read",
       .description = "a client writes twice through one node and reads through another",
       .model = three_owners(2, 1, 0),
       .writers = {0},
       .readers = {2}},
      {.name = "two-writes-crash",
       .description = "a client writes twice through one node while any node crashes",
       .model = three_owners(2, 0, 1),
       .writers = {0}},
      {.name = "write-ticks",
       .description = "one write is replicated while timers fire up to twice",
       .model = three_owners(1, 0, 0),
       .ticks = 2,
       .writers = {0}},
      {.name = "canary",
       .description =
           "self-test of the model checker: it must report a stale read with W=1 and R=1",
       .model = canary(),
       .writers = {0},
       .readers = {2}},
  };
}

std::vector<Exploration> move_explorations() {
  return {
      with_one_schedule_deviation("move", "move-w2-r2", "one of three owners is replaced"),
      with_one_schedule_deviation("move-back", "aba", "an owner is replaced and then restored"),
      with_one_schedule_deviation("move-aborted", "abort", "a move is aborted and restarted"),
      with_one_schedule_deviation("move-twice", "twice", "two owners are replaced in sequence"),
      with_one_schedule_deviation(
          "shrink", "shrink",
          "a partition shrinks from three owners to two, then one of them fails"),
      grow_to_three_owners(),
      with_one_schedule_deviation("leave", "leave", "an owner is replaced and leaves the cluster"),
      with_one_schedule_deviation("replace-wiped", "wipe-one",
                                  "an owner loses its disk and is replaced"),
      with_one_schedule_deviation("replace-dead", "replace-dead",
                                  "two owners fail permanently in sequence and are replaced"),
      single_owner_move(
          "move-one",
          "the only owner is replaced while a client writes and reads through either node", 1, 1,
          0),
      lost_write(),
      single_owner_move("move-one-write",
                        "the only owner is replaced during a write, with one fault", 1, 0, 1),
      single_owner_move("move-one-read", "the only owner is replaced during a read, with one fault",
                        0, 1, 1),
      site_move("site-move",
                "the only owner in one of two sites is replaced during a write and a read", false),
      site_move("site-lose-owner",
                "the only owner in one of two sites is lost while the other site writes", true),
      one_of_two("move-two",
                 "one of two owners is replaced while a client writes with W=1 and reads", 2, 1),
      one_of_two("move-two-write", "one of two owners is replaced while a client writes with W=1",
                 1, 0),
      {.name = "move-write-read",
       .description =
           "an owner is replaced while a client writes and reads through the old and new owners",
       .model = with_requests("move-w2-r2", 1, 1),
       .exhaustive = false,
       .writers = {1, 4},
       .readers = {1, 4}},
      {.name = "move-write",
       .description = "an owner is replaced while a client writes through it, with one fault",
       .model = with_requests("move-w2-r2", 1, 0),
       .exhaustive = false,
       .deviations = 1,
       .writers = {1}},
  };
}

// A Redis key with W=1 and R=1 changes its home during a write and a later read.
Exploration home_change(std::string_view name, std::string_view description,
                        std::vector<ConfigEntry> entries, size_t writer, size_t reader) {
  Exploration exploration{.name = name, .description = description};
  exploration.model = three_owners(1, 1, 0, 1, 1);
  exploration.model.is_redis = true;
  exploration.model.entries = std::move(entries);
  exploration.exhaustive = false;
  exploration.deviations = 1;
  exploration.deviation_kinds = {Step::Kind::kLose, Step::Kind::kDelay, Step::Kind::kWithhold};
  exploration.writers = {writer};
  exploration.readers = {reader};
  return exploration;
}

std::vector<Exploration> home_explorations() {
  using Kind = ConfigEntry::Kind;
  Exploration failover =
      home_change("home-failover", "a failover replaces the isolated home of a fenced database",
                  {{Kind::kClaim, {}, 1}, {Kind::kFailover, {}, 2}}, 1, 2);
  failover.model.w = failover.model.r = 2;
  failover.deviation_kinds = {Step::Kind::kIsolate, Step::Kind::kWithhold};
  failover.isolation_groups = {0b010};
  return {home_change("home-stop", "a home hands over, and is destroyed as soon as it may exit",
                      {{Kind::kClaim, {}, 1}, {Kind::kStop, {2}, 1}, {Kind::kExit, {}, 1}}, 0, 2),
          home_change("home-back", "the home moves to another owner and back",
                      {{Kind::kClaim, {}, 1}, {Kind::kClaim, {}, 0}}, 1, 0),
          failover};
}

std::vector<Exploration> consensus_explorations() {
  return {
      exhaustive_admin_exploration("create", "paxos-create", "a bucket is created", 0),
      exhaustive_admin_exploration("create-crash", "paxos-create",
                                   "a bucket is created, and any node crashes", 1),
      admin_exploration("two-create", "paxos-two-create", "two members each create a bucket"),
      admin_exploration("join-and-remove", "paxos-join-remove",
                        "a node joins while another is removed"),
      admin_exploration("two-join", "paxos-grow", "two nodes join a single-node cluster"),
      admin_exploration("leave-and-create", "paxos-leave",
                        "one of two members leaves while a bucket is created"),
      admin_exploration("two-leave", "paxos-leave-two", "two of four members leave concurrently"),
  };
}

}  // namespace

const std::vector<Exploration>& explorations() {
  static const std::vector<Exploration> all = [] {
    std::vector<Exploration> joined;
    for (const auto& group : {replication_explorations(), move_explorations(), home_explorations(),
                              consensus_explorations()})
      joined.insert(joined.end(), group.begin(), group.end());
    return joined;
  }();
  return all;
}

}  // namespace vordb::sim::explore
