#include "core/node/http/http_routes.h"

#include <utility>

#include "absl/strings/str_join.h"
#include "core/node/http/http_routes_admin.h"
#include "core/node/http/http_routes_data.h"

namespace vordb {
namespace {

// /kv/:key, /set/:key and /counter/:key address keys in the default bucket of their type.
struct DefaultBucket {
  const char* segment;
  BucketType type;
};
constexpr DefaultBucket kDefaultBuckets[] = {
    {"kv", BucketType::kLww}, {"set", BucketType::kOrswot}, {"counter", BucketType::kPnCounter}};

const DefaultBucket* find_default_bucket(std::string_view segment) {
  for (const DefaultBucket& row : kDefaultBuckets) {
    if (segment == row.segment) return &row;
  }
  return nullptr;
}

// Routes by the verb in the last path segment. `type` restricts the verbs to one data type.
HttpRoute route_verb(std::optional<BucketType> type, DataTarget target, HttpRequest& request,
                     ClientCodec& codec) {
  for (const OperationRow& row : kOperationTable) {
    if (row.verb == nullptr || row.verb != request.target.segments.back()) continue;
    if (type && row.type != *type) continue;
    const char* const method = row.is_mutation ? "POST" : "GET";
    if (request.method != method) return method_not_allowed(method);
    target.operation = row.operation;
    return route_data(std::move(target), request, codec);
  }
  return route_not_found(request.target);
}

// Routes a key in a default bucket, and its subpaths.
HttpRoute route_default(BucketType type, HttpRequest& request, ClientCodec& codec) {
  const std::vector<std::string>& path = request.target.segments;
  const bool is_register = type == BucketType::kLww;
  DataTarget target;
  target.key = path[1];
  if (path.size() == 3) return route_verb(type, std::move(target), request, codec);
  if (path.size() != 2) return route_not_found(request.target);
  if (request.method == "GET") {
    target.operation = row_of(type).read;
  } else if (request.method == "DELETE") {
    target.operation = Operation::kDelete;
    target.bucket = row_of(type).default_bucket;
  } else if (request.method == "PUT" && is_register) {
    target.operation = Operation::kPut;
  } else {
    return method_not_allowed(is_register ? "GET, PUT, DELETE" : "GET, DELETE");
  }
  return route_data(std::move(target), request, codec);
}

// Routes /bucket/:bucket and its subpaths.
HttpRoute route_bucket(HttpRequest& request, ClientCodec& codec) {
  const std::vector<std::string>& path = request.target.segments;
  DataTarget target;
  target.bucket = path[1];
  if (target.bucket.empty()) return route_not_found(request.target);
  if (path.size() == 2) {
    if (request.method != "GET") return method_not_allowed("GET");
    target.operation = Operation::kListKeys;
    return route_data(std::move(target), request, codec);
  }
  target.key = path[2];
  if (path.size() == 4) return route_verb(std::nullopt, std::move(target), request, codec);
  if (path.size() != 3) return route_not_found(request.target);
  if (request.method == "GET") {
    target.operation = Operation::kGet;
    target.by_bucket_type = true;
  } else if (request.method == "PUT") {
    target.operation = Operation::kPut;
  } else if (request.method == "DELETE") {
    target.operation = Operation::kDelete;
  } else {
    return method_not_allowed("GET, PUT, DELETE");
  }
  return route_data(std::move(target), request, codec);
}

// Routes /buckets and /buckets/:name.
HttpRoute route_buckets(HttpRequest& request, ClientCodec& codec) {
  const std::vector<std::string>& path = request.target.segments;
  DataTarget target;
  if (path.size() == 1) {
    if (request.method == "POST") return route_create_bucket(request, codec);
    if (request.method != "GET") return method_not_allowed("GET, POST");
    target.operation = Operation::kListBuckets;
    return route_data(std::move(target), request, codec);
  }
  if (path.size() != 2 || path[1].empty()) return route_not_found(request.target);
  if (request.method == "PATCH") {
    const std::string problem =
        check_parameters(request.target, {}) + check_no_idempotency_key(request);
    return problem.empty() ? route_update_bucket(path[1], request)
                           : immediate_response(http_error(400, "bad_request", problem));
  }
  if (request.method != "GET" && request.method != "DELETE")
    return method_not_allowed("GET, PATCH, DELETE");
  target.operation = request.method == "GET" ? Operation::kGetBucket : Operation::kDeleteBucket;
  target.bucket = path[1];
  return route_data(std::move(target), request, codec);
}

HttpRoute route_method(HttpRequest& request, ClientCodec& codec) {
  const std::vector<std::string>& path = request.target.segments;
  const std::string& first = path[0];
  const DefaultBucket* default_bucket = path.size() >= 2 ? find_default_bucket(first) : nullptr;
  if (default_bucket != nullptr) return route_default(default_bucket->type, request, codec);
  if (first == "bucket" && path.size() >= 2) return route_bucket(request, codec);
  if (first == "buckets") return route_buckets(request, codec);
  HttpRoute routed = route_admin(request);
  if (routed.response && routed.response->status != 200) return routed;
  const bool is_command = request.method == "POST";
  // Probes and scrapers add their own query parameters, so parameters are checked only for
  // commands.
  std::string problem = is_command ? check_parameters(request.target, {}) : "";
  if (problem.empty() && is_command && routed.admin != AdminCall::kPlanChange)
    problem = check_no_idempotency_key(request);
  if (problem.empty() && !is_command) problem = check_no_fields(request.body);
  if (!problem.empty()) return immediate_response(http_error(400, "bad_request", problem));
  if (routed.admin) routed.action = absl::StrJoin(path, "/");
  return routed;
}

// No route accepts OPTIONS, so the allowed methods are taken from the route's 405 response.
HttpRoute route_options(HttpRequest& request, ClientCodec& codec) {
  const std::vector<std::string>& path = request.target.segments;
  if (path.size() == 1 && (path[0].empty() || path[0] == "readyz")) {
    HttpRoute routed = route_readiness(request);
    if (routed.admin) routed.admin = AdminCall::kHealthProbe;
    return routed;
  }
  HttpRoute routed = route_method(request, codec);
  if (routed.response && routed.response->status == 405) {
    const std::string allow = routed.response->allow;
    routed.response = HttpResponse{};
    routed.response->allow = allow;
  }
  return routed;
}

}  // namespace

HttpRoute route(HttpRequest request, ClientCodec& codec) {
  return request.method == "OPTIONS" ? route_options(request, codec) : route_method(request, codec);
}

}  // namespace vordb
