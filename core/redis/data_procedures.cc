// Commands on several keys, and commands that are too large for one request. None is atomic.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "core/redis/job.h"
#include "core/redis/sintercard_options.h"
#include "core/types/redis/commands/program.h"
#include "core/types/redis/commands/score_arguments.h"

namespace vordb::redis::procedure {

namespace {

bool is_wrong_type(std::string_view reply) { return reply.starts_with("-WRONGTYPE"); }

size_t smaller_chunk(size_t members) { return std::max<size_t>(members / 4, 1); }

// Combines the replies to the parts of a command: adds integers, and concatenates aggregates.
class CombinedReply {
 public:
  // With `keeps_last`, an integer replaces the earlier ones.
  explicit CombinedReply(Job& job, bool keeps_last = false) : job_(job), keeps_last_(keeps_last) {}

  // Returns false once the command has failed.
  bool add(const ClientReply& reply) {
    std::string_view rest = reply.value;
    if (is_error(rest)) {
      if (error_.empty() || reply.error.outcome == Outcome::kUnknown) error_ = rest;
      return false;
    }
    has_written_ |= reply.operation == Operation::kRedisWrite;
    type_ = rest.empty() ? '+' : rest[0];
    if (type_ != '+') {
      total_ = (keeps_last_ ? 0 : total_) + take_number(rest);
      items_ += rest;
    }
    if (error_.empty()) error_ = job_.check_memory(items_.size());
    return error_.empty();
  }
  Job::ReplyHandler taker() {
    return [this](size_t, ClientReply& reply) { return add(reply); };
  }

  bool has_failed() const { return !error_.empty(); }
  const std::string& error() const { return error_; }
  int64_t total() const { return total_; }
  std::string_view items() const { return items_; }

  void write() const {
    if (has_failed() && has_written_ && !error_.starts_with("-UNCERTAIN")) {
      job_.output += concat({"-UNCERTAIN the command was applied only in part: ",
                             std::string_view(error_).substr(1)});
    } else if (has_failed()) {
      job_.output += error_;
    } else if (type_ == '+') {
      job_.out().ok();
    } else {
      job_.output.append(1, type_).append(std::to_string(total_)).append("\r\n").append(items_);
    }
  }
  // Keeps the result of the parts that succeeded.
  void ignore_error() { error_.clear(); }

