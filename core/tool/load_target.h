// Validates and prepares the target cluster's buckets and users before a dump is loaded. All
// functions throw CommandError on failure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/api/users.h"
#include "core/tool/bulk_client.h"
#include "core/tool/command_error.h"

namespace vordb {

struct LoadOptions {
  bool replace = false;         // existing keys and users may be deleted
  bool yes = false;             // without a prompt
  bool resume = false;          // an interrupted load may have deleted data
  bool use_bucket_ttl = false;  // the TTL of a bucket may change the expiration times of its keys
};

// The properties of some records that decide whether a bucket can take them.
struct RecordTotals {
  void add(const pb::DumpData& data);

  uint64_t bytes = 0;
  uint64_t last_expiry_ms = 0;
  bool has_permanent_keys = false;
  bool has_lists = false;
};

struct BucketLoad {
  pb::BucketConfig config;
  RecordTotals records;          // as far as they are known
  bool may_have_records = true;  // if false, a replica that does not respond is ignored
};

class LoadTarget {
 public:
  LoadTarget(BulkClient& client, const LoadOptions& options);

  // Checks that all of the buckets can be loaded, without changing the cluster. `remedy` is the
  // hint for conflicts with existing buckets and with the cluster's size.
  void check_buckets(const std::vector<BucketLoad>& loads, const std::string& remedy);
  // Checks that the keys would expire when the dump says. check_buckets() includes this check.
  void check_ttl(const BucketLoad& load) const;
  // Checks that the users can be loaded, and returns the names of those that would be replaced.
  std::vector<std::string> check_users(const pb::DumpHeader& header);
  // If the load would delete anything, checks that the cluster has the members and the space to
  // complete it, and asks for confirmation. `source` is a sentence about the new data.
  void confirm_replacement(const std::vector<BucketLoad>& loads,
                           const std::vector<std::string>& replaced_users,
                           const std::string& source);

  // Ensures that the bucket exists and is empty, and returns its ID. Call the functions above
  // first. An existing bucket that is not replaced keeps its settings.
  uint64_t prepare_bucket(const pb::BucketConfig& bucket);
  // Whether the bucket supports key expiration. Call prepare_bucket() first.
  bool has_ttl(const std::string& bucket) const;
  // Call prepare_bucket() first.
  uint32_t write_quorum(const std::string& bucket) const;
  // Fails if the bucket has been deleted or flushed since prepare_bucket() returned `id`.
  void require_same_bucket(const std::string& bucket, uint64_t id);
  // Fails if writes that were acknowledged by `write_quorum` replicas may have been lost.
  // `lost_members` is from the bucket list before the first of them.
  void require_no_loss(uint32_t lost_members, uint32_t write_quorum);
  // Creates the users listed in the dump header. Skips a user if an identical one already exists.
  void load_users(const pb::DumpHeader& header);

  // Adds the data that has been deleted so far to the report of `error`.
  void report_deletions(CommandError& error);

 private:
  // Returns the existing bucket's settings, or null if it is missing or gets those of `bucket`.
  const pb::BucketConfig* retained_bucket(const pb::BucketConfig& bucket) const;
  const pb::BucketConfig& effective_config(const pb::BucketConfig& bucket) const;
  void check_permissions(const BucketLoad& load) const;
  std::string check_bucket(const BucketLoad& load);
  void extend_ttl(const BucketLoad& load);
  void check_replicas();
  void require_members(const std::set<std::string>& missing) const;
  const char* describe_progress() const;
  void require_no_earlier_keys(const pb::BucketConfig& bucket);
  void check_space(const std::vector<BucketLoad>& loads);
  bool is_empty(const pb::BucketConfig& bucket, std::set<std::string>* missing = nullptr);
  void delete_keys(const pb::BucketConfig& bucket);
  void recreate_bucket(const pb::BucketConfig& bucket);
  void change_user(const char* verb, const pb::DumpUser& user, int secret_index);

  ToolEnv& env_;
  BulkClient& client_;
  LoadOptions options_;
  std::map<std::string, pb::BucketConfig> existing_;
  std::map<std::string, int64_t> extended_ttls_;  // in seconds, for the buckets to be created
  std::vector<std::string> deletions_;            // that have begun, such as "the user shop"
  bool has_waited_for_sites_ = false;
};

}  // namespace vordb
