// The vordb-cli command `import-redis`. It scans one database of a running Redis server and writes
// its keys as `load` does.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <map>
#include <memory>
#include <regex>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "core/api/redis_database.h"
#include "core/base/host_port.h"
#include "io/access/secret_file.h"
#include "server/cli/cli_json.h"
#include "server/cli/command_error.h"
#include "server/cli/dump_file.h"
#include "server/cli/load_target.h"
#include "server/cli/record_loader.h"
#include "server/cli/redis_records.h"
#include "server/common/parse_arguments.h"

namespace vordb::server {
namespace {

constexpr size_t kMaxReportedKeys = 100;

struct ImportArguments : TransferOptions {
  std::string url;
  std::string into;
  std::string ca_file;
  std::string password_file;
  bool replace = false;
};

struct RedisUrl {
  bool uses_tls = false;
  std::string user;
  std::optional<std::string> password;
  std::string host;
  uint16_t port = 6379;
  int database = 0;
};

std::string percent_decode(const std::string& text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '%' && i + 2 < text.size() &&
                           absl::ascii_isxdigit(uint8_t(text[i + 1])) &&
                           absl::ascii_isxdigit(uint8_t(text[i + 2]));
    decoded += is_escape ? char(std::stoi(text.substr(i + 1, 2), nullptr, 16)) : text[i];
    if (is_escape) i += 2;
  }
  return decoded;
}

// The error does not repeat the URL, which may contain a password.
RedisUrl parse_redis_url(const std::string& text) {
  const std::regex pattern(
      R"(redis(s?)://(?:(?:([^:@]*):)?(.*)@)?(\[[^\]]+\]|[^:/@]+)(?::(\d{1,5}))?(?:/(\d{0,6}))?)");
  std::smatch parts;
  if (text.size() > 4096 || !std::regex_match(text, parts, pattern) ||
      (parts[5].matched && std::stoi(parts[5]) > 65535)) {
    fail_usage("the URL is invalid",
               "Use redis://[[USER:]PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS.");
  }
  RedisUrl url;
  url.uses_tls = parts[1].length() > 0;
  url.user = percent_decode(parts[2]);
  if (parts[3].matched) url.password = percent_decode(parts[3]);
  url.host = without_brackets(parts[4].str());
  if (parts[5].matched) url.port = uint16_t(std::stoi(parts[5]));
  if (parts[6].length() > 0) url.database = std::stoi(parts[6]);
  return url;
}

class RedisImporter final : RedisKeyReader {
 public:
  RedisImporter(Cli& cli, const ImportArguments& arguments, const RedisUrl& url)
      : RedisKeyReader(false),
        cli_(cli),
        arguments_(arguments),
        url_(url),
        client_(cli, arguments.retry_seconds),
        progress_(cli, arguments.quiet) {}

  int copy_keys() {
    connect();
    source_keys_ = uint64_t(call({"DBSIZE"})->integer);
    call({"SCAN", "0", "COUNT", "1"});  // a missing permission must fail before --replace deletes
    prepare_bucket();
    try {
      std::string cursor = "0";
      do {
        const RedisReply reply = call({"SCAN", cursor, "COUNT", "500"});
        const ScanPage page(*reply);
        imported_keys_ += read({page.items.begin(), page.items.end()});
        write_batch();
        cursor = page.cursor;
      } while (cursor != "0");
    } catch (CommandError& error) {
      error.hint += " The import is incomplete; to start again, repeat the command with --replace.";
      throw;
    }
    return print_summary();
  }

 private:
  void check_source(const absl::Status& status) const {
    if (status.ok()) return;
    throw CommandError(kCliUnreachable, "UNREACHABLE",
                       "cannot read from Redis: " + std::string(status.message()),
                       "Check the URL, and --source-ca-file if it starts with rediss://.");
  }

