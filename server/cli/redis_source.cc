#include "server/cli/redis_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "core/tool/command_error.h"
#include "core/types/redis/commands/program.h"

namespace vordb::server {
namespace {

constexpr uint64_t kMinBytesInFlight = 16 << 10;
constexpr uint64_t kMaxBytesInFlight = 256 << 10;
constexpr uint64_t kMinFreeBytes = 128 << 10;
// Redis 7 also allocates a latency histogram of 24 KiB on the first use of each command.
constexpr uint64_t kMinFreeBytesAtStart = 640 << 10;
constexpr uint64_t kBytesBetweenChecks = 4 << 20;
constexpr size_t kReplyOverheadBytes = 32;
constexpr const char* kMemoryRemedy =
    "Raise the limit during the import with `CONFIG SET maxmemory BYTES`, or import from a "
    "replica.";

void check_transport(const absl::Status& status) {
  if (status.ok()) return;
  throw CommandError(kCliUnreachable, "UNREACHABLE",
                     "cannot read from Redis: " + std::string(status.message()),
                     "Check the URL, and --source-ca-file if it starts with rediss://.");
}

}  // namespace

void require_redis_success(const redisReply& reply, std::string_view command) {
  if (reply.type != REDIS_REPLY_ERROR) return;
  throw CommandError(
      kCliRejected, "SOURCE_ERROR",
      fmt::format("Redis rejected {}: {}", command, reply_text(reply)),
      reply_text(reply).starts_with("NOPERM")
          ? "The user needs the permissions `~* +@read +@connection +info +cluster|info`."
          : "Check the user, password and database in the URL.");
}

RedisSource::RedisSource(const RedisUrl& url, const std::string& ca_file, int timeout_ms)
    : database_(url.database) {
  std::optional<io::TrustOptions> tls;
  if (url.uses_tls) tls = {.ca_file = ca_file, .fingerprint = {}};
  auto stream = io::ClientStream::connect(url.host, url.port, timeout_ms, tls);
  check_transport(stream.status());
  stream_ = *std::move(stream);
  if (url.password)
    url.user.empty() ? call({"AUTH", *url.password}) : call({"AUTH", url.user, *url.password});
  read_info();
  require_free_bytes(kMinFreeBytesAtStart);
  if (url.database != 0) call({"SELECT", std::to_string(url.database)});
  is_no_touch_ = try_call({"CLIENT", "NO-TOUCH", "ON"})->type != REDIS_REPLY_ERROR;
  if (info("cluster_enabled") != "1") return;
  try_call({"READONLY"});  // otherwise a replica redirects all reads
  const RedisReply cluster = try_call({"CLUSTER", "INFO"});
  is_one_of_several_shards_ = !reply_text(*cluster).contains("cluster_size:1\r");
}

void RedisSource::read_info() {
  const std::string text(reply_text(*call({"INFO"})));
  info_.clear();
  for (const absl::string_view line : absl::StrSplit(text, "\r\n"))
    info_.insert(
        std::pair<std::string, std::string>(absl::StrSplit(line, absl::MaxSplits(':', 1))));
  bytes_since_check_ = 0;
  if (info("role") != "slave" || info("master_link_status") == "up") return;
  throw CommandError(kCliRejected, "SOURCE_ERROR",
                     "the source is a replica whose link to its master is down "
                     "(master_link_status:down), so its data may be missing or outdated",
                     "Import from the master, or wait for the replica to synchronize. To use its "
                     "data as it is, run `REPLICAOF NO ONE` on it.");
}

std::string RedisSource::info(const std::string& name) const {
  const auto at = info_.find(name);
  return at == info_.end() ? "" : at->second;
}

uint64_t RedisSource::info_number(const std::string& name) const {
  uint64_t number = 0;
  return absl::SimpleAtoi(info(name), &number) ? number : 0;
}

uint64_t RedisSource::free_bytes() const {
  if (info_number("maxmemory") == 0) return UINT64_MAX;
  const uint64_t limit = info_number("maxmemory") + info_number("mem_not_counted_for_evict");
  return limit - std::min(limit, info_number("used_memory"));
}

// By default, a replica leaves eviction to its master.
bool RedisSource::can_evict() const {
  return info_number("maxmemory") != 0 && info("maxmemory_policy") != "noeviction" &&
         info("role") != "slave";
}

size_t RedisSource::max_bytes_in_flight() const {
  return std::clamp(free_bytes() / 8, kMinBytesInFlight, kMaxBytesInFlight);
}

bool RedisSource::do_reads_affect_eviction() const {
  const std::string policy = info("maxmemory_policy");
  return can_evict() && !is_no_touch_ && (policy.ends_with("lru") || policy.ends_with("lfu"));
}

bool RedisSource::has_expiring_fields() const {
  // The names that Redis and Valkey use for the number of such hashes.
  const std::string counts = info(fmt::format("db{}", database_));
  for (const absl::string_view count : absl::StrSplit(counts, ',')) {
    const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(count, '=');
    if (parts.first == "subexpiry" || parts.first == "keys_with_volatile_items")
      return parts.second != "0";
  }
  return false;
}

void RedisSource::require_free_bytes(uint64_t bytes) const {
  if (!can_evict() || free_bytes() >= bytes) return;
  throw CommandError(kCliRejected, "SOURCE_FULL",
                     fmt::format("Redis is only {} KiB below its maxmemory, so reading from it "
                                 "would make it evict keys; the import needs {} KiB",
                                 free_bytes() >> 10, kMinFreeBytesAtStart >> 10),
                     kMemoryRemedy);
}

void RedisSource::check() {
  const uint64_t before = info_number("evicted_keys");
  read_info();
  if (const uint64_t after = info_number("evicted_keys"); after > before) {
    throw CommandError(kCliIncomplete, "SOURCE_FULL",
                       fmt::format("Redis has evicted {} keys during the import", after - before),
                       kMemoryRemedy);
  }
  require_free_bytes(kMinFreeBytes);
}

void RedisSource::check_periodically() {
  if (bytes_since_check_ >= kBytesBetweenChecks) check();
}

void RedisSource::check_permissions(const std::vector<std::vector<std::string_view>>& commands) {
  for (std::vector<std::string_view> command : commands) {
    command[1] = "vordb-cli-probe";
    const RedisReply reply = try_call(command);
    // Other errors, such as a redirection, concern only this key.
    if (reply_text(*reply).starts_with("NOPERM") || reply_text(*reply).starts_with("ERR"))
      require_redis_success(*reply, command[0]);
  }
}

void RedisSource::send(std::string_view commands) {
  std::string received;
  check_transport(stream_->send(commands, &received));
  parser_.feed(received);
}

RedisReply RedisSource::receive() {
  for (;;) {
    if (RedisReply reply = parser_.next()) return reply;
    std::string received;
    check_transport(stream_->receive(&received));
    bytes_since_check_ += received.size();
    parser_.feed(received);
  }
}

void RedisSource::run(const std::vector<RedisCall>& calls,
                      const RedisKeyReader::ReplyCallback& take) {
  for (size_t begin = 0, end = 0; begin < calls.size(); begin = end) {
    check_periodically();
    std::string commands;
    const size_t limit = max_bytes_in_flight();
    for (size_t bytes = 0; end < calls.size(); ++end) {
      const RedisCall& next = calls[end];
      bytes += next.commands.size() + next.count * kReplyOverheadBytes + next.reply_bytes;
      if (bytes > limit && end > begin) break;
      commands += next.commands;
    }
    send(commands);
    // All replies are received first, because Redis would have to buffer them while `take` waits.
    std::vector<std::vector<RedisReply>> replies(end - begin);
    for (size_t i = begin; i < end; ++i) {
      while (replies[i - begin].size() < calls[i].count) replies[i - begin].push_back(receive());
    }
    for (size_t i = begin; i < end; ++i) take(i, replies[i - begin]);
  }
}

RedisReply RedisSource::try_call(const std::vector<std::string_view>& arguments) {
  send(redis::encode_command(arguments));
  return receive();
}

RedisReply RedisSource::call(std::initializer_list<std::string_view> arguments) {
  RedisReply reply = try_call(arguments);
  require_redis_success(*reply, *arguments.begin());
  return reply;
}

}  // namespace vordb::server
