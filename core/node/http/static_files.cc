#include "core/node/http/static_files.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb {
namespace {

struct StaticRoute {
  std::string_view path;
  const char* file;
  const char* content_type;
};
// All paths are at the top level, so that the console's relative URLs work behind a proxy that adds
// a prefix, and a browser reuses the page's credentials for them.
constexpr StaticRoute kStaticRoutes[] = {
    {"console", "console.html", "text/html; charset=utf-8"},
    {"console.css", "console.css", "text/css; charset=utf-8"},
    {"console.js", "console.js", "text/javascript; charset=utf-8"},
    {"openapi.yaml", "openapi.yaml", "application/yaml"}};

// The console displays stored data. Trusted Types make the browser reject any attempt to parse a
// string as HTML.
constexpr char kStaticHeaders[] =
    "\r\nContent-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'"
    "\r\nX-Content-Type-Options: nosniff"
    "\r\nReferrer-Policy: no-referrer"
    "\r\nCache-Control: no-cache";

const StaticRoute* find_static_route(std::string_view path) {
  const StaticRoute* route = std::ranges::find(kStaticRoutes, path, &StaticRoute::path);
  return route == std::end(kStaticRoutes) ? nullptr : route;
}

}  // namespace

bool is_static_file(std::string_view path) { return find_static_route(path) != nullptr; }

HttpResponse static_file_response(std::string_view path) {
  const StaticRoute* route = find_static_route(path);
  VORDB_ASSERT(route != nullptr, "the path must refer to a static file");
  const std::span<const EmbeddedFile> files = static_files();
  const auto file = std::ranges::find(files, route->file, &EmbeddedFile::name);
  VORDB_ASSERT(file != files.end(), "every static file must be embedded");
  HttpResponse response;
  response.body = file->text;
  response.content_type = route->content_type;
  response.extra_headers = kStaticHeaders;
  return response;
}

}  // namespace vordb
