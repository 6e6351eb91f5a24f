// The vordb-cli command `import-redis`. It scans one database of a running Redis server and writes
// its keys as `load` does.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "absl/strings/escaping.h"
#include "core/api/redis_database.h"
#include "core/tool/command_error.h"
#include "core/tool/dump_file.h"
#include "core/tool/load_target.h"
#include "core/tool/record_loader.h"
#include "core/tool/redis_records.h"
#include "core/types/redis/commands/program.h"
#include "core/types/redis/data/key_layout.h"
#include "io/access/secret_file.h"
#include "io/node/system_clock.h"
#include "server/cli/cli_json.h"
#include "server/cli/cli_tool_env.h"
#include "server/cli/redis_source.h"
#include "server/common/parse_arguments.h"

namespace vordb::server {
namespace {

constexpr size_t kMaxReportedKeys = 100;
constexpr uint64_t kItemOverheadBytes = 32;  // in a reply
constexpr const char* kKeptChanging = "kept changing while being read";

struct ImportArguments : TransferOptions, LoadOptions {
  std::string url;
  std::string into;
  std::string ca_file;
  std::string password_file;
};

// Chooses the COUNT of a scan from the size of its items, so that a page fits a number of bytes.
class PageSizer {
 public:
  // `item_bytes` is an estimate of the mean, or 0 if there is none.
  explicit PageSizer(uint64_t item_bytes)
      : estimate_(item_bytes), max_count_(item_bytes == 0 ? 1 : kMaxFrameItems) {}

  uint64_t next_count(uint64_t page_bytes) {
    const uint64_t item_bytes = std::max({estimate_, bytes_ / items_, kItemOverheadBytes});
    // A scan may return more than COUNT items.
    const uint64_t count = std::clamp<uint64_t>(page_bytes / 2 / item_bytes, 1, max_count_);
    max_count_ = std::min<uint64_t>(2 * count, kMaxFrameItems);
    return count;
  }

  void add(const std::vector<std::string_view>& items, size_t strings_per_item) {
    for (const std::string_view text : items) bytes_ += text.size() + kItemOverheadBytes;
    items_ += items.size() / strings_per_item;
  }

 private:
  uint64_t estimate_;
  uint64_t max_count_;
  uint64_t bytes_ = 0;
  uint64_t items_ = 1;
};

// A key whose contents have yet to be read.
struct SourceKey {
  pb::DumpRecord header;                 // the key and its expiration time
  const CollectionType* type = nullptr;  // null for a string
  uint64_t items = 1;
  std::optional<uint64_t> bytes = {};  // an estimate, except for a string

  const std::string& name() const { return header.key(); }
  bool is_string() const { return !type; }
  std::string_view size_command() const { return type ? type->size_command : "STRLEN"; }
  // Reads the whole key.
  std::vector<std::string_view> read_command() const {
    if (type == &kRedisList) return {"LRANGE", name(), "0", "-1"};
    if (type == &kRedisSortedSet) return {"ZRANGE", name(), "0", "-1", "WITHSCORES"};
    return {is_string() ? "GET" : type == &kRedisHash ? "HGETALL" : "SMEMBERS", name()};
  }
};

class RedisImporter {
 public:
  RedisImporter(Cli& cli, const ImportArguments& arguments, const RedisUrl& url)
      : cli_(cli),
        arguments_(arguments),
        env_(cli, arguments.quiet),
        client_(env_, arguments.retry_seconds),
        target_(client_, arguments),
        source_(url, arguments.ca_file, cli.timeout_ms) {}

  int copy_keys() {
    pb::BucketConfig bucket;
    bucket.set_name(arguments_.into);
    bucket.set_type(to_string(BucketType::kRedis));
    check_source();
    target_.check_buckets({{bucket, {.has_lists = true}}},
                          "--replace deletes existing data, and --into selects another bucket.");
    for (const pb::BucketConfig& existing : client_.initial_buckets().buckets()) {
      if (existing.name() == bucket.name() && existing.ttl_seconds() != 0)
        env_.warn(fmt::format("keys without a TTL will get the TTL of the bucket {}, which is {} s",
                              bucket.name(), existing.ttl_seconds()));
    }
    if (arguments_.replace) require_importable_key();
    target_.confirm_replacement({{bucket, {}}}, {},
                                fmt::format("Redis has {} keys.", source_keys_));
    // The source may have changed during the prompt.
    source_.check();
    if (arguments_.replace) {
      source_keys_ = uint64_t(source_.call({"DBSIZE"})->integer);
      check_source_for_replacement();
      require_importable_key();
    }
    try {
      const uint32_t lost_members = client_.initial_buckets().lost_members();
      const uint64_t bucket_id = target_.prepare_bucket(bucket);
      copy_pages();
      target_.require_same_bucket(bucket.name(), bucket_id);
      target_.require_no_loss(lost_members, target_.write_quorum(bucket.name()));
    } catch (CommandError& error) {
      target_.report_deletions(error);
      error.add_hint(
          "The import is incomplete; to start again, repeat the command with --replace.");
      throw;
    }
    return print_summary();
  }

