#include "sim/workload/client_wire.h"

#include <iterator>
#include <utility>

#include "core/wire/request_body.h"

namespace vordb::sim {

namespace {

void describe_bucket(const WorkloadKeyspace& keyspace, const Call& call, pb::BucketConfig& config) {
  const BucketConfig& plan = keyspace.bucket(call.bucket).config;
  config.set_name(plan.name);
  config.set_type(to_string(plan.type));
  config.set_ttl_seconds(int64_t(plan.ttl_seconds));
  config.set_replication_n(plan.replication_n);
  config.set_write_quorum(plan.write_quorum);
  config.set_read_quorum(plan.read_quorum);
  config.set_write_share(uint32_t(plan.write_share));
  config.set_read_share(uint32_t(plan.read_share));
}

// Sets each field that the operation's message has from `call`.
template <typename Body>
void fill(const WorkloadKeyspace& keyspace, const Call& call, Body* body) {
  const WorkloadBucket& plan = keyspace.bucket(call.bucket);
  if constexpr (requires { body->mutable_config(); })
    describe_bucket(keyspace, call, *body->mutable_config());
  if constexpr (requires { body->set_name(""); }) body->set_name(plan.config.name);
  if constexpr (requires { body->set_bucket(""); }) {
    // An empty name selects the default bucket of the operation's type; for a delete, that of
    // registers.
    const bool must_name = !row_of(call.operation).is_key_op ||
                           call.operation == Operation::kDelete || call.all_replicas;
    if (must_name || !plan.is_default) body->set_bucket(plan.config.name);
  }
  if constexpr (requires { body->set_key(""); }) {
    body->set_key(WorkloadKeyspace::key_name(call.key));
    body->set_context(call.context);
  }
  if constexpr (requires { body->set_request_token(""); })
    body->set_request_token(call.request_token);
  if constexpr (requires { body->set_w(0); }) body->set_w(call.w);
  if constexpr (requires { body->set_r(0); }) body->set_r(call.r);
  if constexpr (requires { body->all_replicas(); }) body->set_all_replicas(call.all_replicas);
  if constexpr (requires { body->expires_at(); }) body->set_expires_at(call.expires_at_ms);
  if constexpr (requires { body->set_limit(0); }) body->set_limit(call.limit);
  if constexpr (requires { body->set_after(""); }) {
    if (call.after) body->set_after(*call.after);
  }
  if constexpr (requires { body->set_value(""); })
    body->set_value(keyspace.value_of(call.bucket, call.key, call.id));
  if constexpr (requires { body->set_amount(0); }) body->set_amount(int64_t(call.amount));
  if constexpr (requires { body->set_element(""); }) {
    if (call.elements.size() == 1)
      body->set_element(WorkloadKeyspace::element_name(call.elements[0]));
  }
  if constexpr (requires { body->add_elements(""); }) {
    if (call.elements.size() == 1) return;
    for (const uint32_t element : call.elements)
      body->add_elements(WorkloadKeyspace::element_name(element));
  }
}

ErrorCode code_of(std::string_view code) {
  if (code == "NOT_FOUND") return ErrorCode::kBucketNotFound;
  if (code == "ALREADY_EXISTS") return ErrorCode::kBucketExists;
  if (code == "TOO_LARGE") return ErrorCode::kTooLarge;
  if (code == "UNAVAILABLE") return ErrorCode::kUnavailable;
  if (code == "DISK_FULL") return ErrorCode::kDiskFull;
  if (code == "CORRUPT") return ErrorCode::kCorrupt;
  if (code == "UNAUTHENTICATED") return ErrorCode::kUnauthenticated;
  if (code == "FORBIDDEN") return ErrorCode::kForbidden;
  return ErrorCode::kBadRequest;
}

BucketConfig config_of(const pb::BucketConfig& proto) {
  BucketConfig config;
  config.name = proto.name();
  if (const BucketTypeRow* row = find_bucket_type(proto.type())) config.type = row->type;
  config.ttl_seconds = uint64_t(proto.ttl_seconds());
  config.replication_n = uint8_t(proto.replication_n());
  config.write_quorum = uint8_t(proto.write_quorum());
  config.read_quorum = uint8_t(proto.read_quorum());
  config.write_share = Share(proto.write_share());
  config.read_share = Share(proto.read_share());
  return config;
}

template <typename Names>
std::vector<std::string> copy_of(const Names& names) {
  return std::vector<std::string>(names.begin(), names.end());
}

void decode_read(const pb::Response& response, ClientReply& reply) {
  switch (response.body_case()) {
    case pb::Response::kSetMembers:
      reply.kind = ClientReply::Kind::kMembers;
      reply.items = copy_of(response.set_members().members());
      if (response.set_members().has_next()) reply.next = response.set_members().next();
      reply.context = response.set_members().context();
      break;
    case pb::Response::kSetContains:
      reply.kind = ClientReply::Kind::kContains;
      reply.contains = response.set_contains().contains();
      reply.context = response.set_contains().context();
      break;
    case pb::Response::kCounterValue:
      reply.kind = ClientReply::Kind::kCounter;
      reply.counter = response.counter_value().value();
      reply.saturated = response.counter_value().saturated();
      reply.context = response.counter_value().context();
      break;
    case pb::Response::kBuckets:
      reply.kind = ClientReply::Kind::kBuckets;
      for (const auto& proto : response.buckets().buckets())
        reply.buckets.push_back(config_of(proto));
      break;
    case pb::Response::kKeys:
      reply.kind = ClientReply::Kind::kKeys;
      reply.items = copy_of(response.keys().keys());
      if (response.keys().has_next()) reply.next = response.keys().next();
      break;
    default:
      break;
  }
}

}  // namespace

std::string encode_call(const WorkloadKeyspace& keyspace, const Call& call, uint32_t request_id) {
  pb::Request request;
  request.set_request_id(request_id);
  // Only the generic read has the field `all_replicas`.
  const bool is_get = call.all_replicas && call.operation != Operation::kListKeys;
  with_body(is_get ? Operation::kGet : call.operation, &request,
            [&](auto* body) { fill(keyspace, call, body); });
  return request.SerializeAsString();
}

std::optional<DecodedResponse> decode_client_response(std::string_view bytes) {
  pb::Response response;
  if (!response.ParseFromArray(bytes.data(), int(bytes.size()))) return std::nullopt;
  DecodedResponse decoded;
  decoded.request_id = response.request_id();
  ClientReply& reply = decoded.reply;
  reply.missing_replicas.assign(response.missing_replicas().begin(),
                                response.missing_replicas().end());
  switch (response.body_case()) {
    case pb::Response::kOk:
      reply.kind = ClientReply::Kind::kOk;
      reply.timestamp_ms = uint64_t(response.ok().timestamp());
      reply.context = response.ok().context();
      break;
    case pb::Response::kValue:
      reply.kind = ClientReply::Kind::kValue;
      reply.value = response.value().value();
      reply.context = response.value().context();
      break;
    case pb::Response::kNotFound:
      reply.kind = ClientReply::Kind::kNotFound;
      reply.context = response.not_found().context();
      break;
    case pb::Response::kError:
      reply.kind = ClientReply::Kind::kError;
      reply.error.code = code_of(response.error().code());
      reply.error.outcome =
          response.error().outcome() == pb::REJECTED ? Outcome::kRejected : Outcome::kUnknown;
      reply.error.message = response.error().message();
      break;
    case pb::Response::BODY_NOT_SET:
      return std::nullopt;
    default:
      decode_read(response, reply);
  }
  return decoded;
}

}  // namespace vordb::sim
