// Reads one key from its owners. A *quorum read* queries them in parallel, and merges the responses
// once it has R from each owner set. A moving partition has two owner sets. If R is 1 and
// W + R <= N, the owners are instead tried one at a time. If the one that responds is *stale* (it
// may still lack writes), another one is read too, if possible, and the responses are merged (D18).
//
// If W + R > N, a read is *strict*, unless its `r` is below the bucket's R, or is 1 on a sole owner
// or in a backup: the client gets its reply once W owners hold each merged entry (C15). Unless the
// responses show that, a *write-back* first copies the entries to them (repairer.h). A strict read
// waits for W responses even if R is lower, because that usually saves the write-back.
//
// The size of a response is unknown in advance. An owner whose response would exceed the read's
// `max_bytes` shortens a page, or else returns only the size to allow for. The read is then
// repeated once that size is reserved in the shard's byte budget (I8). Later reads reserve it
// beforehand (ResponseSizes in load/admission.h).
//
// Redis commands are sent as a *program* to one owner, the *executor*, which obtains the quorums
// itself (H7). That is normally the placement's *home* (state/home_route.h), unless the client
// allows stale reads or sets `all_replicas`. With that option, which backups use, a read waits for
// all reachable owners.
//
// A mutation may begin with a quorum read too, if it depends on the key's state (C16), or if an
// owner has rejected it because it may lack writes (the *read first* of node_context.h). The merged
// responses then go to the Writer, which has other owners send missing entries to the *mutator*,
// the executing owner.
#pragma once

#include <string_view>

#include "core/coordinator/component.h"

namespace vordb::coordinator {

// The points at which Reader::read() can be entered. In contrast, a Stage (state/request_state.h),
// such as kReadingOne or kWritingBack, names what the request waits for between two steps.
enum class ReadStep {
  kQuery,      // discard any responses, and query the owners
  kWriteBack,  // build the reply from merged responses; write back only if a strict read needs it
  kReply       // send the reply, unless probe_set() needs another read
};

class Reader : Component {
 public:
  explicit Reader(const Component& parent) : Component(parent) {}

  // Checks and starts a client's read.
  void start(AdmittedRequest&& request, const Bucket& bucket);
  // Runs a client's read from `step` until it must wait or ends. kWriteBack needs `merged`.
  void read(OpId op, ReadStep step, const MergedResponses* merged = nullptr);

  // ---- reading from owners, also for a mutation

  // Discards any responses, and reads from several owners in parallel.
  void begin_quorum_read(OpId op);
  // Handles one owner's entries, error or response size.
  void handle_read_reply(KeyReadReply&& reply);
  // Merges the responses, and continues with read() or Writer::write(). If they disagree on a
  // removal, the owners may first vote on it, and corrupt copies are *outvoted* (repairer.h).
  void merge_reads(OpId op);
  // Resends the read, or settles for the responses so far. Call when the stage kReadingOne or
  // kReadingQuorum is overdue.
  void retry(OpId op);
  // Starts the read again, because the partition version has changed.
  void adopt_new_owners(OpId op);

 private:
  // These two set up `quorum` for a program, or for a read that merges entries. They return the
  // number of owners that the request needs.
  Quorum plan_program(AdmittedRequest& request, const Bucket& bucket, QuorumState& quorum) const;
  Quorum plan_merge(AdmittedRequest& request, const Bucket& bucket, QuorumState& quorum) const;
  void read_next_replica(OpId op);
  void send_reads(OpId op, OwnerMask to);
  void schedule_home_retry(RequestState& pending);
  void retry_at_home(OpId op);
  void handle_home_rejection(OpId op, KeyReadReply&& reply);
  void handle_single_read(OpId op, KeyReadReply&& reply);
  void handle_quorum_read(OpId op, KeyReadReply&& reply);
  // True if the request has continued or failed; false if it needs more responses.
  bool try_merge_reads(OpId op);
  void complete_program(OpId op, KeyReadReply&& reply);
  // True if the reply is ready; false if a write-back or another read has begun.
  bool try_complete_read(OpId op, const MergedResponses& merged);
  // For an empty later page of a set, reads again to tell "no more elements" from "no such set".
  // Returns true if it has started a read, and false if `reply` is final.
  bool probe_set(OpId op, ClientReply& reply);
};

// Builds the reply to a read from the entries of its key. If `has_more`, `state` is one page, for
// which the owners have read up to `last_subkey`.
ClientReply build_reply(const RequestState& pending, const KeyState& state, bool has_more,
                        std::string_view last_subkey);

}  // namespace vordb::coordinator