 private:
  void check_source() {
    source_keys_ = uint64_t(source_.call({"DBSIZE"})->integer);
    source_.call({"SCAN", "0", "COUNT", "1"});
    if (source_.is_one_of_several_shards())
      env_.warn("the source is a node of a Redis Cluster; only its own keys are imported");
    if (source_.do_reads_affect_eviction())
      env_.warn(
          "the source lacks CLIENT NO-TOUCH (Redis 7.2), so the import counts as a use of every "
          "key and changes which keys it evicts first; import from a replica to avoid this");
    if (arguments_.replace) check_source_for_replacement();
  }

  void check_source_for_replacement() {
    // --replace would delete the source.
    if (source_.is_vordb())
      fail_usage("--replace cannot be used with a VorDB node as the source",
                 "Use `vordb-cli dump` and `vordb-cli load` instead.");
    if (source_keys_ == 0)
      throw CommandError(kCliRejected, "SOURCE_ERROR",
                         "the Redis database has no keys, so --replace would only delete data",
                         "Check the host and the database number in the URL.");
    source_.check_permissions({{"TYPE", ""},
                               {"PTTL", ""},
                               {"STRLEN", ""},
                               {"GET", ""},
                               {"GETRANGE", "", "0", "0"},
                               {"SCARD", ""},
                               {"SMEMBERS", ""},
                               {"SSCAN", "", "0"},
                               {"HLEN", ""},
                               {"HGETALL", ""},
                               {"HSCAN", "", "0"},
                               {"ZCARD", ""},
                               {"ZRANGE", "", "0", "0"},
                               {"ZSCAN", "", "0"},
                               {"LLEN", ""},
                               {"LRANGE", "", "0", "0"}});
    if (source_.has_expiring_fields())
      source_.check_permissions({{"HPTTL", "", "FIELDS", "1", ""}});
  }

  // Only reading a key completely shows that it is within the limits, so this runs the import
  // without its writes until one key has passed.
  void require_importable_key() {
    is_dry_run_ = true;
    dry_run_problem_.clear();
    copy_pages();
    is_dry_run_ = false;
    if (std::exchange(imported_keys_, 0) > 0) return;
    throw CommandError(
        kCliRejected, "SOURCE_ERROR",
        "no key of the Redis database can be imported, so --replace would only delete data" +
            (dry_run_problem_.empty() ? "" : "; for example, " + dry_run_problem_),
        "Check the host and the database number in the URL. Streams and the types of modules are "
        "not imported.");
  }

  void copy_pages() {
    PageSizer sizer(0);
    std::string cursor = "0";
    do {
      const RedisReply reply =
          source_.call({"SCAN", cursor, "COUNT",
                        std::to_string(sizer.next_count(source_.max_bytes_in_flight()))});
      const ScanPage page(*reply);
      sizer.add(page.items, 1);
      copy_contents(read_sizes(read_types(page.items)));
      if (!is_dry_run_) write_batch();
      source_.check();
      cursor = page.cursor;
    } while (cursor != "0" && !(is_dry_run_ && imported_keys_ > 0));
  }

  // Returns the keys that still exist and have a supported type.
  std::vector<SourceKey> read_types(const std::vector<std::string_view>& names) {
    std::vector<RedisCall> calls(names.size());
    for (size_t i = 0; i < names.size(); ++i) {
      calls[i].add({"TYPE", names[i]});
      calls[i].add({"PTTL", names[i]});  // PEXPIRETIME would need Redis 7
    }
    std::vector<SourceKey> keys;
    source_.run(calls, [&](size_t index, const std::vector<RedisReply>& replies) {
      require_redis_success(*replies[0], "TYPE");
      require_redis_success(*replies[1], "PTTL");
      const std::string_view type = reply_text(*replies[0]);
      const int64_t ttl_ms = replies[1]->integer;  // -1: none; -2: the key does not exist
      if (type == "none" || ttl_ms == -2) return;
      const CollectionType* const collection = find_collection_type(type);
      if (type != "string" && !collection)
        return skip_key(std::string(names[index]),
                        fmt::format("has the unsupported type {}", type));
      // SCAN may return a key twice, and two versions of a list cannot be combined.
      if (collection == &kRedisList && !is_dry_run_ && !lists_.emplace(names[index]).second) return;
      SourceKey& key = keys.emplace_back();
      key.header.set_key(std::string(names[index]));
      key.type = collection;
      if (ttl_ms >= 0)
        key.header.set_expires_at(
            std::min<uint64_t>(io::SystemClock().wall_ms() + uint64_t(ttl_ms), INT64_MAX));
    });
    return keys;
  }

