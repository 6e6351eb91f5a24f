// Converts HTTP requests for keys and buckets into ClientRequests. Internal to
// core/node/http/http_routes.h.
#pragma once

#include <string>

#include "core/node/http/http_routes.h"

namespace vordb {

// The operation, bucket and key that a request's method and path select.
struct DataTarget {
  Operation operation = Operation::kPing;
  // The request is a generic read: the bucket's data type decides whether it reads a register, a
  // set or a counter.
  bool by_bucket_type = false;
  std::string bucket;  // empty: the default bucket of the operation's type
  std::string key;
};

HttpRoute route_data(DataTarget target, HttpRequest& request, ClientCodec& codec);
HttpRoute route_create_bucket(HttpRequest& request, ClientCodec& codec);

// Returns a route that sends `response` directly, without a data operation or an admin call.
HttpRoute immediate_response(HttpResponse response);

// Returns an error message if the target has a query parameter that is repeated or not in
// `accepted`, else an empty string. The conventional cache buster `_` is always accepted.
std::string check_parameters(const HttpTarget& target,
                             const std::vector<std::string_view>& accepted);

// For mutating routes that do not deduplicate retries: returns an error message if the request has
// an idempotency key.
std::string check_no_idempotency_key(const HttpRequest& request);

// Returns an error message unless the body is empty or a JSON object without fields.
std::string check_no_fields(const std::string& body);

}  // namespace vordb
