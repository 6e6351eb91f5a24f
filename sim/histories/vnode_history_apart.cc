// Steps in which one owner is out of step with the others: it misses messages, has a slow disk, or
// purges before they do.
#include "proto/peer.pb.h"
#include "sim/histories/vnode_history.h"

namespace vordb::sim {

// Exposes rules that discard state or rely on it too early: the error shows when the laggard
// resumes.
void VnodeHistory::sync_with_laggard(NodeNumber laggard) {
  const SyncRound round{.laggard = laggard,
                        .receives = Receives(chooser_.below(3)),
                        .writes_wait = chooser_.below(2) == 0,
                        .reads_wait = chooser_.below(4) == 0};
  if (chooser_.below(2) == 0) harness_.drop_packets();
  if (chooser_.below(4) == 0) {
    // Only the node's next generation can propagate its last mutation.
    const NodeNumber other = any_node();
    if (chooser_.below(2) == 0) {
      mutate(other);
      harness_.settle(other);
      harness_.drop_packets_from(other, 0);
    }
    restart(other);
  }
  if (chooser_.below(2) == 0) {
    mutate(laggard);
    harness_.advance(1 + chooser_.below(10));
    mutate(any_node());
  }
  if (round.reads_wait) harness_.disk(laggard).async_reads = true;
  run_sync(round);
  if (chooser_.below(4) == 0) {
    if (chooser_.below(2) == 0) harness_.skew(laggard, -int64_t(chooser_.below(kHourMs)));
    restart(laggard);
    if (chooser_.below(2) == 0) mutate(laggard);
  }
}

void VnodeHistory::run_sync(const SyncRound& round) {
  const NodeNumber laggard = round.laggard;
  const auto drain = [&](NodeNumber node) {
    if (node != laggard || !(round.writes_wait || round.reads_wait)) return harness_.settle(node);
    harness_.flush(node);
    while (!round.writes_wait && harness_.disk(node).pending() > 0) harness_.make_one_durable(node);
  };
  for (uint64_t rounds = 1 + chooser_.below(4); rounds > 0; --rounds) {
    harness_.advance(1000);
    for (NodeNumber node = 1; node <= kOwners; ++node) {
      harness_.tick(node);
      drain(node);
    }
    for (size_t left = kDeliveriesMax; left > 0; --left) {
      if (round.receives == Receives::kNothing) harness_.drop_packets_to(laggard);
      if (round.receives == Receives::kAnnouncements) harness_.drop_data_to(laggard);
      if (harness_.packets.empty()) break;
      const NodeNumber to = harness_.packets[0].to;
      harness_.deliver(0);
      drain(to);
    }
    for (NodeNumber node = 1; node <= kOwners; ++node) {
      harness_.sweep(node);
      drain(node);
    }
  }
}

// A wiped node is rebuilt from a single owner, whose snapshot represents removals only by absence.
// The third owner, which has missed the removals, then repairs the key on the rebuilt node.
void VnodeHistory::rebuild_from(NodeNumber node, NodeNumber source) {
  const NodeNumber other = NodeNumber(6 - node - source);
  const std::string key = chooser_.below(2) == 0 ? "s" : "w";
  for (uint64_t left = 1 + chooser_.below(4); left > 0; --left) {
    remove_observed(source, key, kDefaultSet);
    harness_.settle(source);
  }
  harness_.drop_packets();
  harness_.run_rounds(
      10, [other](const VnodeHarness::Packet& packet, const pb::PeerMessage& message) {
        return packet.from != other && packet.to != other && message.gossip().keys().empty();
      });
  if (!is_healthy(other)) return;
  harness_.repair(other, node, key, kDefaultSet);
  if (!harness_.packets.empty()) harness_.deliver(0);
}

// Exchanges only announcements (times and clocks) and drops all data.
void VnodeHistory::announce() {
  harness_.advance(1000);
  for (NodeNumber node = 1; node <= kOwners; ++node) harness_.tick(node);
  for (;;) {
    for (NodeNumber node = 1; node <= kOwners; ++node) {
      harness_.settle(node);
      harness_.drop_data_to(node);
    }
    if (harness_.packets.empty()) return;
    harness_.deliver(0);
  }
}

// One owner purges a whole expired set before it has received every addition and before the others
// have received any removal. Its disk may then be lost.
void VnodeHistory::purge_alone(NodeNumber at) {
  const NodeNumber first = NodeNumber(1 + at % kOwners);
  const NodeNumber second = NodeNumber(1 + first % kOwners);
  const std::string key = chooser_.below(2) == 0 ? "t" : "u";
  const BucketId bucket = VnodeHarness::kTtlSet;
  const auto add = [&](NodeNumber node) {
    add_new(node, key, bucket);
    harness_.settle(node);
  };
  if (chooser_.below(2) == 0) {
    add(first);
    harness_.drop_packets_to(at);
    harness_.deliver_all_except_to(at);
    add(second);
    harness_.deliver_all();
  }
  if (chooser_.below(2) == 0) harness_.quiesce();
  harness_.advance(VnodeHarness::kTtlMs + chooser_.below(60'000));
  for (uint64_t left = 1 + chooser_.below(4); left > 0; --left) {
    purge(at);
    if (chooser_.below(2) == 0) {
      harness_.drop_packets();
      announce();
    }
  }
  if (profile_.loses_disks() && chooser_.below(2) == 0 && are_others_healthy(at)) wipe(at);
}

}  // namespace vordb::sim
