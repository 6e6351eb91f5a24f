// Digests are the anti-entropy heartbeat between owners. A vnode that has changed sends an
// announcement: a message with its replication state (core/vnode/announcement_handler.h). For all
// unchanged vnodes, a shard sends only one digest of hashes per peer and replication factor, so the
// traffic of an idle cluster does not depend on its data. If a hash does not match the last
// announcement received, the receiver requests a new one.
//
// An unchanged digest is resent less often while the owners are in sync and no work is pending.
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
  // Sends digests to the nodes that share data with this shard. Call once per sync interval.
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

  bool is_due(const Peer& to, const pb::PeerMessage& message, bool is_converged,
              const vnode::Turn& turn);

  std::map<Peer, SentDigest> last_sent_;
  VORDB_FIELDS(DigestSender, last_sent_)
};

// Passes each item of a digest to its vnode, if that is on this shard. Ignores malformed digests.
void dispatch_digest(const pb::PeerMessage& message, VnodeTable& vnodes, uint32_t ring_size,
                     vnode::Turn& turn);

}  // namespace vordb
