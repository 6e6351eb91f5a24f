#include "io/http/http_reply.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "core/base/utf8.h"
#include "io/http/http_json.h"

namespace vordb::io {
namespace {

int status_of(ErrorCode code, Operation operation) {
  switch (code) {
    case ErrorCode::kBadRequest:
    case ErrorCode::kTypeMismatch:
    case ErrorCode::kOverflow:
    case ErrorCode::kTooLarge:
    case ErrorCode::kTokenReused:
    case ErrorCode::kUndecodable:
      return 400;
    case ErrorCode::kBucketNotFound:
      return !mutates(operation) || operation == Operation::kDeleteBucket ? 404 : 400;
    case ErrorCode::kBucketExists:
      return 409;
    case ErrorCode::kUnauthenticated:
      return 401;
    case ErrorCode::kForbidden:
      return 403;
    case ErrorCode::kNotEmpty:
    case ErrorCode::kConflict:
      return 409;
    case ErrorCode::kUnavailable:
    case ErrorCode::kDiskFull:
    case ErrorCode::kCorrupt:
    case ErrorCode::kPurging:
    case ErrorCode::kNotReady:
    case ErrorCode::kLeft:
      return 503;
  }
  return 500;
}

HttpResponse error_answer(const HttpEcho& asked, const ClientError& error) {
  OrderedJson json = {{"error", http_word(error.code)}};
  if (error.code == ErrorCode::kTypeMismatch) {
    json["expected"] = error.expected.empty() ? error.hint : error.expected;
    json["got"] = to_string(asked.operation);
  }
  if (!error.message.empty()) json["message"] = error.message;
  json["outcome"] = error.outcome == Outcome::kUnknown ? "unknown" : "rejected";
  if (!error.hint.empty()) json["hint"] = error.hint;
  int status = status_of(error.code, asked.operation);
  // Clients may assume that a 4xx had no effect, so an unknown outcome is never reported as one.
  if (error.outcome == Outcome::kUnknown && status < 500) status = 503;
  return answer(status, json);
}

OrderedJson bucket_json(const BucketConfig& bucket) {
  return {{"name", bucket.name},
          {"type", to_string(bucket.type)},
          {"ttl_seconds", bucket.ttl_seconds},
          {"replication_n", bucket.replication_n},
          {"write_quorum", bucket.write_quorum},
          {"read_quorum", bucket.read_quorum}};
}

HttpResponse done(const HttpEcho& asked, const ClientReply& reply) {
  JsonObjectText json;
  switch (asked.operation) {
    case Operation::kPut:
    case Operation::kDelete:
      json.add_true(asked.operation == Operation::kPut ? "ok" : "deleted");
      json.add("key", asked.key);
      json.add("timestamp", reply.timestamp_ms);
      return answer(200, std::move(json));
    case Operation::kCreateBucket:
      return answer(201, {{"ok", true}, {"bucket", asked.bucket}});
    case Operation::kDeleteBucket:
      return answer(200, {{"ok", true}, {"deleted", asked.bucket}});
    default:
      json.add_true("ok");
      json.add("key", asked.key);
      return answer(200, std::move(json));
  }
}

HttpResponse value_answer(const HttpEcho& asked, const ClientReply& reply) {
  JsonObjectText json;
  json.add("key", asked.key);
  json.add("value", reply.value);
  if (!is_utf8(reply.value)) json.add("value_base64", absl::Base64Escape(reply.value));
  return answer(200, std::move(json));
}

HttpResponse members_answer(const HttpEcho& asked, ClientReply reply) {
  OrderedJson json = {{"key", asked.key}, {"members", OrderedJson::array()}};
  for (std::string& member : reply.items) json["members"].push_back(std::move(member));
  if (reply.next) json["next"] = *reply.next;
  return answer(200, json);
}

HttpResponse counter_answer(const HttpEcho& asked, const ClientReply& reply) {
  OrderedJson json = {{"key", asked.key}, {"value", reply.counter}};
  if (reply.saturated) json["saturated"] = true;
  return answer(200, json);
}

HttpResponse buckets_answer(const HttpEcho& asked, const ClientReply& reply) {
  if (asked.operation == Operation::kGetBucket && reply.buckets.size() == 1) {
    return answer(200, bucket_json(reply.buckets.front()));
  }
  OrderedJson list = OrderedJson::array();
  for (const BucketConfig& bucket : reply.buckets) list.push_back(bucket_json(bucket));
  return answer(200, list);
}

// The cursor for the next page is binary, so it is base64-encoded.
HttpResponse keys_answer(const HttpEcho& asked, ClientReply reply) {
  OrderedJson json = {{"bucket", asked.bucket}, {"keys", OrderedJson::array()}};
  for (std::string& key : reply.items) json["keys"].push_back(std::move(key));
  if (reply.next) json["next"] = absl::WebSafeBase64Escape(*reply.next);
  return answer(200, json);
}

HttpResponse body_of(const HttpEcho& asked, ClientReply reply) {
  switch (reply.kind) {
    case ClientReply::Kind::kOk:
      return done(asked, reply);
    case ClientReply::Kind::kValue:
      return value_answer(asked, reply);
    case ClientReply::Kind::kNotFound:
      return answer(404, {{"error", "not_found"}, {"key", asked.key}});
    case ClientReply::Kind::kMembers:
      return members_answer(asked, std::move(reply));
    case ClientReply::Kind::kContains:
      return answer(200, {{"key", asked.key}, {"contains", reply.contains}});
    case ClientReply::Kind::kCounter:
      return counter_answer(asked, reply);
    case ClientReply::Kind::kBuckets:
      return buckets_answer(asked, reply);
    case ClientReply::Kind::kKeys:
      return keys_answer(asked, std::move(reply));
    case ClientReply::Kind::kError:
      break;
  }
  return error_answer(asked, reply.error);
}

}  // namespace

HttpResponse http_error(int status, const std::string& word, const std::string& message) {
  return answer(status, {{"error", word}, {"message", message}, {"outcome", "rejected"}});
}

HttpResponse to_http(const HttpEcho& asked, ClientReply reply) {
  std::string context = std::move(reply.context);
  HttpResponse response = body_of(asked, std::move(reply));
  response.context = std::move(context);
  return response;
}

}  // namespace vordb::io