 private:
  Job& job_;
  const bool keeps_last_;
  char type_ = '+';
  int64_t total_ = 0;
  std::string items_;
  std::string error_;
  bool has_written_ = false;
};

// Runs a command that names many members in chunks. Each takes `step` arguments, which follow the
// first `fixed` ones. Only the owners know the size of the stored
// values, so the chunks shrink if one is rejected as too large.
Task run_chunks(Job& job, Arguments args, size_t fixed, size_t step, CombinedReply* result) {
  size_t max_members = kMaxProgramMembers;
  // One at a time: chunks that queue for the same key would time out together.
  for (size_t first = fixed; first < args.size() && !result->has_failed();) {
    ArgumentList chunk(args.data(), args.data() + fixed);
    size_t end = first;
    for (size_t bytes = 0; end < args.size() && (end - first) / step < max_members; end += step) {
      bytes += args[end].size() + (step == 2 ? args[end + 1].size() : 0);
      if (end > first && bytes > kMaxProgramBytes) break;
    }
    chunk.insert(chunk.end(), args.data() + first, args.data() + end);
    ClientReply reply;
    co_await job.send(job.request(chunk), &reply);
    if (is_too_large(reply) && end - first > step) {
      max_members = smaller_chunk((end - first) / step);
      continue;
    }
    result->add(reply);
    first = end;
  }
}

// The result of SINTER, SUNION or SDIFF.
struct SetResult {
  uint64_t size = 0;
  std::string members;  // as RESP bulk strings
  std::string error;
};

Task unite(Job& job, Arguments keys, SetResult* result) {
  constexpr size_t kNodeBytes = 80;
  std::set<std::string, std::less<>> members;
  size_t bytes = 0;
  const auto take = [&](size_t, ClientReply& reply) {
    std::string_view rest = reply.value;
    if (is_error(rest)) result->error = rest;
    for (int64_t left = is_error(rest) ? 0 : take_number(rest); left > 0; --left) {
      const std::string_view member = take_bulk(rest);
      if (members.emplace(member).second) bytes += member.size() + kNodeBytes;
    }
    if (result->error.empty()) result->error = job.check_memory(bytes);
    return result->error.empty();
  };
  for (size_t i = 0; i < keys.size() && result->error.empty(); ++i)
    co_await job.read_pages("smembers", keys[i], take);
  result->size = members.size();
  while (result->error.empty() && !members.empty())
    ReplyWriter(&result->members, false).bulk(members.extract(members.begin()).value());
}

// `probe` is an SMISMEMBER command. Keeps the members for which it returns `is_member`.
Task filter_members(Job& job, bool is_member, ArgumentList* probe, std::string* error) {
  CombinedReply found(job);
  co_await run_chunks(job, *probe, /*fixed=*/2, /*step=*/1, &found);
  *error = found.error();
  std::string_view flags = found.items();
  size_t kept = 2;
  for (size_t i = 2; i < probe->size() && error->empty(); ++i) {
    if ((take_number(flags) != 0) == is_member) (*probe)[kept++] = (*probe)[i];
  }
  probe->resize(kept);
}

// Computes an intersection or a difference. It reads only the smallest set or the first one,
// respectively, and looks its members up in the others. With `count_up_to`, it only counts them.
Task filter_set(Job& job, bool intersects, Arguments keys, std::optional<uint64_t> count_up_to,
                SetResult* result) {
  std::vector<std::pair<int64_t, std::string_view>> sets;  // size and key
  const auto make = [&](size_t i) { return job.request({"scard", keys[i]}); };
  const auto take = [&](size_t i, ClientReply& reply) {
    std::string_view size = reply.value;
    if (is_error(size) && result->error.empty()) result->error = size;
    sets.emplace_back(take_number(size), keys[i]);
    return result->error.empty();
  };
  co_await job.send_all(keys.size(), make, take);
  if (intersects) std::sort(sets.begin(), sets.end());
  if (!result->error.empty() || sets[0].first == 0) co_return;
  ClientReply page;
  do {
    ClientRequest request = job.request({"smembers", sets[0].second});
    request.after = std::move(page.next);
    co_await job.send(std::move(request), &page);
    std::string_view rest = page.value;
    if (is_error(rest)) result->error = rest;
    ArgumentList probe = {"smismember", ""};
    for (int64_t left = is_error(rest) ? 0 : take_number(rest); left > 0; --left)
      probe.push_back(take_bulk(rest));
    for (size_t i = 1; i < sets.size() && probe.size() > 2; ++i) {
      probe[1] = sets[i].second;
      if (sets[i].first != 0) co_await filter_members(job, intersects, &probe, &result->error);
    }
    result->size += probe.size() - 2;
    for (size_t i = 2; i < probe.size() && !count_up_to; ++i)
      ReplyWriter(&result->members, false).bulk(probe[i]);
    if (result->error.empty()) result->error = job.check_memory(result->members.size());
  } while (page.next && result->error.empty() && result->size < count_up_to.value_or(UINT64_MAX));
}

// Picks `count` members, which may repeat, with several smaller requests.
Task sample_with_repetition(Job& job, Arguments args, uint64_t count) {
  if (count > Job::kMaxReplyBytes / std::size("$0\r\n\r"))
    co_return job.out().error(Job::kReplyLimitError);
  CombinedReply result(job);
  ArgumentList smaller(args.begin(), args.end());
  uint64_t chunk = std::min<uint64_t>(smaller_chunk(count), kMaxRepeatedSamples / 5);
  while (count > 0 && !result.has_failed()) {
    co_await job.yield();
    chunk = std::min(chunk, count);
    const std::string negated = "-" + std::to_string(chunk);
    smaller[2] = negated;
    ClientReply reply;
    co_await job.send(job.request(smaller), &reply);
    if (is_too_large(reply) && chunk > 1) {
      chunk = smaller_chunk(chunk);
    } else {
      result.add(reply);
      count -= chunk;
    }
  }
  result.write();
}

// Picks `count` distinct members from all pages of the key, by reservoir sampling (Vitter, "Random
// Sampling with a Reservoir", 1985, algorithm R).
Task sample_distinct(Job& job, Arguments args, uint64_t count) {
  const bool has_values = args.size() == 4, is_sorted = matches_keyword(args[0], "zrandmember");
  // In RESP3, ZRANGE has paired the members with their scores already.
  const bool is_paired = has_values && is_sorted && job.session.client.is_resp3;
  const bool adds_pairs = has_values && !is_sorted && job.session.client.is_resp3;
  std::vector<std::string> picked;
  std::string error;
  size_t bytes = 0;
  uint64_t seen = 0;
  const auto take = [&](size_t, ClientReply& reply) {
    std::string_view rest = reply.value;
    if (is_error(rest)) error = rest;
    for (take_number(rest); error.empty() && !rest.empty(); ++seen) {
      const std::string_view item = rest;
      take_reply(rest);
      if (has_values && !is_paired) take_reply(rest);
      const uint64_t slot = seen < count ? seen : job.session.host.random() % (seen + 1);
      if (slot >= count) continue;
      if (slot == picked.size()) picked.emplace_back();
      bytes += item.size() - rest.size() - picked[slot].size();
      picked[slot] = std::string(item.substr(0, item.size() - rest.size()));
    }
    if (error.empty()) error = job.check_memory(bytes + picked.size() * sizeof(std::string));
    return error.empty();
  };
  const char* const name = matches_keyword(args[0], "srandmember") ? "smembers"
                           : has_values                            ? "hgetall"
                                                                   : "hkeys";
  if (is_sorted) {
    ArgumentList all{"zrange", args[1], "0", "-1"};
    if (has_values) all.push_back("withscores");
    const auto take_page = [&](ClientReply& reply, bool) { return take(0, reply); };
    co_await job.walk(all, take_page);
  } else {
    co_await job.read_pages(name, args[1], take);
  }
  if (!error.empty()) co_return job.out().raw(error);
  job.out().array(picked.size() * (has_values && !job.session.client.is_resp3 ? 2 : 1));
  for (std::string& item : picked) {
    if (adds_pairs) job.out().array(2);
    job.output += std::exchange(item, {});
  }
}

// Creates the keys of MSETNX with SETNX, because another client may have created one since they
// were checked. The smallest key goes first and alone, so that of two commands on the same keys,
// one has no effect.
Task create_all(Job& job, Arguments args) {
  std::map<std::string_view, std::string_view> last_values;
  for (size_t i = 1; i < args.size(); i += 2) {
    last_values[args[i]] = args[i + 1];
    job.slice.charge_item(args[i]);
    if (job.slice.is_spent()) co_await job.yield();
  }
  const std::vector<std::pair<std::string_view, std::string_view>> pairs(last_values.begin(),
                                                                         last_values.end());
  const auto make = [&](size_t i) {
    return job.request({"setnx", pairs[i].first, pairs[i].second});
  };
  const auto make_later = [&](size_t i) { return make(i + 1); };
  CombinedReply created(job);
  co_await job.send_all(1, make, created.taker());
  if (created.total() == 0) co_return created.write();
  co_await job.send_all(pairs.size() - 1, make_later, created.taker());
  if (created.has_failed()) co_return created.write();
  if (std::cmp_equal(created.total(), pairs.size())) co_return job.out().integer(1);
  job.out().error(
      "UNCERTAIN the command was applied only in part: another client has created one of its keys "
      "meanwhile; check the keys");
}

}  // namespace

Task sum_over_keys(Job& job, Arguments args) {
  CombinedReply result(job);
  const auto make = [&](size_t i) { return job.request({args[0], args[i + 1]}); };
  co_await job.send_all(args.size() - 1, make, result.taker());
  result.write();
}

Task mget(Job& job, Arguments args) {
  std::string values, error;
  const auto make = [&](size_t i) { return job.request({"get", args[i + 1]}); };
  const auto take = [&](size_t, ClientReply& reply) {
    if (!error.empty()) return false;
    if (is_wrong_type(reply.value)) {
      ReplyWriter(&values, job.session.client.is_resp3).null();
    } else {
      (is_error(reply.value) ? error : values) += reply.value;
    }
    if (error.empty()) error = job.check_memory(values.size());
    return error.empty();
  };
  co_await job.send_all(args.size() - 1, make, take);
  if (error.empty()) job.out().array(args.size() - 1);
  job.output += error.empty() ? values : error;
}

Task mset(Job& job, Arguments args) {
  if (args.size() % 2 == 0) co_return job.out().error(arity_error(*find_command(args[0])));
  CombinedReply result(job);
  const auto make = [&](size_t i) {
    return job.request({"set", args[2 * i + 1], args[2 * i + 2]});
  };
  co_await job.send_all(args.size() / 2, make, result.taker());
  result.write();
}

Task msetnx(Job& job, Arguments args) {
  if (args.size() % 2 == 0) co_return job.out().error(arity_error(*find_command(args[0])));
  CombinedReply existing(job);
  const auto make = [&](size_t i) { return job.request({"exists", args[2 * i + 1]}); };
  co_await job.send_all(args.size() / 2, make, existing.taker());
  if (existing.has_failed()) co_return existing.write();
  if (existing.total() > 0) co_return job.out().integer(0);
  co_await create_all(job, args);
}

Task in_chunks(Job& job, Arguments args) {
  const Command& command = *find_command(args[0]);
  const bool has_scores = command.needs == Needs::kEachScored;
  const size_t fixed = has_scores ? AddOptions(args).first_pair : 2;
  const size_t step = has_scores || command.needs == Needs::kEachField ? 2 : 1;
  if (const std::string_view error = has_scores ? AddOptions(args).error(args) : ""; !error.empty())
    co_return job.out().error(error);
  if ((args.size() - fixed) % step != 0) co_return job.out().error(arity_error(command));
  // A push replies with the length of its list.
  CombinedReply result(job, /*keeps_last=*/command.needs == Needs::kNewElements);
  co_await run_chunks(job, args, fixed, step, &result);
  result.write();
}

// After a failure, a pop still returns the elements that it has removed.
Task walk_in_pages(Job& job, Arguments args) {
  const Command& command = *find_command(args[0]);
  const bool removes = command.has(Command::kWrites) && !command.has(Command::kAddsData);
  CombinedReply pages(job, /*keeps_last=*/!command.has(Command::kReads));
  bool has_pages = false;
  const auto take = [&](ClientReply& reply, bool is_last) {
    // The other pages of a search have neither an effect nor a result.
    const bool is_part = removes || reply.value.starts_with('*');
    if (is_last && !has_pages) {
      job.output += reply.value;
    } else if (!is_null(reply.value) && (is_part || has_pages)) {
      has_pages = true;
      const bool continues = pages.add(reply);
      if (!continues && removes && command.has(Command::kReads) &&
          reply.error.outcome != Outcome::kUnknown)
        pages.ignore_error();
      return continues;
    }
    return true;
  };
  co_await job.walk(args, take);
  if (has_pages) pages.write();
}

Task in_pages(Job& job, Arguments args) {
  CombinedReply result(job);
  co_await job.read_pages(args[0], args[1], result.taker());
  result.write();
}

// After a failure, the members that were already removed are still returned.
Task spop(Job& job, Arguments args) {
  const int64_t wanted = parse_integer(args[2]).value_or(0);
  CombinedReply result(job);
  int64_t max_count = kMaxProgramMembers;
  for (int64_t requested = 0; requested == result.total() && requested < wanted;) {
    const int64_t count = std::min(wanted - requested, max_count);
    ClientRequest request = job.request({"spop", args[1], std::to_string(count)});
    ClientReply reply;
    co_await job.send(std::move(request), &reply);
    if (is_too_large(reply) && count > 1) {
      max_count = int64_t(smaller_chunk(size_t(count)));
      continue;
    }
    requested += count;
    if (result.add(reply)) continue;
    if (result.total() > 0 && reply.error.outcome != Outcome::kUnknown) result.ignore_error();
    break;
  }
  result.write();
}

Task sample(Job& job, Arguments args) {
  ClientReply reply;
  co_await job.send(job.request(args), &reply);
  const int64_t count = parse_integer(args[2]).value_or(0);
  if (!is_too_large(reply)) {
    job.output += reply.value;
  } else if (count < 0) {
    co_await sample_with_repetition(job, args, 0 - uint64_t(count));
  } else {
    co_await sample_distinct(job, args, uint64_t(count));
  }
}

Task combine_sets(Job& job, Arguments args) {
  SetResult result;
  if (matches_keyword(args[0], "sunion")) {
    co_await unite(job, args.subspan(1), &result);
  } else {
    co_await filter_set(job, matches_keyword(args[0], "sinter"), args.subspan(1), std::nullopt,
                        &result);
  }
  if (!result.error.empty()) co_return job.out().raw(result.error);
  job.out().set(result.size);
  job.output += result.members;
}

Task sintercard(Job& job, Arguments args) {
  const SintercardOptions options = parse_sintercard_options(args);
  if (!options.error.empty()) co_return job.out().error(options.error);
  SetResult result;
  co_await filter_set(job, true, options.keys, options.limit, &result);
  if (!result.error.empty()) co_return job.out().raw(result.error);
  job.out().integer(int64_t(std::min(result.size, options.limit)));
}

}  // namespace vordb::redis::procedure
