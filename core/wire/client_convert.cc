#include "core/wire/client_convert.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/types/redis/data/key_layout.h"
#include "core/types/redis_type.h"
#include "core/wire/client_codec.h"
#include "core/wire/request_body.h"

namespace vordb {
namespace {

template <typename Body>
absl::Status move_elements(Body* body, ClientRequest* request) {
  if (body->elements().empty()) {
    request->elements.push_back(std::move(*body->mutable_element()));
    return absl::OkStatus();
  }
  if (!body->element().empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(Body::descriptor()->name(), ".element: must be empty if elements is set"));
  }
  request->elements.reserve(size_t(body->elements_size()));
  for (std::string& element : *body->mutable_elements())
    request->elements.push_back(std::move(element));
  return absl::OkStatus();
}

absl::Status apply_preset(std::string_view name, BucketConfig* config) {
  if (name.empty()) return absl::OkStatus();
  const Consistency* preset = find_consistency(name);
  if (!preset) {
    return absl::InvalidArgumentError(absl::StrCat(
        "BucketConfig.consistency: ", must_be_one_of(consistency_names()), not_value(name)));
  }
  if (!try_apply_level(*preset, *config)) {
    return absl::InvalidArgumentError(
        "BucketConfig.consistency: must agree with write_quorum and read_quorum");
  }
  return absl::OkStatus();
}

// The coordinator rejects invalid commands.
Operation redis_operation(std::string_view commands) {
  if (commands.empty()) return Operation::kRedisScan;
  return types::redis_commands_write(commands) ? Operation::kRedisWrite : Operation::kRedisRead;
}

}  // namespace

absl::Status from_pb(const pb::BucketConfig& message, BucketConfig* config) {
  config->name = message.name();
  const BucketTypeRow* type =
      message.type().empty() ? &row_of(BucketType::kLww) : find_bucket_type(message.type());
  if (!type) {
    return absl::InvalidArgumentError(absl::StrCat(
        "BucketConfig.type: ", must_be_one_of(bucket_type_names()), not_value(message.type())));
  }
  config->type = type->type;
  config->ttl_seconds = message.has_ttl_seconds() ? uint64_t(message.ttl_seconds()) : kDefaultTtl;
  config->replication_n = uint8_t(message.replication_n());
  config->write_quorum = uint8_t(message.write_quorum());
  config->read_quorum = uint8_t(message.read_quorum());
  config->write_share = Share(message.write_share());
  config->read_share = Share(message.read_share());
  if (absl::Status status = apply_preset(message.consistency(), config); !status.ok())
    return status;
  // If replication_n is unset, the coordinator checks the quorums against the node's default.
  if (config->replication_n != 0 && config->write_quorum > config->replication_n) {
    return absl::InvalidArgumentError("BucketConfig.write_quorum: must be at most replication_n");
  }
  if (config->replication_n != 0 && config->read_quorum > config->replication_n) {
    return absl::InvalidArgumentError("BucketConfig.read_quorum: must be at most replication_n");
  }
  return absl::OkStatus();
}

void to_pb(const BucketConfig& config, pb::BucketConfig* message) {
  message->set_name(config.name);
  message->set_type(to_string(config.type));
  message->set_ttl_seconds(int64_t(config.ttl_seconds));
  message->set_replication_n(config.replication_n);
  message->set_write_quorum(config.write_quorum);
  message->set_read_quorum(config.read_quorum);
  message->set_write_share(uint32_t(config.write_share));
  message->set_read_share(uint32_t(config.read_share));
  if (const Consistency* level = find_consistency(config.quorums()))
    message->set_consistency(level->name);
}

BucketQuorums quorums_of(const pb::BucketConfig& message) {
  if (const Consistency* level = find_consistency(message.consistency())) return level->quorums;
  BucketConfig config;
  config.write_quorum = uint8_t(message.write_quorum());
  config.read_quorum = uint8_t(message.read_quorum());
  config.write_share = Share(message.write_share());
  config.read_share = Share(message.read_share());
  return config.quorums();
}

Operation operation_of(const pb::Request& message) {
  switch (message.body_case()) {
#define VORDB_OPERATION(name, field) \
  case pb::Request::name:            \
    return Operation::name;
    VORDB_REQUEST_BODIES(VORDB_OPERATION)
#undef VORDB_OPERATION
    case pb::Request::kRedis:
      return redis_operation(message.redis().commands());
    case pb::Request::kAuth:
    case pb::Request::BODY_NOT_SET:
      break;
  }
  return Operation::kPing;
}