  void connect() {
    std::optional<io::TrustOptions> tls;
    if (url_.uses_tls) tls = {.ca_file = arguments_.ca_file, .fingerprint = {}};
    auto stream = io::ClientStream::connect(url_.host, url_.port, cli_.timeout_ms, tls);
    check_source(stream.status());
    source_ = *std::move(stream);
    if (url_.password)
      url_.user.empty() ? call({"AUTH", *url_.password})
                        : call({"AUTH", url_.user, *url_.password});
    if (url_.database != 0) call({"SELECT", std::to_string(url_.database)});
    const RedisReply info = call({"INFO"});
    if (reply_text(*info).find("cluster_enabled:1") != std::string_view::npos)
      progress_.warn("the source is a node of a Redis Cluster; only its own keys are imported");
    // --replace would delete the source.
    if (arguments_.replace && reply_text(*info).find("vordb_version:") != std::string_view::npos)
      fail_usage("--replace cannot be used with a VorDB node as the source",
                 "Use `vordb-cli dump` and `vordb-cli load` instead.");
  }

  void prepare_bucket() {
    pb::BucketConfig bucket;
    bucket.set_name(arguments_.into);
    bucket.set_type(to_string(BucketType::kRedis));
    LoadTarget target(cli_, client_, progress_, arguments_.replace);
    target.check_buckets({bucket},
                         "--replace deletes existing data, and --into selects another bucket.");
    target.prepare_bucket(bucket);
  }

  void send(std::string_view commands) {
    std::string received;
    check_source(source_->send(commands, &received));
    parser_.feed(received);
  }

  RedisReply receive() {
    for (;;) {
      if (RedisReply reply = parser_.next()) return reply;
      std::string received;
      check_source(source_->receive(&received));
      parser_.feed(received);
    }
  }

  void run(const std::vector<RedisCall>& calls, const ReplyCallback& take) override {
    std::string commands;
    for (const RedisCall& each : calls) commands += each.commands;
    send(commands);
    for (size_t index = 0; index < calls.size(); ++index) {
      std::vector<RedisReply> replies;
      while (replies.size() < calls[index].count) replies.push_back(receive());
      take(index, replies);
    }
  }

  RedisReply call(std::initializer_list<std::string_view> arguments) {
    RedisCall command;
    command.add(arguments);
    send(command.commands);
    RedisReply reply = receive();
    if (reply->type != REDIS_REPLY_ERROR) return reply;
    throw CommandError(kCliRejected, "SOURCE_ERROR",
                       fmt::format("Redis rejected {}: {}", *arguments.begin(), reply_text(*reply)),
                       reply_text(*reply).starts_with("NOPERM")
                           ? "The user needs the permissions `~* +@read +@connection +info`."
                           : "Check the user, password and database in the URL.");
  }

  bool consume_record(pb::DumpRecord&& record) override {
    if (const std::string problem = check_redis_size_limits(record); !problem.empty()) {
      skip_key(record.key(), problem);
      return false;
    }
    batch_bytes_ += record.ByteSizeLong();
    batch_items_ += item_count(record);
    last_taken_key_ = record.key();
    *batch_.add_records() = std::move(record);
    if (batch_bytes_ >= 8 * kMaxFrameDataBytes || batch_items_ >= 8 * kMaxFrameItems) write_batch();
    return true;
  }

  void write_batch() {
    batch_.set_bucket(arguments_.into);
    UnverifiedCounters none;
    load_records(client_, BucketType::kRedis, std::exchange(batch_, {}), none);
    batch_bytes_ = 0;
    const double fraction = double(imported_keys_ + skipped_keys_) / double(source_keys_ + 1);
    progress_.advance(arguments_.into, std::exchange(batch_items_, 0), std::min(fraction, 1.0));
  }

