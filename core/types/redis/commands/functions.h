// The implementations of the commands in the command table. A function that implements several
// commands distinguishes them by the command's name.
#pragma once

#include "core/types/redis/commands/command_table.h"

// Commands that run on the loaded data of one key. KeyFunction and Procedure are function types, so
// each name below declares a function.
namespace vordb::redis::on_key {

// string_commands.cc
KeyFunction get, set, setnx, setex, getset, getdel, getex, mget, mset, strlen, append, getrange,
    setrange, incr, incrbyfloat;
// key_commands.cc
KeyFunction del, exists, type, expire, ttl, persist, memory_usage, watch;
// member_commands.cc, in this order: shared by several types, sets only, hashes only
KeyFunction size, contains, remove, list, scan, random_members;
KeyFunction sadd, smismember, spop;
KeyFunction hset, hsetnx, hget, hmget, hstrlen, hincrby, hincrbyfloat;
// core/types/redis/list/list_commands.cc
KeyFunction push, pop, lmove, lindex, lset, lrange, ltrim, lrem, linsert, lpos;
// core/types/redis/sorted_set/sorted_set_commands.cc
KeyFunction zadd, zscore, zrank, zcount, zrange, zremrange, zpop;
// core/types/redis/ordered/multi_pop.cc
KeyFunction multi_pop;
// core/types/redis/script/script_runner.cc
KeyFunction eval, evalsha;

}  // namespace vordb::redis::on_key

// Commands that run as coroutines on the node that the client is connected to, and may send any
// number of single-key requests. They are defined in core/redis/. sum_over_keys adds up the replies
// for several keys. in_chunks splits a command that names many members into several requests.
// in_pages does so for a read of a whole set or hash, and walk_in_pages for a command on ordered
// rows.
namespace vordb::redis::procedure {

// data_procedures.cc
Procedure sum_over_keys, mget, mset, msetnx, in_chunks, in_pages, walk_in_pages, spop, sample,
    combine_sets, sintercard;
// sorted_set_procedures.cc
Procedure combine_sorted_sets;
// blocking_procedures.cc
Procedure multi_pop;
// database_procedures.cc
Procedure scan, keys, randomkey, dbsize, flush, select;
// transaction_procedures.cc
Procedure multi, exec, discard, watch, unwatch;
// script_procedures.cc
Procedure script_load, script_exists, script_flush, script_kill, rename;
// pubsub_procedures.cc
Procedure subscribe, unsubscribe, publish, pubsub_channels, pubsub_numpat, pubsub_numsub;
// connection_procedures.cc
Procedure ping, echo, hello, auth, quit, reset, read_mode, client_id, client_setname,
    client_getname, client_setinfo, client_list, client_kill, client_no_evict;
// server_procedures.cc
Procedure time, info, role, wait, config_get, config_set, reply_ok, help, command_info,
    command_count, command_docs, command_list, command_getkeys, slowlog;

}  // namespace vordb::redis::procedure
