// A client for long sequences of requests, such as those of dump and load. It pipelines requests,
// reconnects, and retries with backoff. All functions throw CommandError on failure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/api/users.h"
#include "core/tool/tool_env.h"
#include "proto/dump.pb.h"

namespace vordb {

class BulkClient {
 public:
  // Selects whether a request that may or may not have been applied (an unknown outcome) is retried
  // or passed to the handler.
  enum class OnUnknown : uint8_t { kRetry, kReport };
  // Receives the index of a request and its final response, which may be an error.
  using Handler = std::function<void(size_t, pb::Response&)>;

  // Gives up once no request has completed for `retry_seconds`. The first connection attempt is not
  // retried.
  BulkClient(ToolEnv& env, int retry_seconds);

  ToolEnv& env() const { return env_; }
  uint64_t retry_seconds() const { return retry_seconds_; }

  // The bucket list that the constructor fetched. It also has the number of cluster members.
  const pb::BucketsResponse& initial_buckets() const { return buckets_; }
  // Fetches that list again.
  void reload_buckets();
  // Whether the user had the permission at that time.
  bool has_permission(Permission permission, const std::string& bucket) const;

  // Runs the requests in any order, and calls `handle` once for each.
  void run(const std::vector<pb::Request>& requests, const Handler& handle,
           OnUnknown on_unknown = OnUnknown::kRetry);
  pb::Response call(const pb::Request& request);

  // Overrides the read quorum of all buckets, for list_keys() and the callers of read_quorum().
  void set_read_quorum(uint32_t r) { read_quorum_ = r; }
  // The `r` of a request to this bucket; 0 selects the bucket's quorum.
  uint32_t read_quorum(const pb::BucketConfig& bucket) const;

  // Lists a page of keys on all replicas. `after` is empty for the first page.
  pb::Response list_keys(const pb::BucketConfig& bucket, const std::string& after, uint32_t limit);
  // Returns a number that changes if the bucket is deleted or flushed, or nullopt if it does not
  // exist.
  std::optional<uint64_t> bucket_id(const pb::BucketConfig& bucket);
  // Returns the node IDs of the members that do not respond to reads in this bucket.
  std::set<std::string> unreachable_members(const pb::BucketConfig& bucket);
  // Returns an opaque token that identifies this cluster, so that a resumed dump or load can check
  // that it is connected to the same one. The user must be able to read `bucket`.
  std::string cluster_token(const pb::BucketConfig& bucket);
  // Returns whether `token` came from cluster_token() for this bucket on this cluster.
  bool is_same_cluster(const std::string& bucket, const std::string& token);
  // Returns whether `token` came from cluster_token() for any bucket on this cluster.
  bool accepts_token(const pb::BucketConfig& bucket, const std::string& token);
  std::vector<pb::DumpUser> list_users();

  // The number of attempts so far whose outcome was unknown.
  uint64_t unknown_outcomes() const { return unknown_outcomes_; }
  // Sleeps for the request timeout, after which a running node can no longer apply a request whose
  // outcome was unknown.
  void wait_for_requests_in_flight() const;
  // Sleeps until list_keys() either includes the writes that other sites have acknowledged so far,
  // or reports their members as missing. Returns false at once if there is only one site.
  bool wait_for_other_sites() const;

 private:
  bool connect();
  // Sends up to `window_` requests and moves the failed ones to the back of `queue`. Returns the
  // number of completed requests.
  size_t run_window(const std::vector<pb::Request>& requests, std::deque<size_t>& queue,
                    const Handler& handle, OnUnknown on_unknown);

  ToolEnv& env_;
  uint64_t retry_seconds_;
  pb::BucketsResponse buckets_;
  std::unique_ptr<FrameChannel> connection_;
  uint64_t last_use_ms_ = 0;
  size_t window_ = 4;  // the pipeline depth, which adapts to failures and response sizes
  uint32_t read_quorum_ = 0;
  uint64_t unknown_outcomes_ = 0;
  std::string last_error_;
};

// Throws if the response is an error. `action` completes the phrase "cannot ...".
void require_success(const pb::Response& response, const std::string& action);

// Returns a request that reads a key, or the first `limit` elements of a set, from all replicas.
pb::Request read_all_replicas(const std::string& bucket, const std::string& key,
                              uint32_t limit = 0);

}  // namespace vordb
