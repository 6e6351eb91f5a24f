#include "core/types/redis/ordered/multi_pop.h"

#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/key_call.h"

namespace vordb::redis {

namespace {

bool is_list_end(std::string_view word) {
  return matches_keyword(word, "left") || matches_keyword(word, "right");
}

}  // namespace

MultiPop::MultiPop(const Command& command, Arguments arguments) : command_(command) {
  if (command.keys.count != 0) {
    parse_counted(arguments);
  } else if (is_move()) {
    keys_ = arguments.subspan(1, 1);
    const bool has_ends = command.name == "blmove";
    plain_ = {"lmove", "", keys_[0], has_ends ? arguments[3] : "right",
              has_ends ? arguments[4] : "left"};
    if (!is_list_end(plain_[3]) || !is_list_end(plain_[4])) error_ = kSyntaxError;
  } else {
    keys_ = arguments.subspan(1, arguments.size() - 2);
    plain_ = {command.name.substr(1), ""};  // the name without its B
  }
  if (error_.empty() && command.has(Command::kBlocks))
    parse_timeout(command.keys.count != 0 ? arguments[1] : arguments.back());
}

// Parses `numkeys key... END [COUNT count]`.
void MultiPop::parse_counted(Arguments arguments) {
  const Arguments rest = arguments.subspan(size_t(command_.keys.count) + 1);
  const int64_t keys = parse_integer(arguments[size_t(command_.keys.count)]).value_or(0);
  error_ = keys <= 0 ? "ERR numkeys should be greater than 0" : kSyntaxError;
  if (keys <= 0 || uint64_t(keys) >= rest.size()) return;
  keys_ = rest.first(size_t(keys));
  const Arguments options = rest.subspan(keys_.size());
  const bool is_list = type() == Type::kList;
  if (matches_keyword(options[0], is_list ? "left" : "min")) {
    plain_ = {is_list ? "lpop" : "zpopmin", "", "1"};
  } else if (matches_keyword(options[0], is_list ? "right" : "max")) {
    plain_ = {is_list ? "rpop" : "zpopmax", "", "1"};
  } else {
    return;
  }
  const bool has_count = options.size() >= 3 && matches_keyword(options[1], "count");
  if (has_count) plain_[2] = options[2];
  if (parse_integer(plain_[2]).value_or(0) <= 0) {
    error_ = "ERR count should be greater than 0";
  } else if (options.size() == (has_count ? 3 : 1)) {
    error_ = {};
  }
}

void MultiPop::parse_timeout(std::string_view text) {
  const std::optional<int64_t> ms = parse_seconds_as_ms(text);
  if (!ms) {
    error_ = "ERR timeout is not a float or out of range";
  } else if (*ms < 0) {
    error_ = "ERR timeout is negative";
  } else if (*ms == INT64_MAX) {
    error_ = "ERR timeout is out of range";
  } else {
    timeout_ms_ = uint64_t(*ms);
  }
}

ArgumentList MultiPop::plain_pop(std::string_view key) const {
  ArgumentList pop = plain_;
  pop[1] = key;
  return pop;
}

void MultiPop::write_reply(std::string_view key, std::string_view reply, bool has_blocked,
                           ReplyWriter out) const {
  if (is_empty(reply)) return is_move() && !has_blocked ? out.null() : out.null_array();
  if (is_error(reply) || is_move()) return out.raw(reply);
  const bool has_count = command_.keys.count != 0, has_scores = type() == Type::kSortedSet;
  out.array(has_scores && !has_count ? 3 : 2);
  out.bulk(key);
  // With a count, members are paired with their scores, as RESP3 does for a plain pop.
  if (!has_scores || (has_count && out.is_resp3())) return out.raw(reply);
  const int64_t pairs = take_number(reply) / 2;
  if (!has_count) return out.raw(reply);
  out.array(size_t(pairs));
  while (!reply.empty()) {
    out.array(2);
    out.raw(take_reply(reply));
    out.raw(take_reply(reply));
  }
}

// In a transaction or script, all keys are equal, and the command does not block.
void on_key::multi_pop(KeyCall& call) {
  const MultiPop pop(call.command, call.args);
  if (!pop.error().empty()) return call.out.error(pop.error());
  const ArgumentList arguments = pop.plain_pop(pop.keys()[0]);
  std::string reply;
  ReplyWriter out(&reply, call.out.is_resp3());
  KeyCall plain{*find_command(arguments[0]), arguments, call.key, call.writer, out, call.context};
  plain.command.on_key(plain);
  pop.write_reply(arguments[1], reply, /*has_blocked=*/false, call.out);
}

}  // namespace vordb::redis
