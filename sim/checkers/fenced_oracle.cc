#include "sim/checkers/fenced_oracle.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace vordb::sim {

namespace {

constexpr size_t kMaxAcknowledged = 200;  // per key, which keeps the checks cheap
// Some locks must outlast a failover.
constexpr int64_t kLockTtlsMs[] = {50, 300, 2'000, 10'000};
constexpr const char* kReleaseScript =
    "if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('del',KEYS[1]) end return 0";

}  // namespace

FencedOracle::Call FencedOracle::begin(size_t slot, uint64_t variant, RedisTime now) {
  if (!slots_.contains(slot) || keys_[slots_[slot]].is_retired ||
      keys_[slots_[slot]].acknowledged.size() >= kMaxAcknowledged) {
    slots_[slot] = keys_.size();
    keys_.push_back({absl::StrCat(kPrefix, keys_.size()), Kind(slot % 3)});
  }
  Key& key = keys_[slots_[slot]];
  Call call{{"GET", key.name}, slots_[slot], key.acknowledged.size(), kLockTtlsMs[variant]};
  const std::string token = absl::StrCat("<", ++last_token_, ">");
  if (key.kind == kCounter) {
    call.command[0] = "INCR";
  } else if (key.kind == kLog) {
    if (variant < 2) call.command = {"APPEND", key.name, token};
  } else if (key.holder && variant == 0 &&
             now.low > key.holder->acquired.low + key.holder->ttl_ms / 2) {
    call.command = {"EVAL", kReleaseScript, "1", key.name, key.holder->token};
    key.holder.reset();
  } else {
    call.command = {"SET", key.name, token, "NX", "PX", absl::StrCat(call.ttl_ms)};
  }
  return call;
}

void FencedOracle::end(const Call& call, const std::optional<RedisValue>& reply, RedisTime time,
                       Findings& findings) {
  Key& key = keys_[call.key];
  if (!reply || reply->type == '-' || key.is_retired) return;
  const std::string& name = call.command[0];
  if (name == "SET") {
    findings.record_check(Property::kRedisLocksExclusive, key.holder.has_value());
    if (reply->type == '+') check_lock(key, {call.command[2], time, call.ttl_ms}, findings);
  }
  if (name == "INCR") check_increment(key, call, reply->text, findings);
  if (name == "APPEND") key.acknowledged.push_back(call.command[2]);
  if (name == "GET") check_log(key, call, reply->text, findings);
}

// Replies can overtake each other, so either lock may have expired before the other was taken.
void FencedOracle::check_lock(Key& key, Holder holder, Findings& findings) {
  const auto expires_ms = [](const Holder& each) { return each.acquired.low + each.ttl_ms; };
  if (key.holder && holder.acquired.high < expires_ms(*key.holder)) {
    if (key.holder->acquired.high >= expires_ms(holder)) return;
    findings.record_violation(
        Property::kRedisLocksExclusive,
        absl::StrCat(holder.token, " took ", key.name, " by ", holder.acquired.high, ", but ",
                     key.holder->token, " holds it until ", expires_ms(*key.holder)));
  }
  key.holder = std::move(holder);
}

void FencedOracle::check_increment(Key& key, const Call& call, const std::string& result,
                                   Findings& findings) {
  findings.record_check(Property::kRedisIncrementsUnique, call.earlier != 0);
  for (size_t i = 0; i < key.acknowledged.size(); ++i) {
    const std::string& other = key.acknowledged[i];
    const bool is_lower = std::pair(result.size(), result) < std::pair(other.size(), other);
    if (result != other && !(i < call.earlier && is_lower)) continue;
    return findings.record_violation(
        Property::kRedisIncrementsUnique,
        absl::StrCat("INCR ", key.name, " returned ", result, " after it had returned ", other));
  }
  key.acknowledged.push_back(result);
}

void FencedOracle::check_log(const Key& key, const Call& call, const std::string& log,
                             Findings& findings) {
  findings.record_check(Property::kRedisWritesKept, call.earlier != 0);
  for (size_t i = 0; i < call.earlier; ++i) {
    if (log.contains(key.acknowledged[i])) continue;
    return findings.record_violation(
        Property::kRedisWritesKept,
        absl::StrCat(key.name, " lacks the acknowledged entry ", key.acknowledged[i], ": ", log));
  }
}

void FencedOracle::retire_if(absl::FunctionRef<bool(const std::string&)> matches) {
  for (Key& key : keys_) key.is_retired |= matches(key.name);
}

}  // namespace vordb::sim
