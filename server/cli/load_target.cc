#include "server/cli/load_target.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "server/cli/cli_json.h"
#include "server/cli/command_error.h"
#include "server/cli/dump_file.h"
#include "server/cli/redis_records.h"

namespace vordb::server {
namespace {

using google::protobuf::util::MessageDifferencer;

// A replica deletes only what it has received, so keys can survive a pass of deletions.
constexpr int kMaxDeletionPasses = 30;

const pb::DumpUser* find_user(const std::vector<pb::DumpUser>& users, const std::string& name) {
  const auto at = std::find_if(users.begin(), users.end(),
                               [&](const pb::DumpUser& user) { return user.name() == name; });
  return at == users.end() ? nullptr : &*at;
}

pb::Request delete_request(const pb::BucketConfig& bucket, const std::string& key) {
  if (is_redis(bucket)) return redis_request(bucket.name(), key, {"DEL", ""});
  pb::Request request;
  request.mutable_delete_()->set_bucket(bucket.name());
  request.mutable_delete_()->set_key(key);
  return request;
}

}  // namespace

LoadTarget::LoadTarget(Cli& cli, BulkClient& client, TransferProgress& progress, bool replace)
    : cli_(cli), client_(client), progress_(progress), replace_(replace) {
  for (const pb::BucketConfig& bucket : client.initial_buckets().buckets())
    existing_[bucket.name()] = bucket;
}

// A default bucket cannot be deleted, and one whose settings the dump lacks cannot be recreated.
const pb::BucketConfig* LoadTarget::retained_bucket(const pb::BucketConfig& bucket) const {
  const auto at = existing_.find(bucket.name());
  if (at == existing_.end()) return nullptr;
  const bool is_default = bucket.name() == row_of(type_of(at->second)).default_bucket;
  return !replace_ || is_default || !bucket.has_ttl_seconds() ? &at->second : nullptr;
}

bool LoadTarget::has_ttl(const std::string& bucket) const {
  const auto at = existing_.find(bucket);
  return at != existing_.end() && (at->second.ttl_seconds() != 0 || is_redis(at->second));
}

bool LoadTarget::is_empty(const pb::BucketConfig& bucket) {
  const pb::Response page = client_.list_keys(bucket, "", 1);
  require_success(page, "list the bucket " + bucket.name());
  return page.keys().keys().empty();
}

std::string LoadTarget::check_bucket(const pb::BucketConfig& bucket) {
  const pb::BucketConfig* retained = retained_bucket(bucket);
  const pb::BucketConfig& effective = retained ? *retained : bucket;
  if (type_of(effective) != type_of(bucket))
    return fmt::format("exists with the type {} instead of {}", effective.type(),
                       to_string(type_of(bucket)));
  const int64_t quorum = std::max(effective.write_quorum(), effective.read_quorum());
  const uint32_t members = client_.initial_buckets().member_count();
  if (quorum > members)
    return fmt::format("needs {} replicas, but the cluster has {}", quorum, members);
  return retained && !replace_ && !is_empty(bucket) ? "is not empty" : "";
}

void LoadTarget::check_buckets(const std::vector<pb::BucketConfig>& buckets,
                               const std::string& remedy) {
  std::vector<std::string> problems;
  for (const pb::BucketConfig& bucket : buckets) {
    if (const std::string problem = check_bucket(bucket); !problem.empty())
      problems.push_back(fmt::format("the bucket {} {}", bucket.name(), problem));
  }
  if (problems.empty()) return;
  throw CommandError(kCliRejected, "CONFLICT", fmt::format("{}", fmt::join(problems, "; ")),
                     remedy);
}

void LoadTarget::delete_keys(const pb::BucketConfig& bucket) {
  for (int pass = 0; !is_empty(bucket); ++pass) {
    if (pass == kMaxDeletionPasses) {
      throw CommandError(kCliRejected, "CONFLICT",
                         "the bucket " + bucket.name() + " still has keys after they were deleted",
                         "Stop all clients that write to it.");
    }
    for (std::string after;;) {
      const pb::Response page = client_.list_keys(bucket, after, kMaxFrameItems);
      require_success(page, "list the bucket " + bucket.name());
      std::vector<pb::Request> requests;
      for (const std::string& key : page.keys().keys())
        requests.push_back(delete_request(bucket, key));
      client_.run(requests, [&](size_t, const pb::Response& response) {
        require_success(response, "delete a key");
      });
      if (!page.keys().has_next()) break;
      after = page.keys().next();
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100) * (pass + 1));
  }
}

