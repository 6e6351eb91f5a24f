// The state of a vnode's catch-up, in which it fetches a backlog of missed mutations from one peer
// in batches (core/vnode/replication/catch_up.h).
#pragma once

#include <cstdint>
#include <map>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/dot.h"
#include "core/crdt/vnode_clock.h"

namespace vordb::vnode {

struct CatchUpState {
  enum class Phase : uint8_t {
    kIdle,
    kQueued,     // waiting for the shard's concurrency or rate limit
    kRequested,  // waiting for the next batch of mutations
    kMerging,    // waiting for the received mutations to become durable
  };
  struct Session {
    Phase phase = Phase::kIdle;
    NodeNumber source = 0;     // the peer that sends the mutations
    uint64_t deadline_us = 0;  // monotonic time at which the current phase times out
    crdt::VnodeClock batch;    // in kMerging: the mutations being merged
    VORDB_FIELDS(Session, phase, source, deadline_us, batch)
  };

  bool is_active() const { return session.phase != Phase::kIdle; }

  Session session;
  // For each peer, the first mutation in its last report that this vnode lacked. If it is still
  // missing at the next report, a catch-up begins.
  std::map<NodeNumber, crdt::Dot> first_missing;
  VORDB_FIELDS(CatchUpState, session, first_missing)
};

}  // namespace vordb::vnode
