#include "sim/explore/models.h"

namespace vordb::sim::explore {

namespace {

ConfigEntry move(std::vector<size_t> owners) {
  return {ConfigEntry::Kind::kMove, std::move(owners), 0};
}
ConfigEntry cut_over() { return {ConfigEntry::Kind::kCutOver, {}, 0}; }
ConfigEntry leave(size_t node) { return {ConfigEntry::Kind::kLeave, {}, node}; }
ConfigEntry lose(size_t node) { return {ConfigEntry::Kind::kRemoveLost, {}, node}; }

AdminCommand join(size_t via) { return {AdminCommand::Kind::kJoin, via, 0, ""}; }
AdminCommand leave(size_t via, size_t node) { return {AdminCommand::Kind::kLeave, via, node, ""}; }
AdminCommand remove(size_t via, size_t node) {
  return {AdminCommand::Kind::kRemove, via, node, ""};
}
AdminCommand create(size_t via, std::string bucket) {
  return {AdminCommand::Kind::kCreateBucket, via, 0, std::move(bucket)};
}

Model paxos_model(std::string_view name, size_t nodes, std::vector<AdminCommand> commands) {
  Model model;
  model.name = name;
  model.nodes = nodes;
  model.commands = std::move(commands);
  model.writes = model.reads = 0;
  model.restarts = 2;
  return model;
}

}  // namespace

const std::vector<Model>& models() {
  static const std::vector<Model> all = {
      {.name = "read-two", .owners = {1, 2, 3}, .writes = 1, .reads = 2, .restarts = 1},
      {.name = "wipe-one", .owners = {1, 2, 3}, .entries = {lose(1), move({4, 2, 3}), cut_over()}},
      {.name = "move-w2-r2",
       .owners = {1, 2, 3},
       .entries = {move({2, 3, 4}), cut_over()},
       .restarts = 1},
      {.name = "move-w3-r1",
       .owners = {1, 2, 3},
       .w = 3,
       .r = 1,
       .entries = {move({2, 3, 4}), cut_over()}},
      {.name = "move-w1-r3",
       .owners = {1, 2, 3},
       .w = 1,
       .r = 3,
       .entries = {move({2, 3, 4}), cut_over()}},
      {.name = "shrink",
       .owners = {1, 2, 3},
       .entries = {move({1, 2}), cut_over(), lose(1), move({2, 3}), cut_over()}},
      {.name = "grow",
       .owners = {1},
       .entries = {move({1, 2}), cut_over(), move({1, 2, 3}), cut_over()}},
      {.name = "aba",
       .owners = {1, 2, 3},
       .entries = {move({2, 3, 4}), cut_over(), move({1, 2, 3}), cut_over()}},
      {.name = "abort",
       .owners = {1, 2, 3},
       .entries = {move({2, 3, 4}), move({1, 2, 3}), move({2, 3, 4}), cut_over()}},
      {.name = "leave",
       .owners = {1, 2, 3},
       .w = 1,
       .r = 1,
       .entries = {move({2, 3, 4}), cut_over(), leave(1)}},
      {.name = "replace-dead",
       .owners = {1, 2, 3},
       .entries = {lose(1), move({2, 3, 4}), cut_over(), lose(2), move({3, 4, 5}), cut_over()}},
      {.name = "twice",
       .owners = {1, 2, 3},
       .entries = {move({2, 3, 4}), cut_over(), move({3, 4, 5}), cut_over()},
       .restarts = 1},
  };
  return all;
}

const std::vector<Model>& paxos_models() {
  static const std::vector<Model> all = {
      paxos_model("paxos-create", 3, {create(0, "a")}),
      paxos_model("paxos-two-create", 3, {create(0, "a"), create(1, "b")}),
      paxos_model("paxos-join-remove", 3, {join(0), remove(1, 2)}),
      paxos_model("paxos-grow", 1, {join(0), join(0)}),
      paxos_model("paxos-four-creates", 3,
                  {create(0, "a"), create(1, "b"), create(2, "c"), create(0, "d")}),
      paxos_model("paxos-leave", 2, {leave(0, 0), create(1, "a")}),
      paxos_model("paxos-leave-two", 4, {leave(0, 0), leave(1, 1)}),
      paxos_model("paxos-bucket", 3, {create(0, "a"), join(1), create(2, "a"), leave(1, 2)}),
  };
  return all;
}

}  // namespace vordb::sim::explore
