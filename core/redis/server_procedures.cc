// Commands that describe the node and the command table.
#include <algorithm>
#include <utility>

#include "core/api/redis_database.h"
#include "core/cluster/access/authorization.h"
#include "core/redis/job.h"
#include "core/redis/unsupported.h"
#include "core/types/redis/commands/glob.h"

namespace vordb::redis::procedure {

namespace {

constexpr size_t kMaxParameterBytes = 256;
constexpr size_t kMaxNames = 1000;  // of sections, parameters or commands in one request
constexpr std::string_view kTooManyNamesError =
    "ERR the command has more than 1,000 arguments; split it into smaller ones";

constexpr std::string_view kSlowLogParameter = "slowlog-log-slower-than";

// The parameters that common clients and tools read, with the values that describe VorDB.
std::map<std::string, std::string> parameters_of(const SessionHost& host) {
  std::map<std::string, std::string> parameters = host.parameters();
  parameters.insert({{"appendonly", "yes"},
                     {"databases", "16"},
                     {"maxmemory", "0"},
                     {"maxmemory-policy", "noeviction"},
                     {"save", ""},
                     {"notify-keyspace-events", ""},
                     {"timeout", "0"}});
  return parameters;
}

// A client may set a parameter only to the value that it has, unless the change takes effect.
std::string parameter_error(const SessionHost& host, const std::string& name,
                            std::string_view value) {
  const std::map<std::string, std::string> parameters = parameters_of(host);
  const auto known = parameters.find(name);
  std::string reason;
  if (name == kSlowLogParameter) {
    if (!parse_integer(value)) reason = "the value must be an integer, in microseconds";
  } else if (name == "requirepass") {
    reason = "manage users with `vordb-cli user` instead";
  } else if (name == "min-replicas-to-write") {
    reason = "set the database's level with `vordb-cli bucket update` instead";
  } else if (known == parameters.end()) {
    reason = "VorDB has no such parameter; omit it, and see `vordb --help` for the node's settings";
  } else if (!matches_keyword(value, known->second)) {
    reason = name == "notify-keyspace-events"
                 ? std::string(kNoNotificationsReason)
                 : concat({"VorDB supports only the value '", known->second, "', not '",
                           value.substr(0, kMaxParameterBytes), "'; omit the parameter"});
  }
  if (reason.empty()) return {};
  return concat({"ERR CONFIG SET failed (possibly related to argument '",
                 name.substr(0, kMaxParameterBytes), "') - ", reason});
}

// Like Redis, omits the empty databases.
std::string keyspace_lines(const ServerInfo& server, const SessionHost& host) {
  std::string lines;
  for (int number = 0; number < kDatabaseCount; ++number) {
    const std::string name = database_name(number);
    const Bucket* bucket = host.configuration().bucket(name);
    const auto counts = server.key_counts.find(bucket ? bucket->id : 0);
    if (counts == server.key_counts.end() || counts->second.keys == 0 ||
        !can_see_bucket(host.configuration(), host.user(), name))
      continue;
    lines += concat({"db", std::to_string(number), ":keys=", std::to_string(counts->second.keys),
                     ",expires=", std::to_string(counts->second.expiring_keys), ",avg_ttl=0\r\n"});
  }
  return lines;
}

std::string as_seconds(uint64_t us) {
  return concat(
      {std::to_string(us / 1'000'000), ".", std::to_string(1'000'000 + us % 1'000'000).substr(1)});
}

std::vector<std::pair<const char*, std::string>> info_sections(const SessionHost& host) {
  const ServerInfo server = host.server_info();
  const auto line = [](std::string_view name, const auto& value) {
    if constexpr (std::is_integral_v<std::decay_t<decltype(value)>>) {
      return concat({name, ":", std::to_string(value), "\r\n"});
    } else {
      return concat({name, ":", value, "\r\n"});
    }
  };
  std::string command_lines, error_lines;
  for (const ServerInfo::CommandStats& stats : server.command_stats) {
    const uint64_t hundredths = stats.duration_us * 100 / std::max<uint64_t>(stats.calls, 1);
    command_lines += concat({"cmdstat_", stats.name, ":calls=", std::to_string(stats.calls),
                             ",usec=", std::to_string(stats.duration_us),
                             ",usec_per_call=", std::to_string(hundredths / 100), ".",
                             std::to_string(100 + hundredths % 100).substr(1),
                             ",rejected_calls=", std::to_string(stats.rejected),
                             ",failed_calls=", std::to_string(stats.failed), "\r\n"});
  }
  uint64_t errors = 0;
  for (const auto& [code, count] : server.errors) {
    error_lines += concat({"errorstat_", code, ":count=", std::to_string(count), "\r\n"});
    errors += count;
  }
  std::string version = server.version;
  std::replace(version.begin(), version.end(), ',', ' ');  // clients split values at commas
  return {
      {"Server", line("redis_version", kRedisVersion) + line("vordb_version", version) +
                     line("vordb_node", server.node_id) + line("redis_mode", "standalone") +
                     line("arch_bits", 64) + line("process_id", server.process_id) +
                     line("tcp_port", server.port) +
                     line("uptime_in_seconds", server.uptime_seconds) +
                     line("uptime_in_days", server.uptime_seconds / 86400)},
      {"Clients", line("connected_clients", server.connected_clients) +
                      line("blocked_clients", server.blocked_clients)},
      {"Memory", line("used_memory", server.resident_bytes) +
                     line("used_memory_rss", server.resident_bytes) + line("maxmemory", 0) +
                     line("maxmemory_policy", "noeviction")},
      {"Persistence", line("loading", host.is_ready() ? 0 : 1)},
      {"Stats", line("total_connections_received", server.connections) +
                    line("total_commands_processed", server.commands) +
                    line("instantaneous_ops_per_sec", server.commands_per_second) +
                    line("total_net_input_bytes", server.received_bytes) +
                    line("total_net_output_bytes", server.sent_bytes) + line("evicted_keys", 0) +
                    line("keyspace_hits", server.hits) + line("keyspace_misses", server.misses) +
                    line("total_error_replies", errors)},
      {"Replication", line("role", "master") + line("connected_slaves", 0)},
      {"CPU", line("used_cpu_sys", as_seconds(server.system_cpu_us)) +
                  line("used_cpu_user", as_seconds(server.user_cpu_us))},
      {"Commandstats", command_lines},
      {"Errorstats", error_lines},
      {"Cluster", line("cluster_enabled", 0)},
      {"Keyspace", keyspace_lines(server, host)}};
}

std::vector<const Command*> top_level_commands() {
  std::vector<const Command*> commands;
  for (const Command& command : all_commands()) {
    if (!command.is_subcommand()) commands.push_back(&command);
  }
  return commands;
}

// The commands that the arguments name, with null for an unknown one; all if there are none.
std::vector<const Command*> requested_commands(Arguments args) {
  if (args.size() <= 2) return top_level_commands();
  std::vector<const Command*> commands;
  for (const std::string_view name :
       args.subspan(2).first(std::min<size_t>(args.size() - 2, kMaxNames)))
    commands.push_back(find_command(name));
  return commands;
}

void write_info(const Command* command, ReplyWriter& out) {
  if (!command) return out.null();
  out.array(10);
  out.bulk(command->name);
  out.integer(command->arity);
  std::vector<const char*> flags;
  if (command->has(Command::kWrites)) flags.push_back("write");
  if (command->flags == Command::kReads) flags.push_back("readonly");
  if (command->has(Command::kAddsData)) flags.push_back("denyoom");
  if (command->has(Command::kAdmin)) flags.push_back("admin");
  if (command->has(Command::kBeforeLogin)) flags.push_back("no_auth");
  if (command->has(Command::kBlocks)) flags.push_back("blocking");
  if (command->keys.count != 0) flags.push_back("movablekeys");
  out.set(flags.size());
  for (const char* flag : flags) out.status(flag);
  for (const int8_t position : {command->keys.first, command->keys.last, command->keys.step})
    out.integer(position);
  // ACL categories, tips and key specifications.
  for (int empty = 0; empty < 3; ++empty) out.set(0);
  const std::vector<const Command*> subcommands = subcommands_of(*command);
  out.array(subcommands.size());
  for (const Command* subcommand : subcommands) write_info(subcommand, out);
}

void write_docs(const std::vector<const Command*>& commands, ReplyWriter& out) {
  out.map(commands.size());
  for (const Command* command : commands) {
    const std::vector<const Command*> subcommands = subcommands_of(*command);
    out.bulk(command->name);
    out.map(2 + size_t{!command->syntax.empty()} + size_t{!subcommands.empty()});
    out.bulk("summary");
    out.bulk(command->summary);
    out.bulk("group");
    out.bulk(to_string(command->group));
    if (!command->syntax.empty()) {
      // One argument holds the whole syntax, which redis-cli shows as its hint.
      out.bulk("arguments");
      out.array(1);
      out.map(2);
      out.bulk("name");
      out.bulk(command->syntax);
      out.bulk("type");
      out.bulk("string");
    }
    if (subcommands.empty()) continue;
    out.bulk("subcommands");
    write_docs(subcommands, out);
  }
}

}  // namespace

Task time(Job& job, Arguments) {
  const uint64_t now_us = job.session.host.wall_us();
  job.out().array(2);
  job.out().bulk(std::to_string(now_us / 1'000'000));
  co_return job.out().bulk(std::to_string(now_us % 1'000'000));
}

Task info(Job& job, Arguments args) {
  if (args.size() > kMaxNames) co_return job.out().error(kTooManyNamesError);
  std::string text;
  for (const auto& [title, lines] : info_sections(job.session.host)) {
    const std::string name = to_lower(title);
    const bool is_default = name != "commandstats";
    const bool is_wanted = std::any_of(args.begin() + 1, args.end(), [&](std::string_view word) {
      return matches_keyword(word, name) || matches_keyword(word, "all") ||
             (is_default && matches_keyword(word, "default")) ||
             matches_keyword(word, "everything");
    });
    if (is_wanted || (is_default && args.size() == 1))
      text += concat({text.empty() ? "# " : "\r\n# ", title, "\r\n", lines});
  }
  co_return job.out().verbatim(text);
}

Task role(Job& job, Arguments) {
  if (!job.session.host.is_ready() || job.session.host.fails_health_checks())
    co_return job.out().error(kNotReadyError);
  job.out().array(3);
  job.out().bulk("master");
  job.out().integer(0);
  job.out().array(0);
}

Task config_get(Job& job, Arguments args) {
  const std::map<std::string, std::string> parameters = parameters_of(job.session.host);
  std::map<std::string, std::string> matching;
  GlobMatcher glob;
  for (const std::string_view argument : args.subspan(2)) {
    const std::string pattern = to_lower(argument);
    const int64_t steps = glob.steps();
    for (const auto& parameter : parameters) {
      if (glob.matches(pattern, parameter.first)) matching.insert(parameter);
    }
    if (glob.is_exhausted()) co_return job.out().error(kExpensivePatternError);
    job.slice.charge(glob.steps() - steps);
    if (job.slice.is_spent()) co_await job.yield();
  }
  ReplyWriter out = job.out();
  out.map(matching.size());
  for (const auto& [name, value] : matching) {
    out.bulk(name);
    out.bulk(value);
  }
}

Task config_set(Job& job, Arguments args) {
  if (args.size() > kMaxNames) co_return job.out().error(kTooManyNamesError);
  if (args.size() % 2 != 0) co_return job.out().error(kSyntaxError);
  for (size_t i = 2; i < args.size(); i += 2) {
    const std::string error = parameter_error(job.session.host, to_lower(args[i]), args[i + 1]);
    if (!error.empty()) co_return job.out().error(error);
  }
  for (size_t i = 2; i < args.size(); i += 2) {
    if (matches_keyword(args[i], kSlowLogParameter))
      job.session.host.set_slow_threshold_us(uint64_t(*parse_integer(args[i + 1])));
  }
  job.out().ok();
}

Task slowlog(Job& job, Arguments args) {
  SessionHost& host = job.session.host;
  if (matches_keyword(args[1], "reset")) {
    host.reset_slow_log();
    co_return job.out().ok();
  }
  if (!job.try_authorize(Permission::kMonitor, "")) co_return;
  std::vector<SlowRequest> requests = host.slow_log();
  if (matches_keyword(args[1], "len")) co_return job.out().integer(std::ssize(requests));
  const std::optional<int64_t> count = args.size() == 2 ? 10 : parse_integer(args[2]);
  if (args.size() > 3) co_return job.out().error(kSyntaxError);
  if (!count || *count < -1)
    co_return job.out().error("ERR count should be greater than or equal to -1");
  requests.resize(std::min(requests.size(), size_t(*count)));
  ReplyWriter out = job.out();
  out.array(requests.size());
  for (const SlowRequest& request : requests) {
    out.array(6);
    for (const uint64_t number : {request.id, request.time_ms / 1000, request.duration_us})
      out.integer(int64_t(number));
    out.array(request.key.empty() ? 1 : 2);
    out.bulk(request.operation);
    if (!request.key.empty())
      out.bulk(has_permission(host.configuration(), host.user(), Permission::kRead, request.bucket)
                   ? request.key
                   : "(redacted)");
    out.bulk(request.address);
    out.bulk(request.client_name);
  }
}

Task reply_ok(Job& job, Arguments) { co_return job.out().ok(); }

Task help(Job& job, Arguments args) {
  const std::vector<const Command*> subcommands = subcommands_of(*find_command(args[0]));
  ReplyWriter out = job.out();
  out.array(2 * subcommands.size());
  for (const Command* command : subcommands) {
    const std::string name = to_upper(command->name.substr(args[0].size() + 1));
    out.status(concat({name, command->syntax.empty() ? "" : " ", command->syntax}));
    out.status(concat({"    ", command->summary}));
  }
  co_return;
}

Task command_info(Job& job, Arguments args) {
  const std::vector<const Command*> commands = requested_commands(args);
  ReplyWriter out = job.out();
  out.array(commands.size());
  for (const Command* command : commands) write_info(command, out);
  co_return;
}

Task command_count(Job& job, Arguments) {
  co_return job.out().integer(int64_t(top_level_commands().size()));
}

Task command_docs(Job& job, Arguments args) {
  std::vector<const Command*> commands = requested_commands(args);
  std::erase(commands, nullptr);
  ReplyWriter out = job.out();
  write_docs(commands, out);
  co_return;
}

Task command_list(Job& job, Arguments args) {
  const bool is_filtered = args.size() == 5 && matches_keyword(args[2], "filterby") &&
                           matches_keyword(args[3], "pattern");
  if (args.size() != 2 && !is_filtered) co_return job.out().error(kSyntaxError);
  std::vector<std::string_view> names;
  const std::string pattern = is_filtered ? to_lower(args[4]) : "*";
  GlobMatcher glob;
  for (const Command& command : all_commands()) {
    if (glob.matches(pattern, command.name)) names.push_back(command.name);
  }
  if (glob.is_exhausted()) co_return job.out().error(kExpensivePatternError);
  append_command(names, &job.output);
}

Task command_getkeys(Job& job, Arguments args) {
  std::string error;
  const Command* command = resolve_command(args.subspan(2), &error);
  if (!command) {
    co_return job.out().error(error.starts_with("ERR wrong")
                                  ? "ERR Invalid number of arguments specified for command"
                                  : "ERR Invalid command specified");
  }
  const std::vector<std::string_view> keys = keys_of(*command, args.subspan(2));
  if (keys.empty()) co_return job.out().error("ERR The command has no key arguments");
  append_command(keys, &job.output);
}

}  // namespace vordb::redis::procedure
