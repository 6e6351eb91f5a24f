#include "server/bench/soak_model.h"

#include <fmt/format.h>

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

}  // namespace

LedgerKey SoakKey::ledger_key() const { return {type, bench_key(number)}; }

std::optional<SoakWrite> SoakModel::begin_write(SoakKey key) {
  SoakWrite write{key, ids_.next()};
  const auto addressed = [&](auto* body) {
    body->set_key(bench_key(key.number));
    return body;
  };
  if (key.type == BucketType::kLww) {
    addressed(write.request.mutable_put())->set_value(soak_value(write.id));
  } else if (key.type == BucketType::kPnCounter) {
    if (undecided_increments_[key.number] >= kMaxUndecided) return std::nullopt;
    ++undecided_increments_[key.number];
    addressed(write.request.mutable_counter_increment())->set_amount(soak_amount(write.id));
  } else if (SetState& set = sets_[key.number];
             set.elements.empty() || set.elements.size() + set.additions_in_flight < kSetSize) {
    ++set.additions_in_flight;
    addressed(write.request.mutable_set_add())->set_element(soak_element(write.id));
  } else {
    write.id = set.elements.front().id;
    addressed(write.request.mutable_set_remove())->set_element(soak_element(write.id));
    write.request.mutable_set_remove()->set_context(set.elements.front().context);
    set.elements.erase(set.elements.begin());
  }
  return write;
}

void SoakModel::end_write(const SoakWrite& write, const pb::Response& response) {
  ledger_.record(write.request, response);
  const bool rejected = response.error().outcome() == pb::REJECTED;
  if (write.request.has_set_add()) {
    SetState& set = sets_[write.key.number];
    --set.additions_in_flight;
    if (response.has_ok()) set.elements.push_back({write.id, response.ok().context()});
  } else if (write.request.has_set_remove() && rejected) {
    sets_[write.key.number].elements.push_back({write.id, write.request.set_remove().context()});
  } else if (write.request.has_counter_increment() && (response.has_ok() || rejected)) {
    --undecided_increments_[write.key.number];
  }
}

}  // namespace vordb::server
