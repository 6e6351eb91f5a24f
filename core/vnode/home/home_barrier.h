// Decides whether this vnode may execute a Redis command (H2, H4). The *home* is the one owner that
// does so while nothing fails. Before it starts, it passes a *barrier*: it probes every peer in its
// site, and waits until it durably has all mutations that they report. A peer responds only once it
// knows of this home, so an earlier home has stopped by then.
//
// A command that is executed by another owner, or by a home that lacks the response of an
// unreachable peer, is a *fallback*. Each one is counted.
//
// A *fenced* database has no fallbacks (H11). Its home executes once it has passed one barrier in
// its home epoch. If a *failover* entry has named it, a quorum of responses suffices, and it then
// waits until its clock has passed every timestamp that an earlier home may have used.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/vnode/common/component.h"

namespace vordb::vnode {

class HomeState {
 public:
  // Whether HomeBarrier::poll() has work, apart from a handover.
  bool is_waiting() const { return phase_ == Phase::kWaiting; }
  // Whether this home should propose a failover to itself, because a peer holds up its barrier.
  bool needs_failover(const Roles& roles, const Turn& turn) const;
  // Whether the home of this epoch has confirmed that it no longer needs this vnode's response.
  bool is_released(const Home& home) const { return released_epoch_ == home.epoch; }

 private:
  friend class HomeBarrier;

  enum class Phase : uint8_t {
    kIdle,  // this vnode is not the home, or has not needed to be
    kWaiting,
    kReady,
  };
  struct Barrier {
    uint64_t id = 0;  // random; peers echo it, which proves that their response is recent
    uint64_t began_us = 0;
    uint64_t next_probe_us = 0;
    // The home has changed while this vnode was running, so nothing is known to have failed.
    bool is_planned = false;
    bool has_redirected = false;  // a request was referred to another owner
    // The first response of each peer. A later one would be a moving target under load.
    std::map<NodeNumber, crdt::VnodeClock> clocks;
    std::map<NodeNumber, uint64_t> bounds_ms;  // HomeStatus::bound_ms of these responses
    VORDB_FIELDS(Barrier, id, began_us, next_probe_us, is_planned, has_redirected, clocks,
                 bounds_ms)
  };

  // The progress of all barriers of the current home epoch, for fenced databases.
  struct Fence {
    bool has_passed = false;          // a barrier has covered all peers, and the epoch is planned
    std::vector<NodeNumber> covered;  // after a failover: the peers whose writes this vnode has
    uint64_t bound_ms = 0;     // the highest HomeStatus::bound_ms of those, and of this vnode
    size_t passed_quorum = 0;  // the largest quorum whose bounds the clock has passed
    VORDB_FIELDS(Fence, has_passed, covered, bound_ms, passed_quorum)
  };

  Phase phase_ = Phase::kIdle;
  Fence fence_;
  Barrier barrier_;  // in kWaiting
  std::optional<uint64_t> released_epoch_;
  VORDB_FIELDS(HomeState, phase_, fence_, barrier_, released_epoch_)
};

class HomeBarrier : Component {
 public:
  // `is_stale` means that this owner may lack many writes (D18).
  HomeBarrier(const Component& component, HomeState& state, bool is_stale)
      : Component(component), state_(state), is_stale_(is_stale) {}

  // ---- requests

  // Returns the reason, if any, for which a request in this role must not be executed now.
  std::optional<ClientError> check(HomeRole role, BucketId bucket, uint64_t partition_version) {
    if (role == HomeRole::kNone) return std::nullopt;
    if (const Bucket* fenced = fenced_database(bucket)) return check_fenced(*fenced);
    if (is_ready()) return std::nullopt;
    return role == HomeRole::kHome ? check_home() : check_fallback(role, partition_version);
  }
  // Records the execution of a request that has passed check(). `key_hash` is 0 for a listing.
  void record_execution(HomeRole role, BucketId bucket, uint64_t key_hash) {
    if (role != HomeRole::kNone && !is_ready() && !fenced_database(bucket))
      turn.env.telemetry.record_fallback(key_hash);
  }
  // Returns the bucket if it is fenced, and otherwise null.
  const Bucket* fenced_database(BucketId bucket) const {
    return vnode.roles.has_fenced_database ? turn.configuration.fenced_database(bucket) : nullptr;
  }
  // Whether this vnode is the home and has passed its barrier.
  bool is_ready() const {
    return state_.phase_ == HomeState::Phase::kReady &&
           (vnode.roles.site_peers.empty() || !is_paused());
  }

  // ---- the barrier

  // Call after the roles have changed. `previous` is the home before.
  void on_configuration_change(const Home& previous);
  // Repeats the barrier, because other owners may have executed fallbacks.
  void repeat();
  // Re-evaluates the barrier. Call after each commit.
  void advance();
  // Repeats unanswered probes. Returns true if the vnode lacks reported mutations, and should
  // request them.
  bool poll();
  void receive(const HomeProbe& probe);
  void receive(HomeStatus&& status);
  // Responds to a probe whose preceding writes have become durable.
  void respond(const HomeProbe& probe);

 private:
  // Whether the shard has not run for so long that other nodes may have suspected it.
  bool is_paused() const { return turn.pause.is_paused(turn.env.clock.monotonic_us()); }
  bool is_reconnecting() const { return turn.pause.is_reconnecting(turn.env.clock.monotonic_us()); }
  bool is_home() const { return vnode.roles.home.node == vnode.self.node && vnode.roles.is_owner; }
  bool has_full_copy() const;
  bool is_covered(NodeNumber peer) const;
  bool lacks_only_unavailable_peers() const;
  std::optional<ClientError> check_home();
  std::optional<ClientError> check_fenced(const Bucket& database);
  void record_covered_peers();
  std::optional<ClientError> check_fallback(HomeRole role, uint64_t partition_version) const;
  void begin(bool is_planned);
  void send_probes();
  void send_probe(NodeNumber to, uint64_t id);

  HomeState& state_;
  bool is_stale_;
};

}  // namespace vordb::vnode
