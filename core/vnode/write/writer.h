// Executes clients' mutations. write() has all stages of a mutation. The bucket's data type
// (core/types/data_type.h) decides which entries to load and how they change.
//
// A mutation with an idempotency key (`request_token`) stores its result, with which retries are
// answered (D17). A *purge* removes the old entries of an expired key before it is written again
// (D12). A *causal token* tells a client which writes it has seen. The *node context* lists the
// writes that the coordinator's node has shown to any client, which a removal must observe (D19).
// Timestamps come from a hybrid logical clock (HLC).
// Rules such as D17 are in docs/internals/replication.md.
#pragma once

#include <optional>
#include <string>

#include "core/vnode/common/component.h"
#include "core/vnode/home/home_barrier.h"
#include "core/vnode/home/quorum_gate.h"
#include "core/vnode/write/request_tracker.h"

namespace vordb::vnode {

// The state that is private to the Writer.
class WriteState {
 public:
  void check_invariants() const { requests_.check_invariants(); }

 private:
  friend class Writer;
  RequestTracker requests_;
  // When this owner began to execute Redis commands without all writes of the other owners, and the
  // home epoch at that time (R12).
  Hlc substitute_since_;
  uint64_t substitute_epoch_ = 0;
  VORDB_FIELDS(WriteState, requests_, substitute_since_, substitute_epoch_)
};

class Writer : Component {
 public:
  // `is_stale` means that this owner may lack many writes (D18).
  Writer(const Component& component, WriteState& state, const HomeBarrier& home,
         const QuorumGate& gate, bool is_stale)
      : Component(component), state_(state), home_(home), gate_(gate), is_stale_(is_stale) {}

  static KeyTask make_task(KeyMutation&& mutation);
  // Runs a task from make_task() until it ends or has to wait. A waiting task is passed in again.
  TaskStatus write(KeyTask& task, TaskInput input);
  // Ends an admitted task that has not begun, so that its coordinator turns to a current owner.
  void reject_as_former_owner(const KeyTask& task);
  // Sends the reply to a mutation that has become durable.
  void send_reply(Waiter&& waiter);

 private:
  // ---- admission
  // Returns whether the mutation proceeds. Otherwise it has been rejected or was a duplicate.
  bool try_admit(KeyTask& task);
  std::optional<ClientError> admission_error(const KeyMutation& mutation, FreeSpace space);

  // ---- loading and checking
  bool has_timed_out(const MutateTask& mutate) const;
  bool must_wait_for_budget(const MutateTask& mutate, const Bucket& bucket) const;
  TaskStatus wait_for_budget(KeyTask& task);
  void charge_budget(uint64_t bytes);
  void plan(KeyTask& task, const Bucket* bucket);
  static bool must_compare_ranges(KeyTask& task, const types::Edit& edit);
  // Returns the reason, if any, for which the loaded mutation cannot be applied. `bucket` is null
  // if it does not exist.
  std::optional<ClientError> execution_error(const KeyTask& task, const Bucket* bucket);
  bool may_lack_writes(const MutateTask& mutate, const Bucket& bucket,
                       const crdt::Entry* expired_meta) const;

  // ---- large and expired keys
  // Returns WriteContext::certain_expiry_time.
  bool may_hide_members(const KeyMutation& mutation) const;
  // Returns WriteContext::unseen_tombstones_before, or 0 if this owner has every home's writes.
  Hlc record_substitution(const KeyMutation& mutation, Hlc now);
  std::optional<Hlc> certain_expiry_time(const KeyMutation& mutation) const;
  TaskStatus purge_expired_key(KeyTask& task, const types::DataType& type, Hlc hlc);
  bool follows_purge(const KeyTask& task, const types::Edit& edit) const;
  TaskStatus wait_for_commit(KeyTask& task);

  // ---- replies
  // Queues the reply until the open commit group is durable. `dot` is empty for a no-op.
  void acknowledge(KeyTask& task, const crdt::Dot& dot, Hlc hlc);
  std::string make_reply_token(const KeyTask& task, Hlc hlc) const;
  TaskStatus repeat_result(KeyTask& task);
  TaskStatus request_read(MutateTask& mutate);
  TaskStatus reject(const MutateTask& mutate, ClientError error);

  WriteState& state_;
  HomeBarrier home_;
  QuorumGate gate_;
  bool is_stale_;
};

}  // namespace vordb::vnode
