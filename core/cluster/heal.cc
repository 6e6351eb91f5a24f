// Rebuild after corruption (see class Rebuild): the member records the corruption, leaves, discards
// its data and rejoins.
#include <utility>

#include "core/cluster/membership.h"
#include "core/env/membership_knobs.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

void Membership::tick_rebuild(Turn& turn) {
  if (join_ || !pending_.empty()) return;
  const Rebuild::MemberState state{has_status(MemberStatus::kUp), is_member(),
                                   current_->has_other_members(self_)};
  switch (rebuild_.next(state, moves_.has_corruption())) {
    case Rebuild::Action::kNone:
      return;
    case Rebuild::Action::kRecordCorruption:
      return store_corruption_flag(true, turn);
    case Rebuild::Action::kClearCorruption:
      return store_corruption_flag(false, turn);
    case Rebuild::Action::kLeave:
      return leave_for_rebuild(turn);
    case Rebuild::Action::kRejoin:
      return discard_disk("this disk contains corrupt data", turn);
  }
}

void Membership::leave_for_rebuild(Turn& turn) {
  ConfigOperation operation;
  operation.kind = ConfigOperation::Kind::kLeaveForRebuild;
  operation.node = self_;
  if (!failure_detector_.suspected().empty() || changes_.has_internal(operation.kind, self_))
    return;
  operation.exclusive = rebuild_.request_leave(turn.env.clock.monotonic_us(),
                                               turn.env.knobs.membership.rebuild_exclusive_us);
  enqueue_internal(std::move(operation), turn);
}

void Membership::store_corruption_flag(bool corrupt, Turn& turn) {
  rebuild_.set_corrupt(corrupt);
  const std::string key = vnode::corruption_record_key();
  Batch batch;
  if (corrupt) {
    turn.env.telemetry.log(LogLevel::kError,
                           "corrupt data detected: this node will leave the cluster and rejoin "
                           "empty as soon as the other members can take over");
    pb::CorruptionRecord record;
    record.set_node(self_);
    batch.put(kMetaFamily, key, encode_record(key, record));
  } else {
    batch.erase(kMetaFamily, key);
  }
  store(std::move(batch), {}, turn);
}

}  // namespace vordb::cluster
