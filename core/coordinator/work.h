// The state of a request at its coordinator. Most requests take one message to a vnode of this node
// and one back, and have only a Pending. Requests that involve more than one owner also have a
// Work.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"
#include "core/base/box.h"
#include "core/base/fields.h"
#include "core/coordinator/lock_table.h"
#include "core/coordinator/merge_answers.h"
#include "core/coordinator/owner_sets.h"
#include "core/crdt/dot.h"
#include "core/storage/causal_token.h"

namespace vordb::coordinator {

// The stages of a request. Before kMutating nothing was applied.
enum class Stage : uint8_t {
  kAsking,          // a read: one owner after the other, until one answers
  kGathering,       // a read quorum's answers are coming
  kRepairingOwner,  // read repair: what the quorum knows goes to the owner that will mutate
  kWaiting,         // every owner has refused the mutation: they will be asked again
  kMutating,        // the mutation was sent to one owner, and will go to no other
  kCollecting,      // acknowledgements of its dot
  kWritingBack,     // write-back: acknowledgements by W owners of what the answer shows
};

struct Work {
  Stage stage = Stage::kAsking;
  OwnerSets sets;            // of the attempt
  uint8_t needed = 1;        // owners that must answer
  uint8_t w = 1;             // owners that must hold it before the answer
  bool strict = false;       // a read of W+R > N
  bool seeks_set = false;    // the requested page is empty: does the set exist?
  bool reads_first = false;  // a mutation that needs a read quorum before it (C16)

  KeyRead read;                             // the read that owners are sent
  std::shared_ptr<const CausalToken> seen;  // what the answer must not be older than
  Box<KeyMutation> mutation;

  // The largest quorum that any stage of the request needs.
  unsigned largest_quorum() const { return mutation && !reads_first ? w : std::max(w, needed); }
  // True if the placement has too few replicas for the request until a handoff completes.
  bool awaits_handoff() const { return sets.present() < largest_quorum(); }

  // ---- asking and gathering
  OwnerMask tried = 0;  // owners that were asked in vain; a mutation goes to another one
  OwnerMask answered = 0;
  std::vector<OwnerAnswer> answers;
  CausalToken known;                 // of all answers
  std::optional<ClientError> error;  // the last one that an owner gave
  void clear_answers() {
    answered = 0;
    answers.clear();
    known = CausalToken{read.placement, {}, {}};
  }

  // ---- read repair and write-back: `senders` push `names`. An owner holds these if it did before,
  // or has acknowledged the pushes of all senders.
  std::vector<std::string> names;
  OwnerMask senders = 0;
  OwnerMask holders = 0;  // owners that held `names` before any push, or that acknowledged the dot
  std::vector<OwnerMask> taken;  // by owner: the senders of the pushes that it acknowledged

  // ---- the mutation
  NodeNumber mutator = 0;
  bool sent_twice = false;  // a refusal says nothing about the other copy
  bool void_acks = false;   // the placement's version changed since it was sent
  // For deleting a set or counter: every entry that an owner showed, and those of them that the
  // mutation's dot may not touch though other owners still show them.
  std::vector<std::string> shown;
  std::vector<std::string> unsure;
  crdt::Dot dot;
  bool applied() const { return dot.counter != 0; }  // it has changed something
  bool may_be_applied() const { return stage == Stage::kMutating || applied(); }

  ClientReply reply;  // to be given at the end

  uint64_t next_us = UINT64_MAX;  // when to retry
  uint8_t round = 0;
  VORDB_FIELDS(Work, stage, sets, needed, w, strict, seeks_set, reads_first, read, seen, mutation,
               tried, answered, answers, known, error, names, senders, holders, taken, mutator,
               sent_twice, void_acks, shown, unsure, dot, reply, next_us, round)
};

// The keys of a bucket being listed (keys.cc): each partition is an operation of its own.
struct Listing {
  BucketId bucket = 0;
  uint8_t replication_n = 0;
  std::vector<OpId> parts;  // in partition order
  uint32_t next_partition = 0;
  std::vector<std::string> keys;
  VORDB_FIELDS(Listing, bucket, replication_n, parts, next_partition, keys)
};

struct ListingPart {
  OpId listing = 0;
  std::string after;
  uint32_t limit = 0;
  OwnerMask tried = 0;  // owners that were asked in vain
  uint64_t next_us = 0;
  bool done = false;
  std::vector<std::string> keys;
  VORDB_FIELDS(ListingPart, listing, after, limit, tried, next_us, done, keys)
};

struct Pending {
  ClientId client = 0;
  LockRequest locks;  // held until the answer
  Operation operation = Operation::kPing;
  BucketType type = BucketType::kLww;
  PlacementId placement;
  uint32_t limit = 0;        // of a page
  bool uncontended = false;  // see ConcurrencyLimit
  bool released = false;     // see Coordinator::release_stuck()
  uint64_t deadline_us = 0;
  uint64_t now_ms = 0;  // reads: the time by which expiry is judged
  uint64_t pv = 0;      // version of the placement in the message to the vnode
  Box<Work> work;
  Box<Listing> listing;
  Box<ListingPart> part;
  VORDB_FIELDS(Pending, client, locks, operation, type, placement, limit, uncontended, released,
               deadline_us, now_ms, pv, work, listing, part)
};

}  // namespace vordb::coordinator
