#include "core/tool/load_target.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/hex.h"
#include "core/cluster/access/authorization.h"
#include "core/cluster/config/configuration.h"
#include "core/tool/dump_file.h"
#include "core/tool/redis_records.h"
#include "core/tool/tool_json.h"
#include "core/wire/client_convert.h"

namespace vordb {
namespace {

// The clocks of this host and of the dumped cluster may differ by this much.
constexpr uint64_t kClockToleranceMs = 10'000;

using google::protobuf::util::MessageDifferencer;

// A replica deletes only what it has received, so keys can survive a pass of deletions.
constexpr int kMaxDeletionPasses = 30;

const pb::DumpUser* find_user(const std::vector<pb::DumpUser>& users, const std::string& name) {
  const auto at = std::find_if(users.begin(), users.end(),
                               [&](const pb::DumpUser& user) { return user.name() == name; });
  return at == users.end() ? nullptr : &*at;
}

pb::Request delete_request(const pb::BucketConfig& bucket, const std::string& key) {
  pb::Request request;
  request.mutable_delete_()->set_bucket(bucket.name());
  request.mutable_delete_()->set_key(key);
  return request;
}

// Returns the error with which the node would reject the creation of the user.
absl::Status check_dump_user(const pb::DumpUser& source) {
  User user{.name = source.name(), .secret_hashes = {}, .grants = {}};
  for (const std::string& hex : source.secrets_sha256()) {
    if (user.secret_hashes.emplace_back(decode_hex(hex).value_or("")).size() != kSecretHashBytes)
      return absl::InvalidArgumentError("a secret must be given as 64 hex digits");
  }
  std::map<std::string, uint32_t> permissions;  // by pattern
  for (const std::string& text : source.grants()) {
    const absl::StatusOr<Grant> grant = parse_grant(text);
    if (!grant.ok()) return grant.status();
    permissions[grant->pattern] |= grant->permissions;
  }
  for (const auto& [pattern, mask] : permissions) user.grants.push_back({mask, pattern});
  return check_user(user);
}

std::string describe_settings(const pb::BucketConfig& bucket) {
  return fmt::format(
      "{}, N={}, {}",
      bucket.ttl_seconds() == 0 ? "no TTL" : fmt::format("TTL {} s", bucket.ttl_seconds()),
      bucket.replication_n(), to_string(quorums_of(bucket)));
}

std::string describe_retained_settings(const pb::BucketConfig& retained,
                                       const pb::BucketConfig& wanted) {
  std::string text =
      fmt::format("the bucket {} keeps its settings ({}) instead of ({})", retained.name(),
                  describe_settings(retained), describe_settings(wanted));
  if (quorums_of(retained) == quorums_of(wanted)) return text;
  const Consistency* level = find_consistency(quorums_of(wanted));
  text += fmt::format(
      "; to change its quorums, run `vordb-cli bucket update {} {}`", retained.name(),
      level ? fmt::format("--consistency {}", level->name)
            : fmt::format("--w {} --r {}", wanted.write_quorum(), wanted.read_quorum()));
  return text;
}

std::set<std::string> missing_replicas(const pb::Response& response) {
  return {response.missing_replicas().begin(), response.missing_replicas().end()};
}

// The missing members may have counters of an earlier load, which would be added to the new ones.
void require_complete_listing(const std::string& bucket, const std::set<std::string>& missing) {
  if (missing.empty()) return;
  throw CommandError(
      kCliRejected, "UNAVAILABLE",
      fmt::format("cannot verify that the bucket {} is empty, because these members do not "
                  "respond, or their writes are overdue: {}",
                  bucket, fmt::join(missing, ", ")),
      "Start or remove them, or load this bucket under a new name with --bucket and --into.");
}

// An unset replication_n selects the node's default, which is not known here.
int64_t replica_count(const pb::BucketConfig& bucket, int64_t members) {
  return bucket.replication_n() == 0 ? members : std::min(bucket.replication_n(), members);
}

}  // namespace

void RecordTotals::add(const pb::DumpData& data) {
  for (const pb::DumpRecord& record : data.records()) {
    bytes += record.ByteSizeLong();
    last_expiry_ms = std::max(last_expiry_ms, record.expires_at());
    has_permanent_keys = has_permanent_keys || record.expires_at() == 0;
    has_lists = has_lists || !record.list().empty();
  }
}

LoadTarget::LoadTarget(BulkClient& client, const LoadOptions& options)
    : env_(client.env()), client_(client), options_(options) {
  for (const pb::BucketConfig& bucket : client.initial_buckets().buckets())
    existing_[bucket.name()] = bucket;
}

// A default bucket cannot be deleted, and one whose settings the dump lacks keeps its own.
const pb::BucketConfig* LoadTarget::retained_bucket(const pb::BucketConfig& bucket) const {
  const auto at = existing_.find(bucket.name());
  if (at == existing_.end()) return nullptr;
  const bool is_default = bucket.name() == row_of(type_of(at->second)).default_bucket;
  return !options_.replace || is_default || !bucket.has_ttl_seconds() ? &at->second : nullptr;
}

const pb::BucketConfig& LoadTarget::effective_config(const pb::BucketConfig& bucket) const {
  const pb::BucketConfig* retained = retained_bucket(bucket);
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): no caller passes a temporary
  return retained ? *retained : bucket;
}

