// Checks that every error returned to a client has a legitimate cause, such as an injected fault.
#pragma once

#include <cstdint>
#include "sim/checkers/oracle.h"

namespace vordb::sim {

// The conditions that can justify an error. A flag is set if its condition held at some time since
// the request was sent, or recently enough before that to still have an effect.
struct ErrorCauses {
  bool node_starting = false;  // the target node was not serving yet
  bool disk_full = false;      // a disk was full
  bool corruption = false;     // data was corrupted, or a device returned an error
  bool stall = false;          // a process or disk stalled beyond the request timeout
  bool clock_step = false;     // a wall clock was stepped
  // A node was or seemed down, slow or partitioned, or messages were lost.
  bool node_unreachable = false;
  bool membership_changing = false;  // a membership change or partition move was in progress
  bool non_member = false;           // the target node was not a member
  bool forwarding = false;  // nodes may have used other owners instead of their local replica
  bool overload = false;    // a fixed-rate load may have exceeded the capacity
  // A fault may have slowed down a transfer, so the node still sheds large transfers (I10).
  bool transfer_backoff = false;
  uint32_t site_size = UINT32_MAX;  // the number of serving nodes in the target node's site
  bool forced_recovery = false;     // it has invalidated the causal contexts
  bool site_lag = false;            // a link between sites was saturated
  // The size of the smallest expired set whose purge makes a process reject an addition (D12).
  uint64_t purge_limit = UINT64_MAX;
};

class ErrorOracle {
 public:
  explicit ErrorOracle(OracleContext& context) : context_(context) {}

  // `error` is the result of decode_client_response(), which merges some error codes.
  void on_response(const Call& call, const ClientError& error, const ErrorCauses& causes);

 private:
  bool has_cause(const Call& call, const ClientError& error, const ErrorCauses& causes) const;

  OracleContext& context_;
};

}  // namespace vordb::sim
