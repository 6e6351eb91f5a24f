#include "core/tool/bulk_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <utility>

#include "core/tool/command_error.h"
#include "core/tool/dump_file.h"
#include "core/tool/redis_records.h"
#include "core/tool/tool_json.h"

namespace vordb {
namespace {

constexpr size_t kMaxWindow = 1000;
constexpr size_t kMaxWindowResponseBytes = 8 << 20;
constexpr uint64_t kMinBackoffMs = 20;
constexpr uint64_t kMaxBackoffMs = 1000;

pb::Request probe_request(const pb::BucketConfig& bucket, const std::string& context,
                          const std::string& key = "vordb-cli-probe") {
  pb::Request request;
  if (is_redis(bucket)) {
    request = redis_request(bucket.name(), key, {"EXISTS", ""});
    request.mutable_redis()->set_all_replicas(true);
    request.mutable_redis()->set_r(1);
    request.mutable_redis()->set_context(context);
  } else {
    request = read_all_replicas(bucket.name(), key, 1);
    request.mutable_get()->set_r(1);
    request.mutable_get()->set_context(context);
  }
  return request;
}

}  // namespace

void require_success(const pb::Response& response, const std::string& action) {
  if (!response.has_error()) return;
  const pb::ErrorResponse& error = response.error();
  throw CommandError(error.outcome() == pb::REJECTED ? kCliRejected : kCliUnknown, error.code(),
                     fmt::format("cannot {}: {}", action, error.message()), error.hint());
}

pb::Request read_all_replicas(const std::string& bucket, const std::string& key, uint32_t limit) {
  pb::Request request;
  pb::GetRequest* get = request.mutable_get();
  get->set_bucket(bucket);
  get->set_key(key);
  get->set_limit(limit);
  get->set_all_replicas(true);
  return request;
}

BulkClient::BulkClient(ToolEnv& env, int retry_seconds)
    : env_(env), retry_seconds_(uint64_t(retry_seconds)) {
  pb::Request request;
  request.mutable_list_buckets();
  buckets_ = env.call(request).buckets();
}

void BulkClient::reload_buckets() {
  pb::Request request;
  request.mutable_list_buckets();
  const pb::Response response = call(request);
  require_success(response, "list the buckets");
  buckets_ = response.buckets();
}

bool BulkClient::has_permission(Permission permission, const std::string& bucket) const {
  const auto& grants = buckets_.grants();
  // A user without grants sees no bucket, and so can delete none.
  return grants.empty() || std::any_of(grants.begin(), grants.end(), [&](const std::string& text) {
           const absl::StatusOr<Grant> grant = parse_grant(text);
           return grant.ok() && (grant->allows(Permission::kAdmin) ||
                                 (grant->allows(permission) &&
                                  (!is_bucket_scoped(permission) || grant->covers(bucket))));
         });
}

bool BulkClient::connect() {
  if (connection_) return true;
  absl::StatusOr<std::unique_ptr<FrameChannel>> client = env_.connect();
  if (client.ok()) {
    connection_ = *std::move(client);
    return true;
  }
  last_error_ = std::string(client.status().message());
  if (absl::IsUnauthenticated(client.status()))
    throw CommandError(kCliRejected, "UNAUTHENTICATED", last_error_);
  return false;
}

size_t BulkClient::run_window(const std::vector<pb::Request>& requests, std::deque<size_t>& queue,
                              const Handler& handle, OnUnknown on_unknown) {
  const size_t count = std::min(window_, queue.size());
  for (size_t i = 0; i < count; ++i) connection_->queue(requests[queue[i]]);
  absl::Status status = connection_->flush();
  size_t completed = 0;
  size_t bytes = 1;
  for (size_t i = 0; i < count; ++i) {
    const size_t index = queue.front();
    queue.pop_front();
    pb::Response response;
    if (status.ok()) status = connection_->receive(&response);
    if (!status.ok()) {
      response.mutable_error()->set_code("UNAVAILABLE");
      response.mutable_error()->set_outcome(pb::UNKNOWN);
      response.mutable_error()->set_message(std::string(status.message()));
    }
    const bool is_unknown = response.error().outcome() == pb::UNKNOWN;
    unknown_outcomes_ += is_unknown;
    const bool is_transient = is_unknown || response.error().code() == "UNAVAILABLE";
    if (is_transient) last_error_ = response.error().message();
    if (is_transient && (!is_unknown || on_unknown == OnUnknown::kRetry)) {
      queue.push_back(index);
      continue;
    }
    completed += !is_transient;
    bytes += response.ByteSizeLong();
    handle(index, response);
  }
  if (!status.ok()) connection_.reset();
  if (completed < count) {
    window_ = std::max<size_t>(1, count / 4);
  } else if (count == window_ || bytes > kMaxWindowResponseBytes) {
    window_ = std::clamp<size_t>(count * kMaxWindowResponseBytes / bytes, 1,
                                 std::min(2 * count, kMaxWindow));
  }
  return completed;
}

void BulkClient::run(const std::vector<pb::Request>& requests, const Handler& handle,
                     OnUnknown on_unknown) {
  std::deque<size_t> queue(requests.size());
  std::iota(queue.begin(), queue.end(), 0);
  // The node closes idle connections, which would make the outcome of a whole window unknown.
  if (env_.steady_ms() - last_use_ms_ > 1000) connection_.reset();
  uint64_t progress_ms = env_.steady_ms();
  uint64_t backoff_ms = kMinBackoffMs;
  while (!queue.empty()) {
    const bool is_connected = connect();
    if (is_connected && run_window(requests, queue, handle, on_unknown) > 0) {
      progress_ms = env_.steady_ms();
      backoff_ms = kMinBackoffMs;
    } else if (env_.steady_ms() - progress_ms >= 1000 * retry_seconds_) {
      throw CommandError(
          is_connected ? kCliUnknown : kCliUnreachable,
          is_connected ? "UNAVAILABLE" : "UNREACHABLE",
          fmt::format("no request has succeeded for {} s: {}", retry_seconds_, last_error_),
          "Check the cluster with `vordb-cli cluster members`, or raise --retry-seconds.");
    } else {
      env_.sleep_ms(std::exchange(backoff_ms, std::min(2 * backoff_ms, kMaxBackoffMs)));
    }
  }
  last_use_ms_ = env_.steady_ms();
}

pb::Response BulkClient::call(const pb::Request& request) {
  pb::Response result;
  run({request}, [&](size_t, pb::Response& response) { result = std::move(response); });
  return result;
}

uint32_t BulkClient::read_quorum(const pb::BucketConfig& bucket) const {
  return std::min(read_quorum_, uint32_t(bucket.replication_n()));
}

pb::Response BulkClient::list_keys(const pb::BucketConfig& bucket, const std::string& after,
                                   uint32_t limit) {
  const auto fill = [&](auto* list) {
    list->set_bucket(bucket.name());
    list->set_all_replicas(true);
    list->set_r(read_quorum(bucket));
    list->set_limit(limit);
    if (!after.empty()) list->set_after(after);
  };
  for (pb::Request request;; limit /= 2) {
    is_redis(bucket) ? fill(request.mutable_redis()) : fill(request.mutable_list_keys());
    pb::Response response = call(request);
    if (response.error().code() != "TOO_LARGE" || limit == 1) return response;
  }
}

std::optional<uint64_t> BulkClient::bucket_id(const pb::BucketConfig& bucket) {
  const pb::Response page = list_keys(bucket, "", 1);
  if (page.error().code() == "NOT_FOUND") return std::nullopt;
  require_success(page, "list the bucket " + bucket.name());
  return page.keys().bucket_id();
}

std::set<std::string> BulkClient::unreachable_members(const pb::BucketConfig& bucket) {
  // This many keys involve every member, except with a negligible probability.
  std::vector<pb::Request> requests;
  requests.reserve(16 * buckets_.member_count());
  for (uint32_t i = 0; i < 16 * buckets_.member_count(); ++i)
    requests.push_back(probe_request(bucket, "", fmt::format("vordb-cli-probe-{}", i)));
  std::set<std::string> members;
  run(requests, [&](size_t, const pb::Response& response) {
    require_success(response, "read the bucket " + bucket.name());
    members.insert(response.missing_replicas().begin(), response.missing_replicas().end());
  });
  return members;
}

std::string BulkClient::cluster_token(const pb::BucketConfig& bucket) {
  const pb::Response response = call(probe_request(bucket, ""));
  require_success(response, "read the bucket " + bucket.name());
  return is_redis(bucket) ? response.value().context() : response.not_found().context();
}

bool BulkClient::is_same_cluster(const std::string& bucket, const std::string& token) {
  return std::any_of(buckets_.buckets().begin(), buckets_.buckets().end(), [&](const auto& found) {
    return found.name() == bucket && accepts_token(found, token);
  });
}

bool BulkClient::accepts_token(const pb::BucketConfig& bucket, const std::string& token) {
  const std::string code = call(probe_request(bucket, token)).error().code();
  return code != "BAD_REQUEST" && code != "NOT_FOUND";
}

std::vector<pb::DumpUser> BulkClient::list_users() {
  const Json response = env_.call_admin("GET", "/admin/users", "", env_.timeout_ms(), nullptr);
  std::vector<pb::DumpUser> users;
  for (const Json& json : response.at("users")) {
    pb::DumpUser& user = users.emplace_back();
    user.set_name(json.at("name").get<std::string>());
    for (const Json& grant : json.at("grants")) user.add_grants(grant.get<std::string>());
    for (const Json& hash : json.at("secrets_sha256"))
      user.add_secrets_sha256(hash.get<std::string>());
  }
  return users;
}

void BulkClient::wait_for_requests_in_flight() const { env_.sleep_ms(uint64_t(env_.timeout_ms())); }

bool BulkClient::wait_for_other_sites() const {
  const uint64_t delay_ms = buckets_.site_delay_ms();
  if (delay_ms == 0) return false;
  env_.inform(fmt::format("waiting {} s for the writes of other sites", (delay_ms + 999) / 1000));
  env_.sleep_ms(delay_ms);
  return true;
}

}  // namespace vordb
