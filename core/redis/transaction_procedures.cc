// MULTI, EXEC, DISCARD and WATCH. The commands of a transaction on one key run as one request, and
// so are atomic on the owner that executes them. If they exceed the limits of a request, the
// transaction fails without effect, unless it only adds or trims. In a transaction on several keys,
// the commands on each key are one request if they fit (B4 in docs/internals/redis.md). So is a
// batch of pipelined writes (job.h).
//
// After WATCH, the check of the watched key and the commands on that key are one request. The other
// commands run only if the check has succeeded (B2 in docs/internals/redis.md).
#include <algorithm>
#include <map>
#include <utility>

#include "core/redis/database_choice.h"
#include "core/redis/job.h"
#include "core/redis/sintercard_options.h"
#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/program.h"

namespace vordb::redis::procedure {

namespace {

constexpr size_t kErrorBytes = 128;  // replacing a smaller reply with an error would save nothing
constexpr std::string_view kTooLargeError =
    "EXECABORT the transaction on one key is too large to be atomic, and had no effect; the limits "
    "are 10,000 commands, 1,000 members, 10 MB, 10,000 members or 4 MiB removed by range and, if "
    "it only reads, 50,000 visited members; split it, or use a pipeline without MULTI";

// The arguments are decoded on demand, because they need several times the memory of `encoded`.
struct QueuedCommand {
  const Command* command = nullptr;
  std::string_view encoded;
  size_t group_size = 1;  // if larger, the next commands belong to the same request

