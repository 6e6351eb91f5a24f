// Commands on the connection itself: login, protocol version and client names.
#include <algorithm>

#include "core/api/redis_database.h"
#include "core/cluster/access/authorization.h"
#include "core/redis/job.h"

namespace vordb::redis::procedure {

namespace {

constexpr size_t kMaxClientNameBytes = 1024;
constexpr std::string_view kClientNameError =
    "ERR Client names cannot contain spaces, newlines or special characters.";

bool is_valid_name(std::string_view name) {
  return name.size() <= kMaxClientNameBytes &&
         std::all_of(name.begin(), name.end(), [](char c) { return c >= '!' && c <= '~'; });
}

// Writes the error reply if the login fails.
bool try_log_in(Job& job, std::string_view user, std::string_view secret) {
  const std::optional<ClientError> error =
      job.session.host.log_in({std::string(user), std::string(secret)});
  job.session.update_client_list();
  if (!error) return true;
  job.out().error(error->code == ErrorCode::kUnauthenticated
                      ? "WRONGPASS invalid username-password pair or user is disabled."
                      : error_text(*error, Operation::kRedisRead));
  return false;
}

void write_hello(Job& job) {
  ReplyWriter out = job.out();
  out.map(7);
  for (const std::string_view word : {"server", "redis", "version"}) out.bulk(word);
  out.bulk(kRedisVersion);
  out.bulk("proto");
  out.integer(out.is_resp3() ? 3 : 2);
  out.bulk("id");
  out.integer(int64_t(job.session.client.id));
  for (const std::string_view word : {"mode", "standalone", "role", "master", "modules"})
    out.bulk(word);
  out.array(0);
}

// Empty if the connection has not logged in, or its user has been deleted.
std::string_view user_name(const ClientInfo& client, const SessionHost& host) {
  if (client.user == kAdminUser) return kAdminName;
  const User* const user = host.configuration().user(client.user);
  return user ? std::string_view(user->name) : "";
}

std::string describe_client(const ClientInfo& client, const SessionHost& host) {
  const int number = database_number(client.database);
  const uint64_t now_us = std::max(host.wall_us(), client.connected_at_us);
  // Client libraries parse `db` as an integer, so a named database has the number -1.
  return concat({"id=",
                 std::to_string(client.id),
                 " addr=",
                 client.address,
                 " name=",
                 client.name,
                 " age=",
                 std::to_string((now_us - client.connected_at_us) / 1'000'000),
                 " idle=",
                 std::to_string(client.idle_ms / 1000),
                 " flags=",
                 client.is_blocked           ? "b"
                 : client.subscriptions == 0 ? "N"
                                             : "P",
                 " db=",
                 std::to_string(number),
                 " sub=",
                 std::to_string(client.subscriptions - client.patterns),
                 " psub=",
                 std::to_string(client.patterns),
                 " multi=-1 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=",
                 std::to_string(client.unsent_bytes),
                 " tot-mem=0 user=",
                 user_name(client, host),
                 " resp=",
                 client.is_resp3 ? "3" : "2",
                 " lib-name=",
                 client.library_name,
                 " lib-ver=",
                 client.library_version,
                 "\n"});
}

}  // namespace

Task ping(Job& job, Arguments args) {
  if (args.size() > 2) co_return job.out().error(arity_error(*find_command("ping")));
  if (!job.session.host.is_ready() || job.session.host.fails_health_checks())
    co_return job.out().error(kNotReadyError);
  if (job.session.client.subscriptions != 0 && !job.session.client.is_resp3)
    co_return append_command(ArgumentList{"pong", args.size() == 2 ? args[1] : ""}, &job.output);
  args.size() == 2 ? job.out().bulk(args[1]) : job.out().status("PONG");
}

Task echo(Job& job, Arguments args) { co_return job.out().bulk(args[1]); }

Task auth(Job& job, Arguments args) {
  if (args.size() > 3) co_return job.out().error(kSyntaxError);
  if (try_log_in(job, args.size() == 3 ? args[1] : "default", args.back())) job.out().ok();
}

Task hello(Job& job, Arguments args) {
  ClientInfo& client = job.session.client;
  const std::optional<int64_t> version =
      args.size() > 1 ? parse_integer(args[1]) : (client.is_resp3 ? 3 : 2);
  if (!version) co_return job.out().error("ERR Protocol version is not an integer or out of range");
  if (*version != 2 && *version != 3)
    co_return job.out().error("NOPROTO unsupported protocol version");
  std::string_view name = client.name;
  Arguments credentials;
  for (size_t i = 2; i < args.size(); i += 2) {
    if (matches_keyword(args[i], "auth") && i + 2 < args.size()) {
      credentials = args.subspan(i + 1, 2);
      ++i;
    } else if (matches_keyword(args[i], "setname") && i + 1 < args.size()) {
      if (!is_valid_name(args[i + 1])) co_return job.out().error(kClientNameError);
      name = args[i + 1];
    } else {
      co_return job.out().error(
          concat({"ERR Syntax error in HELLO option '", args[i].substr(0, 128), "'"}));
    }
  }
  if (!credentials.empty() && !try_log_in(job, credentials[0], credentials[1])) co_return;
  if (job.session.host.user() == kNoUser) {
    co_return job.out().error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "AUTH <user> <pass> option can be used to authenticate the client and select the RESP "
        "protocol version at the same time");
  }
  client.name = std::string(name);
  client.is_resp3 = *version == 3;
  job.session.update_client_list();
  write_hello(job);
}

