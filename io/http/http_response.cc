// Serialization of HTTP responses (declared in io/http/http_connection.h).
#include <boost/beast/http/status.hpp>
#include <string>

#include "absl/strings/escaping.h"
#include "io/http/http_connection.h"

namespace vordb::io {

void append_response(const HttpResponse& response, bool head_only, bool keep_alive,
                     std::string* out) {
  const auto status = boost::beast::http::int_to_status(unsigned(response.status));
  const auto reason = boost::beast::http::obsolete_reason(status);
  *out += "HTTP/1.1 ";
  *out += std::to_string(response.status);
  *out += ' ';
  out->append(reason.data(), reason.size());
  const auto add_field = [out](std::string_view name, std::string_view value) {
    *out += "\r\n";
    *out += name;
    *out += ": ";
    *out += value;
  };
  add_field("Content-Type", response.content_type);
  add_field("Content-Length", std::to_string(response.body.size()));
  if (!response.context.empty())
    add_field("X-Vordb-Context", absl::WebSafeBase64Escape(response.context));
  if (!response.allow.empty()) add_field("Allow", response.allow);
  if (response.status == 401) add_field("WWW-Authenticate", R"(Basic realm="VorDB")");
  if (response.status == 503) add_field("Retry-After", "1");
  if (!keep_alive) add_field("Connection", "close");
  *out += "\r\n\r\n";
  if (!head_only) *out += response.body;
}

}  // namespace vordb::io
