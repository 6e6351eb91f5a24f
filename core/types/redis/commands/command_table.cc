#include "core/types/redis/commands/command_table.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/text.h"
#include "core/types/redis/data/number_text.h"

namespace vordb::redis {

namespace table {
namespace {

using enum CommandGroup;
using enum Needs;

constexpr uint16_t kRead = Command::kReads;
constexpr uint16_t kWrite = Command::kWrites;
constexpr uint16_t kAdd = Command::kWrites | Command::kAddsData;
constexpr uint16_t kLogin = Command::kBeforeLogin | Command::kChangesSession;
constexpr uint16_t kScript = Command::kScript | Command::kReads;
constexpr uint16_t kPush = kAdd | Command::kPushes;
constexpr uint16_t kPop = kRead | kWrite;
constexpr uint16_t kBlockingPop = kPop | Command::kBlocks;
constexpr uint16_t kSubscription = Command::kChangesSession | Command::kForSubscribers;
constexpr Command::KeyPositions kNoKeys = {};
constexpr Command::KeyPositions kOneKey = {1, 1, 1};
constexpr Command::KeyPositions kTwoKeys = {1, 2, 1};
constexpr Command::KeyPositions kAllKeys = {1, -1, 1};
constexpr Command::KeyPositions kKeyPairs = {1, -1, 2};
constexpr Command::KeyPositions kKeysAndTimeout = {1, -2, 1};
constexpr Command::KeyPositions kCountFirst = {.count = 1};
constexpr Command::KeyPositions kCountSecond = {.count = 2};

// The columns are name, arity, flags, group, key positions, data to load, single-key function,
// procedure, syntax and summary. A row with neither implementation only contains subcommands, which
// must directly follow it. Without a single-key function, the data to load is ignored.
constexpr Command kCommands[] = {
    {"get", 2, kRead, kString, kOneKey, kHeader, on_key::get, nullptr, "key",
     "Returns the value of a string."},
    {"set", -3, kAdd, kString, kOneKey, kBlindWrite, on_key::set, nullptr,
     "key value [NX | XX] [GET] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT "
     "unix-milliseconds | KEEPTTL]",
     "Replaces a key of any type with a string. With GET, it also requires `read`."},
    {"setnx", 3, kAdd, kString, kOneKey, kHeader, on_key::setnx, nullptr, "key value",
     "Sets a string if the key does not exist."},
    {"setex", 4, kAdd, kString, kOneKey, kBlindWrite, on_key::setex, nullptr, "key seconds value",
     "Sets a string with a TTL in seconds."},
    {"psetex", 4, kAdd, kString, kOneKey, kBlindWrite, on_key::setex, nullptr,
     "key milliseconds value", "Sets a string with a TTL in milliseconds."},
    {"getset", 3, kRead | kAdd, kString, kOneKey, kHeader, on_key::getset, nullptr, "key value",
     "Sets a string and returns its previous value."},
    {"getdel", 2, kRead | kWrite, kString, kOneKey, kDeletion, on_key::getdel, nullptr, "key",
     "Deletes a string and returns its value."},
    {"getex", -2, kRead | kWrite, kString, kOneKey, kHeader, on_key::getex, nullptr,
     "key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | PERSIST]",
     "Returns the value of a string and changes its expiration time."},
    {"mget", -2, kRead, kString, kAllKeys, kHeader, on_key::mget, procedure::mget, "key [key ...]",
     "Returns the values of several strings."},
    {"mset", -3, kAdd, kString, kKeyPairs, kBlindWrite, on_key::mset, procedure::mset,
     "key value [key value ...]", "Sets several strings. Not atomic across keys."},
    {"msetnx", -3, kRead | kAdd, kString, kKeyPairs, kHeader, on_key::mset, procedure::msetnx,
     "key value [key value ...]",
     "Sets several strings if none of the keys exists. Never overwrites a key, but a race with "
     "another client can leave it applied in part, with UNCERTAIN."},
    {"strlen", 2, kRead, kString, kOneKey, kHeader, on_key::strlen, nullptr, "key",
     "Returns the length of a string in bytes."},
    {"append", 3, kRead | kAdd, kString, kOneKey, kHeader, on_key::append, nullptr, "key value",
     "Appends to a string. Concurrent changes are not merged."},
    {"getrange", 4, kRead, kString, kOneKey, kHeader, on_key::getrange, nullptr, "key start end",
     "Returns a substring."},
    {"substr", 4, kRead, kString, kOneKey, kHeader, on_key::getrange, nullptr, "key start end",
     "Same as GETRANGE."},
    {"setrange", 4, kRead | kAdd, kString, kOneKey, kHeader, on_key::setrange, nullptr,
     "key offset value", "Overwrites part of a string. Concurrent changes are not merged."},
    {"incr", 2, kRead | kAdd, kString, kOneKey, kHeader, on_key::incr, nullptr, "key",
     "Adds 1 to an integer. Concurrent increments are all kept."},
    {"decr", 2, kRead | kAdd, kString, kOneKey, kHeader, on_key::incr, nullptr, "key",
     "Subtracts 1 from an integer."},
    {"incrby", 3, kRead | kAdd, kString, kOneKey, kHeader, on_key::incr, nullptr, "key increment",
     "Adds to an integer."},
    {"decrby", 3, kRead | kAdd, kString, kOneKey, kHeader, on_key::incr, nullptr, "key decrement",
     "Subtracts from an integer."},
    {"incrbyfloat", 3, kRead | kAdd, kString, kOneKey, kHeader, on_key::incrbyfloat, nullptr,
     "key increment", "Adds to a floating-point number. Concurrent changes are not merged."},
    {"del", -2, kWrite, kGeneric, kAllKeys, kDeletion, on_key::del, procedure::sum_over_keys,
     "key [key ...]", "Deletes keys."},
    {"unlink", -2, kWrite, kGeneric, kAllKeys, kDeletion, on_key::del, procedure::sum_over_keys,
     "key [key ...]", "Same as DEL."},
    {"exists", -2, kRead, kGeneric, kAllKeys, kHeader, on_key::exists, procedure::sum_over_keys,
     "key [key ...]", "Counts the given keys that exist."},
    {"touch", -2, kRead, kGeneric, kAllKeys, kHeader, on_key::exists, procedure::sum_over_keys,
     "key [key ...]", "Same as EXISTS."},
    {"type", 2, kRead, kGeneric, kOneKey, kHeader, on_key::type, nullptr, "key",
     "Returns the type of a key."},
    {"expire", -3, kWrite, kGeneric, kOneKey, kHeader, on_key::expire, nullptr,
     "key seconds [NX | XX | GT | LT]", "Sets the TTL of a key in seconds."},
    {"pexpire", -3, kWrite, kGeneric, kOneKey, kHeader, on_key::expire, nullptr,
     "key milliseconds [NX | XX | GT | LT]", "Sets the TTL of a key in milliseconds."},
    {"expireat", -3, kWrite, kGeneric, kOneKey, kHeader, on_key::expire, nullptr,
     "key unix-seconds [NX | XX | GT | LT]", "Sets the expiration time of a key in seconds."},
    {"pexpireat", -3, kWrite, kGeneric, kOneKey, kHeader, on_key::expire, nullptr,
     "key unix-milliseconds [NX | XX | GT | LT]",
     "Sets the expiration time of a key in milliseconds."},
    {"ttl", 2, kRead, kGeneric, kOneKey, kHeader, on_key::ttl, nullptr, "key",
     "Returns the TTL of a key in seconds."},
    {"pttl", 2, kRead, kGeneric, kOneKey, kHeader, on_key::ttl, nullptr, "key",
     "Returns the TTL of a key in milliseconds."},
    {"expiretime", 2, kRead, kGeneric, kOneKey, kHeader, on_key::ttl, nullptr, "key",
     "Returns the expiration time of a key in seconds."},
    {"pexpiretime", 2, kRead, kGeneric, kOneKey, kHeader, on_key::ttl, nullptr, "key",
     "Returns the expiration time of a key in milliseconds."},
    {"persist", 2, kWrite, kGeneric, kOneKey, kHeader, on_key::persist, nullptr, "key",
     "Removes the expiration time of a key."},
    {"rename", 3, kRead | kAdd, kGeneric, kTwoKeys, kHeader, nullptr, procedure::rename,
     "key newkey", "Moves a key of up to 1,000 members. Readers can briefly see both keys."},
    {"renamenx", 3, kRead | kAdd, kGeneric, kTwoKeys, kHeader, nullptr, procedure::rename,
     "key newkey", "Like RENAME, but only if the new key does not exist."},
    {"scan", -2, kRead, kGeneric, kNoKeys, kHeader, nullptr, procedure::scan,
     "cursor [MATCH pattern] [COUNT count] [TYPE type]",
     "Returns a page of keys. A cursor is valid on every node."},
    {"keys", 2, kRead, kGeneric, kNoKeys, kHeader, nullptr, procedure::keys, "pattern",
     "Returns all keys that match a pattern. Scans the database."},
    {"randomkey", 1, kRead, kGeneric, kNoKeys, kHeader, nullptr, procedure::randomkey, "",
     "Returns a random key."},
    {"sadd", -3, kAdd, kSet, kOneKey, kEachMember, on_key::sadd, procedure::in_chunks,
     "key member [member ...]", "Adds members to a set."},
    {"srem", -3, kWrite, kSet, kOneKey, kEachMember, on_key::remove, procedure::in_chunks,
     "key member [member ...]", "Removes members from a set."},
    {"sismember", 3, kRead, kSet, kOneKey, kOneMember, on_key::contains, nullptr, "key member",
     "Checks whether a set contains a member."},
    {"smismember", -3, kRead, kSet, kOneKey, kEachMember, on_key::smismember, procedure::in_chunks,
     "key member [member ...]", "Checks whether a set contains each of several members."},
    {"scard", 2, kRead, kSet, kOneKey, kHeader, on_key::size, nullptr, "key",
     "Returns the number of members in a set."},
    {"smembers", 2, kRead, kSet, kOneKey, kAllMembers, on_key::list, procedure::in_pages, "key",
     "Returns all members of a set."},
    {"sscan", -3, kRead, kSet, kOneKey, kPage, on_key::scan, nullptr,
     "key cursor [MATCH pattern] [COUNT count]", "Returns a page of set members."},
    {"srandmember", -2, kRead, kSet, kOneKey, kSample, on_key::random_members, procedure::sample,
     "key [count]", "Returns random members of a set."},
    {"spop", -2, kRead | kWrite, kSet, kOneKey, kSample, on_key::spop, procedure::spop,
     "key [count]", "Removes and returns random members of a set."},
    {"sinter", -2, kRead, kSet, kAllKeys, kHeader, nullptr, procedure::combine_sets,
     "key [key ...]", "Returns the intersection of sets."},
    {"sunion", -2, kRead, kSet, kAllKeys, kHeader, nullptr, procedure::combine_sets,
     "key [key ...]", "Returns the union of sets."},
    {"sdiff", -2, kRead, kSet, kAllKeys, kHeader, nullptr, procedure::combine_sets, "key [key ...]",
     "Returns the difference between the first set and the others."},
    {"sintercard", -3, kRead, kSet, kCountFirst, kHeader, nullptr, procedure::sintercard,
     "numkeys key [key ...] [LIMIT limit]", "Returns the size of the intersection of sets."},
    {"hset", -4, kAdd, kHash, kOneKey, kEachField, on_key::hset, procedure::in_chunks,
     "key field value [field value ...]", "Sets fields of a hash."},
    {"hmset", -4, kAdd, kHash, kOneKey, kEachField, on_key::hset, procedure::in_chunks,
     "key field value [field value ...]", "Same as HSET, but replies OK."},
    {"hsetnx", 4, kAdd, kHash, kOneKey, kOneMember, on_key::hsetnx, nullptr, "key field value",
     "Sets a field if it does not exist."},
    {"hget", 3, kRead, kHash, kOneKey, kOneMember, on_key::hget, nullptr, "key field",
     "Returns the value of a field."},
    {"hmget", -3, kRead, kHash, kOneKey, kEachMember, on_key::hmget, procedure::in_chunks,
     "key field [field ...]", "Returns the values of several fields."},
    {"hdel", -3, kWrite, kHash, kOneKey, kEachMember, on_key::remove, procedure::in_chunks,
     "key field [field ...]", "Removes fields from a hash."},
    {"hexists", 3, kRead, kHash, kOneKey, kOneMember, on_key::contains, nullptr, "key field",
     "Checks whether a field exists."},
    {"hlen", 2, kRead, kHash, kOneKey, kHeader, on_key::size, nullptr, "key",
     "Returns the number of fields in a hash."},
    {"hstrlen", 3, kRead, kHash, kOneKey, kOneMember, on_key::hstrlen, nullptr, "key field",
     "Returns the length of a field's value in bytes."},
    {"hkeys", 2, kRead, kHash, kOneKey, kAllMembers, on_key::list, procedure::in_pages, "key",
     "Returns all field names of a hash."},
    {"hvals", 2, kRead, kHash, kOneKey, kAllMembers, on_key::list, procedure::in_pages, "key",
     "Returns all values of a hash."},
    {"hgetall", 2, kRead, kHash, kOneKey, kAllMembers, on_key::list, procedure::in_pages, "key",
     "Returns all fields of a hash with their values."},
    {"hscan", -3, kRead, kHash, kOneKey, kPage, on_key::scan, nullptr,
     "key cursor [MATCH pattern] [COUNT count]", "Returns a page of hash fields."},
    {"hrandfield", -2, kRead, kHash, kOneKey, kSample, on_key::random_members, procedure::sample,
     "key [count [WITHVALUES]]", "Returns random fields of a hash."},
    {"hincrby", 4, kRead | kAdd, kHash, kOneKey, kOneMember, on_key::hincrby, nullptr,
     "key field increment", "Adds to an integer field. Concurrent increments are all kept."},
    {"hincrbyfloat", 4, kRead | kAdd, kHash, kOneKey, kOneMember, on_key::hincrbyfloat, nullptr,
     "key field increment", "Adds to a floating-point field. Concurrent changes are not merged."},
    {"lpush", -3, kPush, kList, kOneKey, kNewElements, on_key::push, procedure::in_chunks,
     "key element [element ...]", "Prepends elements to a list."},
    {"rpush", -3, kPush, kList, kOneKey, kNewElements, on_key::push, procedure::in_chunks,
     "key element [element ...]", "Appends elements to a list."},
    {"lpushx", -3, kPush, kList, kOneKey, kNewElements, on_key::push, procedure::in_chunks,
     "key element [element ...]", "Like LPUSH, but only if the list exists."},
    {"rpushx", -3, kPush, kList, kOneKey, kNewElements, on_key::push, procedure::in_chunks,
     "key element [element ...]", "Like RPUSH, but only if the list exists."},
    {"lpop", -2, kPop, kList, kOneKey, kRows, on_key::pop, procedure::walk_in_pages, "key [count]",
     "Removes and returns the first elements of a list."},
    {"rpop", -2, kPop, kList, kOneKey, kRows, on_key::pop, procedure::walk_in_pages, "key [count]",
     "Removes and returns the last elements of a list."},
    {"lmpop", -4, kPop, kList, kCountFirst, kRows, on_key::multi_pop, procedure::multi_pop,
     "numkeys key [key ...] LEFT | RIGHT [COUNT count]",
     "Pops from the first list that has elements."},
    {"blpop", -3, kBlockingPop, kList, kKeysAndTimeout, kRows, on_key::multi_pop,
     procedure::multi_pop, "key [key ...] timeout",
     "Like LPOP on the first list that has elements. Waits if none has."},
    {"brpop", -3, kBlockingPop, kList, kKeysAndTimeout, kRows, on_key::multi_pop,
     procedure::multi_pop, "key [key ...] timeout",
     "Like RPOP on the first list that has elements. Waits if none has."},
    {"blmpop", -5, kBlockingPop, kList, kCountSecond, kRows, on_key::multi_pop,
     procedure::multi_pop, "timeout numkeys key [key ...] LEFT | RIGHT [COUNT count]",
     "Like LMPOP, but waits for elements."},
    {"lmove", 5, kPop, kList, kTwoKeys, kRows, on_key::lmove, nullptr,
     "key key LEFT | RIGHT LEFT | RIGHT",
     "Moves an element between the ends of one list. Both keys must be equal."},
    {"rpoplpush", 3, kPop, kList, kTwoKeys, kRows, on_key::lmove, nullptr, "key key",
     "Same as LMOVE with RIGHT LEFT."},
    {"blmove", 6, kBlockingPop, kList, kTwoKeys, kRows, on_key::multi_pop, procedure::multi_pop,
     "key key LEFT | RIGHT LEFT | RIGHT timeout", "Like LMOVE, but waits for an element."},
    {"brpoplpush", 4, kBlockingPop, kList, kTwoKeys, kRows, on_key::multi_pop, procedure::multi_pop,
     "key key timeout", "Same as BLMOVE with RIGHT LEFT."},
    {"llen", 2, kRead, kList, kOneKey, kHeader, on_key::size, nullptr, "key",
     "Returns the length of a list."},
    {"lindex", 3, kRead, kList, kOneKey, kRows, on_key::lindex, procedure::walk_in_pages,
     "key index", "Returns an element. Visits those between it and the nearer end."},
    {"lrange", 4, kRead, kList, kOneKey, kRows, on_key::lrange, procedure::walk_in_pages,
     "key start stop", "Returns a range of elements."},
    {"lpos", -3, kRead, kList, kOneKey, kRows, on_key::lpos, procedure::walk_in_pages,
     "key element [RANK rank] [COUNT count] [MAXLEN length]",
     "Returns the indexes of matching elements."},
    {"lset", 4, kAdd, kList, kOneKey, kRows, on_key::lset, procedure::walk_in_pages,
     "key index element", "Replaces an element."},
    {"linsert", 5, kRead | kAdd, kList, kOneKey, kRows, on_key::linsert, procedure::walk_in_pages,
     "key BEFORE | AFTER pivot element", "Inserts an element next to another one."},
    {"lrem", 4, kWrite, kList, kOneKey, kRows, on_key::lrem, procedure::walk_in_pages,
     "key count element", "Removes matching elements."},
    {"ltrim", 4, kWrite, kList, kOneKey, kRows, on_key::ltrim, procedure::walk_in_pages,
     "key start stop", "Removes the elements outside a range."},
    {"zadd", -4, kPush, kSortedSet, kOneKey, kEachScored, on_key::zadd, procedure::in_chunks,
     "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
     "Adds members to a sorted set, or changes their scores. With INCR, it also requires `read`."},
    {"zincrby", 4, kRead | kAdd, kSortedSet, kOneKey, kEachScored, on_key::zadd, nullptr,
     "key increment member", "Adds to a score. Concurrent changes are not merged."},
    {"zrem", -3, kWrite, kSortedSet, kOneKey, kEachMember, on_key::remove, procedure::in_chunks,
     "key member [member ...]", "Removes members from a sorted set."},
    {"zscore", 3, kRead, kSortedSet, kOneKey, kOneMember, on_key::zscore, nullptr, "key member",
     "Returns the score of a member."},
    {"zmscore", -3, kRead, kSortedSet, kOneKey, kEachMember, on_key::zscore, procedure::in_chunks,
     "key member [member ...]", "Returns the scores of several members."},
    {"zcard", 2, kRead, kSortedSet, kOneKey, kHeader, on_key::size, nullptr, "key",
     "Returns the number of members in a sorted set."},
    {"zcount", 4, kRead, kSortedSet, kOneKey, kRows, on_key::zcount, procedure::walk_in_pages,
     "key min max", "Counts the members in a range of scores. Visits them."},
    {"zlexcount", 4, kRead, kSortedSet, kOneKey, kRows, on_key::zcount, procedure::walk_in_pages,
     "key min max", "Counts the members in a range of names. Visits them."},
    {"zrank", 3, kRead, kSortedSet, kOneKey, kRank, on_key::zrank, procedure::walk_in_pages,
     "key member", "Returns the index of a member. Visits those between it and the nearer end."},
    {"zrevrank", 3, kRead, kSortedSet, kOneKey, kRank, on_key::zrank, procedure::walk_in_pages,
     "key member", "Like ZRANK, from the highest score."},
    {"zrange", -4, kRead, kSortedSet, kOneKey, kRows, on_key::zrange, procedure::walk_in_pages,
     "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
     "Returns a range of members."},
    {"zrevrange", -4, kRead, kSortedSet, kOneKey, kRows, on_key::zrange, procedure::walk_in_pages,
     "key start stop [WITHSCORES]", "Same as ZRANGE with REV."},
    {"zrangebyscore", -4, kRead, kSortedSet, kOneKey, kRows, on_key::zrange,
     procedure::walk_in_pages, "key min max [WITHSCORES] [LIMIT offset count]",
     "Same as ZRANGE with BYSCORE."},
    {"zrevrangebyscore", -4, kRead, kSortedSet, kOneKey, kRows, on_key::zrange,
     procedure::walk_in_pages, "key max min [WITHSCORES] [LIMIT offset count]",
     "Same as ZRANGE with BYSCORE and REV."},
    {"zrangebylex", -4, kRead, kSortedSet, kOneKey, kRows, on_key::zrange, procedure::walk_in_pages,
     "key min max [LIMIT offset count]", "Same as ZRANGE with BYLEX."},
    {"zrevrangebylex", -4, kRead, kSortedSet, kOneKey, kRows, on_key::zrange,
     procedure::walk_in_pages, "key max min [LIMIT offset count]",
     "Same as ZRANGE with BYLEX and REV."},
    {"zremrangebyrank", 4, kWrite, kSortedSet, kOneKey, kRows, on_key::zremrange,
     procedure::walk_in_pages, "key start stop", "Removes the members in a range of indexes."},
    {"zremrangebyscore", 4, kWrite, kSortedSet, kOneKey, kRows, on_key::zremrange,
     procedure::walk_in_pages, "key min max", "Removes the members in a range of scores."},
    {"zremrangebylex", 4, kWrite, kSortedSet, kOneKey, kRows, on_key::zremrange,
     procedure::walk_in_pages, "key min max", "Removes the members in a range of names."},
    {"zpopmin", -2, kPop, kSortedSet, kOneKey, kRows, on_key::zpop, procedure::walk_in_pages,
     "key [count]", "Removes and returns the members with the lowest scores."},
    {"zpopmax", -2, kPop, kSortedSet, kOneKey, kRows, on_key::zpop, procedure::walk_in_pages,
     "key [count]", "Removes and returns the members with the highest scores."},
    {"zmpop", -4, kPop, kSortedSet, kCountFirst, kRows, on_key::multi_pop, procedure::multi_pop,
     "numkeys key [key ...] MIN | MAX [COUNT count]",
     "Pops from the first sorted set that has members."},
    {"bzpopmin", -3, kBlockingPop, kSortedSet, kKeysAndTimeout, kRows, on_key::multi_pop,
     procedure::multi_pop, "key [key ...] timeout",
     "Like ZPOPMIN on the first sorted set that has members. Waits if none has."},
    {"bzpopmax", -3, kBlockingPop, kSortedSet, kKeysAndTimeout, kRows, on_key::multi_pop,
     procedure::multi_pop, "key [key ...] timeout",
     "Like ZPOPMAX on the first sorted set that has members. Waits if none has."},
    {"bzmpop", -5, kBlockingPop, kSortedSet, kCountSecond, kRows, on_key::multi_pop,
     procedure::multi_pop, "timeout numkeys key [key ...] MIN | MAX [COUNT count]",
     "Like ZMPOP, but waits for members."},
    {"zscan", -3, kRead, kSortedSet, kOneKey, kPage, on_key::scan, nullptr,
     "key cursor [MATCH pattern] [COUNT count]", "Returns a page of members with their scores."},
    {"zrandmember", -2, kRead, kSortedSet, kOneKey, kSample, on_key::random_members,
     procedure::sample, "key [count [WITHSCORES]]", "Returns random members of a sorted set."},
    {"zunion", -3, kRead, kSortedSet, kCountFirst, kHeader, nullptr, procedure::combine_sorted_sets,
     "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM | MIN | MAX] [WITHSCORES]",
     "Returns the union of sorted sets or sets."},
    {"zinter", -3, kRead, kSortedSet, kCountFirst, kHeader, nullptr, procedure::combine_sorted_sets,
     "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM | MIN | MAX] [WITHSCORES]",
     "Returns the intersection of sorted sets or sets."},
    {"zdiff", -3, kRead, kSortedSet, kCountFirst, kHeader, nullptr, procedure::combine_sorted_sets,
     "numkeys key [key ...] [WITHSCORES]",
     "Returns the difference between the first sorted set and the others."},
    {"zintercard", -3, kRead, kSortedSet, kCountFirst, kHeader, nullptr,
     procedure::combine_sorted_sets, "numkeys key [key ...] [LIMIT limit]",
     "Returns the size of the intersection of sorted sets or sets."},
    {"ping", -1, Command::kForSubscribers, kConnection, kNoKeys, kHeader, nullptr, procedure::ping,
     "[message]", "Returns PONG or the message, or LOADING if the node is not ready."},
    {"echo", 2, 0, kConnection, kNoKeys, kHeader, nullptr, procedure::echo, "message",
     "Returns the message."},
    {"hello", -1, kLogin, kConnection, kNoKeys, kHeader, nullptr, procedure::hello,
     "[protover [AUTH username secret] [SETNAME name]]",
     "Selects RESP2 or RESP3, and optionally logs in."},
    {"auth", -2, kLogin, kConnection, kNoKeys, kHeader, nullptr, procedure::auth,
     "[username] secret", "Logs in. The user name defaults to `default`."},
    {"select", 2, Command::kChangesSession, kConnection, kNoKeys, kHeader, nullptr,
     procedure::select, "database",
     "Selects database 0 to 15, or a bucket of type `redis` by name."},
    {"quit", -1, kLogin | Command::kNotQueued | Command::kForSubscribers, kConnection, kNoKeys,
     kHeader, nullptr, procedure::quit, "", "Closes the connection."},
    {"reset", 1, kLogin | Command::kNotQueued | Command::kForSubscribers, kConnection, kNoKeys,
     kHeader, nullptr, procedure::reset, "",
     "Logs out and restores the initial state of the connection."},
    {"readonly", 1, Command::kChangesSession, kConnection, kNoKeys, kHeader, nullptr,
     procedure::read_mode, "",
     "Lets the nearest replica serve the connection's reads, which can then be stale."},
    {"readwrite", 1, Command::kChangesSession, kConnection, kNoKeys, kHeader, nullptr,
     procedure::read_mode, "", "Undoes READONLY."},
    {"client", -2, 0, kConnection, kNoKeys, kHeader, nullptr, nullptr, "", "Manages connections."},
    {"client|id", 2, 0, kConnection, kNoKeys, kHeader, nullptr, procedure::client_id, "",
     "Returns the ID of the connection."},
    {"client|setname", 3, 0, kConnection, kNoKeys, kHeader, nullptr, procedure::client_setname,
     "name", "Names the connection."},
    {"client|getname", 2, 0, kConnection, kNoKeys, kHeader, nullptr, procedure::client_getname, "",
     "Returns the name of the connection."},
    {"client|setinfo", 4, 0, kConnection, kNoKeys, kHeader, nullptr, procedure::client_setinfo,
     "LIB-NAME name | LIB-VER version", "Records the client's library."},
    {"client|info", 2, 0, kConnection, kNoKeys, kHeader, nullptr, procedure::client_list, "",
     "Describes the connection."},
    {"client|list", -2, 0, kConnection, kNoKeys, kHeader, nullptr, procedure::client_list,
     "[TYPE type] [ID id [id ...]]",
     "Describes the user's connections to this node; all with `monitor`."},
    {"client|kill", -3, Command::kAdmin, kConnection, kNoKeys, kHeader, nullptr,
     procedure::client_kill,
     "address | [ID id] [ADDR address] [USER user] [TYPE type] [SKIPME YES | NO]",
     "Closes Redis connections to this node."},
    {"client|no-evict", 3, 0, kConnection, kNoKeys, kHeader, nullptr, procedure::client_no_evict,
     "ON | OFF", "Accepted without effect."},
    {"client|help", 2, 0, kConnection, kNoKeys, kHeader, nullptr, procedure::help, "",
     "Lists the subcommands."},
    {"multi", 1, Command::kNotQueued, kTransactions, kNoKeys, kHeader, nullptr, procedure::multi,
     "", "Starts queueing commands."},
    {"exec", 1, Command::kChangesSession | Command::kNotQueued, kTransactions, kNoKeys, kHeader,
     nullptr, procedure::exec, "",
     "Runs the queued commands. If all use one key, they are atomic within the size limits. "
     "Commands on the whole database, such as `DBSIZE` and `KEYS`, count as several keys."},
    {"discard", 1, Command::kNotQueued, kTransactions, kNoKeys, kHeader, nullptr,
     procedure::discard, "", "Discards the queued commands."},
    {"watch", -2, kRead | Command::kChangesSession | Command::kNotQueued, kTransactions, kAllKeys,
     kHeader, nullptr, procedure::watch, "key",
     "Makes the next EXEC fail if the key changes. A connection can watch one key."},
    {"unwatch", 1, 0, kTransactions, kNoKeys, kHeader, nullptr, procedure::unwatch, "",
     "Undoes WATCH."},
    {"eval", -3, kScript | kWrite, kScripting, kCountSecond, kHeader, on_key::eval, nullptr,
     "script numkeys [key ...] [arg ...]",
     "Runs a Lua script atomically. It may access only its first key."},
    {"eval_ro", -3, kScript, kScripting, kCountSecond, kHeader, on_key::eval, nullptr,
     "script numkeys [key ...] [arg ...]", "Like EVAL, for a script that does not write."},
    {"evalsha", -3, kScript | kWrite, kScripting, kCountSecond, kHeader, on_key::evalsha, nullptr,
     "sha1 numkeys [key ...] [arg ...]", "Like EVAL, for a cached script."},
    {"evalsha_ro", -3, kScript, kScripting, kCountSecond, kHeader, on_key::evalsha, nullptr,
     "sha1 numkeys [key ...] [arg ...]", "Like EVAL_RO, for a cached script."},
    {"script", -2, 0, kScripting, kNoKeys, kHeader, nullptr, nullptr, "",
     "Manages the script cache."},
    {"script|load", 3, kScript, kScripting, kNoKeys, kHeader, nullptr, procedure::script_load,
     "script", "Caches a script on all reachable nodes, and returns its hash."},
    {"script|exists", -3, Command::kScript, kScripting, kNoKeys, kHeader, nullptr,
     procedure::script_exists, "sha1 [sha1 ...]", "Reports whether this node has cached scripts."},
    {"script|flush", -2, Command::kScript, kScripting, kNoKeys, kHeader, nullptr,
     procedure::script_flush, "[ASYNC | SYNC]", "Empties the script cache of all reachable nodes."},
    {"script|kill", 2, 0, kScripting, kNoKeys, kHeader, nullptr, procedure::script_kill, "",
     "Fails with NOTBUSY, because a script ends at its limits."},
    {"script|help", 2, 0, kScripting, kNoKeys, kHeader, nullptr, procedure::help, "",
     "Lists the subcommands."},
    {"subscribe", -2, kSubscription, kPubSub, kNoKeys, kHeader, nullptr, procedure::subscribe,
     "channel [channel ...]", "Subscribes to channels."},
    {"psubscribe", -2, kSubscription, kPubSub, kNoKeys, kHeader, nullptr, procedure::subscribe,
     "pattern [pattern ...]", "Subscribes to the channels that match patterns."},
    {"unsubscribe", -1, kSubscription, kPubSub, kNoKeys, kHeader, nullptr, procedure::unsubscribe,
     "[channel ...]", "Ends subscriptions to channels."},
    {"punsubscribe", -1, kSubscription, kPubSub, kNoKeys, kHeader, nullptr, procedure::unsubscribe,
     "[pattern ...]", "Ends subscriptions to patterns."},
    {"publish", 3, Command::kOrdered, kPubSub, kNoKeys, kHeader, nullptr, procedure::publish,
     "channel message",
     "Sends a message to the subscribers on all nodes, and returns their number on this node."},
    {"pubsub", -2, 0, kPubSub, kNoKeys, kHeader, nullptr, nullptr, "",
     "Describes the subscriptions on all reachable nodes."},
    {"pubsub|channels", -2, 0, kPubSub, kNoKeys, kHeader, nullptr, procedure::pubsub_channels,
     "[pattern]", "Returns the channels that have subscribers on any reachable node."},
    {"pubsub|numsub", -2, 0, kPubSub, kNoKeys, kHeader, nullptr, procedure::pubsub_numsub,
     "[channel ...]", "Counts the subscribers of channels on all reachable nodes."},
    {"pubsub|numpat", 2, 0, kPubSub, kNoKeys, kHeader, nullptr, procedure::pubsub_numpat, "",
     "Counts the patterns that have subscribers on any reachable node."},
    {"pubsub|help", 2, 0, kPubSub, kNoKeys, kHeader, nullptr, procedure::help, "",
     "Lists the subcommands."},
    {"dbsize", 1, kRead, kServer, kNoKeys, kHeader, nullptr, procedure::dbsize, "",
     "Counts the keys. Scans the database."},
    {"flushdb", -1, kWrite, kServer, kNoKeys, kHeader, nullptr, procedure::flush, "[ASYNC | SYNC]",
     "Deletes all keys in the database."},
    {"flushall", -1, kWrite, kServer, kNoKeys, kHeader, nullptr, procedure::flush, "[ASYNC | SYNC]",
     "Deletes all keys in the numbered databases."},
    {"time", 1, 0, kServer, kNoKeys, kHeader, nullptr, procedure::time, "",
     "Returns the node's wall clock time."},
    {"info", -1, 0, kServer, kNoKeys, kHeader, nullptr, procedure::info, "[section ...]",
     "Describes the node."},
    {"role", 1, 0, kServer, kNoKeys, kHeader, nullptr, procedure::role, "",
     "Reports a primary without replicas, as every node accepts writes."},
    {"wait", 3, 0, kServer, kNoKeys, kHeader, nullptr, procedure::wait, "numreplicas timeout",
     "Waits until that many other replicas have the connection's writes, and returns their "
     "number."},
    {"command", -1, 0, kServer, kNoKeys, kHeader, nullptr, procedure::command_info, "",
     "Describes all commands."},
    {"command|count", 2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::command_count, "",
     "Returns the number of commands."},
    {"command|info", -2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::command_info,
     "[name ...]", "Returns the arity, flags and key positions of commands."},
    {"command|docs", -2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::command_docs,
     "[name ...]", "Returns the summaries of commands."},
    {"command|list", -2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::command_list,
     "[FILTERBY PATTERN pattern]", "Returns the names of commands."},
    {"command|getkeys", -3, 0, kServer, kNoKeys, kHeader, nullptr, procedure::command_getkeys,
     "command [argument ...]", "Extracts the key names from a command."},
    {"command|help", 2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::help, "",
     "Lists the subcommands."},
    {"config", -2, 0, kServer, kNoKeys, kHeader, nullptr, nullptr, "",
     "Reads and sets parameters."},
    {"config|get", -3, 0, kServer, kNoKeys, kHeader, nullptr, procedure::config_get,
     "pattern [pattern ...]", "Returns the parameters that match."},
    {"config|set", -4, Command::kAdmin, kServer, kNoKeys, kHeader, nullptr, procedure::config_set,
     "name value [name value ...]",
     "Sets slowlog-log-slower-than on this node. Other parameters accept only their current "
     "value."},
    {"config|help", 2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::help, "",
     "Lists the subcommands."},
    {"slowlog", -2, 0, kServer, kNoKeys, kHeader, nullptr, nullptr, "",
     "Reads the node's slow log."},
    {"slowlog|get", -2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::slowlog, "[count]",
     "Returns the latest slow requests of all protocols, without their values."},
    {"slowlog|len", 2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::slowlog, "",
     "Returns the number of entries."},
    {"slowlog|reset", 2, Command::kAdmin, kServer, kNoKeys, kHeader, nullptr, procedure::slowlog,
     "", "Removes all entries."},
    {"slowlog|help", 2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::help, "",
     "Lists the subcommands."},
    {"memory", -2, 0, kServer, kNoKeys, kHeader, nullptr, nullptr, "", "Reports memory usage."},
    {"memory|usage",
     -3,
     kRead,
     kServer,
     {2, 2, 1},
     kHeader,
     on_key::memory_usage,
     nullptr,
     "key [SAMPLES count]",
     "Estimates the size of a key in bytes."},
    {"memory|help", 2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::help, "",
     "Lists the subcommands."},
    {"function", -2, 0, kServer, kNoKeys, kHeader, nullptr, nullptr, "",
     "Compatibility stub for test suites that reset the server."},
    {"function|flush", -2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::reply_ok,
     "[ASYNC | SYNC]", "Does nothing."},
    {"function|help", 2, 0, kServer, kNoKeys, kHeader, nullptr, procedure::help, "",
     "Lists the subcommands."},
};

constexpr Command kInternalCommands[] = {
    {"begin-watch", 2, kRead, kTransactions, kOneKey, kHeader, on_key::watch, nullptr, "", ""},
    {"check-watch", 3, kRead | Command::kChecksWatch, kTransactions, kOneKey, kHeader,
     on_key::watch, nullptr, "", ""},
    {"await-elements", 4, kRead, kGeneric, kOneKey, kHeader, on_key::type, nullptr, "", ""},
    {"stop-waiting", 4, kRead, kGeneric, kOneKey, kHeader, on_key::type, nullptr, "", ""},
};

// An open-addressing hash table of the commands, because every request looks one up several times.
constexpr size_t kSlots = 512;

constexpr size_t first_slot(std::string_view name) {
  size_t hash = 0;
  for (const char c : name) hash = hash * 31 + uint8_t(to_lower(c));
  return hash % kSlots;
}

constexpr uint8_t kFreeSlot = UINT8_MAX;
static_assert(std::size(kCommands) < kFreeSlot);

constexpr std::array<uint8_t, kSlots> kIndex = [] {
  std::array<uint8_t, kSlots> index{};
  index.fill(kFreeSlot);
  for (size_t row = 0; row < std::size(kCommands); ++row) {
    size_t slot = first_slot(kCommands[row].name);
    while (index[slot] != kFreeSlot) slot = (slot + 1) % kSlots;
    index[slot] = uint8_t(row);
  }
  return index;
}();

}  // namespace
}  // namespace table

namespace {

constexpr size_t kMaxQuotedBytes = 128;

// Like Redis, error messages quote an argument only up to its first zero byte.
std::string_view quotable(std::string_view argument, size_t max_bytes = kMaxQuotedBytes) {
  return argument.substr(0, std::min(max_bytes, argument.find('\0')));
}

std::string unknown_command_error(Arguments arguments) {
  for (const std::string_view name : {"copy", "smove", "sdiffstore", "sinterstore", "sunionstore",
                                      "zdiffstore", "zinterstore", "zunionstore", "zrangestore"}) {
    if (matches_keyword(arguments[0], name))
      return concat({"ERR unknown command '", arguments[0], "': ", two_keys_error(name).substr(4)});
  }
  std::string quoted;
  for (const std::string_view argument : arguments.subspan(1)) {
    if (quoted.size() >= kMaxQuotedBytes) break;
    quoted += concat({"'", quotable(argument, kMaxQuotedBytes - quoted.size()), "' "});
  }
  return concat(
      {"ERR unknown command '", quotable(arguments[0]), "', with args beginning with: ", quoted});
}

std::string reference_row(const Command& command) {
  std::string usage = to_upper(command.name);
  std::replace(usage.begin(), usage.end(), '|', ' ');
  if (!command.syntax.empty()) usage += ' ';
  for (const char c : command.syntax) usage += c == '|' ? "\\|" : std::string(1, c);
  std::string permissions;
  for (const auto& [flag, name] : {std::pair{Command::kAdmin, "`admin`"},
                                   {Command::kReads, "`read`"},
                                   {Command::kWrites, "`write`"},
                                   {Command::kScript, "`script`"}}) {
    if (command.has(flag)) permissions += concat({permissions.empty() ? "" : ", ", name});
  }
  // The procedures of pub/sub and SLOWLOG require permissions that the flags do not express.
  if (command.group == CommandGroup::kPubSub && command.procedure != procedure::help &&
      command.procedure != procedure::unsubscribe)
    permissions = concat({command.name == "publish" ? "`write`" : "`read`", " on `redis-pubsub`"});
  if (command.procedure == procedure::slowlog && permissions.empty()) permissions = "`monitor`";
  return concat({"| `", usage, "` | ", permissions, " | ", command.summary, " |\n"});
}

}  // namespace

const char* to_string(CommandGroup group) {
  constexpr const char* kNames[] = {"string",    "generic",    "set",        "hash",
                                    "list",      "sorted-set", "connection", "transactions",
                                    "scripting", "pubsub",     "server"};
  return kNames[size_t(group)];
}

Type Command::member_type() const {
  if (group == CommandGroup::kList) return Type::kList;
  if (group == CommandGroup::kSortedSet) return Type::kSortedSet;
  return group == CommandGroup::kSet ? Type::kSet : Type::kHash;
}

std::span<const Command> all_commands() { return table::kCommands; }

const Command* find_command(std::string_view name) {
  using namespace table;
  if (name.size() > kMaxQuotedBytes) return nullptr;  // no name is this long, so skip the hashing
  for (size_t slot = first_slot(name); kIndex[slot] != kFreeSlot; slot = (slot + 1) % kSlots) {
    if (matches_keyword(name, kCommands[kIndex[slot]].name)) return &kCommands[kIndex[slot]];
  }
  return nullptr;
}

const Command* find_internal_command(std::string_view name) {
  for (const Command& command : table::kInternalCommands) {
    if (command.name == name) return &command;
  }
  return find_command(name);
}

// Subcommands directly follow their container.
std::vector<const Command*> subcommands_of(const Command& container) {
  std::vector<const Command*> found;
  if (container.is_subcommand()) return found;
  for (const Command* next = &container + 1;
       next != std::end(table::kCommands) && next->is_subcommand(); ++next)
    found.push_back(next);
  return found;
}

std::string arity_error(const Command& command) {
  return concat({"ERR wrong number of arguments for '", command.name, "' command"});
}

const Command* resolve_command(Arguments arguments, std::string* error) {
  const Command* command = find_command(arguments[0]);
  if (!command || command->is_subcommand()) {
    *error = unknown_command_error(arguments);
    return nullptr;
  }
  if (!command->on_key && arguments.size() > 1 && !subcommands_of(*command).empty()) {
    const std::string_view container = command->name;
    command = find_command(concat({container, "|", arguments[1].substr(0, kMaxQuotedBytes)}));
    if (!command) {
      *error = concat({"ERR unknown subcommand '", quotable(arguments[1]), "'. Try ",
                       to_upper(container), " HELP."});
      return nullptr;
    }
  }
  if (command->accepts(arguments.size())) return command;
  *error = arity_error(*command);
  return nullptr;
}

std::vector<std::string_view> keys_of(const Command& command, Arguments arguments) {
  std::vector<std::string_view> keys;
  const auto [first, last, step, count_index] = command.keys;
  if (count_index != 0) {
    // If the number is invalid, there are no keys.
    const Arguments rest = arguments.subspan(size_t(count_index));
    const size_t count = size_t(parse_integer(rest[0]).value_or(0));
    if (count < rest.size()) keys.assign(rest.data() + 1, rest.data() + 1 + count);
  }
  const size_t end = size_t(last < 0 ? std::ssize(arguments) + last : last) + 1;
  for (size_t i = uint8_t(first); first != 0 && i < end; i += size_t(step))
    keys.push_back(arguments[i]);
  return keys;
}

std::string two_keys_error(std::string_view name) {
  return concat({"ERR ", to_upper(name),
                 " would have to be atomic on two keys, but VorDB is atomic on only one; use a "
                 "separate command for each key"});
}

std::string_view first_key(const Command& command, Arguments arguments) {
  if (command.keys.first != 0) return arguments[size_t(command.keys.first)];
  const Arguments rest = arguments.subspan(size_t(command.keys.count));
  return rest.size() > 1 && parse_integer(rest[0]).value_or(0) > 0 ? rest[1] : "";
}

std::string command_reference() {
  // In the order of CommandGroup.
  constexpr const char* kHeadings[] = {"Strings", "Keys",        "Sets",        "Hashes",
                                       "Lists",   "Sorted sets", "Connections", "Transactions",
                                       "Scripts", "Pub/sub",     "Server"};
  std::string page =
      "# Redis commands\n\n"
      "Generated by `vordb --print-redis-docs`. Any other command fails with "
      "`ERR unknown command`. The\n"
      "[reference](redis.md) describes how these commands differ from those of Redis.\n";
  for (size_t group = 0; group < std::size(kHeadings); ++group) {
    page += concat({"\n## ", kHeadings[group],
                    "\n\n| Command | Permissions | Description |\n|---|---|---|\n"});
    for (const Command& command : all_commands()) {
      if (command.group == CommandGroup(group) && (command.on_key || command.procedure))
        page += reference_row(command);
    }
  }
  return page;
}

}  // namespace vordb::redis