  // Returns the keys that can be read, with their sizes.
  std::vector<SourceKey> read_sizes(std::vector<SourceKey> keys) {
    std::vector<RedisCall> calls(keys.size());
    for (size_t i = 0; i < keys.size(); ++i) {
      calls[i].add({keys[i].size_command(), keys[i].name()});
      // The samples bound the time for which Redis is blocked.
      if (!keys[i].is_string())
        calls[i].add({"MEMORY", "USAGE", keys[i].name(), "SAMPLES", "1000"});
    }
    std::vector<SourceKey> readable;
    source_.run(calls, [&](size_t index, const std::vector<RedisReply>& replies) {
      SourceKey& key = keys[index];
      if (!check_reply(key, *replies[0], key.size_command())) return;
      const auto size = uint64_t(replies[0]->integer);
      if (key.is_string()) {
        if (size > redis::kMaxValueBytes)
          return skip_key(key.name(),
                          fmt::format("has a value of more than {} bytes", redis::kMaxValueBytes));
        key.bytes = size;
      } else if (replies[1]->type == REDIS_REPLY_INTEGER) {  // some servers lack MEMORY USAGE
        key.items = std::max<uint64_t>(size, 1);
        key.bytes = uint64_t(replies[1]->integer) + size * kItemOverheadBytes;
        if (!source_.has_room_for(*key.bytes / key.items))
          return skip_key(key.name(), "has members that do not fit the free memory of Redis");
      }
      readable.push_back(std::move(key));
    });
    return readable;
  }

  void copy_contents(const std::vector<SourceKey>& keys) {
    std::vector<const SourceKey*> small;
    std::vector<RedisCall> calls;
    for (const SourceKey& key : keys) {
      if (!key.bytes || *key.bytes > source_.max_bytes_in_flight() || key.items > kMaxFrameItems) {
        imported_keys_ += key.is_string()           ? copy_large_string(key)
                          : key.type == &kRedisList ? copy_large_list(key)
                                                    : copy_large_collection(key);
        continue;
      }
      small.push_back(&key);
      calls.push_back({.commands = redis::encode_command(key.read_command()),
                       .count = 1,
                       .reply_bytes = *key.bytes});
    }
    source_.run(calls, [&](size_t index, const std::vector<RedisReply>& replies) {
      const SourceKey& key = *small[index];
      const redisReply& reply = *replies[0];
      if (!check_reply(key, reply, key.read_command()[0]) || reply.type == REDIS_REPLY_NIL) return;
      if (key.is_string()) {
        imported_keys_ += add_string(key, std::string(reply_text(reply)));
      } else if (reply.elements > 0) {
        imported_keys_ += add_members(key, reply_strings(reply));
      }
    });
  }

  // The parts could belong to different values, so two consecutive reads must agree.
  bool copy_large_string(const SourceKey& key) {
    constexpr int kMaxReads = 4;
    std::optional<std::string> previous;
    for (int reads = 0; reads < kMaxReads; ++reads) {
      std::string value;
      for (size_t end = 0; value.size() == end && end <= redis::kMaxValueBytes;) {
        source_.check_periodically();
        end += source_.max_bytes_in_flight();
        const RedisReply part = source_.try_call(
            {"GETRANGE", key.name(), std::to_string(value.size()), std::to_string(end - 1)});
        if (!check_reply(key, *part, "GETRANGE")) return false;
        value += reply_text(*part);
      }
      // GETRANGE does not distinguish an empty string from a missing key.
      if (value.empty() && !exists(key)) return false;
      if (value == previous) return add_string(key, std::move(value));
      previous = std::move(value);
    }
    skip_key(key.name(), kKeptChanging);
    return false;
  }

