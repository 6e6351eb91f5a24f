// Commands on a whole database.
//
// Keys are listed in the order of their positions. A position consists of the key's partition (12
// bits), its stored length (16 bits) and its hash (24 bits), and serves as the cursor of SCAN. It
// is never 0, and is exact as a JavaScript number.
#include <algorithm>
#include <iterator>
#include <utility>

#include "core/api/key_cursor.h"
#include "core/api/redis_database.h"
#include "core/base/big_endian.h"
#include "core/cluster/access/authorization.h"
#include "core/redis/database_choice.h"
#include "core/redis/job.h"
#include "core/types/redis/commands/glob.h"

namespace vordb::redis::procedure {

namespace {

constexpr uint64_t kMaxListedKeys = 10'000;  // the coordinator's limit
constexpr uint64_t kFullScanPage = 2'000;

uint64_t key_position(std::string_view stored, uint32_t ring_size) {
  return uint64_t{partition_of(stored, ring_size)} << 40 | uint64_t{stored.size()} << 24 |
         read_big_endian<uint32_t>(stored);
}

// Returns the coordinator's cursor for the keys from `position` on.
std::string cursor_before(uint64_t position) {
  const uint32_t partition = uint32_t(position >> 40);
  const size_t length = std::min<size_t>(position >> 24 & 0xffff, kKeyPrefixBytes + kMaxKeyBytes);
  const uint32_t hash = position & 0xffffff;
  if (length < kKeyPrefixBytes) return make_key_cursor(partition, {});
  if (hash == 0) return make_key_cursor(partition, std::string(length - 1, '\xff'));
  std::string previous;
  append_big_endian(previous, hash - 1);
  previous.resize(length, '\xff');
  return make_key_cursor(partition, previous);
}

struct KeyPage {
  std::vector<std::string> keys;  // without their prefixes
  uint64_t next = 0;              // the position of the next page; 0: there is none
  std::string error;              // in RESP form
};

// Returns the position at which the coordinator's cursor continues.
uint64_t cursor_position(std::string_view cursor, uint32_t ring_size) {
  uint32_t partition = 0;
  std::string key;
  parse_key_cursor(cursor, &partition, &key);
  return key.size() < kKeyPrefixBytes ? uint64_t{partition} << 40 : key_position(key, ring_size);
}

// Lists up to about `count` keys from `position` on. The keys of one position are never split. The
// page may be empty although it is not the last one, if many keys have expired.
// An empty `database` means the selected one.
Task list_page(Job& job, uint64_t position, uint64_t count, KeyPage* page,
               std::string_view database = {}) {
  *page = {};
  const SessionHost& host = job.session.host;
  // Without a configuration, the request is sent so that it fails.
  if (host.configuration().epoch != 0 && position >> 40 >= host.configuration().ring_size)
    co_return;
  std::vector<std::string> listed;
  ClientReply reply;
  reply.next = cursor_before(position);
  uint32_t ring_size = 0;
  do {
    ClientRequest request = job.session.make_database_request(Operation::kRedisScan);
    if (!database.empty()) request.bucket = database;
    request.after = std::move(reply.next);
    request.limit = uint32_t(std::min(count, kMaxListedKeys - 1) + 1);
    co_await job.send(std::move(request), &reply);
    std::move(reply.items.begin(), reply.items.end(), std::back_inserter(listed));
    ring_size = host.configuration().ring_size;
    page->next = reply.next && ring_size != 0 ? cursor_position(*reply.next, ring_size) : 0;
  } while (page->next != 0 && page->next <= position);
  page->error = std::move(reply.value);
  for (const std::string& stored : listed) {
    if (page->next == 0 || key_position(stored, ring_size) != page->next)
      page->keys.emplace_back(client_key(stored));
  }
}

// Like list_page(), but continues until it has a key or an error, or has reached `end`.
Task list_first_keys(Job& job, uint64_t position, uint64_t end, uint64_t count, KeyPage* page) {
  do {
    co_await list_page(job, position, count, page);
    position = page->next;
  } while (page->keys.empty() && position != 0 && position < end);
}

Task keep_matching(Job& job, std::string_view pattern, KeyPage* page) {
  GlobMatcher glob;
  std::vector<std::string> all = std::exchange(page->keys, {});
  for (std::string& key : all) {
    const int64_t steps = glob.steps();
    if (glob.matches(pattern, key)) page->keys.push_back(std::move(key));
    job.slice.charge(glob.steps() - steps);
    if (job.slice.is_spent()) co_await job.yield();
  }
  if (glob.is_exhausted()) page->error = encode_error(kExpensivePatternError);
}

Task keep_of_type(Job& job, std::string_view type, KeyPage* page) {
  const std::vector<std::string> all = std::exchange(page->keys, {});
  const std::string wanted = concat({"+", to_lower(type), "\r\n"});
  const auto make = [&](size_t i) { return job.request({"type", all[i]}); };
  const auto take = [&](size_t i, ClientReply& reply) {
    if (is_error(reply.value)) page->error = reply.value;
    if (reply.value == wanted) page->keys.push_back(all[i]);
    return page->error.empty();
  };
  co_await job.send_all(all.size(), make, take);
}

ClientRequest flush_request(const Job& job, std::string_view database) {
  ClientRequest request = job.session.make_database_request(Operation::kRedisFlush);
  request.bucket = database;
  return request;
}

bool lacks_member(const ClientReply& reply) {
  return reply.kind == ClientReply::Kind::kError && reply.error.code == ErrorCode::kUnavailable &&
         reply.error.outcome == Outcome::kRejected;
}

// Deletes the keys one by one, which spares the writes of unreachable members (C41). That is slow,
// so it replaces the database after all if they return.
Task delete_keys(Job& job, std::string_view database, std::string* error) {
  constexpr uint64_t kFlushRetryUs = 1'000'000;
  const SessionHost& host = job.session.host;
  uint64_t retry_us = host.monotonic_us() + kFlushRetryUs;
  KeyPage page;
  const auto make = [&](size_t i) {
    ClientRequest request = job.request({"del", page.keys[i]});
    request.bucket = database;
    return request;
  };
  const auto take = [&](size_t, ClientReply& reply) {
    if (error->empty() && is_error(reply.value)) *error = reply.value;
    return error->empty();
  };
  do {
    if (host.monotonic_us() >= retry_us) {
      ClientReply reply;
      co_await job.send(flush_request(job, database), &reply);
      if (!lacks_member(reply)) {
        *error = std::move(reply.value);
        co_return;
      }
      retry_us = host.monotonic_us() + kFlushRetryUs;
    }
    co_await list_page(job, page.next, kFullScanPage, &page, database);
    // A node without a majority can neither list nor write a database that was never opened (H9).
    // With overlapping quorums, it must not claim that this is empty.
    const Bucket* unopened = host.configuration().unopened_database(database);
    if (!unopened || unopened->is_strict()) *error = page.error;
    co_await job.send_all(page.keys.size(), make, take);
  } while (error->empty() && page.next != 0);
}

}  // namespace

Task scan(Job& job, Arguments args) {
  const std::optional<uint64_t> cursor = parse_cursor(args[1]);
  if (!cursor) co_return job.out().error("ERR invalid cursor");
  const ScanOptions options = parse_scan_options(args.subspan(2), true);
  if (!options.error.empty()) co_return job.out().error(options.error);
  KeyPage page;
  co_await list_page(job, *cursor, options.count, &page);
  co_await keep_matching(job, options.pattern, &page);
  if (options.type) co_await keep_of_type(job, *options.type, &page);
  if (!page.error.empty()) co_return job.out().raw(page.error);
  ReplyWriter out = job.out();
  out.array(2);
  out.bulk(std::to_string(page.next));
  out.array(page.keys.size());
  for (const std::string& key : page.keys) out.bulk(key);
}

Task keys(Job& job, Arguments args) {
  std::string items;
  size_t count = 0;
  KeyPage page;
  do {
    co_await list_page(job, page.next, kFullScanPage, &page);
    co_await keep_matching(job, args[1], &page);
    for (const std::string& key : page.keys) ReplyWriter(&items, false).bulk(key);
    count += page.keys.size();
    if (page.error.empty()) page.error = job.check_memory(items.size());
    if (!page.error.empty()) co_return job.out().raw(page.error);
  } while (page.next != 0);
  job.out().array(count);
  job.output += items;
}

Task dbsize(Job& job, Arguments) {
  size_t count = 0;
  KeyPage page;
  do {
    co_await list_page(job, page.next, kFullScanPage, &page);
    if (!page.error.empty()) co_return job.out().raw(page.error);
    count += page.keys.size();
  } while (page.next != 0);
  job.out().integer(int64_t(count));
}

// Picks among the first keys from a random partition on. In a large partition, it then jumps to a
// random hash among the keys of the same length.
Task randomkey(Job& job, Arguments) {
  constexpr uint64_t kCandidates = 32;
  SessionHost& host = job.session.host;
  const uint32_t ring_size = std::max<uint32_t>(host.configuration().ring_size, 1);
  KeyPage page, later;
  const uint64_t start = host.random() % ring_size << 40;
  co_await list_first_keys(job, start, /*end=*/UINT64_MAX, kCandidates, &page);
  if (page.keys.empty() && page.error.empty())
    co_await list_first_keys(job, /*position=*/0, /*end=*/start, kCandidates, &page);
  if (page.next != 0)
    co_await list_page(job, page.next ^ (host.random() & 0xffffff), kCandidates, &later);
  page.keys.insert(page.keys.end(), later.keys.begin(), later.keys.end());
  if (!page.error.empty()) co_return job.out().raw(page.error);
  if (page.keys.empty()) co_return job.out().null();
  job.out().bulk(page.keys[host.random() % page.keys.size()]);
}

Task flush(Job& job, Arguments args) {
  if (args.size() > 2 ||
      (args.size() == 2 && !matches_keyword(args[1], "sync") && !matches_keyword(args[1], "async")))
    co_return job.out().error(kSyntaxError);
  std::vector<std::string> names;
  if (matches_keyword(args[0], "flushdb")) names.push_back(job.session.client.database);
  for (int number = 0; number < kDatabaseCount && matches_keyword(args[0], "flushall"); ++number) {
    // This node may not know yet that a database exists. Flushing one that does not has no effect.
    const Configuration& configuration = job.session.host.configuration();
    const std::string name = database_name(number);
    const Bucket* bucket = configuration.bucket(name);
    if (bucket ? bucket->is_redis()
               : has_permission(configuration, job.session.host.user(), Permission::kWrite, name))
      names.push_back(name);
  }
  if (names.empty()) names.push_back(database_name(0));
  // The coordinator would reject each database separately, and flush the others.
  for (size_t i = 0; names.size() > 1 && i < names.size(); ++i) {
    if (!job.try_authorize(Permission::kWrite, names[i])) co_return;
  }
  std::string error;
  const auto make = [&](size_t i) { return flush_request(job, names[i]); };
  std::vector<size_t> rejected;
  const auto take = [&](size_t i, ClientReply& reply) {
    if (lacks_member(reply)) {
      rejected.push_back(i);
    } else if (error.empty()) {
      error = reply.value;
    }
    return true;
  };
  co_await job.send_all(names.size(), make, take);
  for (size_t i = 0; i < rejected.size() && error.empty(); ++i)
    co_await delete_keys(job, names[rejected[i]], &error);
  error.empty() ? job.out().ok() : job.out().raw(error);
}

Task select(Job& job, Arguments args) {
  DatabaseChoice choice = choose_database(job.session.host, args[1]);
  if (!choice.error.empty()) co_return job.out().error(choice.error);
  job.session.client.database = std::move(choice.bucket);
  job.session.update_client_list();
  job.out().ok();
}

}  // namespace vordb::redis::procedure
