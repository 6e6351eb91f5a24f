// Commands on several keys, and commands that are too large for one request. None is atomic.
#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/sort_unique.h"
#include "core/redis/commands/program.h"
#include "core/redis/session/job.h"

namespace vordb::redis::procedure {

namespace {

bool is_wrong_type(std::string_view reply) { return reply.starts_with("-WRONGTYPE"); }

// Combines the replies to the parts of a command: adds integers, and concatenates aggregates.
class CombinedReply {
 public:
  explicit CombinedReply(Job& job) : job_(job) {}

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
      total_ += take_number(rest);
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
  char type_ = '+';
  int64_t total_ = 0;
  std::string items_;
  std::string error_;
  bool has_written_ = false;
};

// Runs SMEMBERS or a similar command, one page at a time.
Task read_pages(Job& job, std::string_view name, std::string_view key, CombinedReply* result) {
  ClientReply reply;
  do {
    ClientRequest request = job.request({name, key});
    request.after = std::move(reply.next);
    co_await job.send(std::move(request), &reply);
  } while (result->add(reply) && reply.next);
}

using Members = std::vector<std::string>;

// Computes SINTER, SUNION or SDIFF, selected by `name`. Returns the RESP error in `error`.
Task combine(Job& job, std::string_view name, Arguments keys, Members* result, std::string* error) {
  for (size_t i = 0; i < keys.size(); ++i) {
    CombinedReply pages(job);
    co_await read_pages(job, "smembers", keys[i], &pages);
    if (pages.has_failed()) {
      *error = pages.error();
      co_return;
    }
    Members next, combined;
    for (std::string_view rest = pages.items(); !rest.empty();) next.emplace_back(take_bulk(rest));
    sort_unique(next);
    const auto to = std::back_inserter(combined);
    if (i == 0 || matches_keyword(name, "sunion")) {
      std::set_union(result->begin(), result->end(), next.begin(), next.end(), to);
    } else if (matches_keyword(name, "sdiff")) {
      std::set_difference(result->begin(), result->end(), next.begin(), next.end(), to);
    } else {
      std::set_intersection(result->begin(), result->end(), next.begin(), next.end(), to);
    }
    *result = std::move(combined);
    size_t bytes = 0;
    for (const std::string& member : *result) bytes += member.size() + sizeof(std::string);
    *error = job.check_memory(bytes);
    if (!error->empty()) co_return;
  }
}

Task set_all(Job& job, Arguments args, CombinedReply* result) {
  const auto make = [&](size_t i) {
    return job.request({"set", args[2 * i + 1], args[2 * i + 2]});
  };
  co_await job.send_all(args.size() / 2, make, result->taker());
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
  co_await set_all(job, args, &result);
  result.write();
}

Task msetnx(Job& job, Arguments args) {
  if (args.size() % 2 == 0) co_return job.out().error(arity_error(*find_command(args[0])));
  CombinedReply existing(job), written(job);
  const auto make = [&](size_t i) { return job.request({"exists", args[2 * i + 1]}); };
  co_await job.send_all(args.size() / 2, make, existing.taker());
  if (existing.has_failed()) co_return existing.write();
  if (existing.total() > 0) co_return job.out().integer(0);
  co_await set_all(job, args, &written);
  written.has_failed() ? written.write() : job.out().integer(1);
}

Task in_chunks(Job& job, Arguments args) {
  const Command& command = *find_command(args[0]);
  const size_t step = command.needs == Needs::kEachField ? 2 : 1;
  if ((args.size() - 2) % step != 0) co_return job.out().error(arity_error(command));
  std::vector<size_t> starts = {2};
  size_t bytes = 0;
  for (size_t i = 2; i < args.size(); i += step) {
    const size_t member_bytes = args[i].size() + (step == 2 ? args[i + 1].size() : 0);
    const size_t members = (i - starts.back()) / step;
    if (members == kMaxProgramMembers || (members > 0 && bytes + member_bytes > kMaxProgramBytes)) {
      starts.push_back(i);
      bytes = 0;
    }
    bytes += member_bytes;
  }
  starts.push_back(args.size());
  // One at a time: chunks that queue for the same key would time out together.
  CombinedReply result(job);
  for (size_t i = 0; i + 1 < starts.size() && !result.has_failed(); ++i) {
    ArgumentList chunk(args.begin(), args.begin() + 2);
    chunk.insert(chunk.end(), args.data() + starts[i], args.data() + starts[i + 1]);
    ClientReply reply;
    co_await job.send(job.request(chunk), &reply);
    result.add(reply);
  }
  result.write();
}

Task in_pages(Job& job, Arguments args) {
  CombinedReply result(job);
  co_await read_pages(job, args[0], args[1], &result);
  result.write();
}

// After a failure, the members that were already removed are still returned.
Task spop(Job& job, Arguments args) {
  const int64_t wanted = parse_integer(args[2]).value_or(0);
  CombinedReply result(job);
  for (int64_t requested = 0; requested == result.total() && requested < wanted;) {
    const int64_t count = std::min<int64_t>(wanted - requested, kMaxProgramMembers);
    requested += count;
    ClientRequest request = job.request({"spop", args[1], std::to_string(count)});
    ClientReply reply;
    co_await job.send(std::move(request), &reply);
    if (result.add(reply)) continue;
    if (result.total() > 0 && reply.error.outcome != Outcome::kUnknown) result.ignore_error();
    break;
  }
  result.write();
}

Task combine_sets(Job& job, Arguments args) {
  Members members;
  std::string error;
  co_await combine(job, args[0], args.subspan(1), &members, &error);
  if (!error.empty()) co_return job.out().raw(error);
  ReplyWriter out = job.out();
  out.set(members.size());
  for (const std::string& member : members) out.bulk(member);
}

Task sintercard(Job& job, Arguments args) {
  const int64_t keys = parse_integer(args[1]).value_or(0);
  if (keys < 1) co_return job.out().error("ERR numkeys should be greater than 0");
  if (size_t(keys) > args.size() - 2)
    co_return job.out().error("ERR Number of keys can't be greater than number of args");
  int64_t limit = 0;
  for (size_t i = 2 + size_t(keys); i < args.size(); i += 2) {
    if (!matches_keyword(args[i], "limit") || i + 1 == args.size())
      co_return job.out().error(kSyntaxError);
    limit = parse_integer(args[i + 1]).value_or(-1);
    if (limit < 0) co_return job.out().error("ERR LIMIT can't be negative");
  }
  Members members;
  std::string error;
  co_await combine(job, "sinter", args.subspan(2, size_t(keys)), &members, &error);
  if (!error.empty()) co_return job.out().raw(error);
  const int64_t size = int64_t(members.size());
  job.out().integer(limit == 0 ? size : std::min(size, limit));
}

}  // namespace vordb::redis::procedure
