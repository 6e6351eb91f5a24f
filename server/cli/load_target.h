// Validates and prepares the target cluster's buckets and users before a dump is loaded. All
// functions throw CommandError on failure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/cli/bulk_client.h"
#include "server/cli/transfer_progress.h"

namespace vordb::server {

class LoadTarget {
 public:
  // If `replace` is true, existing keys and users may be deleted.
  LoadTarget(Cli& cli, BulkClient& client, TransferProgress& progress, bool replace);

  // Checks that all of the buckets can be loaded, without changing the cluster. The error lists
  // every problem, with `remedy` as its hint.
  void check_buckets(const std::vector<pb::BucketConfig>& buckets, const std::string& remedy);
  // Ensures that the bucket exists and is empty. Call check_buckets() first. An existing bucket
  // that is not replaced keeps its settings.
  void prepare_bucket(const pb::BucketConfig& bucket);
  // Whether the bucket supports key expiration. Call prepare_bucket() first.
  bool has_ttl(const std::string& bucket) const;

  void check_users(const pb::DumpHeader& header);
  // Creates the users listed in the dump header. Skips a user if an identical one already exists.
  void load_users(const pb::DumpHeader& header);

 private:
  // Returns the existing bucket's settings, or null if the bucket is missing or will be recreated.
  const pb::BucketConfig* retained_bucket(const pb::BucketConfig& bucket) const;
  std::string check_bucket(const pb::BucketConfig& bucket);
  bool is_empty(const pb::BucketConfig& bucket);
  void delete_keys(const pb::BucketConfig& bucket);
  void change_user(const char* verb, const pb::DumpUser& user, int secret_index);

  Cli& cli_;
  BulkClient& client_;
  TransferProgress& progress_;
  bool replace_;
  std::map<std::string, pb::BucketConfig> existing_;
};

}  // namespace vordb::server
