// The part of io/http/http_routes.h that turns requests about data and buckets into the backend's.
#pragma once

#include <string>

#include "io/http/http_routes.h"

namespace vordb::io {

// What is between the request's segments and its operation.
struct DataTarget {
  Operation operation = Operation::kPing;
  bool by_bucket_type = false;
  std::string bucket;  // empty: the default bucket of the operation's type
  std::string key;
};

HttpRoute route_data(DataTarget target, HttpRequest& request, ClientCodec& codec);
HttpRoute route_create_bucket(HttpRequest& request, ClientCodec& codec);

HttpRoute refused(HttpResponse answer);

// Returns an error message if the target has a query parameter that is repeated or not in
// `accepted`, else an empty string. The conventional cache buster `_` is always accepted.
std::string check_parameters(const HttpTarget& target,
                             const std::vector<std::string_view>& accepted);

// For mutating routes that do not deduplicate retries: returns an error message if the request has
// an idempotency key.
std::string check_no_idempotency_key(const HttpRequest& request);

// Returns an error message unless the body is empty or a JSON object without fields.
std::string check_no_fields(const std::string& body);

}  // namespace vordb::io
