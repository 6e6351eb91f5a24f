// Paxos ballots and acceptor state: the promised ballot and the accepted value. The state must be
// durable before the acceptor responds (C3, C4).
#pragma once

#include <compare>
#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"

namespace vordb {

namespace pb {
class AcceptorRecord;
class Ballot;
}  // namespace pb

namespace cluster {

// Ballots are unique: a node number belongs to one disk, and `boot` is incremented durably whenever
// the process starts.
struct Ballot {
  uint64_t round = 0;  // 0: none
  NodeNumber node = 0;
  uint64_t boot = 0;
  auto operator<=>(const Ballot&) const = default;
  VORDB_FIELDS(Ballot, round, node, boot)
};

struct AcceptorState {
  uint64_t epoch = 0;  // epoch being decided; votes for earlier epochs are obsolete
  Ballot promised_ballot;
  Ballot accepted_ballot;
  std::shared_ptr<const Configuration> value;  // the accepted value; null: none
  VORDB_FIELDS(AcceptorState, epoch, promised_ballot, accepted_ballot, value)
};

void to_pb(const Ballot& from, pb::Ballot* to);
Ballot from_pb(const pb::Ballot& from);
void to_pb(const AcceptorState& from, pb::AcceptorRecord* to);
absl::StatusOr<AcceptorState> from_pb(const pb::AcceptorRecord& from);

}  // namespace cluster
}  // namespace vordb
