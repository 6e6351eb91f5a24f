// Rebuild after corruption (see class Rebuild): the member records the corruption, leaves, discards
// its data and rejoins.
#include <utility>

#include "core/cluster/membership.h"
#include "core/env/membership_knobs.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

void Membership::heal(Turn& turn) {
  if (join_ || !pending_.empty()) return;
  const Healing::Situation now{has_status(MemberStatus::kUp), takes_part(),
                               current_->has_others(self_)};
  switch (healing_.next(now, moves_.has_damage())) {
    case Healing::Step::kNone:
      return;
    case Healing::Step::kNoteDamage:
      return note_damage(true, turn);
    case Healing::Step::kForgetDamage:
      return note_damage(false, turn);
    case Healing::Step::kRetreat:
      return retreat(turn);
    case Healing::Step::kReturn:
      return give_up_disk("this disk contains corrupt data", turn);
  }
}

void Membership::retreat(Turn& turn) {
  ChainOperation operation;
  operation.kind = ChainOperation::Kind::kRetreat;
  operation.node = self_;
  if (!heartbeats_.suspected().empty() || changes_.has_own(operation.kind, self_)) return;
  operation.alone = healing_.retreat(turn.env.clock.monotonic_us(),
                                     turn.env.knobs.membership.retreat_patience_us);
  enqueue_own(std::move(operation), turn);
}

void Membership::note_damage(bool damaged, Turn& turn) {
  healing_.note(damaged);
  const std::string key = vnode::damage_record_key();
  Batch batch;
  if (damaged) {
    turn.env.telemetry.log(LogLevel::kError,
                           "corrupt data detected: this node will leave the cluster and rejoin "
                           "empty as soon as the other members can take over");
    pb::DamageRecord record;
    record.set_node(self_);
    batch.put(kMetaFamily, key, seal_record(key, record));
  } else {
    batch.erase(kMetaFamily, key);
  }
  store(std::move(batch), {}, turn);
}

}  // namespace vordb::cluster