  // A push or pop on the left shifts the indexes. Pages overlap by one element to detect this
  // early. Repeated values can hide a shift, so a second read must confirm the copy.
  bool copy_large_list(SourceKey key) {
    PageSizer sizer(key.bytes.value_or(0) / key.items);
    size_t hash = 0;
    for (std::optional<std::string> last;;) {
      source_.check_periodically();
      const uint64_t next = key.header.list_offset();
      const uint64_t count = sizer.next_count(source_.max_bytes_in_flight());
      const RedisReply reply =
          source_.try_call({"LRANGE", key.name(), std::to_string(last ? next - 1 : 0),
                            std::to_string(next + count - 1)});
      if (!check_reply(key, *reply, "LRANGE")) return false;
      std::vector<std::string_view> items = reply_strings(*reply);
      if (last && (items.empty() || items[0] != *last))
        return skip_unless_expired(key, kKeptChanging), false;
      if (last) items.erase(items.begin());
      if (items.empty()) return last && confirm_list(key, hash, sizer);
      if (!add_members(key, items)) return false;
      for (const std::string_view item : items) hash = absl::HashOf(hash, item);
      sizer.add(items, 1);
      key.header.set_list_offset(next + items.size());
      last = items.back();
    }
  }

  // Skips the list unless it still starts with the copied elements, which have `copied_hash`.
  bool confirm_list(const SourceKey& key, size_t copied_hash, PageSizer sizer) {
    size_t hash = 0;
    for (uint64_t next = 0, end = key.header.list_offset(); next < end;) {
      source_.check_periodically();
      const uint64_t count = std::min(end - next, sizer.next_count(source_.max_bytes_in_flight()));
      const RedisReply reply = source_.try_call(
          {"LRANGE", key.name(), std::to_string(next), std::to_string(next + count - 1)});
      if (!check_reply(key, *reply, "LRANGE")) return false;
      for (const std::string_view item : reply_strings(*reply)) hash = absl::HashOf(hash, item);
      next += count;
    }
    if (hash != copied_hash) skip_unless_expired(key, kKeptChanging);
    return hash == copied_hash;
  }

  bool copy_large_collection(const SourceKey& key) {
    const std::string_view command = key.type->page_command;
    PageSizer sizer(key.bytes.value_or(0) / key.items);
    bool has_members = false;
    size_t pages = 0;
    std::string cursor = "0";
    do {
      ++pages;
      source_.check_periodically();
      const RedisReply reply =
          source_.try_call({command, key.name(), cursor, "COUNT",
                            std::to_string(sizer.next_count(source_.max_bytes_in_flight()))});
      if (!check_reply(key, *reply, command)) return false;
      const ScanPage page(*reply);
      sizer.add(page.items, key.type->strings_per_item);
      if (!page.items.empty() && !add_members(key, page.items)) return false;
      has_members = has_members || !page.items.empty();
      cursor = page.cursor;
    } while (cursor != "0");
    // The scan of a missing key ends like a complete one.
    if (!has_members || pages == 1 || exists(key)) return has_members;
    return skip_unless_expired(key, "was deleted while being read"), false;
  }

  // An expired key is absent from both the source and the target, so there is nothing to report.
  void skip_unless_expired(const SourceKey& key, const std::string& reason) {
    if (!has_expired(key.header, io::SystemClock().wall_ms())) skip_key(key.name(), reason);
  }

  bool exists(const SourceKey& key) { return source_.call({"PTTL", key.name()})->integer != -2; }

  // Returns false if the key was skipped, as do the following functions.
  bool check_reply(const SourceKey& key, const redisReply& reply, std::string_view command) {
    if (is_type_mismatch(reply)) return skip_key(key.name(), kChangedType), false;
    require_redis_success(reply, command);
    return true;
  }

  bool add_string(const SourceKey& key, std::string value) {
    pb::DumpRecord record = key.header;
    record.set_value(std::move(value));
    return add_record(std::move(record));
  }

  bool add_members(const SourceKey& key, const std::vector<std::string_view>& items) {
    if (!add_record(collection_record(key.header, *key.type, items))) return false;
    if (key.type == &kRedisHash && source_.has_expiring_fields())
      report_expiring_fields(key.name(), items);
    return true;
  }

  void report_expiring_fields(const std::string& key, const std::vector<std::string_view>& items) {
    if (is_dry_run_ || key == last_key_with_field_ttls_) return;
    const std::string count = std::to_string(items.size() / 2);
    std::vector<std::string_view> command = {"HPTTL", key, "FIELDS", count};
    for (size_t i = 0; i < items.size(); i += 2) command.push_back(items[i]);
    const RedisReply reply = source_.try_call(command);
    if (!is_type_mismatch(*reply)) require_redis_success(*reply, "HPTTL");
    if (std::none_of(reply->element, reply->element + reply->elements,
                     [](const redisReply* ttl) { return ttl->integer != -1; }))
      return;
    last_key_with_field_ttls_ = key;
    if (++keys_with_field_ttls_ <= kMaxReportedKeys)
      env_.warn(fmt::format("the hash {} has fields with a TTL, which will not expire in VorDB",
                            quoted_key(key)));
  }

