#include "core/node/http/http_reply.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "core/base/utf8.h"
#include "core/node/base/backend.h"
#include "core/node/http/http_json.h"

namespace vordb {
namespace {

HttpResponse error_response(const HttpEcho& echo, const ClientError& error) {
  OrderedJson json = {{"error", http_error_code(error.code)}};
  if (error.code == ErrorCode::kTypeMismatch) {
    json["expected"] = error.expected_type.empty() ? error.hint : error.expected_type;
    json["got"] = to_string(echo.operation);
  }
  if (!error.message.empty()) json["message"] = error.message;
  json["outcome"] = error.outcome == Outcome::kUnknown ? "unknown" : "rejected";
  if (!error.hint.empty()) json["hint"] = error.hint;
  return json_response(http_status(error, echo.operation), json);
}

OrderedJson bucket_config_json(const BucketConfig& bucket) {
  OrderedJson json = {{"name", bucket.name},
                      {"type", to_string(bucket.type)},
                      {"ttl_seconds", bucket.ttl_seconds},
                      {"replication_n", bucket.replication_n},
                      {"write_quorum", bucket.write_quorum},
                      {"read_quorum", bucket.read_quorum}};
  if (const Consistency* level = find_consistency(bucket.quorums()))
    json["consistency"] = level->name;
  return json;
}

HttpResponse ok_response(const HttpEcho& echo, const ClientReply& reply) {
  JsonObjectWriter json;
  switch (echo.operation) {
    case Operation::kPut:
    case Operation::kDelete:
      json.add_true(echo.operation == Operation::kPut ? "ok" : "deleted");
      json.add("key", echo.key);
      json.add("timestamp", reply.timestamp_ms);
      return json_response(200, std::move(json));
    case Operation::kCreateBucket:
      return json_response(201, {{"ok", true}, {"bucket", echo.bucket}});
    case Operation::kDeleteBucket:
      return json_response(200, {{"ok", true}, {"deleted", echo.bucket}});
    default:
      json.add_true("ok");
      json.add("key", echo.key);
      return json_response(200, std::move(json));
  }
}

HttpResponse value_response(const HttpEcho& echo, const ClientReply& reply) {
  JsonObjectWriter json;
  json.add("key", echo.key);
  json.add("value", reply.value);
  if (!is_utf8(reply.value)) json.add("value_base64", absl::Base64Escape(reply.value));
  return json_response(200, std::move(json));
}

HttpResponse members_response(const HttpEcho& echo, ClientReply reply) {
  OrderedJson json = {{"key", echo.key}, {"members", OrderedJson::array()}};
  for (std::string& member : reply.items) json["members"].push_back(std::move(member));
  if (reply.next) json["next"] = *reply.next;
  return json_response(200, json);
}

HttpResponse counter_response(const HttpEcho& echo, const ClientReply& reply) {
  OrderedJson json = {{"key", echo.key}, {"value", reply.counter}};
  if (reply.saturated) json["saturated"] = true;
  return json_response(200, json);
}

HttpResponse buckets_response(const HttpEcho& echo, const ClientReply& reply) {
  if (echo.operation == Operation::kGetBucket && reply.buckets.size() == 1) {
    return json_response(200, bucket_config_json(reply.buckets.front()));
  }
  OrderedJson list = OrderedJson::array();
  for (const BucketConfig& bucket : reply.buckets) list.push_back(bucket_config_json(bucket));
  return json_response(200, list);
}

// The cursor for the next page is binary, so it is base64-encoded.
HttpResponse keys_response(const HttpEcho& echo, ClientReply reply) {
  OrderedJson json = {{"bucket", echo.bucket}, {"keys", OrderedJson::array()}};
  for (std::string& key : reply.items) json["keys"].push_back(std::move(key));
  if (reply.next) json["next"] = absl::WebSafeBase64Escape(*reply.next);
  return json_response(200, json);
}

HttpResponse reply_response(const HttpEcho& echo, ClientReply reply) {
  switch (reply.kind) {
    case ClientReply::Kind::kOk:
      return ok_response(echo, reply);
    case ClientReply::Kind::kValue:
      return value_response(echo, reply);
    case ClientReply::Kind::kNotFound:
      return json_response(404, {{"error", "not_found"}, {"key", echo.key}});
    case ClientReply::Kind::kMembers:
      return members_response(echo, std::move(reply));
    case ClientReply::Kind::kContains:
      return json_response(200, {{"key", echo.key}, {"contains", reply.contains}});
    case ClientReply::Kind::kCounter:
      return counter_response(echo, reply);
    case ClientReply::Kind::kBuckets:
      return buckets_response(echo, reply);
    case ClientReply::Kind::kKeys:
      return keys_response(echo, std::move(reply));
    case ClientReply::Kind::kError:
      break;
  }
  return error_response(echo, reply.error);
}

}  // namespace

HttpResponse http_error(int status, const std::string& code, const std::string& message) {
  return json_response(status, {{"error", code}, {"message", message}, {"outcome", "rejected"}});
}

HttpResponse to_http(const HttpEcho& echo, ClientReply reply) {
  std::string context = std::move(reply.context);
  const uint64_t expires_at_ms = reply.expires_at_ms;
  HttpResponse response = reply_response(echo, std::move(reply));
  response.expires_at_ms = expires_at_ms;
  response.context = std::move(context);
  return response;
}

}  // namespace vordb
