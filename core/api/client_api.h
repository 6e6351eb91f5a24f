// Protocol-independent client requests and replies. The HTTP and binary protocols both decode into
// ClientRequest and encode from ClientReply, and share all code in between.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/api/consistency.h"
#include "core/api/operations.h"
#include "core/api/permissions.h"
#include "core/base/fields.h"
#include "core/base/fingerprint.h"
#include "core/base/ids.h"
#include "core/base/parse_memo.h"

namespace vordb {

// The value of `ttl_seconds` that selects the node's default TTL.
inline constexpr uint64_t kDefaultTtl = UINT64_MAX;

inline constexpr size_t kMaxBucketNameBytes = 64;

// The settings of a bucket. Defaults are filled in when the bucket is created.
struct BucketConfig {
  std::string name;
  BucketType type = BucketType::kLww;
  uint64_t ttl_seconds = 0;  // 0 = values never expire
  uint8_t replication_n = 3;
  // The quorums among all N owners. With a share, the number is derived from it.
  uint8_t write_quorum = 1;
  uint8_t read_quorum = 1;
  Share write_share = Share::kNone;
  Share read_share = Share::kNone;

  BucketQuorums quorums() const {
    return {{write_share == Share::kNone ? write_quorum : uint8_t{1}, write_share},
            {read_share == Share::kNone ? read_quorum : uint8_t{1}, read_share}};
  }
  void set_quorums(BucketQuorums to);
  // Sets the numbers that are 0 in a request: from its share, or else from `omitted`.
  void fill_quorums(BucketQuorums omitted);
  bool operator==(const BucketConfig&) const = default;
  VORDB_FIELDS(BucketConfig, name, type, ttl_seconds, replication_n, write_quorum, read_quorum,
               write_share, read_share)
};

// A change of an existing bucket's settings. A quorum of 0 without a share keeps the current one.
struct BucketUpdate {
  std::string name;
  uint8_t write_quorum = 0;
  uint8_t read_quorum = 0;
  std::optional<uint64_t> ttl_seconds = {};
  Share write_share = Share::kNone;
  Share read_share = Share::kNone;
  VORDB_FIELDS(BucketUpdate, name, write_quorum, read_quorum, ttl_seconds, write_share, read_share)
};

struct ClientRequest {
  ClientId client = 0;
  // All requests of a connection go to the same coordinator, which orders them per key
  // (core/coordinator/state/lock_table.h). 0: not ordered with any other request.
  uint64_t connection = 0;
  UserId user = kAdminUser;  // the authenticated user of the connection
  Operation operation = Operation::kPing;
  // Set for GET over HTTP and `get` over TCP: the bucket's type selects the read operation.
  bool is_generic_get = false;
  bool all_replicas = false;   // get and list_keys: wait for every reachable replica
  bool is_resp3 = false;       // Redis: encode the replies in RESP3 instead of RESP2
  bool returns_data = false;   // Redis: the write also requires the permission `read`
  bool runs_script = false;    // Redis: the write also requires the permission `script`
  bool is_read_only = false;   // Redis: a script or watch check that does not require `write`
  bool allows_stale = false;   // Redis: any replica may serve the read, not only the home
  bool is_site_query = false;  // Redis broadcast: a query for this site, with small responses
  // An addition to a collection whose key exceeds the limit, which earlier versions did not have.
  // It also requires the permission `buckets`.
  bool restores_long_key = false;
  bool replaces_bucket = false;  // create_bucket: first deletes a Redis bucket of this name
  std::string bucket;            // empty: the default bucket of the operation's type
  std::string key;               // Redis: the result of redis::stored_key()
  // put: the value. Redis: the encoded commands (core/types/redis/commands/program.h).
  std::string value;
  std::vector<std::string> elements;  // set_add, set_remove; one for set_contains
  uint64_t amount = 1;                // increments and decrements, 1..2^63-1
  std::string context;                // causal context from an earlier reply, or empty
  std::string request_token;          // idempotency key, valid for ten minutes, or empty
  uint64_t expires_at_ms = 0;  // Unix time; shortens the bucket's TTL for this write. 0: not set
  uint32_t w = 0;              // 0: the bucket's write quorum
  uint32_t r = 0;              // 0: the bucket's read quorum
  // Redis read: if not 0, the home replies once `w` owners have its writes, within this time.
  uint32_t replica_wait_ms = 0;
  uint32_t limit = 0;  // page size; 0: all elements of a set, or 1,000 keys of a listing
  std::optional<std::string> after;  // `next` of the previous page; nullopt: first page
  // For create_bucket. A replication_n or quorum of 0 selects the node's default.
  BucketConfig config;
  ParseMemo parsed = {};  // of the commands in `value`
  VORDB_FIELDS(ClientRequest, client, connection, user, operation, is_generic_get, all_replicas,
               is_resp3, returns_data, runs_script, is_read_only, allows_stale, is_site_query,
               restores_long_key, replaces_bucket, bucket, key, value, elements, amount, context,
               request_token, expires_at_ms, w, r, replica_wait_ms, limit, after, config, parsed)
};

// The effect of a request, as far as it is known.
// - kRejected: this request was not applied and never will be. An earlier attempt with the same
//   idempotency key may have been applied.
// - kUnknown: the request may have been applied, or may still be.
enum class Outcome : uint8_t { kOk, kRejected, kUnknown };

enum class ErrorCode : uint8_t {
  kBadRequest,  // malformed or out of range
  kBucketNotFound,
  kBucketExists,
  kTypeMismatch,
  kOverflow,              // a counter would leave the range of int64
  kTooLarge,              // a request or reply exceeds a size limit
  kIdempotencyKeyReused,  // the idempotency key was used for a different request
  kUnavailable,           // too few replicas, or a timeout
  kDiskFull,
  kCorrupt,          // the local data is corrupt and is not served
  kPurging,          // an expired key is still being purged
  kNotReady,         // this node is starting, joining, has left or is stopping
  kForbidden,        // the user lacks a permission, or tried to delete a default bucket
  kLeftCluster,      // this node has left its cluster
  kNotEmpty,         // a node that holds data cannot join another cluster
  kConflict,         // the cluster's current state does not allow this change
  kUndecodable,      // the bytes cannot be parsed as a request
  kUnauthenticated,  // credentials are missing or wrong; never sent between nodes
};

// Returns the error's name in the binary protocol, such as "BAD_REQUEST".
const char* tcp_code(ErrorCode code);
// Returns the error's name in HTTP, such as "bad_request".
const char* http_error_code(ErrorCode code);

// The replica's condition that caused a rejection. Only coordinators use it. These values are sent
// between nodes.
enum class ReplicaProblem : uint8_t {
  kNone,
  kStale,   // it lacks writes that another replica may have
  kFailed,  // its disk or clock is faulty
};

struct ClientError {
  ErrorCode code = ErrorCode::kBadRequest;
  Outcome outcome = Outcome::kRejected;
  std::string message;             // the problem; contains no user data
  std::string hint;                // the remedy, or empty
  std::string expected_type = {};  // for kTypeMismatch: the bucket's type
  ReplicaProblem problem = ReplicaProblem::kNone;
  VORDB_FIELDS(ClientError, code, outcome, message, hint, expected_type, problem)
};

// Returns an error that guarantees that the request was not and will not be applied.
inline ClientError rejected(ErrorCode code, std::string message, std::string hint) {
  return {code, Outcome::kRejected, std::move(message), std::move(hint)};
}
inline ClientError bucket_deleted() {
  return rejected(ErrorCode::kBucketNotFound, "the bucket was deleted", "");
}

// Where a request spent its time after it was admitted, for the slow log.
struct RequestTiming {
  uint64_t local_us = 0;   // waiting for this node's replica, which mostly means its disk
  uint64_t remote_us = 0;  // waiting for the replicas on other nodes
  void add_to(Fingerprint&) const {}  // excludes it from state hashes
  VORDB_FIELDS(RequestTiming, local_us, remote_us)
};

struct ClientReply {
  enum class Kind : uint8_t {
    kOk,
    kValue,
    kNotFound,
    kMembers,
    kContains,
    kCounter,
    kBuckets,
    kKeys,
    kError,
  };
  Kind kind = Kind::kOk;
  // The request's operation. For a generic get, the read operation of the bucket's type.
  Operation operation = Operation::kPing;
  uint16_t progress = 0;      // list_keys: the fraction of partitions listed so far, in 1/1000
  uint32_t member_count = 0;  // list_buckets: the number of nodes in this node's site
  uint32_t lost_members = 0;  // list_buckets: see BucketsResponse in proto/client.proto
  uint64_t timestamp_ms = 0;
  uint64_t expires_at_ms = 0;  // Unix time; 0: the key does not expire
  uint64_t site_delay_ms = 0;  // list_buckets: see BucketsResponse in proto/client.proto
  BucketId bucket_id = 0;      // list_keys
  // A register's value, or the RESP-encoded replies to Redis commands; list_buckets: the site.
  std::string value;
  std::vector<std::string> items;   // set elements or keys, in byte order; list_buckets: grants
  std::optional<std::string> next;  // the `after` value for the next page; nullopt: last page
  bool contains = false;
  int64_t counter = 0;
  bool saturated = false;     // the counter's true value is outside int64
  bool is_disk_full = false;  // list_buckets: the node's free space is below its reserve
  bool has_users = false;     // list_buckets: the cluster has users other than admin
  std::string context;        // causal context for the client's next request
  // list_keys with `all_replicas`: the owners had merged the same writes, so any one can be read.
  bool replicas_agree = false;
  RequestTiming timing;
  std::vector<BucketConfig> buckets;
  std::vector<std::string> missing_replicas;  // node IDs; only for `all_replicas`
  ClientError error;

  static ClientReply from_error(ClientError error);
  VORDB_FIELDS(ClientReply, kind, operation, progress, member_count, lost_members, timestamp_ms,
               expires_at_ms, site_delay_ms, bucket_id, value, items, next, contains, counter,
               saturated, is_disk_full, has_users, context, replicas_agree, timing, buckets,
               missing_replicas, error)
};

}  // namespace vordb
