#include "core/cluster/consensus/ballot.h"

#include <utility>

#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::cluster {

void to_pb(const Ballot& from, pb::Ballot* to) {
  to->set_round(from.round);
  to->set_node(from.node);
  to->set_boot(from.boot);
}

Ballot from_pb(const pb::Ballot& from) { return Ballot{from.round(), from.node(), from.boot()}; }

void to_pb(const AcceptorState& from, pb::AcceptorRecord* to) {
  to->set_epoch(from.epoch);
  to->set_promised_round(from.promised_ballot.round);
  to->set_promised_node(from.promised_ballot.node);
  to->set_promised_boot(from.promised_ballot.boot);
  if (!from.value) return;
  to->set_accepted_round(from.accepted_ballot.round);
  to->set_accepted_node(from.accepted_ballot.node);
  to->set_accepted_boot(from.accepted_ballot.boot);
  to_pb(*from.value, to->mutable_accepted());
}

absl::StatusOr<AcceptorState> from_pb(const pb::AcceptorRecord& from) {
  AcceptorState votes;
  votes.epoch = from.epoch();
  votes.promised_ballot = {from.promised_round(), from.promised_node(), from.promised_boot()};
  if (from.promised_round() >> 63)
    return absl::DataLossError("invalid vote: round is out of range");
  if (!from.has_accepted()) return votes;
  votes.accepted_ballot = {from.accepted_round(), from.accepted_node(), from.accepted_boot()};
  if (votes.accepted_ballot == Ballot{} || votes.accepted_ballot > votes.promised_ballot)
    return absl::DataLossError("invalid vote: the accepted ballot was not promised");
  absl::StatusOr<Configuration> value = vordb::from_pb(from.accepted());
  if (!value.ok()) return value.status();
  votes.value = std::make_shared<const Configuration>(*std::move(value));
  return votes;
}

}  // namespace vordb::cluster