Task quit(Job& job, Arguments) {
  job.session.host.end_connection();
  co_return job.out().ok();
}

Task reset(Job& job, Arguments) {
  Session& session = job.session;
  session.transaction.reset();
  session.watch.reset();
  session.end_subscriptions();
  session.host.log_out();
  session.client.database = database_name(0);
  session.client.is_resp3 = session.client.allows_stale_reads = false;
  session.client.name.clear();
  session.update_client_list();
  co_return job.out().status("RESET");
}

Task read_mode(Job& job, Arguments args) {
  job.session.client.allows_stale_reads = matches_keyword(args[0], "readonly");
  co_return job.out().ok();
}

Task client_id(Job& job, Arguments) { co_return job.out().integer(int64_t(job.session.client.id)); }

Task client_setname(Job& job, Arguments args) {
  if (!is_valid_name(args[2])) co_return job.out().error(kClientNameError);
  job.session.client.name = args[2];
  job.session.update_client_list();
  job.out().ok();
}

Task client_getname(Job& job, Arguments) {
  const std::string& name = job.session.client.name;
  co_return name.empty() ? job.out().null() : job.out().bulk(name);
}

Task client_setinfo(Job& job, Arguments args) {
  ClientInfo& client = job.session.client;
  const bool is_name = matches_keyword(args[2], "lib-name");
  if (!is_name && !matches_keyword(args[2], "lib-ver"))
    co_return job.out().error(concat({"ERR Unrecognized option '", args[2].substr(0, 128), "'"}));
  if (!is_valid_name(args[3])) {
    co_return job.out().error(
        concat({"ERR ", args[2], " cannot contain spaces, newlines or special characters."}));
  }
  (is_name ? client.library_name : client.library_version) = args[3];
  job.session.update_client_list();
  job.out().ok();
}

Task client_no_evict(Job& job, Arguments args) {
  const bool is_valid = matches_keyword(args[2], "on") || matches_keyword(args[2], "off");
  co_return is_valid ? job.out().ok() : job.out().error(kSyntaxError);
}

Task client_kill(Job& job, Arguments args) {
  SessionHost& host = job.session.host;
  const bool is_old_form = args.size() == 3;
  // Each filter is a pass over all clients, and there are five kinds.
  if (!is_old_form && (args.size() % 2 != 0 || args.size() > 12))
    co_return job.out().error(kSyntaxError);
  std::vector<ClientInfo> clients = host.clients();
  bool skips_self = !is_old_form;
  for (size_t i = 2; i < args.size(); i += 2) {
    const std::string filter = is_old_form ? "addr" : to_lower(args[i]);
    const std::string_view value = args[is_old_form ? i : i + 1];
    if (filter == "skipme" && (matches_keyword(value, "yes") || matches_keyword(value, "no"))) {
      skips_self = matches_keyword(value, "yes");
      continue;
    }
    if (filter != "id" && filter != "addr" && filter != "user" && filter != "type")
      co_return job.out().error(kSyntaxError);
    std::erase_if(clients, [&](const ClientInfo& client) {
      if (filter == "id") return value != std::to_string(client.id);
      if (filter == "addr") return value != client.address;
      if (filter == "type")
        return !matches_keyword(value, client.subscriptions == 0 ? "normal" : "pubsub");
      return value != user_name(client, host);
    });
  }
  int64_t closed = 0;
  for (const ClientInfo& client : clients) {
    const bool is_self = client.id == job.session.client.id;
    if (is_self && !skips_self) host.end_connection();
    closed += is_self ? !skips_self : host.close_client(client.id);
  }
  if (!is_old_form) co_return job.out().integer(closed);
  closed == 0 ? job.out().error("ERR No such client") : job.out().ok();
}

Task client_list(Job& job, Arguments args) {
  Session& session = job.session;
  session.update_client_list();
  if (matches_keyword(args[1], "info"))
    co_return job.out().verbatim(describe_client(session.client, session.host));
  const bool by_type = args.size() == 4 && matches_keyword(args[2], "type");
  const bool by_id = args.size() > 3 && matches_keyword(args[2], "id");
  if (args.size() > 2 && !by_type && !by_id) co_return job.out().error(kSyntaxError);
  const bool sees_all =
      has_permission(session.host.configuration(), session.client.user, Permission::kMonitor);
  const std::vector<ClientInfo> clients = session.host.clients();
  std::vector<bool> is_named(clients.size());
  for (size_t i = 3; by_id && i < args.size(); ++i) {
    const auto id = uint64_t(parse_integer(args[i]).value_or(-1));
    const auto found = std::ranges::lower_bound(clients, id, {}, &ClientInfo::id);
    if (found != clients.end() && found->id == id) is_named[size_t(found - clients.begin())] = true;
  }
  std::string text;
  for (size_t i = 0; i < clients.size(); ++i) {
    const ClientInfo& client = clients[i];
    const bool matches =
        by_type ? matches_keyword(args[3], client.subscriptions == 0 ? "normal" : "pubsub")
                : !by_id || is_named[i];
    if (matches && (sees_all || client.user == session.client.user))
      text += describe_client(client, session.host);
  }
  job.out().verbatim(text);
}

}  // namespace vordb::redis::procedure