  void skip_key(const std::string& key, const std::string& reason) override {
    ++skipped_by_reason_[reason];
    if (++skipped_keys_ <= kMaxReportedKeys)
      progress_.warn(fmt::format("skipped the key \"{}\", which {}",
                                 absl::CHexEscape(key.substr(0, 200)), reason));
    if (key != last_taken_key_) return;
    // Remove the members that were copied before the problem was found.
    write_batch();
    require_success(client_.call(redis_request(arguments_.into, key, {"DEL", ""})),
                    "delete a skipped key");
  }

  int print_summary() {
    if (cli_.json) {
      return print_json(cli_, {{"ok", true},
                               {"bucket", arguments_.into},
                               {"keys", imported_keys_},
                               {"skipped_keys", skipped_keys_},
                               {"skipped_by_reason", skipped_by_reason_}});
    }
    for (const auto& [reason, count] : skipped_by_reason_)
      progress_.warn(fmt::format("skipped keys: {} (the key {})", count, reason));
    progress_.inform(fmt::format("imported {} keys into {} in {:.1f} s; skipped {}", imported_keys_,
                                 arguments_.into, progress_.elapsed_seconds(), skipped_keys_));
    return kCliOk;
  }

  Cli& cli_;
  const ImportArguments& arguments_;
  const RedisUrl& url_;
  BulkClient client_;
  TransferProgress progress_;
  std::unique_ptr<io::ClientStream> source_;
  RedisReplyParser parser_;
  pb::DumpData batch_;
  size_t batch_bytes_ = 0;
  size_t batch_items_ = 0;
  std::optional<std::string> last_taken_key_;
  uint64_t source_keys_ = 0;
  uint64_t imported_keys_ = 0;
  uint64_t skipped_keys_ = 0;
  std::map<std::string, uint64_t> skipped_by_reason_;
};

int import_redis(Cli& cli, ImportArguments arguments) {
  RedisUrl url = parse_redis_url(arguments.url);
  if (!arguments.password_file.empty()) {
    const absl::StatusOr<std::string> text = io::read_small_file(arguments.password_file);
    if (!text.ok()) fail_usage(std::string(text.status().message()));
    // In redis://NAME@HOST, the name would otherwise be a password.
    if (url.user.empty()) url.user = url.password.value_or("");
    url.password = text->substr(0, text->find_first_of("\r\n"));
  }
  if (!arguments.ca_file.empty() && !url.uses_tls)
    fail_usage("--source-ca-file was given, but a redis:// URL does not use TLS",
               "Use rediss://, or omit the option.");
  if (arguments.into.empty()) {
    if (url.database >= redis::kDatabaseCount)
      fail_usage(fmt::format("VorDB has no database {}", url.database),
                 "Pass --into with a bucket from redis-0 to redis-14, or with another name.");
    arguments.into = redis::database_name(url.database);
  }
  return RedisImporter(cli, arguments, url).copy_keys();
}

}  // namespace

void declare_import_redis_command(CLI::App& app, Cli& cli) {
  const auto arguments = std::make_shared<ImportArguments>();
  CLI::App* const command = app.add_subcommand(
      "import-redis", "Copy the strings, sets and hashes of a Redis database, with their TTLs");
  command
      ->add_option("url", arguments->url,
                   "redis://[[USER:]PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS")
      ->required();
  command->add_option("--into", arguments->into, "Write to this bucket; default: redis-DATABASE")
      ->check(reject_empty);
  command->add_flag("--replace", arguments->replace, "Delete the bucket's existing keys");
  command
      ->add_option("--source-password-file", arguments->password_file,
                   "Read the Redis password from this file; the URL is then redis://[USER@]HOST")
      ->check(reject_empty);
  command
      ->add_option("--source-ca-file", arguments->ca_file,
                   "With rediss://, trust the CA certificates in this file")
      ->check(reject_empty);
  declare_transfer_options(*command, *arguments);
  command->callback([&cli, arguments] {
    cli.action = [&cli, arguments] { return import_redis(cli, *arguments); };
  });
}

}  // namespace vordb::server
