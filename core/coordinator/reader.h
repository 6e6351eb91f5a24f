// Reads one key from its owners. If W+R <= N and R is 1, one response is enough, and the owners are
// tried one at a time. If the responding owner is still fetching writes that it missed, another one
// is read and both responses are merged (D18). Otherwise the owners are read in parallel, and the
// first R responses of each owner set are merged. A partition has two owner sets while it moves.
//
// If W+R > N (a strict read), the client gets its reply once W owners hold every merged entry
// (C15): immediately if W of the responses show that, and otherwise after a write-back, which
// copies the entries to them (repairer.h). At least W owners are therefore read even if R is lower,
// since reading them takes one round trip and writing back to them takes two.
//
// The size of a response is unknown in advance. An owner whose response would exceed the request's
// byte allowance returns only its size, and the read is repeated once that size is reserved in
// the shard's byte budget (I8). Later reads make their reservation first (ResponseSizes).
//
// A program, such as Redis commands, is executed by one owner, which obtains the quorums itself
// (H7). While nothing fails, that executor is the *home*, the owner that orders the placement's
// Redis commands (home_route.h). A read with `all_replicas`, as for a backup, waits for all
// reachable owners.
//
// A mutation that depends on the key's state begins with the same read (C16, D19). The result is
// sent to the owner that will execute the mutation, the mutator.
#pragma once

#include <string_view>

#include "core/coordinator/component.h"

namespace vordb::coordinator {

// The points at which a read continues after a wait. See Reader::read().
enum class ReadStep { kQuery, kWriteBack, kReply };

class Reader : Component {
 public:
  explicit Reader(const Component& parent) : Component(parent) {}

  // Checks and starts a client's read.
  void start(AdmittedRequest&& request, const Bucket& bucket);
  // Runs the stages of a client's read from `step` until it must wait. kQuery discards earlier
  // responses. kWriteBack needs `merged`.
  void read(OpId op, ReadStep step, const MergedResponses* merged = nullptr);

  // ---- reading from owners, also for a mutation

  // Discards any responses, and reads from several owners in parallel.
  void begin_quorum_read(OpId op);
  // Handles one owner's entries, error or response size.
  void handle_read_reply(KeyReadReply&& reply);
  // Merges the responses, and continues with read() or Writer::write().
  void merge_reads(OpId op);
  // Call when the stage kReadingOne or kReadingQuorum is overdue.
  void retry(OpId op);

 private:
  // These two set up `quorum` for a program, or for a read that merges entries. They return the
  // number of owners that the request needs.
  uint8_t plan_program(AdmittedRequest& request, const Bucket& bucket, QuorumState& quorum) const;
  uint8_t plan_merge(AdmittedRequest& request, const Bucket& bucket, QuorumState& quorum) const;
  void read_next_replica(OpId op);
  void send_reads(OpId op, OwnerMask to);
  void schedule_home_retry(RequestState& pending);
  void retry_at_home(OpId op);
  void handle_home_rejection(OpId op, KeyReadReply&& reply);
  void handle_single_read(OpId op, KeyReadReply&& reply);
  void handle_quorum_read(OpId op, KeyReadReply&& reply);
  bool try_merge_reads(OpId op);
  void complete_program(OpId op, KeyReadReply&& reply);
  bool try_complete_read(OpId op, const MergedResponses& merged);
  bool probe_set(OpId op, ClientReply& reply);
};

// Builds the reply to a read from the entries of its key. If `has_more`, `state` is one page, for
// which the owners have read up to `last_subkey`.
ClientReply build_reply(const RequestState& pending, const KeyState& state, bool has_more,
                        std::string_view last_subkey);

}  // namespace vordb::coordinator
