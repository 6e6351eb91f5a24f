#include "core/node/http/http_head.h"

#include <algorithm>
#include <cstdint>
#include <limits>

#include "absl/strings/escaping.h"

namespace vordb {
namespace {

namespace http = boost::beast::http;
using boost::beast::iequals;
using boost::beast::string_view;

std::optional<HeadError> check_length(string_view text) {
  const bool digits =
      !text.empty() && text.size() <= 19 &&
      std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; });
  if (!digits) return HeadError{400, "Content-Length must be a single decimal number"};
  uint64_t length = 0;
  for (const char c : text) length = length * 10 + uint64_t(c - '0');
  if (length > uint64_t(std::numeric_limits<int64_t>::max())) {
    return HeadError{400, "Content-Length is out of range"};
  }
  return std::nullopt;
}

// Returns why the header cannot be honored, or null if it can be honored or safely ignored.
const char* unsupported_reason(const HttpHead::value_type& header, bool is_read) {
  constexpr const char* kConditional = "conditional requests are not implemented";
  switch (header.name()) {
    case http::field::if_match:
    case http::field::if_unmodified_since:
      return kConditional;
    case http::field::if_none_match:
    case http::field::if_modified_since:
      return is_read ? nullptr : kConditional;  // a full response satisfies a cache
    case http::field::content_range:
      return "send the whole value";
    case http::field::content_encoding:
      return iequals(header.value(), "identity") ? nullptr : "send the body uncompressed";
    default:
      break;
  }
  const string_view name = header.name_string();
  if (iequals(name, "X-HTTP-Method-Override")) return "send the request with the intended method";
  if (iequals(name.substr(0, 8), "X-Vordb-") && !iequals(name, "X-Vordb-Context"))
    return "the only supported X-Vordb header is X-Vordb-Context";
  return nullptr;
}

}  // namespace

std::optional<HeadError> check_supported(const HttpHead& head) {
  const bool is_read = head.method() == http::verb::get || head.method() == http::verb::head;
  for (const auto& header : head) {
    if (const char* const reason = unsupported_reason(header, is_read)) {
      const std::string name(header.name_string().substr(0, 64));
      return HeadError{400, "unsupported header " + name + ": " + reason};
    }
  }
  return std::nullopt;
}

std::optional<HeadError> check_framing(const HttpHead& head) {
  const auto lengths = head.count(http::field::content_length);
  const auto codings = head.count(http::field::transfer_encoding);
  if (lengths > 1) return HeadError{400, "duplicate Content-Length header"};
  if (codings > 1) return HeadError{400, "duplicate Transfer-Encoding header"};
  if (lengths == 1 && codings == 1)
    return HeadError{400, "Content-Length and Transfer-Encoding are mutually exclusive"};
  if (lengths == 1) return check_length(head[http::field::content_length]);
  if (codings == 0) return std::nullopt;
  if (head.version() < 11) return HeadError{400, "Transfer-Encoding is not allowed in HTTP/1.0"};
  if (!iequals(head[http::field::transfer_encoding], "chunked")) {
    return HeadError{400, "unsupported Transfer-Encoding; use chunked"};
  }
  return std::nullopt;
}

std::optional<HeadError> read_single_header(const HttpHead& head, const char* name,
                                            std::optional<std::string>* value) {
  const auto count = head.count(name);
  if (count > 1) return HeadError{400, "duplicate " + std::string(name) + " header"};
  if (count == 1) *value = std::string(head[name]);
  return std::nullopt;
}

Credentials basic_credentials(std::string_view authorization) {
  const string_view kScheme = "Basic ";
  const string_view text(authorization.data(), authorization.size());
  std::string pair;
  if (!iequals(text.substr(0, kScheme.size()), kScheme) ||
      !absl::Base64Unescape(std::string(text.substr(kScheme.size())), &pair))
    return {};
  const size_t colon = pair.find(':');
  if (colon == std::string::npos) return {};
  return {pair.substr(0, colon), pair.substr(colon + 1)};
}

bool expects_continue(const HttpHead& head) {
  return head.version() >= 11 && iequals(head[http::field::expect], "100-continue");
}

}  // namespace vordb
