#include "core/coordinator/bucket_requests.h"

#include <utility>

#include "core/api/redis_database.h"
#include "core/cluster/access/authorization.h"
#include "core/env/shard_knobs.h"

namespace vordb::coordinator {

void BucketRequests::serve_bucket_query(const AdmittedRequest& request) {
  ClientReply reply;
  reply.kind = ClientReply::Kind::kBuckets;
  if (request.operation == Operation::kListBuckets) {
    reply.member_count = uint32_t(count_remaining_members(turn.configuration, turn.site.id));
    reply.lost_members = turn.configuration.lost_members;
    reply.value = turn.options.site;
    reply.has_users = !turn.configuration.users.empty();
    reply.is_disk_full = turn.env.disk.free_space() != FreeSpace::kEnough;
    // A listing tolerates a silence and a short lag (S10). The last digest before the silence may
    // also have been in transit for a while.
    if (!turn.site.is_only_site)
      reply.site_delay_ms = max_silence_ms(turn.options.sync_interval_ms) + 2 * kMinLagUs / 1000;
    // `items` reports the grants of the requesting user.
    if (request.user == kAdminUser) {
      reply.items.emplace_back(to_string(Permission::kAdmin));
    } else if (const User* user = turn.configuration.user(request.user)) {
      for (const Grant& grant : user->grants) reply.items.push_back(to_string(grant));
    }
    for (const auto& [name, id] : turn.configuration.bucket_names) {
      if (!can_see_bucket(turn.configuration, request.user, name)) continue;
      reply.buckets.push_back(turn.configuration.bucket(id)->config);
    }
  } else {
    const Bucket* bucket = turn.configuration.bucket(target_bucket_name(request));
    if (!bucket) {
      return reject(request, bucket_not_found(target_bucket_name(request)));
    }
    reply.buckets.push_back(bucket->config);
  }
  respond(request, std::move(reply));
}

void BucketRequests::change_bucket(AdmittedRequest&& request) {
  BucketChange change;
  change.kind = request.operation == Operation::kDeleteBucket ? BucketChange::Kind::kDelete
                : request.operation == Operation::kRedisFlush ? BucketChange::Kind::kFlush
                                                              : BucketChange::Kind::kCreate;
  const bool is_create = change.kind == BucketChange::Kind::kCreate;
  if (is_redis(request.operation)) {
    // A flush keeps all settings.
    request.config = {.name = request.bucket, .type = BucketType::kRedis, .replication_n = 0};
  }
  if (request.operation == Operation::kRedisOpen) {
    // Only numbered databases are created by their first write.
    if (redis::database_number(request.bucket) < 0)
      return reject(request, bucket_not_found(request.bucket));
    const Bucket* database = turn.configuration.unopened_database(request.bucket);
    request.config.replication_n =
        database ? database->config.replication_n : turn.options.replication_n;
    set_database_defaults(request.config, turn.options.default_quorums);
  }
  if (!is_create && request.config.name.empty()) request.config.name = request.bucket;
  if (is_create) {
    BucketConfig& config = request.config;
    if (config.ttl_seconds == kDefaultTtl)
      config.ttl_seconds = config.type == BucketType::kRedis ? 0 : turn.options.default_ttl_seconds;
    if (config.replication_n == 0) config.replication_n = turn.options.replication_n;
    config.fill_quorums(turn.options.default_quorums);
    const absl::Status valid = check_bucket_config(config);
    if (!valid.ok()) {
      return reject(request, rejected(ErrorCode::kBadRequest, std::string(valid.message()), ""));
    }
  }
  // Deletions and flushes remain possible on a full disk, because they free space.
  if (is_create && turn.env.disk.free_space() != FreeSpace::kEnough) {
    return reject(request, rejected(ErrorCode::kDiskFull,
                                    "free disk space is below the reserve (see min_free_mb)",
                                    "free some disk space; reads are still served"));
  }
  change.op = shared.requests.insert(make_pending(request));
  // A creation that replaces an existing Redis bucket is a flush with the new settings.
  if (request.replaces_bucket) change.kind = BucketChange::Kind::kFlush;
  change.shard = shared.shard;
  change.config = std::move(request.config);
  turn.outbox.push_back(Envelope{ActorId{ActorKind::kMembership, 0, {}}, std::move(change)});
}

void BucketRequests::handle_change_reply(BucketChangeReply reply) {
  if (!shared.requests.find(reply.op)) return;  // the request has timed out
  finish(reply.op, reply.error ? ClientReply::from_error(*std::move(reply.error)) : ClientReply{});
}

}  // namespace vordb::coordinator