void LoadTarget::prepare_bucket(const pb::BucketConfig& bucket) {
  const pb::BucketConfig* retained = retained_bucket(bucket);
  const uint64_t unknown_before = client_.unknown_outcomes();
  // A Redis client would recreate a deleted database at once, with other settings.
  const auto existing = existing_.find(bucket.name());
  const bool is_atomic =
      replace_ && is_redis(bucket) && (existing == existing_.end() || is_redis(existing->second));
  pb::Request request;
  if (retained && replace_) {
    delete_keys(bucket);
  } else if (!retained && existing != existing_.end() && !is_atomic) {
    request.mutable_delete_bucket()->set_name(bucket.name());
    const pb::Response response = client_.call(request);
    if (response.error().code() != "NOT_FOUND")
      require_success(response, "delete the bucket " + bucket.name());
  }
  // A deletion that is applied late would remove loaded data.
  if (client_.unknown_outcomes() != unknown_before) client_.wait_for_requests_in_flight();
  if (retained) {
    if (bucket.has_ttl_seconds() && !MessageDifferencer::Equals(*retained, bucket))
      progress_.warn("the bucket " + bucket.name() +
                     " keeps its settings, which differ from those in the dump");
    return;
  }
  *request.mutable_create_bucket()->mutable_config() = bucket;
  request.mutable_create_bucket()->set_replace(is_atomic);
  pb::Response response = client_.call(request);
  const bool was_retried = client_.unknown_outcomes() != unknown_before;
  if (was_retried && is_atomic) client_.wait_for_requests_in_flight();
  if (!was_retried || response.error().code() != "ALREADY_EXISTS")
    require_success(response, "create the bucket " + bucket.name());
  request.mutable_get_bucket()->set_name(bucket.name());
  response = client_.call(request);
  require_success(response, "read the settings of the bucket " + bucket.name());
  for (const pb::BucketConfig& created : response.buckets().buckets())
    existing_[bucket.name()] = created;
}

void LoadTarget::check_users(const pb::DumpHeader& header) {
  const std::vector<pb::DumpUser> users = client_.list_users();
  for (const pb::DumpUser& user : header.users()) {
    const pb::DumpUser* found = find_user(users, user.name());
    if (!found || MessageDifferencer::Equals(*found, user)) continue;
    if (cli_.client->credentials && cli_.client->credentials->user == user.name())
      throw CommandError(kCliRejected, "CONFLICT",
                         "the user " + user.name() + " cannot replace itself",
                         "Run the command as admin.");
    if (replace_) continue;
    throw CommandError(kCliRejected, "CONFLICT",
                       "the user " + user.name() + " exists with different grants or secrets",
                       "Delete the user, pass --replace, or omit --users.");
  }
}

// A negative `secret_index` sends no secret.
void LoadTarget::change_user(const char* verb, const pb::DumpUser& user, int secret_index) {
  Json body = {{"name", user.name()}};
  if (secret_index >= 0 && secret_index < user.secrets_sha256_size())
    body["secret_sha256"] = user.secrets_sha256(secret_index);
  if (secret_index == 0 && !user.grants().empty()) body["grants"] = user.grants();
  Json response;
  exit_on_failure(cli_http_call(cli_, "POST", std::string("/admin/users/") + verb, body.dump(),
                                std::max(cli_.timeout_ms, kChangeTimeoutMs), &response));
}

void LoadTarget::load_users(const pb::DumpHeader& header) {
  const std::vector<pb::DumpUser> users = client_.list_users();
  for (const pb::DumpUser& user : header.users()) {
    const pb::DumpUser* found = find_user(users, user.name());
    if (found && MessageDifferencer::Equals(*found, user)) continue;
    if (found) change_user("delete", user, -1);
    change_user("create", user, 0);
    if (user.secrets_sha256_size() > 1) change_user("rotate", user, 1);
  }
}

}  // namespace vordb::server
