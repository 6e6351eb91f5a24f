// Redis commands on strings and counters. Each function gets the arguments (`call.args`: the
// command's name, the key, and the rest) and a view of the key (`call.key`). It writes the reply to
// `call.out`, and changes the key through `call.writer`. An expiration time of 0 means none. The
// order of the checks determines which error a client gets, and follows Redis.
#include <algorithm>

#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/key_call.h"

namespace vordb::redis::on_key {

namespace {

// The options of SET and GETEX.
struct StringOptions {
  std::string_view condition;  // "nx", "xx" or empty
  std::string_view expiry;     // "ex", "px", "exat", "pxat", "keepttl", "persist" or empty
  size_t time_index = 0;       // of the argument of `expiry`; 0: it has none
  bool returns_old_value = false;
};

std::string_view find_word(std::string_view argument, std::initializer_list<const char*> words) {
  for (const char* word : words) {
    if (matches_keyword(argument, word)) return word;
  }
  return {};
}

// Parses the options of SET, or of GETEX unless `is_set`. An option may be repeated, but not
// combined with another one of its kind. Returns nullopt after an error reply.
std::optional<StringOptions> parse_options(KeyCall& call, bool is_set) {
  StringOptions options;
  for (size_t i = is_set ? 3 : 2; i < call.args.size(); ++i) {
    const std::string_view argument = call.args[i];
    // `word` becomes the recognized option, or stays empty, and `option` the field for its kind.
    std::string_view* option = &options.expiry;
    std::string_view word = find_word(argument, {is_set ? "keepttl" : "persist"});
    if (is_set && matches_keyword(argument, "get")) {
      options.returns_old_value = true;
      continue;
    }
    if (const auto condition = find_word(argument, {"nx", "xx"}); is_set && !condition.empty()) {
      option = &options.condition;
      word = condition;
    } else if (word.empty() && i + 1 < call.args.size()) {
      word = find_word(argument, {"ex", "px", "exat", "pxat"});
      options.time_index = ++i;
    }
    if (word.empty() || (!option->empty() && *option != word)) {
      call.out.error(kSyntaxError);
      return std::nullopt;
    }
    *option = word;
  }
  return options;
}

// Returns the Unix time in milliseconds, 0 if the options have no time, or nullopt after an error
// reply. The prefix "p" of the option selects milliseconds, and the suffix "at" an absolute time.
std::optional<uint64_t> parse_expiry(KeyCall& call, const StringOptions& options) {
  if (options.time_index == 0) return 0;
  const std::optional<int64_t> time = call.integer(options.time_index);
  if (!time) return std::nullopt;
  __int128 time_ms = static_cast<__int128>(*time) * (options.expiry.starts_with('p') ? 1 : 1000);
  if (!options.expiry.ends_with("at")) time_ms += call.context.now_ms;
  if (*time > 0 && time_ms <= INT64_MAX) return uint64_t(time_ms);
  call.out.error(call.expire_time_error());
  return std::nullopt;
}

void set_with_options(KeyCall& call, std::string_view value, const StringOptions& options) {
  const std::optional<uint64_t> expires_at_ms = parse_expiry(call, options);
  if (!expires_at_ms) return;
  // NX fails if the key exists, and XX if it does not.
  const bool applies = options.condition != (call.key.exists() ? "nx" : "xx");
  if (!options.returns_old_value) {
    applies ? call.out.ok() : call.out.null();
  } else if (call.check_type(Type::kString)) {
    call.reply_value(call.key.string());
  } else {
    return;
  }
  if (!applies) return;
  call.writer->set_string(value,
                          options.expiry == "keepttl" ? call.key.expires_at_ms() : *expires_at_ms);
}

Value string_or(const KeyCall& call, std::string_view absent) {
  return call.key.string().value_or(Value(absent));
}

}  // namespace

void get(KeyCall& call) {
  if (call.check_type(Type::kString)) call.reply_value(call.key.string());
}

void set(KeyCall& call) {
  if (const auto options = parse_options(call, /*is_set=*/true))
    set_with_options(call, call.args[2], *options);
}

void setnx(KeyCall& call) {
  call.out.integer(call.key.exists() ? 0 : 1);
  if (!call.key.exists()) call.writer->set_string(call.args[2], /*expires_at_ms=*/0);
}

void setex(KeyCall& call) {
  set_with_options(call, call.args[3],
                   {.expiry = call.command.name == "setex" ? "ex" : "px", .time_index = 2});
}

void getset(KeyCall& call) { set_with_options(call, call.args[2], {.returns_old_value = true}); }

void getdel(KeyCall& call) {
  get(call);
  if (call.key.type() == Type::kString) call.writer->remove_key();
}

void getex(KeyCall& call) {
  const std::optional<StringOptions> options = parse_options(call, /*is_set=*/false);
  if (!options || !call.check_type(Type::kString)) return;
  if (!call.key.exists()) return call.out.null();
  const std::optional<uint64_t> expires_at_ms = parse_expiry(call, *options);
  if (!expires_at_ms) return;
  call.reply_value(call.key.string());
  if (*expires_at_ms != 0 || (options->expiry == "persist" && call.key.expires_at_ms() != 0))
    call.writer->set_expiry(call.key, *expires_at_ms);
}

// MGET, MSET and MSETNX get here only if all their keys are equal. A reply above kMaxKeyReplyBytes
// fails the request, so MGET stops there.
void mget(KeyCall& call) {
  call.out.array(call.args.size() - 1);
  for (size_t i = 1; i < call.args.size() && call.out.bytes() <= kMaxKeyReplyBytes; ++i)
    call.reply_value(call.key.string());
}

void mset(KeyCall& call) {
  if (call.args.size() % 2 == 0) return call.out.error(arity_error(call.command));
  const bool is_conditional = call.command.name == "msetnx";
  const bool applies = !is_conditional || !call.key.exists();
  is_conditional ? call.out.integer(applies ? 1 : 0) : call.out.ok();
  if (applies) call.writer->set_string(call.args.back(), /*expires_at_ms=*/0);
}

void strlen(KeyCall& call) {
  if (call.check_type(Type::kString)) call.out.integer(int64_t(string_or(call, "").text().size()));
}

void append(KeyCall& call) {
  if (!call.check_type(Type::kString)) return;
  const std::string value = concat({string_or(call, "").text(), call.args[2]});
  if (!call.check_value_size(value.size())) return;
  call.writer->set_string(value, call.key.expires_at_ms());
  call.out.integer(int64_t(value.size()));
}

// Both indexes are inclusive, and a negative one counts from the end.
void getrange(KeyCall& call) {
  const std::optional<int64_t> start = call.integer(2);
  const std::optional<int64_t> end = start ? call.integer(3) : std::nullopt;
  if (!start || !end || !call.check_type(Type::kString)) return;
  const Value value = string_or(call, "");
  const int64_t size = int64_t(value.text().size());
  const auto offset = [&](int64_t index) {
    return index < 0 ? std::max<int64_t>(size + index, 0) : index;
  };
  const int64_t first = offset(*start);
  const int64_t last = std::min(offset(*end), size - 1);
  // A reversed range is empty even if both of its indexes were clamped to 0.
  if (first > last || (*start < 0 && *end < 0 && *start > *end)) return call.out.bulk("");
  call.out.bulk(value.text().substr(size_t(first), size_t(last - first + 1)));
}

void setrange(KeyCall& call) {
  const std::optional<int64_t> offset = call.integer(2);
  if (!offset) return;
  if (*offset < 0) return call.out.error("ERR offset is out of range");
  if (!call.check_type(Type::kString)) return;
  std::string value(string_or(call, "").text());
  if (const std::string_view part = call.args[3]; !part.empty()) {
    const uint64_t end = uint64_t(*offset) + part.size();
    if (!call.check_value_size(end)) return;
    value.resize(std::max<size_t>(value.size(), end));
    value.replace(size_t(*offset), part.size(), part);
    call.writer->set_string(value, call.key.expires_at_ms());
  }
  call.out.integer(int64_t(value.size()));
}

// INCR, DECR, INCRBY and DECRBY. The amount is added to this replica's own total (its subtotal)
// instead of the string, so that concurrent increments are all kept.
void incr(KeyCall& call) {
  std::optional<int64_t> amount = call.args.size() > 2 ? call.integer(2) : 1;
  if (!amount) return;
  if (call.command.name.starts_with('d')) {
    if (*amount == INT64_MIN) return call.out.error("ERR decrement would overflow");
    amount = -*amount;
  }
  if (!call.check_type(Type::kString)) return;
  const std::optional<int64_t> value = parse_integer(string_or(call, "0").text());
  if (!value) return call.out.error(kIntegerError);
  int64_t sum = 0;
  if (__builtin_add_overflow(*value, *amount, &sum) ||
      !call.writer->increment(call.key, kStringSubtotalPrefix, *amount))
    return call.out.error(kOverflowError);
  call.out.integer(sum);
}

void incrbyfloat(KeyCall& call) {
  if (!call.check_type(Type::kString)) return;
  const Value value = string_or(call, "0");
  if (!is_float(value.text()) || !is_float(call.args[2])) return call.out.error(kFloatError);
  const std::optional<std::string> sum = add_floats(value.text(), call.args[2]);
  if (!sum) return call.out.error(kInfinityError);
  call.writer->set_string(*sum, call.key.expires_at_ms());
  call.out.bulk(*sum);
}

}  // namespace vordb::redis::on_key
