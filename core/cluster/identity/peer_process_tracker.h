// Tracks which process of each other member this node accepts, and that process's address. A
// process is identified by its random start ID.
//
// A disk and its clone can run as two processes with the same member number. To avoid counting
// both, a node accepts one process per member until that process ends, and ignores messages from
// any other (C24).
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/api/addressing.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/node/process_history.h"
#include "core/env/batch.h"
#include "proto/storage.pb.h"

namespace vordb::cluster {

// The process that this node accepts as one other member.
struct AcceptedProcess {
  uint64_t id = 0;  // random start ID
  std::string address;
  ProcessRecord last_serving;   // the member's last process that was seen serving requests
  std::string serving_address;  // the address of that process
  bool has_ended = false;       // whether the accepted process is known to have stopped
  // If this node lags behind the member: the cluster time up to which it has its writes, or 0.
  uint64_t synced_ms = 0;
  uint64_t predecessor_id = 0;  // see MemberEndpoint; not persisted
  VORDB_FIELDS(AcceptedProcess, id, address, last_serving, serving_address, has_ended, synced_ms,
               predecessor_id)
};

class PeerProcessTracker {
 public:
  PeerProcessTracker() = default;
  explicit PeerProcessTracker(const pb::StartsRecord& record);
  // Serializes the state that must be durable before a member is notified of its acceptance.
  void add_to(pb::StartsRecord& record) const;

  // Whether messages from this process are accepted. Also true if no process of the member is
  // known, or if `start_id` is 0 (a version without start IDs).
  bool accepts(NodeNumber node, uint64_t start_id) const;
  // Returns null if no process of the member is known.
  const AcceptedProcess* find(NodeNumber node) const;
  std::map<NodeNumber, MemberEndpoint> endpoints() const;

  // A process that claims to be member `node`.
  struct Candidate {
    NodeNumber node = 0;
    ProcessHistory history;
    std::string address;
    bool is_serving = false;
    bool accepted_process_is_unresponsive = false;
  };
  enum class Verdict { kUnchanged, kUpdated, kRejected };
  // Decides whether to accept a process whose address has been verified. The candidate is accepted
  // if the previously accepted process has ended and the candidate's disk has all writes that the
  // last serving process reported. After kUpdated, the caller must persist the state.
  Verdict consider(const Candidate& candidate);
  // Records a heartbeat of the accepted process. Returns true if the process is seen serving for
  // the first time.
  bool record_heartbeat(NodeNumber node, const ProcessRecord& start, bool is_serving);
  // Records that a process has detected that its own disk is a clone. If that process was accepted,
  // reverts to the last process seen serving and returns true.
  bool record_clone(NodeNumber node, uint64_t start_id);
  // Returns false if no process of the member was known.
  bool erase(NodeNumber node) { return accepted_processes_.erase(node) != 0; }
  // Sets `synced_ms` of the members that have none.
  void default_synced_ms(uint64_t cluster_time_ms);
  // Updates `synced_ms` of all members to within 5 s. Returns true if the state must be persisted.
  bool record_lags(const std::map<NodeNumber, uint64_t>& lags_ms, uint64_t cluster_time_ms);

 private:
  std::map<NodeNumber, AcceptedProcess> accepted_processes_;
  VORDB_FIELDS(PeerProcessTracker, accepted_processes_)
};

// Adds a record to `batch` with the processes that ran on this disk and the accepted process of
// each peer. The current process is marked as serving if it is the same as `history.last_serving`.
void put_process_history(const ProcessHistory& history, const PeerProcessTracker& peer_processes,
                         Batch* batch);

}  // namespace vordb::cluster
