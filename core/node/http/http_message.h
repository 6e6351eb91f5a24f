// HTTP request and response types used by the routing code, independent of the HTTP library.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/node/http/http_target.h"

namespace vordb {

struct HttpRequest {
  std::string method;  // HEAD is mapped to GET
  HttpTarget target;
  std::string body;
  std::string context;  // causal context, decoded from the X-Vordb-Context header
  std::string idempotency_key;
};

struct HttpResponse {
  int status = 200;
  std::string body;
  std::string content_type = "application/json";
  // The causal context, an opaque version of the key that the client can pass to later requests. It
  // is encoded into the X-Vordb-Context header.
  std::string context;
  uint64_t expires_at_ms = 0;           // the X-Vordb-Expires-At header; 0: none
  std::string allow;                    // the Allow header, for 405 and OPTIONS responses
  std::string_view extra_headers = {};  // constant header lines, each preceded by CRLF
};

// Returns a response with the body {"error": code, "message": message, "outcome": "rejected"}.
HttpResponse http_error(int status, const std::string& code, const std::string& message);

}  // namespace vordb
