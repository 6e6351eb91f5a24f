// Steps in which one owner is out of step with the others: it misses messages, has a slow disk, or
// purges before they do.
#include "proto/peer.pb.h"
#include "sim/histories/vnode_history.h"

namespace vordb::sim {

// Exposes rules that discard state or rely on it too early: the error shows when the laggard
// resumes.
void VnodeHistory::meet_without(NodeNumber apart) {
  const Meeting meeting{.apart = apart,
                        .hears = Hears(choose_.below(3)),
                        .writes_wait = choose_.below(2) == 0,
                        .reads_wait = choose_.below(4) == 0};
  if (choose_.below(2) == 0) lab_.lose_all();
  if (choose_.below(4) == 0) {
    // Only the node's next generation can propagate its last mutation.
    const NodeNumber other = any_node();
    if (choose_.below(2) == 0) {
      mutate(other);
      lab_.settle(other);
      lab_.lose_from(other, 0);
    }
    restart(other);
  }
  if (choose_.below(2) == 0) {
    mutate(apart);
    lab_.advance(1 + choose_.below(10));
    mutate(any_node());
  }
  if (meeting.reads_wait) lab_.disk(apart).reads_wait = true;
  meet(meeting);
  if (choose_.below(4) == 0) {
    if (choose_.below(2) == 0) lab_.skew(apart, -int64_t(choose_.below(kHourMs)));
    restart(apart);
    if (choose_.below(2) == 0) mutate(apart);
  }
}

void VnodeHistory::meet(const Meeting& meeting) {
  const NodeNumber apart = meeting.apart;
  const auto rest = [&](NodeNumber node) {
    if (node != apart || !(meeting.writes_wait || meeting.reads_wait)) return lab_.settle(node);
    lab_.flush(node);
    while (!meeting.writes_wait && lab_.disk(node).pending() > 0) lab_.make_one_durable(node);
  };
  for (uint64_t rounds = 1 + choose_.below(4); rounds > 0; --rounds) {
    lab_.advance(1000);
    for (NodeNumber node = 1; node <= kOwners; ++node) {
      lab_.tick(node);
      rest(node);
    }
    for (size_t left = kDeliveriesMax; left > 0; --left) {
      if (meeting.hears == Hears::kNothing) lab_.lose_to(apart);
      if (meeting.hears == Hears::kAnnouncements) lab_.lose_data_to(apart);
      if (lab_.packets.empty()) break;
      const NodeNumber to = lab_.packets[0].to;
      lab_.deliver(0);
      rest(to);
    }
    for (NodeNumber node = 1; node <= kOwners; ++node) {
      lab_.sweep(node);
      rest(node);
    }
  }
}

// A wiped node is rebuilt from a single owner, whose snapshot represents removals only by absence.
// The third owner, which has missed the removals, then repairs the key on the rebuilt node.
void VnodeHistory::fill_from_one(NodeNumber node, NodeNumber giver) {
  const NodeNumber other = NodeNumber(6 - node - giver);
  const std::string key = choose_.below(2) == 0 ? "s" : "w";
  for (uint64_t left = 1 + choose_.below(4); left > 0; --left) {
    remove_shown(giver, key, kDefaultSet);
    lab_.settle(giver);
  }
  lab_.lose_all();
  lab_.rounds(10, [other](const VnodeLab::Packet& packet, const pb::PeerMessage& message) {
    return packet.from != other && packet.to != other && message.gossip().keys().empty();
  });
  if (!whole(other)) return;
  lab_.repair(other, node, key, kDefaultSet);
  if (!lab_.packets.empty()) lab_.deliver(0);
}

// Exchanges only announcements (times and clocks) and drops all data.
void VnodeHistory::announce() {
  lab_.advance(1000);
  for (NodeNumber node = 1; node <= kOwners; ++node) lab_.tick(node);
  for (;;) {
    for (NodeNumber node = 1; node <= kOwners; ++node) {
      lab_.settle(node);
      lab_.lose_data_to(node);
    }
    if (lab_.packets.empty()) return;
    lab_.deliver(0);
  }
}

// One owner purges a whole expired set before it has received every addition and before the others
// have received any removal. Its disk may then be lost.
void VnodeHistory::purge_alone(NodeNumber at) {
  const NodeNumber first = NodeNumber(1 + at % kOwners);
  const NodeNumber second = NodeNumber(1 + first % kOwners);
  const std::string key = choose_.below(2) == 0 ? "t" : "u";
  const BucketId bucket = VnodeLab::kTtlSet;
  const auto add = [&](NodeNumber node) {
    add_new(node, key, bucket);
    lab_.settle(node);
  };
  if (choose_.below(2) == 0) {
    add(first);
    lab_.lose_to(at);
    lab_.deliver_all_but_to(at);
    add(second);
    lab_.deliver_all();
  }
  if (choose_.below(2) == 0) lab_.quiesce();
  lab_.advance(VnodeLab::kTtlMs + choose_.below(60'000));
  for (uint64_t left = 1 + choose_.below(4); left > 0; --left) {
    purge(at);
    if (choose_.below(2) == 0) {
      lab_.lose_all();
      announce();
    }
  }
  if (profile_.loses_disks() && choose_.below(2) == 0 && others_whole(at)) wipe(at);
}

}  // namespace vordb::sim
