// SCRIPT (L3), and RENAME, which consists of scripts (N1).
#include "core/redis/job.h"
#include "core/types/redis/script/script.h"

namespace vordb::redis::procedure {

namespace {

// Returns a script that compiles if and only if `source` does, and has no effect.
std::string without_effect(std::string_view source) {
  const size_t line_end = source.starts_with("#!") ? source.find('\n') : 0;
  if (line_end == std::string_view::npos) return std::string(source);
  const size_t body = line_end == 0 ? 0 : line_end + 1;
  return concat({source.substr(0, body), "do return end ", source.substr(body)});
}

// ---- RENAME

constexpr int kRenameAttempts = 8;

// The start of both scripts. read() returns 'absent', 'large', or {digest, expiration time, the
// command that creates the key, its arguments...}. A digest is a hash of the contents, of 40
// characters, followed by the key's identity. That covers its instance, or two crossed renames of
// equal values would each delete their source.
constexpr std::string_view kKeyFunctions = R"(
local key = KEYS[1]
local function expiry() return string.format('%d', redis.call('pexpiretime', key)) end
local function identity()
  return expiry() .. redis.call('type', key).ok .. redis.call('key-instance')
end
local function read()
  local kind = redis.call('type', key).ok
  if kind == 'none' then return 'absent' end
  local reply = {'', expiry(), 'set'}
  local types = {set = {'scard', 'sadd', 'smembers'}, hash = {'hlen', 'hset', 'hgetall'},
    list = {'llen', 'rpush', 'lrange', 0, -1}, zset = {'zcard', 'zadd', 'zrange', 0, -1, 'withscores'}}
  local data
  if kind == 'string' then
    data = {redis.call('get', key)}
  elseif redis.call(types[kind][1], key) > 1000 then
    return 'large'
  else
    reply[3] = types[kind][2]
    data = redis.call(types[kind][3], key, unpack(types[kind], 4))
    for i = 1, kind == 'zset' and #data or 0, 2 do data[i], data[i + 1] = data[i + 1], data[i] end
  end
  local hashes = {}
  for i, item in ipairs(data) do
    reply[i + 3] = item
    hashes[i] = redis.sha1hex(item)
  end
  reply[1] = redis.sha1hex(table.concat(hashes)) .. identity()
  return reply
end)";

// Reads a key. With a digest as its argument, it instead deletes the key if that is unchanged.
constexpr std::string_view kSourceScript = R"(
local reply = read()
if not ARGV[1] or type(reply) == 'string' then return reply end
if ARGV[1] ~= reply[1] then return 'changed' end
redis.call('del', key)
return 'deleted')";

// Replaces a key, and returns its new digest. The first argument is a condition: '', 'nx', or the
// digest that the key must have. The reply of kSourceScript follows.
constexpr std::string_view kTargetScript = R"(
if ARGV[1] == 'nx' then
  if redis.call('exists', key) == 1 then return 'exists' end
elseif ARGV[1] ~= '' and ARGV[1] ~= read()[1] then
  return 'changed'
end
if ARGV[4] ~= 'set' then redis.call('del', key) end
redis.call(ARGV[4], key, unpack(ARGV, 5))
if ARGV[3] ~= '-1' then redis.call('pexpireat', key, ARGV[3]) end
return string.sub(ARGV[2], 1, 40) .. identity())";

constexpr std::string_view kRenameLimitError =
    "ERR RENAME had no effect, because both the old and the new key may have at most 1,000 members "
    "and 8 MB; delete the new key first, or copy the members in batches";

// The outcome of one script of RENAME.
struct RenameStep {
  ClientReply reply;

  bool has_failed() const { return is_error(reply.value); }
  bool is(std::string_view word) const {
    std::string_view encoded = reply.value;
    return encoded.starts_with('$') && take_bulk(encoded) == word;
  }
  // Limits are reported as such, and not as those of a script.
  std::string error() const {
    const bool is_too_large = is("large") || reply.value.starts_with("-ERR ");
    return is_too_large ? encode_error(kRenameLimitError) : reply.value;
  }
};

Task run_rename_script(Job& job, Arguments command, RenameStep* step) {
  ClientRequest request = job.request(command);
  request.runs_script = false;  // the client has not supplied it
  request.is_resp3 = false;
  co_await job.send(std::move(request), &step->reply);
}

void report_partial_rename(Job& job, std::string_view reason) {
  job.out().error(concat({"UNCERTAIN the new key was written, but ", reason, "; check both keys"}));
}

}  // namespace

