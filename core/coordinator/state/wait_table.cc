#include "core/coordinator/state/wait_table.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/api/key_interest.h"

namespace vordb::coordinator {

namespace {

constexpr int64_t kNotWoken = -1;

void resume(ClientId client, int64_t index, Turn& turn) {
  ClientReply reply;
  reply.operation = Operation::kRedisWait;
  reply.counter = index;
  turn.env.network.reply(client, std::move(reply));
}

}  // namespace

void WaitTable::suspend(const ClientRequest& request, Turn& turn) {
  if (const auto current = waits_.extract(request.amount))
    resume(current.mapped().client, kNotWoken, turn);
  if (const auto early = early_wakes_.extract(request.amount))
    return resume(request.client, int64_t(early.mapped().index), turn);
  if (request.limit == 0) return resume(request.client, kNotWoken, turn);
  // All clients renew in the same tick, so that their requests share messages and wake-ups.
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const uint64_t renewal_us = (now_us / kWaiterRenewalUs + 1) * kWaiterRenewalUs;
  const Bucket* bucket = turn.configuration.bucket(request.bucket);
  waits_[request.amount] = {request.client,
                            std::min(renewal_us, now_us + uint64_t{request.limit} * 1000),
                            bucket ? bucket->id : 0};
}

void WaitTable::wake(uint64_t waiter, Turn& turn) {
  const uint64_t id = waiter & ~kWaiterIndexMask, index = waiter & kWaiterIndexMask;
  if (const auto wait = waits_.extract(id))
    return resume(wait.mapped().client, int64_t(index), turn);
  early_wakes_[id] = {index, turn.env.clock.monotonic_us() + kWaiterRenewalUs};
}

void WaitTable::tick(Turn& turn) {
  if (waits_.empty() && early_wakes_.empty()) return;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const auto is_due = [&](const auto& row) { return row.second.end_us <= now_us; };
  std::erase_if(early_wakes_, is_due);
  // A reply may cause the client's next request, so the table is updated first.
  std::vector<ClientId> due;
  for (auto& row : waits_) {
    if (row.second.bucket != 0 && !turn.configuration.bucket(row.second.bucket))
      row.second.end_us = now_us;
    if (is_due(row)) due.push_back(row.second.client);
  }
  std::erase_if(waits_, is_due);
  for (const ClientId client : due) resume(client, kNotWoken, turn);
}

}  // namespace vordb::coordinator
