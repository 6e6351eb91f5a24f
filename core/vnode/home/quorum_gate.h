// Gives the requests that one owner executes alone the guarantees of quorums (H7). It compares
// vnode clocks, the sets of merged dots (mutation IDs), so it works alike for all keys and types:
//
// - A request waits until this vnode *covers* R owners: it has every dot that they had when the
//   request arrived.
// - A reply waits until W owners have *confirmed* every dot that this vnode had when it made the
//   reply. It is withheld if a failover has replaced the home meanwhile (H11).
// - A mutation is stamped only below a time that R owners have durably *granted*. The next home
//   learns that time from one of them, so its writes win over the unacknowledged ones of this home.
// - A request on a key also waits for a comparison of its entries (key_comparer.h).
//
// This vnode counts as one owner, and a moving partition needs both quorums in both owner sets.
// Only the dots of this site count. The requests and replies of one turn share a *round*: one probe
// to each owner.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/vnode/common/component.h"
#include "core/vnode/home/key_comparer.h"

namespace vordb::vnode {

using GatedRequest = std::variant<KeyRead, KeyList, Box<KeyTask>>;

class GateState {
 public:
  bool is_idle() const {
    return !needs_probes() && comparisons_.empty() && covered_requests_.empty();
  }

 private:
  friend class QuorumGate;

  bool needs_probes() const { return !requests_.empty() || !replies_.empty(); }

  struct Wait {
    uint64_t round = 0;  // the first one whose responses count
    uint64_t since_us = 0;
    BucketId bucket = 0;
    OwnerQuorums quorums;
    uint64_t executed_version = 0;  // of a reply: DelayedReply::partition_version
    uint64_t comparison = 0;        // of a request: KeyComparer::begin()
    VORDB_FIELDS(Wait, round, since_us, bucket, quorums, executed_version, comparison)
  };
  // The items in arrival order, by the size of their quorum. No queue is empty.
  template <typename Item>
  using Queues = std::map<uint8_t, std::deque<std::pair<Wait, Item>>>;

  struct Peer {
    uint64_t covered_round = 0;    // this vnode covers the peer's response to this round
    uint64_t confirmed_round = 0;  // the peer has the dots of this round's probe
    uint64_t bound_ms = 0;         // the time that the peer has granted
    // The oldest and the latest response that this vnode does not cover yet, by round.
    std::map<uint64_t, crdt::VnodeClock> uncovered_clocks;
    VORDB_FIELDS(Peer, covered_round, confirmed_round, bound_ms, uncovered_clocks)
  };

  Queues<GatedRequest> requests_;
  Queues<Envelope> replies_;
  ComparisonState comparisons_;
  // The requests that wait only for their comparison, by its ID. They hold up no other request.
  std::map<uint64_t, std::pair<Wait, GatedRequest>> covered_requests_;
  std::map<NodeNumber, Peer> peers_;
  HomeProbe probe_;            // that of the latest round; the first ID is random
  uint8_t probe_quorum_ = 0;   // the highest W for which its confirmation is valid
  bool is_round_due_ = false;  // at the end of the turn
  bool wants_clocks_ = false;  // for that round
  bool wants_bound_ = false;   // likewise
  // Grants have recently been too short, and are doubled this many times until `doubled_until_us_`.
  uint8_t grant_doublings_ = 0;
  uint64_t doubled_until_us_ = 0;
  uint64_t required_ms_ = 0;  // the latest time at which a reply has shown an expiration
  uint64_t retry_us_ = 0;
  uint64_t retry_round_ = 0;  // the latest round that was sent because nothing progressed
  // Element k has dots that k + 1 owners were known to have. A quorum of that size need not confirm
  // them, so an owner that lacks older data still counts.
  std::vector<crdt::VersionVector> settled_dots_;
  std::vector<HomeProbe> held_probes_;  // those of other owners that this vnode cannot confirm yet

  VORDB_FIELDS(GateState, requests_, replies_, comparisons_, covered_requests_, peers_, probe_,
               probe_quorum_, is_round_due_, wants_clocks_, wants_bound_, grant_doublings_,
               doubled_until_us_, required_ms_, retry_us_, retry_round_, settled_dots_,
               held_probes_)
};

class QuorumGate : Component {
 public:
  QuorumGate(const Component& component, GateState& state) : Component(component), state_(state) {}

  // ---- requests and replies

  // Returns an error if too few owners are available for the read quorum, or for that of a write.
  std::optional<ClientError> check(const OwnerQuorums& quorums, bool is_write = false) const;
  // Returns an error if the grants have ended before a covered mutation got its timestamp.
  std::optional<ClientError> check_stamp(const OwnerQuorums& quorums, Hlc stamp);
  // Whether a request must pass await_cover() before it is executed.
  bool needs_cover(const OwnerQuorums& quorums) const;
  // advance() or poll() returns the request, for which needs_cover() is then false.
  void await_cover(BucketId bucket, OwnerQuorums quorums, GatedRequest&& request);
  // Compares MutateTask::uncompared_ranges. The key stays latched until advance() has returned the
  // task, which then starts again with its load.
  void await_comparison(KeyTask&& task);
  // Sends a reply that reflects only durable data, once its write quorum has confirmed that data.
  void send_reply(DelayedReply&& reply);
  // The time up to which the expirations that replies show need no further confirmation.
  uint64_t required_ms() const { return state_.required_ms_; }

  // ---- events

  // Sends the confirmed replies, and returns the requests that may be executed. Call after each
  // commit and response.
  std::vector<GatedRequest> advance();
  // Sends the probes of this turn.
  void flush();
  // Repeats the probes if nothing has progressed, and drops reads and replies that have timed out.
  // Returns the mutations that have, or all if this vnode is no longer an owner; those are not
  // covered. Adds to `sources` the owners whose dots this vnode lacks.
  std::vector<GatedRequest> poll(std::vector<NodeNumber>& sources);
  // Call before and after the roles change to those of a new partition version.
  void update_settled_dots();
  void restart();

  void receive(HomeProbe probe);
  // Returns the dots that the sender should get now, because it holds up a reply.
  crdt::VnodeClock receive(HomeStatus&& status);

  // Call advance() after its events.
  KeyComparer comparer() { return {*this, state_.comparisons_}; }

 private:
  using Wait = GateState::Wait;

  void enqueue(const Wait& wait, GatedRequest&& request);
  void release_compared(std::vector<GatedRequest>& released);
  template <typename Counts>
  bool has_quorum(Quorum quorum, const Counts& counts) const;
  // The size of the quorum among the current owners.
  uint8_t size_of(Quorum quorum) const { return uint8_t(quorum.of(vnode.roles.owners.size())); }
  uint8_t cover_queue(const OwnerQuorums& quorums) const;
  bool has_responded(NodeNumber node, uint64_t GateState::Peer::* round, const Wait& wait) const;
  bool try_release(const Wait& wait, GatedRequest& request) const;
  bool is_granted(const OwnerQuorums& quorums, uint64_t time_ms) const;
  void lengthen_grants();
  // Returns false if the reply must wait for its quorum. Otherwise sends an error in its place, or
  // nothing for a read, which its coordinator repeats.
  bool try_withhold(uint64_t executed_version, Envelope& reply);
  Wait begin_wait(BucketId bucket, OwnerQuorums quorums);
  void raise_quorums(Wait& wait) const;
  void request_round(bool wants_clocks);
  crdt::VnodeClock site_clock() const;
  crdt::VnodeClock unsettled_dots(uint8_t quorum) const;
  void answer_held_probes();

  GateState& state_;
};

}  // namespace vordb::vnode
