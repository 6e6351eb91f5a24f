#include "server/bench/soak_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "server/bench/bench_codec.h"

namespace vordb::server {
namespace {

// Checking a counter enumerates the subsets of its unknown writes.
constexpr size_t kMaxUndecided = 16;

std::string soak_element(uint64_t id) { return fmt::format("{:016x}", id); }
int64_t soak_amount(uint64_t id) { return int64_t(id >> 32) + 1; }

// The ID, followed by incompressible bytes.
std::string soak_value(uint64_t id) {
  std::string value = soak_element(id);
  for (BenchRandom random(id); value.size() < SoakModel::kValueBytes;) {
    const uint64_t bytes = random.next();
    value.append(reinterpret_cast<const char*>(&bytes), sizeof bytes);
  }
  return value;
}

bool is_subset_sum(int64_t sum, const std::vector<uint64_t>& ids, size_t first = 0) {
  if (sum <= 0 || first == ids.size()) return sum == 0;
  return is_subset_sum(sum - soak_amount(ids[first]), ids, first + 1) ||
         is_subset_sum(sum, ids, first + 1);
}

}  // namespace

pb::Request SoakModel::read_request(SoakKey key) {
  pb::Request request;
  const std::string name = bench_key(key.number);
  if (key.type == BucketType::kLww) request.mutable_get()->set_key(name);
  if (key.type == BucketType::kOrswot) request.mutable_set_members()->set_key(name);
  if (key.type == BucketType::kPnCounter) request.mutable_counter_value()->set_key(name);
  return request;
}

std::optional<SoakWrite> SoakModel::begin_write(SoakKey key) {
  KeyState& state = keys_[key];
  SoakWrite write{key, ids_.next()};
  const auto addressed = [&](auto* body) {
    body->set_key(bench_key(key.number));
    return body;
  };
  if (key.type == BucketType::kLww) {
    addressed(write.request.mutable_put())->set_value(soak_value(write.id));
  } else if (key.type == BucketType::kPnCounter) {
    if (state.unknown_ids.size() + state.writes_in_flight >= kMaxUndecided) return std::nullopt;
    addressed(write.request.mutable_counter_increment())->set_amount(soak_amount(write.id));
  } else if (state.acked_writes.empty() ||
             state.acked_writes.size() + state.writes_in_flight < kSetSize) {
    addressed(write.request.mutable_set_add())->set_element(soak_element(write.id));
  } else {
    write.id = state.acked_writes.front().id;
    addressed(write.request.mutable_set_remove())->set_element(soak_element(write.id));
    write.request.mutable_set_remove()->set_context(state.acked_writes.front().context);
    state.acked_writes.erase(state.acked_writes.begin());
    return write;
  }
  ++state.writes_in_flight;
  return write;
}

void SoakModel::end_write(const SoakWrite& write, const pb::Response& response) {
  KeyState& state = keys_[write.key];
  const bool removes = write.request.has_set_remove();
  if (!removes) --state.writes_in_flight;
  if (!response.has_ok()) {
    if (response.error().outcome() != pb::REJECTED) {
      state.unknown_ids.push_back(write.id);
    } else if (removes) {
      state.acked_writes.push_back({write.id, write.request.set_remove().context()});
    }
  } else if (write.key.type == BucketType::kPnCounter) {
    state.sum += soak_amount(write.id);
  } else if (write.key.type == BucketType::kOrswot) {
    if (!removes) state.acked_writes.push_back({write.id, response.ok().context()});
  } else if (response.ok().timestamp() >= state.timestamp_ms) {
    // Responses show only milliseconds, so any write of the last millisecond may be the winner.
    if (response.ok().timestamp() > state.timestamp_ms) state.acked_writes.clear();
    state.timestamp_ms = response.ok().timestamp();
    state.acked_writes.push_back({write.id});
  }
}

std::string SoakModel::check(SoakKey key, const pb::Response& response) {
  if (response.has_error()) return "cannot be read: " + response.error().message();
  const KeyState& state = keys_[key];
  if (key.type == BucketType::kPnCounter) {
    const int64_t value = response.counter_value().value();
    if (is_subset_sum(value - state.sum, state.unknown_ids)) return "";
    return fmt::format("is {}, expected {} plus some of {} unknown increments", value, state.sum,
                       state.unknown_ids.size());
  }
  if (key.type == BucketType::kOrswot) {
    const auto& members = response.set_members().members();
    std::set<std::string> extra(members.begin(), members.end());
    for (const AckedWrite& element : state.acked_writes) {
      if (extra.erase(soak_element(element.id)) == 0)
        return "lacks the acknowledged element " + soak_element(element.id);
    }
    for (const uint64_t id : state.unknown_ids) extra.erase(soak_element(id));
    return extra.empty() ? "" : "has the removed or rejected element " + *extra.begin();
  }
  if (!response.has_value())
    return state.acked_writes.empty() ? "" : "lacks its acknowledged value";
  const auto matches = [&](uint64_t id) { return response.value().value() == soak_value(id); };
  for (const AckedWrite& candidate : state.acked_writes) {
    if (matches(candidate.id)) return "";
  }
  if (std::any_of(state.unknown_ids.begin(), state.unknown_ids.end(), matches)) return "";
  return "has the overwritten or rejected value " + response.value().value().substr(0, 16);
}

}  // namespace vordb::server
