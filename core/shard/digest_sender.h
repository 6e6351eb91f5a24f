// Sends the anti-entropy heartbeats of one shard, with which replicas check that they are in sync.
//
// A vnode (one replica of a partition) that has changed sends its replication state to the other
// replicas (core/vnode/replication/announcer.h). Doing so for unchanged vnodes would keep an idle
// cluster busy. Instead, the shard sends each peer one digest per replication factor: a message
// with a hash of the state of each unchanged vnode. If a hash does not match the state that the
// peer last received, the peer requests the full state.
//
// An unchanged digest is resent less often while the replicas are in sync and no work is pending.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/shard/vnode_table.h"
#include "core/vnode/vnode.h"

namespace vordb {

class DigestSender {
 public:
  // Sends digests to the nodes that share data with this shard. Call once per sync interval. `turn`
  // provides the configuration and the network.
  void send(VnodeTable& vnodes, uint16_t shard, NodeNumber self, vnode::Turn& turn);

  bool operator==(const DigestSender&) const = default;

 private:
  using Peer = std::pair<NodeNumber, uint8_t>;  // node and replication factor
  struct SentDigest {
    std::pair<uint64_t, uint64_t> hash{0, 0};  // fingerprint of the digest
    uint32_t skipped_intervals = 0;            // intervals since it was sent
    bool operator==(const SentDigest&) const = default;
    VORDB_FIELDS(SentDigest, hash, skipped_intervals)
  };

  bool try_begin_send(const Peer& to, const pb::PeerMessage& message, bool is_converged,
                      const vnode::Turn& turn);

  std::map<Peer, SentDigest> last_sent_;
  VORDB_FIELDS(DigestSender, last_sent_)
};

// Passes each hash in a received digest to its vnode, if the vnode is in `vnodes`. Ignores
// malformed digests.
void dispatch_digest(const pb::PeerMessage& message, VnodeTable& vnodes, uint32_t ring_size,
                     vnode::Turn& turn);

}  // namespace vordb
