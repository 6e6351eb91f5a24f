// Compares the entries that a Redis command needs with those of the other owners, so that a home
// neither returns nor overwrites data on the basis of a record that its disk has lost or reverted
// (H12). The comparison runs while the command waits for its read quorum (quorum_gate.h). A
// mutation that finds further members as it runs needs a second one before its commit.
//
// Each owner makes a *copy*: the live dots (the IDs of the writes in effect) of those entries, and
// its vnode clock. A dot that one copy has, and that the other has merged but lacks, is a
// *suspect*, because its removal may be in flight. The copies are made again until no suspect
// remains, or until one survives although each owner has merged everything that the other had at
// first.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/vnode/common/component.h"

namespace vordb::pb {
class CompareRequest;
class CompareResponse;
}  // namespace vordb::pb

namespace vordb::vnode {

class ComparisonState {
 public:
  bool empty() const { return comparisons_.empty(); }

 private:
  friend class KeyComparer;

  using LiveDot = std::pair<uint64_t, crdt::Dot>;  // with the entry_name_hash() of its subkey
  struct Copy {
    crdt::VnodeClock clock;
    std::set<LiveDot> named;    // of the header and the requested members and ranges
    std::set<LiveDot> scanned;  // of the other members
    bool has_all_members = false;
    uint64_t member_count = 0;
    std::set<uint64_t> uncommitted;  // the names of entries that no other owner can have yet
    VORDB_FIELDS(Copy, clock, named, scanned, has_all_members, member_count, uncommitted)
  };
  // The suspects among the dots of one owner.
  struct Suspects {
    std::vector<LiveDot> dots;
    crdt::VnodeClock removals;  // the other owner's first clock, which has any removal of them
    VORDB_FIELDS(Suspects, dots, removals)
  };
  enum class Vote : uint8_t { kPending, kSame, kDifferent, kAbstention };
  struct Peer {
    Vote vote = Vote::kPending;
    uint32_t responses = 0;
    std::optional<Copy> copy;
    std::optional<Suspects> own_suspects;
    std::optional<Suspects> peer_suspects;
    VORDB_FIELDS(Peer, vote, responses, copy, own_suspects, peer_suspects)
  };
  struct Comparison {
    KeyTask task;  // makes a copy
    uint8_t quorum = 0;
    uint64_t since_us = 0;
    uint64_t retry_us = 0;
    uint32_t rounds = 0;
    bool compares_summaries = false;
    std::optional<Copy> own;
    std::map<NodeNumber, Peer> peers;  // those that have responded
    std::optional<bool> has_passed;
    VORDB_FIELDS(Comparison, task, quorum, since_us, retry_us, rounds, compares_summaries, own,
                 peers, has_passed)
  };

  std::map<uint64_t, Comparison> comparisons_;  // by ID
  std::vector<uint64_t> concluded_;
  uint64_t last_id_ = 0;  // the first one is random
  VORDB_FIELDS(ComparisonState, comparisons_, concluded_, last_id_)
};

class KeyComparer : Component {
 public:
  KeyComparer(const Component& component, ComparisonState& state)
      : Component(component), state_(state) {}

  // Begin the comparison for a request, and return its ID, or 0 if it needs none.
  uint64_t begin(const KeyRead& read);
  uint64_t begin(const KeyMutation& mutation);
  // Takes the MutateTask::uncompared_ranges of a task that holds the latch of its key.
  uint64_t begin_latched(KeyTask& task);
  // Returns whether the request may be executed, or nullopt if that is not known yet. A result is
  // returned only once.
  std::optional<bool> take_result(uint64_t id);
  // Returns the comparisons that have got their result since the last call.
  std::vector<uint64_t> take_concluded() { return std::exchange(state_.concluded_, {}); }
  // Repeats and ends the comparisons that have taken too long.
  void poll();

  void receive(const pb::CompareRequest& request, NodeNumber from);
  void receive(const pb::CompareResponse& response, NodeNumber from);
  // Runs a CompareTask.
  TaskStatus make_copy(KeyTask& task, TaskInput input);

 private:
  using Comparison = ComparisonState::Comparison;
  using Copy = ComparisonState::Copy;
  using Vote = ComparisonState::Vote;

  template <typename Request, typename Plan>
  uint64_t begin(const Request& request, const Plan& plan);
  Comparison& add(KeyTask&& task, Quorum quorum);
  void begin_round(Comparison& comparison);
  // Returns false if this owner must abstain.
  bool plan_copy(KeyTask& task);
  void respond(const CompareTask& action, const std::optional<Copy>& copy);
  std::optional<Copy> copy_of(const KeyTask& task) const;
  Comparison* find_pending(uint64_t id);
  void count_votes(Comparison& comparison);
  void conclude(Comparison& comparison, bool has_passed);
  static void narrow(std::optional<ComparisonState::Suspects>& suspects, const Copy& holder,
                     const Copy& other);
  static Vote compare(const Comparison& comparison, ComparisonState::Peer& peer);

  ComparisonState& state_;
};

}  // namespace vordb::vnode
