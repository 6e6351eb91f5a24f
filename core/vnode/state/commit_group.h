// Commit groups: mutations and merges that go to the disk in one batch, and the coordinators that
// wait for them. Nothing of a group leaves the vnode before its batch is durable (D1).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"
#include "core/crdt/key_state.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/batch.h"
#include "core/storage/answers.h"
#include "core/vnode/state/durable_cut.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

// A coordinator that waits for its mutation to be durable.
struct Waiter {
  OpId op = 0;
  NodeNumber from = 0;
  uint16_t shard = 0;
  uint64_t pv = 0;
  uint64_t timestamp_ms = 0;
  crdt::Dot dot;
  bool wants_acks = false;
  std::string token;  // causal token for the client
  VORDB_FIELDS(Waiter, op, from, shard, pv, timestamp_ms, dot, wants_acks, token)
};
// A coordinator that waits until data sent by another owner is durable here.
struct AckWaiter {
  OpId op = 0;
  NodeNumber from = 0;
  uint16_t shard = 0;
  uint64_t pv = 0;
  NodeNumber source = 0;
  VORDB_FIELDS(AckWaiter, op, from, shard, pv, source)
};
struct Change {
  BucketId bucket = 0;
  uint64_t hash = 0;
  std::string key;
  std::string subkey;
  SharedEntry entry;  // may be vacant
  VORDB_FIELDS(Change, bucket, hash, key, subkey, entry)
};
struct Delta {
  BucketId bucket = 0;
  std::string key;
  LoggedDot logged;
  std::optional<Waiter> waiter;  // receivers of the delta acknowledge it to this coordinator
  bool closed = false;  // must be sent with its causal delta, such as after a purge of the key
  VORDB_FIELDS(Delta, bucket, key, logged, waiter, closed)
};
// A key with a deadline, and what the group's log record of it says.
struct LoggedKey {
  BucketId bucket = 0;
  std::string key;
  bool data = false;   // it names entries other than the deadline
  bool purge = false;  // it is of a purge
  VORDB_FIELDS(LoggedKey, bucket, key, data, purge)
};
// An answer that shows that a key has expired. It waits until its time is durable, or a later
// answer could show the key again (D14).
struct HeldReply {
  Envelope envelope;
  uint64_t pv = 0;  // the version that the request named
  VORDB_FIELDS(HeldReply, envelope, pv)
};

struct CommitGroup {
  OpId op = 0;
  // A task has opened the group: it is listed in Turn::unflushed, and committed even if it writes
  // nothing.
  bool wanted = false;
  Batch batch;
  std::vector<crdt::Dot> dots;   // settled by this batch
  size_t unlogged = 0;           // of these dots: their log records are not in the batch yet
  std::vector<crdt::Dot> bases;  // bases raised by this batch (seal)
  crdt::VnodeClock joined;       // the clock of a snapshot that is complete with this batch
  std::vector<Change> changes;
  std::vector<Waiter> waiters;
  std::vector<AckWaiter> acks;
  std::vector<HeldReply> held;
  std::vector<KeyTask> resting;  // tasks of several steps, continued once this batch is durable
  std::vector<Delta> deltas;
  std::vector<TokenAnswer> answers;
  std::vector<LoggedKey> logged;
  std::optional<ReplicaStatus> status;      // if it has changed: as of this batch
  crdt::VersionVector unstripped_contexts;  // UnstrippedEntries::highest() as of this batch
  Hlc lowest_hlc = Hlc{UINT64_MAX};         // of the mutations inside
  Hlc highest_hlc;                          // of the vnode, when the batch was made
  std::optional<Hlc> hlc_upper_bound;       // the shard's, raised by this batch
  bool resumes_scans = false;               // garbage collection continues once this is durable
  bool drops = false;                       // erases everything: the vnode's last batch
  bool record_changed = false;              // the vnode's record goes with it
  VORDB_FIELDS(CommitGroup, op, wanted, batch, dots, unlogged, bases, joined, changes, waiters,
               acks, held, resting, deltas, answers, logged, status, unstripped_contexts,
               lowest_hlc, highest_hlc, hlc_upper_bound, resumes_scans, drops, record_changed)
};

}  // namespace vordb::vnode