bool LoadTarget::has_ttl(const std::string& bucket) const {
  const auto at = existing_.find(bucket);
  return at != existing_.end() && (at->second.ttl_seconds() != 0 || is_redis(at->second));
}

// Adds the members whose keys may not have been listed to `missing`.
bool LoadTarget::is_empty(const pb::BucketConfig& bucket, std::set<std::string>* missing) {
  for (std::string after;;) {
    const pb::Response page = client_.list_keys(bucket, after, 1);
    require_success(page, "list the bucket " + bucket.name());
    if (missing) missing->merge(missing_replicas(page));
    if (!page.keys().keys().empty() || !page.keys().has_next()) return page.keys().keys().empty();
    after = page.keys().next();
  }
}

void LoadTarget::check_permissions(const BucketLoad& load) const {
  const pb::BucketConfig& bucket = load.config;
  const bool creates_bucket = !retained_bucket(bucket) || (options_.replace && is_redis(bucket));
  for (const Permission permission :
       {Permission::kRead, Permission::kWrite, Permission::kBuckets, Permission::kScript}) {
    if (client_.has_permission(permission, bucket.name()) ||
        (permission == Permission::kBuckets && !creates_bucket) ||
        (permission == Permission::kScript && !load.records.has_lists))
      continue;
    const ClientError error = forbidden_error(permission, bucket.name());
    throw CommandError(kCliRejected, "FORBIDDEN",
                       fmt::format("cannot load the bucket {}: {}", bucket.name(), error.message),
                       error.hint);
  }
}

// Keys that were written before the bucket's TTL was lowered outlive that TTL. In a Redis database,
// the TTL affects only keys without an expiration time, which predate it.
void LoadTarget::extend_ttl(const BucketLoad& load) {
  const uint64_t now_ms = env_.wall_ms();
  const int64_t ttl = load.config.ttl_seconds();
  if (options_.use_bucket_ttl || ttl == 0 || retained_bucket(load.config)) return;
  if (is_redis(load.config)) {
    if (load.records.has_permanent_keys) extended_ttls_[load.config.name()] = 0;
  } else if (load.records.last_expiry_ms > now_ms + uint64_t(ttl) * 1000 + kClockToleranceMs) {
    extended_ttls_[load.config.name()] = int64_t((load.records.last_expiry_ms - now_ms) / 1000 + 1);
  }
}

void LoadTarget::check_ttl(const BucketLoad& load) const {
  if (options_.use_bucket_ttl) return;
  const auto extended = extended_ttls_.find(load.config.name());
  const int64_t ttl = extended != extended_ttls_.end()
                          ? extended->second
                          : effective_config(load.config).ttl_seconds();
  const uint64_t last_possible_ms =
      ttl == 0 ? 0 : env_.wall_ms() + uint64_t(ttl) * 1000 + kClockToleranceMs;
  std::string problem;
  if (ttl != 0 && load.records.has_permanent_keys) {
    problem =
        fmt::format("a TTL of {} s, so keys that are permanent in the dump would expire", ttl);
  } else if (!is_redis(load.config) && load.records.last_expiry_ms > last_possible_ms) {
    problem =
        ttl == 0 ? "no TTL, so keys that expire in the dump would become permanent"
                 : fmt::format("a TTL of {} s, so keys would expire earlier than in the dump", ttl);
  } else {
    return;
  }
  throw CommandError(
      kCliRejected, "CONFLICT", fmt::format("the bucket {} has {}", load.config.name(), problem),
      "Load into a bucket with a suitable TTL (`vordb-cli bucket create --ttl`, --bucket "
      "and --into), or pass --use-bucket-ttl to accept this.");
}

