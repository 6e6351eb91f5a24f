// Routing of admin, health and metrics requests. Internal to core/node/http/http_routes.h.
#pragma once

#include "core/node/http/http_routes.h"

namespace vordb {

// Routes any request that does not match a data route.
HttpRoute route_admin(HttpRequest& request);

// Routes /readyz, or rejects its parameters.
HttpRoute route_readiness(const HttpRequest& request);

// Routes PATCH /buckets/:name.
HttpRoute route_update_bucket(const std::string& name, HttpRequest& request);

// Immediate 404 and 405 responses. `allow` lists the methods that the route accepts.
HttpRoute route_not_found(const HttpTarget& target);
HttpRoute method_not_allowed(const std::string& allow);

}  // namespace vordb
