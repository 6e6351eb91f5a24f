// Validation of an HTTP request's head (request line and headers) before its body is read.
//
// Boost.Beast accepts heads with ambiguous framing, which allows request smuggling behind a proxy.
// Such requests are rejected here, and their connection is closed.
#pragma once

#include <boost/beast/http/fields.hpp>
#include <boost/beast/http/message.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "core/api/users.h"

namespace vordb {

struct HeadError {
  int status = 400;
  std::string message;
  std::string code = "bad_request";  // the "error" field of the response
};

using HttpHead = boost::beast::http::header<true, boost::beast::http::fields>;

// Checks the headers that delimit the body. Allows either one Content-Length (digits only) or one
// Transfer-Encoding (exactly "chunked", and not in HTTP/1.0).
std::optional<HeadError> check_framing(const HttpHead& head);

// Rejects headers that change the meaning of a request but are not implemented: preconditions,
// partial or encoded bodies, method overrides, and unknown X-Vordb-* headers.
std::optional<HeadError> check_supported(const HttpHead& head);

// Stores the value of header `name`, if present, in `value`. Returns an error if the header is
// repeated.
std::optional<HeadError> read_single_header(const HttpHead& head, const char* name,
                                            std::optional<std::string>* value);

// Parses a Basic Authorization header (RFC 7617). Returns empty credentials, which match no user,
// if it is malformed.
Credentials basic_credentials(std::string_view authorization);

// Whether the client waits for "100 Continue" before sending the body.
bool expects_continue(const HttpHead& head);

}  // namespace vordb