Task script_load(Job& job, Arguments args) {
  const std::string check = without_effect(args[2]);
  const ArgumentList command{"eval_ro", check, "0"};
  ClientReply compiled;
  co_await job.send(job.request(command), &compiled);
  if (is_error(compiled.value)) co_return job.out().raw(compiled.value);
  const ArgumentList query{"load", args[2]};
  std::vector<std::string> replies;
  co_await job.broadcast(query, &replies);
  if (!replies.empty()) job.out().bulk(sha1_hex(args[2]));
}

Task script_exists(Job& job, Arguments args) {
  if (!job.try_authorize(Permission::kScript, job.session.client.database)) co_return;
  job.out().array(args.size() - 2);
  for (size_t next = 2; next < args.size();) {
    job.session.host.with_services([&](NodeServices& services) {
      for (; next < args.size() && !job.slice.is_spent(); ++next) {
        job.slice.charge_item({});
        job.out().integer(services.scripts.find(args[next]) ? 1 : 0);
      }
    });
    if (job.slice.is_spent()) co_await job.yield();
  }
}

Task script_flush(Job& job, Arguments args) {
  if (args.size() > 3 ||
      (args.size() == 3 && !matches_keyword(args[2], "sync") && !matches_keyword(args[2], "async")))
    co_return job.out().error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  if (!job.try_authorize(Permission::kScript, job.session.client.database)) co_return;
  const ArgumentList query{"flush"};
  std::vector<std::string> replies;
  co_await job.broadcast(query, &replies);
  if (!replies.empty()) job.out().ok();
}

Task script_kill(Job& job, Arguments) {
  co_return job.out().error("NOTBUSY No scripts in execution right now.");
}

// Reads the source, replaces the target, and deletes the source if it is unchanged.
Task rename(Job& job, Arguments args) {
  const bool is_nx = matches_keyword(args[0], "renamenx");
  const auto reply = [&](int renamed) { is_nx ? job.out().integer(renamed) : job.out().ok(); };
  const std::string source_script = concat({kKeyFunctions, kSourceScript});
  const std::string target_script = concat({kKeyFunctions, kTargetScript});
  std::string target_condition = is_nx ? "nx" : "";
  for (int attempt = 0; attempt < kRenameAttempts; ++attempt) {
    const auto fail = [&](const std::string& error) {
      attempt == 0 ? job.out().raw(error) : report_partial_rename(job, "the old key has changed");
    };
    ArgumentList on_source{"eval", source_script, "1", args[1]};
    RenameStep source, target, deletion;
    co_await run_rename_script(job, on_source, &source);
    if (source.is("absent")) co_return fail(encode_error("ERR no such key"));
    if (args[1] == args[2] && !source.has_failed()) co_return reply(0);
    ArgumentList value;
    std::string_view encoded = source.reply.value;
    if (!take_command(encoded, &value)) co_return fail(source.error());
    // kTargetScript would delete the target before it fails.
    if (constexpr size_t kLimit = types::kMaxCollectionKeyBytes;
        value[2] != "set" && args[2].size() > kLimit)
      co_return fail(encode_error(oversize_error(kCollectionKeyName, args[2].size(), kLimit)));
    ArgumentList on_target{"eval", target_script, "1", args[2], target_condition};
    on_target.insert(on_target.end(), value.begin(), value.end());
    co_await run_rename_script(job, on_target, &target);
    if (target.is("exists")) co_return reply(0);
    if (target.is("changed")) co_return report_partial_rename(job, "both keys have changed");
    if (target.has_failed()) co_return fail(target.error());
    // A repetition may replace only this command's own copy, and no other client's write.
    std::string_view target_digest = target.reply.value;
    target_condition = take_bulk(target_digest);
    on_source.push_back(value[0]);
    co_await run_rename_script(job, on_source, &deletion);
    if (deletion.has_failed()) co_return report_partial_rename(job, "the old key may still exist");
    // If the source has expired, so has the target.
    const int64_t expires_at_ms = parse_integer(value[1]).value_or(-1);
    const bool has_expired =
        expires_at_ms >= 0 && uint64_t(expires_at_ms) <= deletion.reply.timestamp_ms;
    if (deletion.is("deleted") || (deletion.is("absent") && has_expired)) co_return reply(1);
  }
  report_partial_rename(job, "the old key keeps changing");
}

}  // namespace vordb::redis::procedure