  ArgumentList arguments() const {
    ArgumentList decoded;
    std::string_view input = encoded;
    take_command(input, &decoded);
    return decoded;
  }
  bool accesses_data() const {
    if (command->procedure == script_load) return false;
    if (command->procedure == sintercard) return has_keys();  // without keys, it only fails
    return command->has(Command::kReads) || command->has(Command::kWrites);
  }
  bool has_keys() const { return !keys_of(*command, arguments()).empty(); }
};
using Queue = std::span<const QueuedCommand>;

std::vector<QueuedCommand> decode_queue(std::string_view commands, size_t count) {
  std::vector<QueuedCommand> queue;
  queue.reserve(count);
  std::string unused_error;
  ArgumentList arguments;
  for (std::string_view rest = commands; !rest.empty();) {
    const std::string_view before = rest;
    arguments.clear();
    take_command(rest, &arguments);
    queue.push_back(
        {resolve_command(arguments, &unused_error), before.substr(0, before.size() - rest.size())});
  }
  return queue;
}

// Returns the range from the first command with a key to the last, if these are different commands
// and the range accesses no key with another name. Otherwise returns an empty range. Commands such
// as PING and SELECT may be among them.
Queue commands_on_one_name(Queue queue) {
  while (!queue.empty() && !queue.front().has_keys()) queue = queue.subspan(1);
  while (!queue.empty() && !queue.back().has_keys()) queue = queue.first(queue.size() - 1);
  if (queue.size() < 2) return {};
  const std::string_view key = keys_of(*queue[0].command, queue[0].arguments())[0];
  for (const QueuedCommand& each : queue) {
    const std::vector<std::string_view> keys = keys_of(*each.command, each.arguments());
    if (each.command->procedure == rename || each.command->procedure == combine_sorted_sets)
      return {};
    if (keys.empty() ? each.accesses_data()
                     : size_t(std::count(keys.begin(), keys.end(), key)) != keys.size())
      return {};
  }
  return queue;
}

// How to execute a transaction.
struct Plan {
  Queue commands = {};        // the range that must be atomic; empty: run key by key
  std::string database = {};  // that of the key of `commands`
  std::string error = {};     // if set, the transaction fails without effect
};

// The commands on the key become one request, which has one database, user and protocol version.
// These must be known before any command runs, so that the transaction can fail without effect.
Plan plan_transaction(const Session& session, Queue queue) {
  const Queue commands = commands_on_one_name(queue);
  if (commands.empty()) return {};
  Plan plan{commands};
  std::string selected = session.client.database;
  for (const QueuedCommand& each : Queue(queue.data(), commands.data() + commands.size())) {
    if (each.command->procedure == select) {
      DatabaseChoice choice = choose_database(session.host, each.arguments()[1]);
      if (!choice.error.empty()) {
        return {.error = concat({"EXECABORT the transaction on one key had no effect, because its "
                                 "SELECT would fail: ",
                                 choice.error})};
      }
      selected = std::move(choice.bucket);
    } else if (each.command->has(Command::kChangesSession)) {
      return {.error = concat({"EXECABORT the transaction on one key cannot be atomic with ",
                               to_upper(each.command->name),
                               ", and had no effect; send that command before MULTI"})};
    } else if (each.has_keys()) {
      if (plan.database.empty()) plan.database = selected;
      if (plan.database != selected) return {};
    }
  }
  return plan;
}

// Appends the reply to one command, or an error if it is large and memory is scarce.
void append_bounded(Job& job, std::string_view reply) {
  const std::string error = reply.size() > kErrorBytes ? job.check_memory(reply.size()) : "";
  job.output += error.empty() ? reply : error;
}

// Runs a command that is not a single request.
Task run_procedure(Job& job, const QueuedCommand& each) {
  // Commands such as INFO never suspend, and a transaction can have 400,000 of them.
  co_await job.yield();
  const ArgumentList arguments = each.arguments();
  const size_t before = job.output.size();
  // The permission may have been revoked since the command was queued (C31).
  if (each.command->has(Command::kAdmin) && !job.try_authorize(Permission::kAdmin, "")) co_return;
  co_await job.execute(*each.command, arguments);
  if (each.command->has(Command::kWrites)) co_return;
  const std::string reply = job.output.substr(before);
  job.output.resize(before);
  append_bounded(job, reply);
}

// If all keys of SINTER, SUNION, SDIFF or SINTERCARD are equal, the reply follows from the set's
// size if this is true, and otherwise equals that of SMEMBERS.
bool needs_only_size(const QueuedCommand& each) {
  return each.command->procedure == sintercard ||
         (each.command->name == "sdiff" && each.arguments().size() > 2);
}

// Encodes those of `commands` that access their key as a Program.
std::string encode_program(Queue commands) {
  std::string program;
  for (const QueuedCommand& each : commands) {
    if (each.command->on_key) {
      program += each.encoded;
    } else if (each.accesses_data()) {
      append_command(ArgumentList{needs_only_size(each) ? "scard" : "smembers",
                                  keys_of(*each.command, each.arguments())[0]},
                     &program);
    }
  }
  return program;
}

// Appends the reply to a command, given that to its counterpart in encode_program().
void append_program_reply(Job& job, const QueuedCommand& each, std::string_view reply) {
  const ArgumentList arguments = each.arguments();
  const bool is_count = each.command->procedure == sintercard;
  const SintercardOptions options =
      is_count ? parse_sintercard_options(arguments) : SintercardOptions{};
  if (!options.error.empty()) return job.out().error(options.error);
  if (is_error(reply) || !needs_only_size(each)) return job.out().raw(reply);
  if (!is_count) return job.out().set(0);
  job.out().integer(int64_t(std::min(uint64_t(take_number(reply)), options.limit)));
}

ClientRequest program_request(Job& job, Queue commands, std::string_view program) {
  const QueuedCommand& first = commands[0];  // it has the key
  ClientRequest request =
      job.session.key_request(*first.command, first.arguments(), std::string(program));
  bool writes = false;
  for (const QueuedCommand& each : commands) {
    if (!each.accesses_data()) continue;
    if (each.command->runs_as_mutation()) request.operation = Operation::kRedisWrite;
    request.runs_script |= each.command->has(Command::kScript);
    writes |= each.command->has(Command::kWrites);
    request.returns_data |= returns_data(*each.command, each.arguments());
  }
  request.is_read_only = request.operation == Operation::kRedisWrite && !writes;
  return request;
}

// Whether the request had no effect, because it exceeds a limit or one of its scripts was aborted.
bool needs_splitting(const ClientReply& reply) {
  return is_too_large(reply) ||
         (reply.kind == ClientReply::Kind::kError && reply.error.code == ErrorCode::kBadRequest);
}

// Returns the requests at the start of `queue` that can be sent together, so that their writes
// share commits. The reply to a write such as GETDEL must not be dropped, so it is sent only if its
// largest reply would fit. Otherwise the reason is stored in `error`.
std::vector<Queue> next_requests(Job& job, Queue queue, std::string* error) {
  std::vector<Queue> requests;
  PendingWrites writes;
  for (size_t reserved_bytes = 0; !queue.empty(); queue = queue.subspan(queue[0].group_size)) {
    const Queue group = queue.first(queue[0].group_size);
    const PendingWrites earlier = writes;
    size_t values = 0;
    for (const QueuedCommand& each : group) {
      const ArgumentList arguments = each.arguments();
      if (earlier.delays(*each.command, arguments)) return requests;
      writes.add(*each.command, arguments);
      values += size_t{writes_and_returns_value(*each.command, arguments)};
    }
    if (values != 0) {
      reserved_bytes += kMaxValueBytes;
      if (job.output.size() + reserved_bytes > Job::kMaxReplyBytes) {
        *error = encode_error(Job::kReplyLimitError);
      } else if (reserved_bytes == kMaxValueBytes) {
        *error = job.check_memory(0);
      }
      reserved_bytes += (values - 1) * kMaxValueBytes;  // in case the group is split
    }
    if (!error->empty() ||
        (group.size() == 1 && !Session::is_single_request(*group[0].command, group[0].arguments())))
      break;
    requests.push_back(group);
  }
  return requests;
}

void append_replies(Job& job, Queue group, const ClientReply& reply) {
  std::string_view rest = reply.value;
  for (const QueuedCommand& each : group) {
    const bool is_whole = group.size() == 1 || reply.kind == ClientReply::Kind::kError;
    const std::string_view own = is_whole ? rest : take_reply(rest);
    each.command->runs_as_mutation() ? job.out().raw(own) : append_bounded(job, own);
  }
}

Task run_in_order(Job& job, Queue queue) {
  while (!queue.empty()) {
    std::string error;
    const std::vector<Queue> requests = next_requests(job, queue, &error);
    if (requests.empty()) {
      if (error.empty()) co_await run_procedure(job, queue[0]);
      for (size_t i = 0; i < queue[0].group_size; ++i) job.output += error;
      queue = queue.subspan(queue[0].group_size);
      continue;
    }
    std::vector<std::pair<Queue, size_t>> rejected;  // with the offset of their replies
    const auto make = [&](size_t i) {
      const Queue group = requests[i];
      if (group.size() > 1) return program_request(job, group, encode_program(group));
      return job.session.key_request(*group[0].command, group[0].arguments(),
                                     std::string(group[0].encoded));
    };
    const auto take = [&](size_t i, ClientReply& reply) {
      if (requests[i].size() > 1 && needs_splitting(reply)) {
        rejected.emplace_back(requests[i], job.output.size());
      } else {
        append_replies(job, requests[i], reply);
      }
      queue = queue.subspan(requests[i].size());
      return true;
    };
    co_await job.send_all(requests.size(), make, take);
    size_t inserted = 0;
    for (const auto& [group, offset] : rejected) {
      std::vector<QueuedCommand> separate(group.begin(), group.end());
      separate[0].group_size = 1;
      const size_t end = job.output.size();
      co_await run_in_order(job, separate);
      std::rotate(job.output.begin() + ptrdiff_t(offset + inserted),
                  job.output.begin() + ptrdiff_t(end), job.output.end());
      inserted += job.output.size() - end;
    }
  }
}

// The commands of a transaction on one of its keys.
struct KeyGroup {
  std::vector<size_t> indexes;
  size_t position = 0;  // the index of the command in whose place the group runs
};

// Groups the single-key commands at the start of `queue`, in the order of execution. A group runs
// in the place of its first command or its last push, which must follow all earlier writes (B3).
std::vector<KeyGroup> group_by_key(Queue queue) {
  std::vector<KeyGroup> groups;
  std::map<std::string_view, size_t> group_of_key;
  for (size_t i = 0; i < queue.size(); ++i) {
    const Command& command = *queue[i].command;
    const ArgumentList arguments = queue[i].arguments();
    if (!command.on_key || !has_one_key(command, arguments)) break;
    const auto [row, is_new] = group_of_key.emplace(first_key(command, arguments), groups.size());
    KeyGroup& group = is_new ? groups.emplace_back() : groups[row->second];
    group.indexes.push_back(i);
    if (is_new || command.has(Command::kPushes)) group.position = i;
  }
  std::ranges::sort(groups, {}, &KeyGroup::position);
  return groups;
}

// Restores the order of the replies after `offset`, which belong to the commands in `indexes`.
void sort_replies(std::string& output, size_t offset, std::span<const size_t> indexes) {
  if (std::ranges::is_sorted(indexes)) return;
  const std::string unsorted = output.substr(offset);
  std::string_view rest = unsorted;
  std::vector<std::string_view> replies(indexes.size());
  for (const size_t index : indexes) replies[index] = take_reply(rest);
  output.resize(offset);
  for (const std::string_view reply : replies) output += reply;
}

// Runs the commands on each key as one request. None moves past a command of another kind.
Task run_by_key(Job& job, Queue queue) {
  while (!queue.empty()) {
    std::vector<QueuedCommand> sorted;
    std::vector<size_t> indexes;
    for (const KeyGroup& group : group_by_key(queue)) {
      const size_t first = sorted.size();
      for (const size_t index : group.indexes) sorted.push_back(queue[index]);
      indexes.insert(indexes.end(), group.indexes.begin(), group.indexes.end());
      if (group.indexes.size() > 1 &&
          Program(encode_program(Queue(sorted).subspan(first))).is_valid())
        sorted[first].group_size = group.indexes.size();
    }
    if (sorted.empty()) sorted.push_back(queue[0]);
    const size_t offset = job.output.size();
    co_await run_in_order(job, sorted);
    sort_replies(job.output, offset, indexes);
    queue = queue.subspan(sorted.size());
  }
}

// Returns the number of commands up to the last removal of a range, or 0 if there is none or the
// transaction may be draining the key: elements that arrive between its steps would then be lost.
size_t count_through_last_trim(Queue commands) {
  size_t count = 0;
  bool has_read = false;
  for (size_t i = 0; i < commands.size(); ++i) {
    const Command& command = *commands[i].command;
    const bool trims = command.name == "ltrim" || command.name.starts_with("zremrange");
    if ((trims && has_read) || command.name == "del" || command.name == "unlink" ||
        command.has(Command::kScript))
      return 0;
    if (trims) count = i + 1;
    has_read |= commands[i].accesses_data() && !command.has(Command::kWrites);
  }
  return count;
}

// Whether the commands only add members and set the TTL. One large command that adds the same
// members would not be atomic either.
bool only_adds_members(Queue commands) {
  return std::ranges::all_of(commands, [](const QueuedCommand& each) {
    const Command& command = *each.command;
    return command.on_key == on_key::expire ||
           (command.procedure == in_chunks && command.has(Command::kAddsData));
  });
}

// Runs `queue`, in which `additions` satisfy only_adds_members(), with few requests.
Task run_in_steps(Job& job, Queue queue, Queue additions) {
  std::vector<QueuedCommand> grouped(queue.begin(), queue.end());
  const auto begin = size_t(additions.data() - queue.data());
  for (size_t i = begin, first = begin, members = 0, bytes = 0; i < begin + additions.size(); ++i) {
    const size_t count = member_count(*queue[i].command, queue[i].arguments());
    members += count;
    bytes += queue[i].encoded.size();
    if (members > kMaxProgramMembers || bytes > kMaxProgramBytes) {
      first = i;
      members = count;
      bytes = queue[i].encoded.size();
    }
    grouped[first].group_size = i - first + 1;
  }
  co_await run_in_order(job, grouped);
}

// The commands on the key run as early as possible, so that no other command, such as SELECT, has
// had an effect if they are too large. Only commands on a whole database must precede them.
Task run_atomically(Job& job, Queue queue, const Plan& plan) {
  const Queue commands = plan.commands;
  const std::string program = encode_program(commands);
  if (!Program(program).is_valid()) {
    if (only_adds_members(commands)) co_return co_await run_in_steps(job, queue, commands);
    co_return void(job.output = encode_error(kTooLargeError));
  }
  const size_t first = size_t(commands.data() - queue.data());
  Queue before = queue.first(first);
  while (!before.empty() && !before.back().accesses_data())
    before = before.first(before.size() - 1);
  co_await run_in_order(job, before);
  // No other command of the connection runs during EXEC, so none sees this selection.
  std::string selected = std::exchange(job.session.client.database, plan.database);
  ClientReply reply;
  co_await job.send(program_request(job, commands, program), &reply);
  job.session.client.database = std::move(selected);
  const bool had_effect = std::any_of(before.begin(), before.end(), [](const QueuedCommand& each) {
    return each.command->has(Command::kWrites) || each.command->has(Command::kChangesSession);
  });
  if (is_too_large(reply) && !had_effect) {
    if (only_adds_members(commands))
      co_return co_await run_in_steps(job, queue.subspan(before.size()), commands);
    // A key that is trimmed only by this transaction would otherwise never shrink again (B4).
    const size_t count = count_through_last_trim(commands);
    if (count == 0) co_return void(job.output = encode_error(kTooLargeError));
    co_await run_in_order(job, queue.first(first + count).subspan(before.size()));
    co_return co_await run_by_key(job, queue.subspan(first + count));
  }
  // An aborted script has undone the whole request.
  if (reply.kind == ClientReply::Kind::kError && reply.error.code == ErrorCode::kBadRequest &&
      !had_effect) {
    job.output = encode_error("EXECABORT the transaction had no effect: " + reply.error.message);
    co_return;
  }
  co_await run_in_order(job, queue.first(first).subspan(before.size()));
  std::string_view replies = reply.value;
  for (const QueuedCommand& each : commands) {
    if (each.accesses_data()) {
      append_program_reply(job, each,
                           reply.kind == ClientReply::Kind::kError ? replies : take_reply(replies));
    } else {
      co_await run_procedure(job, each);
    }
  }
  co_await run_in_order(job, queue.subspan(first + commands.size()));
}

// Finds the commands on the watched key, by their indexes. Returns the error if one of them cannot
// run together with the check, and otherwise an empty string.
std::string find_watched_commands(const Session& session, const Watch& watch, Queue queue,
                                  std::vector<size_t>* indexes) {
  std::string selected = session.client.database;
  for (size_t i = 0; i < queue.size(); ++i) {
    const Command& command = *queue[i].command;
    const ArgumentList arguments = queue[i].arguments();
    const std::vector<std::string_view> keys = keys_of(command, arguments);
    const bool is_watched = selected == watch.database && std::ranges::contains(keys, watch.key);
    const bool is_one_step = command.on_key && has_one_key(command, arguments) &&
                             first_key(command, arguments) == watch.key;
    if (command.procedure == select) {
      DatabaseChoice choice = choose_database(session.host, arguments[1]);
      if (choice.error.empty()) selected = std::move(choice.bucket);
    } else if (command.has(Command::kChangesSession) || command.procedure == flush ||
               (is_watched && !is_one_step)) {
      return concat(
          {"EXECABORT the transaction had no effect, because its ", to_upper(command.name),
           " cannot be atomic with the check of the watched key; use commands on that key "
           "alone"});
    } else if (is_watched) {
      indexes->push_back(i);
    }
  }
  return {};
}

Task run_watched(Job& job, Queue queue, const Watch& watch) {
  std::vector<size_t> indexes;
  if (const std::string error = find_watched_commands(job.session, watch, queue, &indexes);
      !error.empty())
    co_return job.out().error(error);
  const std::string check = encode_command(ArgumentList{"check-watch", watch.key, watch.token});
  std::vector<QueuedCommand> commands{{find_internal_command("check-watch"), check}};
  for (const size_t index : indexes) commands.push_back(queue[index]);
  const std::string program = encode_program(commands);
  if (!Program(program).is_valid()) co_return job.out().error(kTooLargeError);
  std::string selected = std::exchange(job.session.client.database, watch.database);
  ClientReply reply;
  co_await job.send(program_request(job, commands, program), &reply);
  job.session.client.database = std::move(selected);
  std::string_view replies = reply.value;
  if (is_too_large(reply)) co_return job.out().error(kTooLargeError);
  if (is_error(replies)) co_return job.out().raw(replies);
  if (take_number(replies) == 0) co_return job.out().null_array();
  job.out().array(queue.size());
  size_t next = 0;
  for (const size_t index : indexes) {
    co_await run_by_key(job, queue.subspan(next, index - next));
    job.output += take_reply(replies);
    next = index + 1;
  }
  co_await run_by_key(job, queue.subspan(next));
}

}  // namespace

// A repeated WATCH of the key keeps the earlier token.
Task watch(Job& job, Arguments args) {
  Session& session = job.session;
  if (session.transaction) co_return job.out().error("ERR WATCH inside MULTI is not allowed");
  const bool has_other_key = session.watch && (session.watch->key != args[1] ||
                                               session.watch->database != session.client.database);
  if (has_other_key || !has_one_key(job.command(), args)) {
    co_return job.out().error(
        "ERR WATCH of a second key would have to be atomic on two keys, but VorDB is atomic on "
        "only "
        "one; watch a single key, such as a version counter");
  }
  if (session.watch) co_return job.out().ok();
  ClientRequest request = job.request({"begin-watch", args[1]});
  request.allows_stale = false;
  ClientReply reply;
  co_await job.send(std::move(request), &reply);
  std::string_view token = reply.value;
  if (is_error(token)) co_return job.out().raw(token);
  session.watch = {session.client.database, std::string(args[1]), std::string(take_bulk(token))};
  job.out().ok();
}

Task unwatch(Job& job, Arguments) {
  job.session.watch.reset();
  co_return job.out().ok();
}

Task multi(Job& job, Arguments) {
  if (job.session.transaction) co_return job.out().error("ERR MULTI calls can not be nested");
  job.session.transaction.emplace().database = job.session.client.database;
  job.out().ok();
}

Task discard(Job& job, Arguments) {
  if (!job.session.transaction) co_return job.out().error("ERR DISCARD without MULTI");
  job.session.transaction.reset();
  job.session.watch.reset();
  job.out().ok();
}

Task exec(Job& job, Arguments) {
  if (!job.session.transaction) co_return job.out().error("ERR EXEC without MULTI");
  const Transaction transaction = std::move(*job.session.transaction);
  job.session.transaction.reset();
  const std::optional<Watch> watched = std::exchange(job.session.watch, std::nullopt);
  if (transaction.has_failed)
    co_return job.out().error("EXECABORT Transaction discarded because of previous errors.");
  const std::vector<QueuedCommand> queue = decode_queue(transaction.commands, transaction.count);
  job.input_bytes = transaction.commands.size() + queue.size() * sizeof(QueuedCommand);
  job.is_cancellable = std::none_of(queue.begin(), queue.end(), [](const QueuedCommand& each) {
    return each.command->has(Command::kWrites) || each.command->has(Command::kOrdered);
  });
  if (watched) co_return co_await run_watched(job, queue, *watched);
  const Plan plan = plan_transaction(job.session, queue);
  if (!plan.error.empty()) co_return job.out().error(plan.error);
  job.out().array(queue.size());
  if (!plan.commands.empty()) {
    co_await run_atomically(job, queue, plan);
  } else {
    co_await run_by_key(job, queue);
  }
}

}  // namespace vordb::redis::procedure

namespace vordb::redis {

Task run_batch(Job& job, std::string_view commands) {
  const auto queue = procedure::decode_queue(commands, job.batched_ids().size() + 1);
  ClientReply reply;
  co_await job.send(procedure::program_request(job, queue, commands), &reply);
  if (reply.kind != ClientReply::Kind::kError) {
    job.output = std::move(reply.value);
  } else if (reply.error.outcome == Outcome::kRejected &&
             reply.error.code != ErrorCode::kUnavailable) {
    // A size limit, a missing permission or a full disk may concern only some of the commands.
    co_await procedure::run_in_order(job, queue);
  } else {
    for (size_t i = 0; i < queue.size(); ++i) job.output += reply.value;
  }
}

}  // namespace vordb::redis
