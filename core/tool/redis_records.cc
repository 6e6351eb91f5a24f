#include "core/tool/redis_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "core/tool/command_error.h"
#include "core/tool/dump_file.h"
#include "core/types/redis/commands/program.h"

namespace vordb {
namespace {

[[noreturn]] void fail_reply(std::string_view problem) {
  throw CommandError(kCliRejected, "BAD_REPLY", fmt::format("unexpected Redis reply: {}", problem));
}

void require_type(const redisReply& reply, int type) {
  if (reply.type != type)
    fail_reply(reply.type == REDIS_REPLY_ERROR ? reply_text(reply) : "it has the wrong type");
}

constexpr std::string_view kAppendScript =
    "local n = redis.call('LLEN', KEYS[1]) "
    "if n == tonumber(ARGV[1]) then redis.call('RPUSH', KEYS[1], unpack(ARGV, 2)) end return n";

}  // namespace

const CollectionType* find_collection_type(std::string_view name) {
  for (const CollectionType* type : {&kRedisSet, &kRedisHash, &kRedisSortedSet, &kRedisList}) {
    if (type->name == name) return type;
  }
  return nullptr;
}

bool is_type_mismatch(const redisReply& reply) {
  return reply.type == REDIS_REPLY_ERROR && reply_text(reply).starts_with("WRONGTYPE");
}

std::vector<std::string_view> reply_strings(const redisReply& reply) {
  require_type(reply, REDIS_REPLY_ARRAY);
  std::vector<std::string_view> strings;
  for (const redisReply* item : std::span(reply.element, reply.elements)) {
    require_type(*item, REDIS_REPLY_STRING);
    strings.push_back(reply_text(*item));
  }
  return strings;
}

void RedisReplyParser::feed(std::string_view bytes) {
  if (redisReaderFeed(reader_.get(), bytes.data(), bytes.size()) != REDIS_OK)
    fail_reply(reader_->errstr);
}

RedisReply RedisReplyParser::next() {
  void* reply = nullptr;
  if (redisReaderGetReply(reader_.get(), &reply) != REDIS_OK) fail_reply(reader_->errstr);
  return RedisReply(static_cast<redisReply*>(reply));
}

ScanPage::ScanPage(const redisReply& reply) {
  require_type(reply, REDIS_REPLY_ARRAY);
  if (reply.elements != 2) fail_reply("a page must have a cursor and a list");
  require_type(*reply.element[0], REDIS_REPLY_STRING);
  cursor = reply_text(*reply.element[0]);
  items = reply_strings(*reply.element[1]);
}

ScanPage::ScanPage(const CollectionType& type, const std::vector<RedisReply>& replies) {
  if (type != kRedisList) {
    *this = ScanPage(*replies[0]);
    return;
  }
  cursor = replies.size() > 1 ? redis::encode_command(reply_strings(*replies[1])) : "0";
  items = reply_strings(*replies[0]);
}

void RedisCall::add(std::initializer_list<std::string_view> arguments) {
  redis::append_command({arguments.begin(), arguments.size()}, &commands);
  ++count;
}

RedisCall RedisKeyReader::Collection::scan(const std::string& cursor) const {
  RedisCall call{header.key(), {}};
  if (type == kRedisList) {
    // Pages by index would take quadratic time, and shift with each pop.
    call.commands = cursor == "0" ? redis::encode_command({&redis::kResumeCommand, 1}) : cursor;
    call.add({type.page_command, "", "0", "-1"});
  } else {
    call.add({type.page_command, "", cursor, "COUNT", std::to_string(kMaxFrameItems)});
  }
  return call;
}

size_t RedisKeyReader::read(const std::vector<std::string>& keys) {
  std::vector<Collection> collections;
  size_t count = read_headers(keys, &collections);
  std::vector<RedisCall> calls;
  calls.reserve(collections.size());
  for (const Collection& collection : collections) calls.push_back(collection.scan("0"));
  std::vector<size_t> large;
  run(calls, [&](size_t index, const std::vector<RedisReply>& replies) {
    if (!validate_scan_reply(collections[index], *replies[0])) return;
    if (const ScanPage page(collections[index].type, replies); !page.is_last()) {
      large.push_back(index);  // read again below, so that its records are consecutive
    } else if (!page.items.empty()) {
      consume_page(collections[index], page);
      ++count;
    }
  });
  for (const size_t index : large) count += read_large_collection(collections[index]);
  return count;
}

size_t RedisKeyReader::read_headers(const std::vector<std::string>& keys,
                                    std::vector<Collection>* collections) {
  std::vector<RedisCall> calls;
  for (const std::string& key : keys) {
    RedisCall& call = calls.emplace_back(RedisCall{key, {}});
    call.add({"TYPE", key});
    call.add({"PEXPIRETIME", key});
    call.add({"GET", key});
  }
  size_t strings = 0;
  run(calls, [&](size_t index, const std::vector<RedisReply>& replies) {
    require_type(*replies[0], REDIS_REPLY_STATUS);
    require_type(*replies[1], REDIS_REPLY_INTEGER);
    const std::string_view type = reply_text(*replies[0]);
    const int64_t expiry = replies[1]->integer;  // -1: never; -2: the key does not exist
    if (type == "none" || expiry == -2 || replies[2]->type == REDIS_REPLY_NIL) return;
    pb::DumpRecord record;
    record.set_key(keys[index]);
    if (expiry >= 0) record.set_expires_at(uint64_t(expiry));
    if (!is_type_mismatch(*replies[2])) {
      require_type(*replies[2], REDIS_REPLY_STRING);
      record.set_value(std::string(reply_text(*replies[2])));
      consume_record(std::move(record));
      ++strings;
    } else if (const CollectionType* collection = find_collection_type(type)) {
      collections->push_back({std::move(record), *collection});
    } else {
      skip_key(keys[index], kChangedType);
    }
  });
  return strings;
}

bool RedisKeyReader::validate_scan_reply(const Collection& collection, const redisReply& reply) {
  if (is_type_mismatch(reply)) skip_key(collection.header.key(), kChangedType);
  return !is_type_mismatch(reply);
}

void RedisKeyReader::consume_page(const Collection& collection, const ScanPage& page) {
  consume_record(collection_record(collection.header, collection.type, page.items));
}

bool RedisKeyReader::read_large_collection(const Collection& collection) {
  bool has_members = false;
  bool has_failed = false;
  std::string cursor = "0";
  do {
    run({collection.scan(std::exchange(cursor, "0"))},
        [&](size_t, const std::vector<RedisReply>& replies) {
          has_failed = !validate_scan_reply(collection, *replies[0]);
          if (has_failed) return;
          const ScanPage page(collection.type, replies);
          cursor = page.cursor;
          has_members |= !page.items.empty();
          if (!page.items.empty()) consume_page(collection, page);
        });
  } while (cursor != "0" && !has_failed);
  return has_members && !has_failed;
}

pb::DumpRecord collection_record(const pb::DumpRecord& header, const CollectionType& type,
                                 const std::vector<std::string_view>& items) {
  pb::DumpRecord record = header;
  if (items.size() % type.strings_per_item != 0) fail_reply("a field has no value");
  for (size_t i = 0; i < items.size(); ++i) {
    if (type.strings_per_item == 2) {
      pb::DumpField& field = type == kRedisHash ? *record.add_fields() : *record.add_scores();
      field.set_name(std::string(items[i]));
      field.set_value(std::string(items[++i]));
    } else {
      *(type == kRedisList ? record.add_list() : record.add_elements()) = items[i];
    }
  }
  return record;
}

bool has_long_key(const pb::DumpRecord& record) {
  return record.key().size() > types::kMaxCollectionKeyBytes;
}

size_t members_per_request(const pb::DumpRecord& record, size_t limit) {
  return has_long_key(record) ? limit * types::kMaxCollectionKeyBytes / record.key().size() : limit;
}

std::string check_redis_size_limits(const pb::DumpRecord& record, bool allows_long_key) {
  std::string problem;
  const auto check = [&](const char* what, const std::string& bytes, size_t limit) {
    if (bytes.size() > limit) problem = fmt::format("has {} of more than {} bytes", what, limit);
  };
  check(
      "a name", record.key(),
      record.has_value() || allows_long_key ? redis::kMaxKeyBytes : types::kMaxCollectionKeyBytes);
  check("a value", record.value(), redis::kMaxValueBytes);
  for (const std::string& member : record.elements())
    check("a member", member, redis::kMaxMemberBytes);
  for (const pb::DumpField& field : record.fields()) {
    check("a field name", field.name(), redis::kMaxMemberBytes);
    check("a value", field.value(), redis::kMaxValueBytes);
  }
  for (const pb::DumpField& member : record.scores())
    check("a member", member.name(), redis::kMaxValueBytes);
  for (const std::string& element : record.list())
    check("an element", element, redis::kMaxValueBytes);
  return problem;
}

pb::Request redis_request(const std::string& bucket, const RedisCall& call) {
  pb::Request request;
  request.mutable_redis()->set_bucket(bucket);
  request.mutable_redis()->set_key(call.key);
  request.mutable_redis()->set_commands(call.commands);
  return request;
}

pb::Request redis_request(const std::string& bucket, const std::string& key,
                          std::initializer_list<std::string_view> command) {
  RedisCall call{key, {}};
  call.add(command);
  return redis_request(bucket, call);
}

pb::Request next_redis_write(const std::string& bucket, const pb::DumpRecord& record,
                             size_t& next) {
  const std::string deadline = std::to_string(record.expires_at());
  const bool expires = record.expires_at() != 0;
  if (record.has_value()) {
    ++next;
    return expires
               ? redis_request(bucket, record.key(), {"SET", "", record.value(), "PXAT", deadline})
               : redis_request(bucket, record.key(), {"SET", "", record.value()});
  }
  const bool is_hash = !record.fields().empty(), has_scores = !record.scores().empty();
  const std::string length = std::to_string(record.list_offset() + next);
  std::vector<std::string_view> arguments = {is_hash ? "HSET" : has_scores ? "ZADD" : "SADD", ""};
  if (!record.list().empty()) arguments = {"EVAL", kAppendScript, "1", "", length};
  const size_t first = next,
               end = std::min(item_count(record),
                              next + members_per_request(record, redis::kMaxProgramMembers - 1));
  for (size_t bytes = 0; next < end; ++next) {
    const int i = int(next);
    const pb::DumpField* pair = is_hash      ? &record.fields(i)
                                : has_scores ? &record.scores(i)
                                             : nullptr;
    const std::string& name = pair                    ? pair->name()
                              : record.list().empty() ? record.elements(i)
                                                      : record.list(i);
    bytes += name.size() + (pair ? pair->value().size() : 0);
    if (bytes > kMaxFrameDataBytes && next > first) break;
    if (has_scores) arguments.push_back(pair->value());
    arguments.push_back(name);
    if (is_hash) arguments.push_back(pair->value());
  }
  RedisCall call{record.key(), redis::encode_command(arguments)};
  // Each request sets the expiration time, so that an interrupted load leaves no key without one.
  if (expires) call.add({"PEXPIREAT", "", deadline});
  pb::Request request = redis_request(bucket, call);
  request.mutable_redis()->set_restores_long_key(has_long_key(record));
  return request;
}

}  // namespace vordb
