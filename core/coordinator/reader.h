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
// A read of a Redis key needs the response of one particular owner, the executor, which is the home
// while nothing fails (home_route.h).
//
// A mutation that depends on the key's state begins with the same read (C16, D19). The result is
// sent to the owner that will execute the mutation, the mutator.
// Rules C1 to C38 are in docs/internals/membership.md, and the D and I rules in replication.md.
#pragma once

#include <string_view>

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class Reader : Component {
 public:
  explicit Reader(const Component& parent) : Component(parent) {}

  // Sends a single-replica read to the best owner that has not been tried.
  void read_next_replica(OpId op);
  // Discards the responses and reads again, for example after QuorumState::read has changed.
  void restart_read(OpId op);
  // Discards any responses, and reads from several owners in parallel.
  void begin_quorum_read(OpId op);
  // Sends the read to the owners in `to`, unless it must first wait for a byte reservation.
  void send_reads(OpId op, OwnerMask to);
  // Retries a Redis read that lacks the response of its executor. Returns false for other reads.
  bool try_retry_at_home(OpId op);
  // Handles one owner's entries, error or response size.
  void handle_read_reply(KeyReadReply&& reply);
  // Calls merge_reads() if the responses are sufficient. Returns false if more are needed.
  bool try_merge_reads(OpId op);
  // Merges the responses, and continues with the reply or with the mutation.
  void merge_reads(OpId op);
  // Completes the request, unless the reply is an empty page that needs another read.
  void reply_to_read(OpId op, ClientReply& reply);

 private:
  void schedule_home_retry(RequestState& pending);
  void handle_home_rejection(OpId op, KeyReadReply&& reply);
  void handle_single_read(OpId op, KeyReadReply&& reply);
  void handle_quorum_read(OpId op, KeyReadReply&& reply);
  void complete_read(OpId op, const MergedResponses& merged);
  bool probe_set(OpId op, ClientReply& reply);
};

// Builds the reply to a read from the entries of its key. If `has_more`, `state` is one page, for
// which the owners have read up to `last_subkey`.
ClientReply build_reply(const RequestState& pending, const KeyState& state, bool has_more,
                        std::string_view last_subkey);

}  // namespace vordb::coordinator
