// Redis commands on keys of any type, such as DEL and EXPIRE. Each function gets the arguments
// (`call.args`, starting with the command's name) and a view of the key (`call.key`). It writes the
// reply to `call.out`, and changes the key through `call.writer`.
// An expiration time of 0 means that the key does not expire.
#include <algorithm>

#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/key_call.h"

namespace vordb::redis::on_key {

namespace {

// The options of EXPIRE. It applies only if the key has no expiration time (NX) or has one (XX), or
// if the new time is later (GT) or earlier (LT).
struct ExpireConditions {
  bool nx = false, xx = false, gt = false, lt = false;

  // A key without an expiration time counts as expiring infinitely late.
  bool allow(uint64_t current_ms, int64_t new_ms) const {
    if (current_ms == 0) return !xx && !gt;
    return !nx && (!gt || new_ms > int64_t(current_ms)) && (!lt || new_ms < int64_t(current_ms));
  }
};

std::optional<ExpireConditions> parse_conditions(KeyCall& call) {
  ExpireConditions conditions;
  auto& [nx, xx, gt, lt] = conditions;
  for (const std::string_view option : call.args.subspan(3)) {
    bool* const flag = matches_keyword(option, "nx")   ? &nx
                       : matches_keyword(option, "xx") ? &xx
                       : matches_keyword(option, "gt") ? &gt
                       : matches_keyword(option, "lt") ? &lt
                                                       : nullptr;
    if (!flag) {
      call.out.error(concat({"ERR Unsupported option ", option.substr(0, 128)}));
      return std::nullopt;
    }
    *flag = true;
  }
  if (nx && (xx || gt || lt)) {
    call.out.error("ERR NX and XX, GT or LT options at the same time are not compatible");
  } else if (gt && lt) {
    call.out.error("ERR GT and LT options at the same time are not compatible");
  } else {
    return conditions;
  }
  return std::nullopt;
}

bool uses_milliseconds(const KeyCall& call) { return call.command.name.starts_with('p'); }

}  // namespace

void del(KeyCall& call) {
  call.out.integer(call.key.exists() ? 1 : 0);
  if (call.key.exists()) call.writer->remove_key();
}

// EXISTS and TOUCH. All arguments name the same key here, and each repetition counts.
void exists(KeyCall& call) {
  call.out.integer(call.key.exists() ? int64_t(call.args.size()) - 1 : 0);
}

void type(KeyCall& call) { call.out.status(to_string(call.key.type())); }

// EXPIRE, PEXPIRE, EXPIREAT and PEXPIREAT. P means milliseconds, and AT means a Unix time.
void expire(KeyCall& call) {
  const std::optional<ExpireConditions> conditions = parse_conditions(call);
  const std::optional<int64_t> time = conditions ? call.integer(2) : std::nullopt;
  if (!conditions || !time) return;
  const int64_t base_ms = call.command.name.ends_with("at") ? 0 : int64_t(call.context.now_ms);
  int64_t time_ms = 0;
  if (__builtin_mul_overflow(*time, uses_milliseconds(call) ? 1 : 1000, &time_ms) ||
      __builtin_add_overflow(time_ms, base_ms, &time_ms))
    return call.out.error(call.expire_time_error());
  // INCR followed by EXPIRE NX must start a rate limiter's window in a database with a TTL too.
  const uint64_t current_ms = call.key.has_default_expiry() ? 0 : call.key.expires_at_ms();
  const bool applies = call.key.exists() && conditions->allow(current_ms, time_ms);
  call.out.integer(applies ? 1 : 0);
  // A time in the past is raised to at least 1, because 0 would remove the expiration time.
  if (applies) call.writer->set_expiry(call.key, uint64_t(std::max<int64_t>(time_ms, 1)));
}

// TTL, PTTL, EXPIRETIME and PEXPIRETIME. The reply is -1 for a key without an expiration time, and
// -2 for an absent key. Seconds are rounded to the nearest.
void ttl(KeyCall& call) {
  uint64_t time_ms = call.key.expires_at_ms();
  if (time_ms == 0) return call.out.integer(call.key.exists() ? -1 : -2);
  if (call.command.name.ends_with("ttl")) time_ms -= call.context.now_ms;
  call.out.integer(int64_t(uses_milliseconds(call) ? time_ms : (time_ms + 500) / 1000));
}

void persist(KeyCall& call) {
  const bool expires = call.key.expires_at_ms() != 0;
  call.out.integer(expires ? 1 : 0);
  if (expires) call.writer->set_expiry(call.key, /*expires_at_ms=*/0);
}

// MEMORY USAGE key [SAMPLES count]. The members are not loaded, so each counts
// as one typical record, as does the key itself. SAMPLES is validated and ignored.
void memory_usage(KeyCall& call) {
  constexpr uint64_t kRecordBytes = 64;
  if (call.args.size() != 3 && (call.args.size() != 5 || !matches_keyword(call.args[3], "samples")))
    return call.out.error(kSyntaxError);
  if (call.args.size() == 5) {
    const std::optional<int64_t> samples = call.integer(4);  // writes the error reply if it fails
    if (!samples) return;
    if (*samples < 0) return call.out.error(kSyntaxError);
  }
  if (!call.key.exists()) return call.out.null();
  const std::optional<Value> value = call.key.string();
  call.out.integer(int64_t((kRecordBytes + call.args[2].size()) * (call.key.size() + 1) +
                           (value ? value->text().size() : 0)));
}

// `begin-watch key` returns a token, and `check-watch key token` whether the key is unchanged
// since. An expiration ends no watch, because it is no write, so the token includes whether the key
// exists.
void watch(KeyCall& call) {
  const std::string token = std::to_string(call.context.watch_id) + (call.key.exists() ? "+" : "-");
  if (call.args.size() == 2) return call.out.bulk(token);
  call.context.has_failed_watch = call.context.watch_id == 0 || token != call.args[2];
  call.out.integer(call.context.has_failed_watch ? 0 : 1);
}

}  // namespace vordb::redis::on_key