std::string LoadTarget::check_bucket(const BucketLoad& load) {
  const pb::BucketConfig& bucket = load.config;
  const pb::BucketConfig& effective = effective_config(bucket);
  if (type_of(effective) != type_of(bucket))
    return fmt::format("exists with the type {} instead of {}", effective.type(),
                       to_string(type_of(bucket)));
  const uint32_t quorum = joint(quorums_of(effective).write, quorums_of(effective).read).count;
  const uint32_t members = client_.initial_buckets().member_count();
  if (quorum > members)
    return fmt::format("needs {} replicas, but the cluster has {}", quorum, members);
  if (!retained_bucket(bucket) || options_.replace) return "";
  if (load.may_have_records && !std::exchange(has_waited_for_sites_, true))
    client_.wait_for_other_sites();
  std::set<std::string> missing;
  if (!is_empty(bucket, &missing)) return "is not empty";
  if (load.may_have_records) require_complete_listing(bucket.name(), missing);
  return "";
}

void LoadTarget::check_buckets(const std::vector<BucketLoad>& loads, const std::string& remedy) {
  std::vector<std::string> problems;
  for (const BucketLoad& load : loads) {
    check_permissions(load);
    if (const std::string problem = check_bucket(load); !problem.empty())
      problems.push_back(fmt::format("the bucket {} {}", load.config.name(), problem));
  }
  if (!problems.empty())
    throw CommandError(kCliRejected, "CONFLICT", fmt::format("{}", fmt::join(problems, "; ")),
                       remedy);
  for (const BucketLoad& load : loads) {
    extend_ttl(load);
    check_ttl(load);
  }
  if (!loads.empty() && client_.initial_buckets().disk_full())
    throw CommandError(kCliRejected, "DISK_FULL",
                       "the node has less free disk space than its reserve (min_free_mb)",
                       "Free some disk space.");
}

// The old keys of a missing member would return with it, or its later writes would be deleted.
void LoadTarget::check_replicas() {
  const pb::BucketConfig* probed = nullptr;
  for (const auto& [name, bucket] : existing_) {
    if (client_.has_permission(Permission::kRead, name) &&
        (!probed || bucket.replication_n() > probed->replication_n()))
      probed = &bucket;
  }
  if (!probed) return;
  if (client_.initial_buckets().member_count() > 1)
    require_members(client_.unreachable_members(*probed));
  // A listing also names the members of other sites whose writes have not arrived.
  require_members(missing_replicas(client_.list_keys(*probed, "", 1)));
}

// After a deletion, report_deletions() adds the details.
const char* LoadTarget::describe_progress() const {
  if (!deletions_.empty()) return "";
  return options_.resume ? " The load is still incomplete." : " Nothing has been deleted.";
}

void LoadTarget::require_members(const std::set<std::string>& missing) const {
  if (missing.empty()) return;
  throw CommandError(
      kCliRejected, "UNAVAILABLE",
      fmt::format("replacing data needs every member, but these members do not "
                  "respond, or their writes are overdue: {}",
                  fmt::join(missing, ", ")),
      fmt::format("Start or replace them, and wait until `vordb-cli check` shows no lag.{}",
                  describe_progress()));
}

// The space of deleted data is reclaimed only later, so it does not count.
void LoadTarget::check_space(const std::vector<BucketLoad>& loads) {
  const int64_t members = client_.initial_buckets().member_count();
  uint64_t needed = 0;
  for (const BucketLoad& load : loads)
    needed += load.records.bytes * uint64_t(replica_count(effective_config(load.config), members)) /
              uint64_t(members);
  const Json health =
      client_.has_permission(Permission::kMonitor, "") ? env_.try_get("/admin/health") : Json();
  if (!health.contains("members"))
    return env_.warn(
        "cannot check that all members have space for the new data; this needs --http-port and the "
        "permission 'monitor'");
  for (const Json& member : health.at("members")) {
    const uint64_t free = member.value("disk_free_bytes", UINT64_MAX);
    const uint64_t reserve = member.value("disk_reserve_bytes", uint64_t{0});
    if (free >= reserve + needed) continue;
    throw CommandError(
        kCliRejected, "DISK_FULL",
        fmt::format("{} has {} MiB of free disk space, but needs {} MiB for its reserve and "
                    "about {} MiB for the new data",
                    member.value("node_id", ""), free >> 20, reserve >> 20, needed >> 20),
        fmt::format("Free some disk space, or load fewer buckets at a time.{}",
                    describe_progress()));
  }
}