  static std::string quoted_key(const std::string& key) {
    return '"' + absl::CHexEscape(key.substr(0, 200)) + '"';
  }

  bool add_record(pb::DumpRecord&& record) {
    if (const std::string problem = check_redis_size_limits(record); !problem.empty()) {
      skip_key(record.key(), problem);
      return false;
    }
    if (is_dry_run_) return true;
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
    const uint64_t done = (imported_keys_ + skipped_keys_) * 1'000'000 / (source_keys_ + 1);
    env_.advance(arguments_.into, std::exchange(batch_items_, 0),
                 std::min<uint64_t>(done, 1'000'000));
  }

  void skip_key(const std::string& key, const std::string& reason) {
    if (is_dry_run_) {
      dry_run_problem_ = fmt::format("the key {} {}", quoted_key(key), reason);
      return;
    }
    ++skipped_by_reason_[reason];
    if (++skipped_keys_ <= kMaxReportedKeys)
      env_.warn(fmt::format("skipped the key {}, which {}", quoted_key(key), reason));
    if (key != last_taken_key_) return;
    // Remove the members that were copied before the problem was found.
    write_batch();
    require_success(client_.call(redis_request(arguments_.into, key, {"DEL", ""})),
                    "delete a skipped key");
  }

  int print_summary() {
    const bool is_complete =
        skipped_keys_ == 0 && keys_with_field_ttls_ == 0 && !source_.is_one_of_several_shards();
    if (cli_.json) {
      print_json(cli_, {{"ok", is_complete},
                        {"bucket", arguments_.into},
                        {"keys", imported_keys_},
                        {"skipped_keys", skipped_keys_},
                        {"skipped_by_reason", skipped_by_reason_},
                        {"keys_with_field_ttls", keys_with_field_ttls_}});
    } else {
      for (const auto& [reason, count] : skipped_by_reason_)
        env_.warn(fmt::format("skipped keys: {} (the key {})", count, reason));
      if (keys_with_field_ttls_ > 0)
        env_.warn(fmt::format("hashes that lost TTLs of fields: {}", keys_with_field_ttls_));
      env_.inform(fmt::format("imported {} keys into {} in {:.1f} s; skipped {}", imported_keys_,
                              arguments_.into, env_.elapsed_seconds(), skipped_keys_));
    }
    return is_complete ? kCliOk : kCliIncomplete;
  }

  Cli& cli_;
  const ImportArguments& arguments_;
  CliToolEnv env_;
  BulkClient client_;
  LoadTarget target_;
  RedisSource source_;
  bool is_dry_run_ = false;  // keys are read, but neither written nor reported
  std::string dry_run_problem_;
  pb::DumpData batch_;
  size_t batch_bytes_ = 0;
  size_t batch_items_ = 0;
  std::optional<std::string> last_taken_key_;
  std::optional<std::string> last_key_with_field_ttls_;
  absl::flat_hash_set<std::string> lists_;  // that have been seen
  uint64_t keys_with_field_ttls_ = 0;
  uint64_t source_keys_ = 0;
  uint64_t imported_keys_ = 0;
  uint64_t skipped_keys_ = 0;
  std::map<std::string, uint64_t> skipped_by_reason_;
};

int import_redis(Cli& cli, ImportArguments arguments) {
  RedisUrl url = parse_redis_url(arguments.url);
  // With a password file, a single word before the @ is the user.
  if (url.password && (arguments.password_file.empty() || !url.user.empty()))
    cli.err << "warning: other users of this machine may see a password in the URL; pass it with "
               "--source-password-file\n";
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
                 "Pass --into with a bucket from redis-0 to redis-15, or with another name.");
    arguments.into = redis::database_name(url.database);
  }
  return RedisImporter(cli, arguments, url).copy_keys();
}

}  // namespace

void declare_import_redis_command(CLI::App& app, Cli& cli) {
  const auto arguments = std::make_shared<ImportArguments>();
  CLI::App* const command =
      app.add_subcommand("import-redis", "Copy the keys of a Redis database, with their TTLs");
  command
      ->add_option("url", arguments->url,
                   "redis://[[USER:]PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS")
      ->required();
  command->add_option("--into", arguments->into, "Write to this bucket; default: redis-DATABASE")
      ->check(reject_empty);
  command->add_flag("--replace", arguments->replace, "Delete the bucket's existing keys");
  declare_yes_flag(*command, arguments->yes);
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
