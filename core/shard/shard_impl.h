// The private state of Shard. Only the implementation of Shard includes this header.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/cow.h"
#include "core/base/fields.h"
#include "core/cluster/membership.h"
#include "core/cluster/node_startup.h"
#include "core/coordinator/coordinator.h"
#include "core/shard/node_context.h"
#include "core/shard/shard.h"
#include "core/shard/vnode_set.h"

namespace vordb {

struct Shard::Impl {
  Impl(uint16_t shard_index, NodeOptions node_options)
      : index(shard_index),
        options(std::move(node_options)),
        coordinator(coordinator::Coordinator(shard_index, 0)),
        vnodes(shard_index, options->ring_size),
        cache(options->cache_bytes) {}

  uint16_t shard_of(PlacementId id) const { return uint16_t(id.partition % options->shards); }
  // Whether the placement (partition and replication factor) is valid and belongs to this shard.
  bool is_local(PlacementId id) const {
    return id.n > 0 && id.partition < options->ring_size && shard_of(id) == index;
  }
  // Returns the cluster time (C33) of the last tick, or `wall_ms` if it is unknown. The age of a
  // timestamp is measured against it, because the local clock may be wrong.
  uint64_t cluster_time_ms(uint64_t wall_ms) const;
  // Returns the lag behind each member of another site, if it is not 0 (S10).
  std::map<NodeNumber, uint64_t> remote_lags_ms(uint64_t wall_ms) const;
  // Returns why the sender or addressing of a message is invalid for vnodes and the coordinator, or
  // nullopt if it is valid. Membership messages are not subject to this check.
  std::optional<ReceiverState> rejection_reason(const Addressing& addressing,
                                                const pb::PeerMessage& message) const;

  uint16_t index;
  Cow<NodeOptions> options;
  StartupState start_state;
  std::shared_ptr<const Configuration> configuration;
  LocalSite site;                                      // derived from `configuration`
  std::optional<Cow<cluster::Membership>> membership;  // present on shard 0 only
  Cow<coordinator::Coordinator> coordinator;
  VnodeSet vnodes;
  NodeContext node_context;
  PeerHealth peer_health;
  bool is_cut_off = false;  // see cut_off.h
  DiskBacklog backlog;      // the disk's write backlog at the last tick
  std::map<NodeNumber, MemberEndpoint> endpoints;
  ServiceLevel service = ServiceLevel::kNormal;
  ClockStatus clock;
  KeyCache cache;
  uint64_t ticks = 0;
  PauseState pause;
  uint64_t last_tick_us = 0;  // monotonic
  bool is_stopping = false;
  uint64_t last_config_tick = 0;   // the tick at which the configuration last changed
  uint64_t last_converged_ms = 0;  // cluster time at which all vnodes were last in sync; 0: never
  ShardReport last_report;         // the last report sent to the membership actor
  uint64_t last_report_tick = 0;   // the tick at which that report was sent

  std::vector<Envelope> outbox;                // messages from the actors that await delivery
  std::vector<ClientRequest> requests;         // requests that wait for the current dispatch to end
  std::vector<ClientRequest> queued_requests;  // requests that wait for the node to start serving
  std::vector<Envelope> queued_messages;       // likewise, from the other shards
  size_t next_outbox_index = 0;                // the first undelivered item of `outbox`
  size_t next_request = 0;                     // the first unprocessed item of `requests`
  bool is_dispatching = false;  // true inside the dispatch loop, to detect reentrant calls
  // Whether the membership actor may have written to the disk in this event loop iteration.
  bool has_membership_write = false;
  uint64_t commits = 0;
  std::map<ReceiverState, uint64_t> rejected_messages;  // by the result of rejection_reason()

  // Adds the state that Shard::fingerprint() covers.
  void add_to(Fingerprint& fingerprint) const;

  VORDB_FIELDS(Impl, index, options, start_state, configuration, site, membership, coordinator,
               vnodes, node_context, peer_health, is_cut_off, backlog, endpoints, service, clock,
               cache, ticks, pause, last_tick_us, is_stopping, last_config_tick, last_converged_ms,
               last_report, last_report_tick, outbox, requests, queued_requests, queued_messages,
               next_outbox_index, next_request, is_dispatching, has_membership_write, commits,
               rejected_messages)
};

}  // namespace vordb