void LoadTarget::confirm_replacement(const std::vector<BucketLoad>& loads,
                                     const std::vector<std::string>& replaced_users,
                                     const std::string& source) {
  std::vector<std::string> losses;
  for (const BucketLoad& load : loads) {
    // A Redis database is flushed even if this node has not learned of its creation.
    if (options_.replace && (existing_.contains(load.config.name()) || is_redis(load.config)))
      losses.push_back("all keys of the bucket " + load.config.name());
  }
  for (const std::string& user : replaced_users)
    losses.push_back("the secrets and grants of the user " + user);
  if (losses.empty()) return;
  check_replicas();
  check_space(loads);
  env_.require_confirmation(options_.yes, fmt::format("--replace will permanently delete {}. {}",
                                                      fmt::join(losses, ", "), source));
  // The first check cannot detect a recent failure in another site.
  if (client_.wait_for_other_sites()) check_replicas();
}

void LoadTarget::report_deletions(CommandError& error) {
  if (deletions_.empty()) return;
  const std::string text =
      fmt::format("--replace may already have deleted some or all of the earlier data of {}.",
                  fmt::join(deletions_, ", "));
  if (error.code.empty()) return env_.warn(text);
  error.add_hint(text);
}

void LoadTarget::delete_keys(const pb::BucketConfig& bucket) {
  for (int pass = 0;; ++pass) {
    // The keys of a member that has failed since check_replicas() would return with it.
    std::set<std::string> missing;
    if (is_empty(bucket, &missing) && missing.empty()) return;
    if (pass == kMaxDeletionPasses) {
      require_members(missing);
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
    env_.sleep_ms(100 * uint64_t(pass + 1));
  }
}

// For a bucket that either a retried request or another client has created. A node that was
// partitioned from the others did not know of the latter.
void LoadTarget::require_no_earlier_keys(const pb::BucketConfig& bucket) {
  client_.wait_for_other_sites();
  std::set<std::string> missing;
  if (type_of(existing_.at(bucket.name())) != type_of(bucket) || !is_empty(bucket, &missing))
    throw CommandError(
        kCliRejected, "CONFLICT",
        "the bucket " + bucket.name() + " was created elsewhere, and has keys or another type",
        "Repeat the command with --replace to delete that bucket.");
  if (options_.replace) require_members(missing);
  require_complete_listing(bucket.name(), missing);
}

void LoadTarget::recreate_bucket(const pb::BucketConfig& bucket) {
  const uint64_t unknown_before = client_.unknown_outcomes();
  // A Redis client would recreate a deleted database at once, with other settings.
  const auto existing = existing_.find(bucket.name());
  const bool is_atomic = options_.replace && is_redis(bucket) &&
                         (existing == existing_.end() || is_redis(existing->second));
  pb::Request request;
  if (existing != existing_.end() && !is_atomic) {
    request.mutable_delete_bucket()->set_name(bucket.name());
    const pb::Response response = client_.call(request);
    if (response.error().code() != "NOT_FOUND")
      require_success(response, "delete the bucket " + bucket.name());
    // A deletion that is applied late would remove loaded data.
    if (client_.unknown_outcomes() != unknown_before) client_.wait_for_requests_in_flight();
  }
  pb::BucketConfig& config = *request.mutable_create_bucket()->mutable_config() = bucket;
  if (const auto extended = extended_ttls_.find(bucket.name()); extended != extended_ttls_.end()) {
    config.set_ttl_seconds(extended->second);
    env_.warn(fmt::format(
        "the bucket {0} gets {1}, because some keys outlive its TTL of {2} s; after the "
        "load, run `vordb-cli bucket update {0} --ttl {2}`",
        bucket.name(),
        extended->second == 0 ? "no TTL" : fmt::format("a TTL of {} s", extended->second),
        bucket.ttl_seconds()));
  }
  // The node's default TTL would apply otherwise.
  if (!config.has_ttl_seconds() && !options_.use_bucket_ttl) config.set_ttl_seconds(0);
  request.mutable_create_bucket()->set_replace(is_atomic);
  pb::Response response = client_.call(request);
  const bool was_retried = client_.unknown_outcomes() != unknown_before;
  if (was_retried && is_atomic) client_.wait_for_requests_in_flight();
  const bool may_be_foreign = was_retried && response.error().code() == "ALREADY_EXISTS";
  if (!may_be_foreign) require_success(response, "create the bucket " + bucket.name());
  request.mutable_get_bucket()->set_name(bucket.name());
  response = client_.call(request);
  require_success(response, "read the settings of the bucket " + bucket.name());
  for (const pb::BucketConfig& created : response.buckets().buckets())
    existing_[bucket.name()] = created;
  if (may_be_foreign) require_no_earlier_keys(bucket);
}

uint64_t LoadTarget::prepare_bucket(const pb::BucketConfig& bucket) {
  const pb::BucketConfig* retained = retained_bucket(bucket);
  // The quorums are those of the dump or of --quorums, and 0 if neither has any.
  if (retained && bucket.write_quorum() != 0) {
    pb::BucketConfig wanted = *retained;
    wanted.clear_consistency();
    wanted.clear_write_share();
    wanted.clear_read_share();
    wanted.MergeFrom(bucket);
    if (describe_settings(*retained) != describe_settings(wanted))
      env_.warn(describe_retained_settings(*retained, wanted));
  }
  if (options_.replace && existing_.contains(bucket.name()))
    deletions_.push_back("the bucket " + bucket.name());
  if (!retained) {
    recreate_bucket(bucket);
  } else if (options_.replace && is_redis(bucket)) {
    // Deleting the keys one by one would miss those that only an unavailable member has.
    recreate_bucket(pb::BucketConfig(*retained));
  } else if (options_.replace) {
    const uint64_t unknown_before = client_.unknown_outcomes();
    delete_keys(bucket);
    // A deletion that is applied late would remove loaded data.
    if (client_.unknown_outcomes() != unknown_before) client_.wait_for_requests_in_flight();
  }
  return client_.bucket_id(bucket).value_or(0);
}

uint32_t LoadTarget::write_quorum(const std::string& bucket) const {
  const pb::BucketConfig& config = existing_.at(bucket);
  const size_t members = client_.initial_buckets().member_count();
  return uint32_t(quorums_of(config).write.of(std::min(members, size_t(config.replication_n()))));
}

void LoadTarget::require_same_bucket(const std::string& bucket, uint64_t id) {
  if (const auto at = existing_.find(bucket);
      at != existing_.end() && client_.bucket_id(at->second) == id)
    return;
  throw CommandError(kCliIncomplete, "INCOMPLETE",
                     "another client has deleted or flushed the bucket " + bucket,
                     "Stop all other loads and clients that change it.");
}

void LoadTarget::require_no_loss(uint32_t lost_members, uint32_t write_quorum) {
  client_.reload_buckets();
  const int64_t lost = int64_t(client_.initial_buckets().lost_members()) - lost_members;
  if (lost < write_quorum) return;
  throw CommandError(kCliIncomplete, "INCOMPLETE",
                     fmt::format("the cluster has lost {} of its members since the first write, so "
                                 "some data that was loaded with W={} may be missing",
                                 lost, write_quorum),
                     "Wait until `vordb-cli check` reports no problem.");
}

std::vector<std::string> LoadTarget::check_users(const pb::DumpHeader& header) {
  const std::vector<pb::DumpUser> users = client_.list_users();
  std::vector<std::string> replaced;
  for (const pb::DumpUser& user : header.users()) {
    if (const absl::Status status = check_dump_user(user); !status.ok())
      throw CommandError(
          kCliDumpError, "INVALID_DUMP",
          fmt::format("the user {} is invalid: {}", user.name(), std::string(status.message())),
          "Correct the dump, or omit --users.");
    const pb::DumpUser* found = find_user(users, user.name());
    if (!found || MessageDifferencer::Equals(*found, user)) continue;
    if (env_.user() == user.name())
      throw CommandError(kCliRejected, "CONFLICT",
                         "the user " + user.name() + " cannot replace itself",
                         "Run the command as admin.");
    if (!options_.replace)
      throw CommandError(kCliRejected, "CONFLICT",
                         "the user " + user.name() + " exists with different grants or secrets",
                         "Delete the user, pass --replace, or omit --users.");
    replaced.push_back(user.name());
  }
  return replaced;
}

// A negative `secret_index` sends no secret.
void LoadTarget::change_user(const char* verb, const pb::DumpUser& user, int secret_index) {
  Json body = {{"name", user.name()}};
  if (secret_index >= 0 && secret_index < user.secrets_sha256_size())
    body["secret_sha256"] = user.secrets_sha256(secret_index);
  if (secret_index == 0 && !user.grants().empty()) body["grants"] = user.grants();
  env_.call_admin("POST", std::string("/admin/users/") + verb, body.dump(),
                  std::max(env_.timeout_ms(), kChangeTimeoutMs), nullptr);
}

void LoadTarget::load_users(const pb::DumpHeader& header) {
  const std::vector<pb::DumpUser> users = client_.list_users();
  for (const pb::DumpUser& user : header.users()) {
    const pb::DumpUser* found = find_user(users, user.name());
    if (found && MessageDifferencer::Equals(*found, user)) continue;
    if (found) {
      deletions_.push_back("the user " + user.name());
      change_user("delete", user, -1);
    }
    change_user("create", user, 0);
    if (user.secrets_sha256_size() > 1) change_user("rotate", user, 1);
  }
}

}  // namespace vordb
