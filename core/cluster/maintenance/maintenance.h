// The periodic tasks that no request triggers: completing partition moves and leaves, enabling
// features, moving home replicas (handover.h), and rebuilding a member with corrupt data.
//
// Each member reports its move progress to one proposer (see MoveTracker). Any member can be the
// proposer, and the reports fail over to the next one if they have no effect.
#pragma once

#include <cstdint>
#include <utility>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/cluster/maintenance/handover.h"
#include "core/cluster/maintenance/move_tracker.h"
#include "core/cluster/node/context.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

class Maintenance {
 public:
  Maintenance() = default;  // for decoding a checkpoint
  explicit Maintenance(const LocalNode& node) : moves_(node.number(), node.options().shards) {}
  // Discards all reports after the node has become member `self`.
  void reset(NodeNumber self);

  void receive_shard_report(ShardReport report) { moves_.record_shard_report(std::move(report)); }
  const std::vector<ShardReport>& shard_reports() const { return moves_.shard_reports(); }
  void receive_move_report(NodeNumber from, const pb::MoveReport& report, const Context& ctx);

  // See Handover::begin_stop().
  void begin_stop(const Requester& requester, Context& ctx) {
    handover_.begin_stop(requester, ctx);
  }

  void cancel_stop(const Requester& requester, Context& ctx) {
    handover_.cancel_stop(requester, ctx);
  }
  // Explains to the operator, once, why a removed node serves nothing.
  void log_removal(Context& ctx);
  // Takes the next step of a rebuild (see RebuildController): the member records the corruption,
  // leaves, discards its data and rejoins.
  void tick_rebuild(Context& ctx);
  // Reports the progress of moves, and submits the automatic configuration changes.
  void tick(Context& ctx);

  void check() const { moves_.check(); }  // asserts the invariants

 private:
  void report_blocked_moves(Context& ctx);
  void send_move_report(Context& ctx);
  void propose_progress(Context& ctx);
  void propose_features(Context& ctx);
  void open_written_databases(Context& ctx) const;

  MoveTracker moves_;
  Handover handover_;
  uint64_t features_up_to_date_us_ = 0;  // last time that no feature was waiting to be enabled
  bool removal_logged_ = false;
  VORDB_FIELDS(Maintenance, moves_, handover_, features_up_to_date_us_, removal_logged_)
};

}  // namespace vordb::cluster
