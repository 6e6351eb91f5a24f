// The tuning constants of membership (core/env/knobs.h).
#pragma once

#include <cstdint>

namespace vordb {

struct MembershipKnobs {
  uint64_t config_update_us = 150'000;  // minimum interval between updates to one member
  uint64_t max_missed_heartbeats = 5;   // a member that misses this many is unresponsive
  // A starting node serves nothing until all other members confirm that its disk is not a stale
  // clone (C24). It waits for unresponsive members for this many heartbeats beyond
  // max_missed_heartbeats. 0: the node serves at once, so a node on a stale clone of its disk may
  // return old data and accept writes. Nor do operators' commands wait to learn which members are
  // running (C36).
  uint64_t start_wait_intervals = 4;
  uint64_t join_retry_us = 400'000;
  uint64_t join_empty_reports = 2;     // reports per shard before a joining node counts as empty
  uint64_t move_report_us = 300'000;   // interval between reports on partition moves
  uint64_t move_propose_us = 500'000;  // interval between proposals that complete moves
  // If moves make no progress for this long, the reports go to the next proposer.
  uint64_t move_failover_us = 4'000'000;
  // How long a move waits for the remaining pending owners once enough are caught up (C20).
  uint64_t move_cutover_wait_us = 10'000'000;
  // For this long, a member with corrupt data leaves for a rebuild only if no other member is
  // joining or leaving.
  uint64_t rebuild_exclusive_us = 30'000'000;
  uint64_t paxos_resend_us = 150'000;
  uint64_t paxos_timeout_us = 1'000'000;  // per ballot; randomized up to twice this
  uint64_t paxos_backoff_us = 100'000;    // at least, after a rejection; randomized up to 5 times
  bool operator==(const MembershipKnobs&) const = default;
};

}  // namespace vordb