namespace {

// Skips empty fields, because mutable_x() would allocate a string for them.
#define VORDB_TAKE(field, member)                                                      \
  if constexpr (requires { body->mutable_##field(); }) {                               \
    if (!body->field().empty()) request->member = std::move(*body->mutable_##field()); \
  }

// Moves each field that this body type has into `request`.
template <typename Body>
absl::Status decode_body(Body* body, ClientRequest* request) {
  VORDB_TAKE(name, bucket)
  VORDB_TAKE(bucket, bucket)
  VORDB_TAKE(key, key)
  VORDB_TAKE(value, value)
  VORDB_TAKE(context, context)
  VORDB_TAKE(request_token, request_token)
  if constexpr (requires { body->w(); }) request->w = body->w();
  if constexpr (requires { body->r(); }) request->r = body->r();
  if constexpr (requires { body->all_replicas(); }) request->all_replicas = body->all_replicas();
  if constexpr (requires { body->expires_at(); }) request->expires_at_ms = body->expires_at();
  if constexpr (requires { body->restores_long_key(); })
    request->restores_long_key = body->restores_long_key();
  if constexpr (requires { body->limit(); }) request->limit = body->limit();
  if constexpr (requires { body->after(); }) {
    if (body->has_after()) request->after = std::move(*body->mutable_after());
  }
  if constexpr (requires { body->amount(); })
    request->amount = body->amount() == 0 ? 1 : uint64_t(body->amount());
  if constexpr (requires { body->elements(); }) {
    return move_elements(body, request);
  } else if constexpr (requires { body->element(); }) {
    request->elements.push_back(std::move(*body->mutable_element()));
  }
  return absl::OkStatus();
}

#undef VORDB_TAKE

absl::Status decode_body(pb::CreateBucketRequest* body, ClientRequest* request) {
  if (!body->has_config())
    return absl::InvalidArgumentError("CreateBucketRequest.config: must be set");
  request->replaces_bucket = body->replace();
  return from_pb(body->config(), &request->config);
}

absl::Status decode_redis(pb::RedisRequest* body, ClientRequest* request) {
  request->value = std::move(*body->mutable_commands());
  request->allows_stale = body->any_replica();
  if (request->operation != Operation::kRedisScan) {
    *body->mutable_key() = redis::stored_key(body->key());
    types::set_redis_permissions(*request);
  }
  return decode_body(body, request);
}

}  // namespace

absl::Status from_pb(pb::Request* message, ClientRequest* request) {
  request->operation = operation_of(*message);
  request->is_generic_get = request->operation == Operation::kGet;
  if (message->has_auth()) return absl::OkStatus();
  if (message->has_redis()) return decode_redis(message->mutable_redis(), request);
  return with_body(request->operation, message,
                   [request](auto* body) { return decode_body(body, request); });
}

namespace {

pb::Outcome outcome_of(Outcome outcome) {
  switch (outcome) {
    case Outcome::kOk:
      return pb::OUTCOME_UNSPECIFIED;
    case Outcome::kRejected:
      return pb::REJECTED;
    case Outcome::kUnknown:
      return pb::UNKNOWN;
  }
  return pb::UNKNOWN;
}

void set_error_body(ClientError error, pb::ErrorResponse* message) {
  message->set_code(tcp_code(error.code));
  message->set_outcome(outcome_of(error.outcome));
  if (error.message.empty()) error.message = http_error_code(error.code);
  if (!error.expected_type.empty())
    absl::StrAppend(&error.message, " (the bucket's type is ", error.expected_type, ")");
  message->set_message(std::move(error.message));
  message->set_hint(std::move(error.hint));
}

template <typename Body>
void set_key_fields(std::string_view key, ClientReply* reply, Body* body) {
  body->set_key(key.data(), key.size());
  if (!reply->context.empty()) body->set_context(std::move(reply->context));
  if constexpr (requires { body->expires_at(); }) body->set_expires_at(reply->expires_at_ms);
}

}  // namespace

void to_pb(std::string_view key, ClientReply reply, pb::Response* message) {
  for (std::string& node_id : reply.missing_replicas)
    message->add_missing_replicas(std::move(node_id));
  switch (reply.kind) {
    case ClientReply::Kind::kOk:
      message->mutable_ok()->set_timestamp(int64_t(reply.timestamp_ms));
      if (!reply.context.empty()) message->mutable_ok()->set_context(std::move(reply.context));
      break;
    case ClientReply::Kind::kValue:
      set_key_fields(key, &reply, message->mutable_value());
      message->mutable_value()->set_value(std::move(reply.value));
      break;
    case ClientReply::Kind::kNotFound:
      set_key_fields(key, &reply, message->mutable_not_found());
      break;
    case ClientReply::Kind::kMembers: {
      auto* body = message->mutable_set_members();
      set_key_fields(key, &reply, body);
      body->mutable_members()->Reserve(int(reply.items.size()));
      for (std::string& item : reply.items) body->add_members(std::move(item));
      if (reply.next) body->set_next(*std::move(reply.next));
      break;
    }
    case ClientReply::Kind::kContains:
      message->mutable_set_contains()->set_contains(reply.contains);
      if (!reply.context.empty())
        message->mutable_set_contains()->set_context(std::move(reply.context));
      break;
    case ClientReply::Kind::kCounter:
      set_key_fields(key, &reply, message->mutable_counter_value());
      message->mutable_counter_value()->set_value(reply.counter);
      message->mutable_counter_value()->set_saturated(reply.saturated);
      break;
    case ClientReply::Kind::kBuckets:
      for (const BucketConfig& bucket : reply.buckets)
        to_pb(bucket, message->mutable_buckets()->add_buckets());
      message->mutable_buckets()->set_member_count(reply.member_count);
      message->mutable_buckets()->set_disk_full(reply.is_disk_full);
      message->mutable_buckets()->set_has_users(reply.has_users);
      message->mutable_buckets()->set_site_delay_ms(reply.site_delay_ms);
      message->mutable_buckets()->set_site(std::move(reply.value));
      message->mutable_buckets()->set_lost_members(reply.lost_members);
      for (std::string& grant : reply.items)
        message->mutable_buckets()->add_grants(std::move(grant));
      break;
    case ClientReply::Kind::kKeys: {
      pb::KeysResponse* body = message->mutable_keys();
      for (std::string& item : reply.items) {
        if (is_redis(reply.operation)) item.erase(0, redis::kKeyPrefixBytes);
        body->add_keys(std::move(item));
      }
      body->set_bucket_id(reply.bucket_id);
      body->set_progress(reply.progress);
      body->set_replicas_agree(reply.replicas_agree);
      if (reply.next) body->set_next(*std::move(reply.next));
      break;
    }
    case ClientReply::Kind::kError:
      set_error_body(std::move(reply.error), message->mutable_error());
      break;
  }
}

}  // namespace vordb
