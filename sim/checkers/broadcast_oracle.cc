#include "sim/checkers/broadcast_oracle.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vordb::sim {

uint64_t BroadcastOracle::begin(const Publication& publication) {
  const uint64_t number = publications_.size() + 1;
  publications_[number] = publication;
  return number;
}

// The message can arrive before the acknowledgement.
void BroadcastOracle::expect(uint64_t number, const Process& receiver) {
  const Publication& publication = publications_.at(number);
  if (delivered_[{receiver, publication.sender, publication.client}] < number &&
      reported_until_us_[receiver] < publication.time_us)
    missing_.emplace(receiver, number);
}

void BroadcastOracle::record_delivery(uint64_t number, const Process& receiver,
                                      Findings& findings) {
  const Publication& publication = publications_.at(number);
  uint64_t& last = delivered_[{receiver, publication.sender, publication.client}];
  findings.record_check(Property::kRedisPublishOrder, last != 0);
  const auto report = [&](const char* relation, uint64_t other) {
    findings.record_violation(
        Property::kRedisPublishOrder,
        absl::StrCat("n", receiver.machine, " received message ", number, relation, other));
  };
  if (number <= last) report(" after message ", last);
  last = number;
  missing_.erase({receiver, number});
  for (auto row = missing_.lower_bound({receiver, 0});
       row != missing_.lower_bound({receiver, number}); ++row) {
    const Publication& skipped = publications_.at(row->second);
    if (skipped.sender == publication.sender && skipped.client == publication.client)
      report(" without a report of the lost message ", row->second);
  }
}

void BroadcastOracle::record_loss(const Process& receiver, uint64_t time_us) {
  reported_until_us_[receiver] = std::max(reported_until_us_[receiver], time_us);
  std::erase_if(missing_, [&](const auto& row) {
    return row.first == receiver && publications_.at(row.second).time_us <= time_us;
  });
}

void BroadcastOracle::check_at_end(absl::FunctionRef<bool(const Process&)> is_running_member,
                                   Findings& findings) {
  for (const auto& [receiver, number] : std::exchange(missing_, {})) {
    if (!is_running_member(receiver) || !is_running_member(publications_.at(number).sender))
      continue;
    findings.record_violation(Property::kRedisPublishOrder,
                              absl::StrCat("n", receiver.machine, " has neither received message ",
                                           number, " nor a report of its loss"));
  }
}

}  // namespace vordb::sim
