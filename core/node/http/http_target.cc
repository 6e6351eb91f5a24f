#include "core/node/http/http_target.h"

#include <algorithm>

#include "absl/strings/ascii.h"

namespace vordb {
namespace {

int hex_value(char digit) {
  if (digit >= '0' && digit <= '9') return digit - '0';
  if (digit >= 'a' && digit <= 'f') return digit - 'a' + 10;
  if (digit >= 'A' && digit <= 'F') return digit - 'A' + 10;
  return -1;
}

bool decode(std::string_view text, bool plus_is_space, std::string* out) {
  out->reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%') {
      const int high = i + 2 < text.size() ? hex_value(text[i + 1]) : -1;
      const int low = i + 2 < text.size() ? hex_value(text[i + 2]) : -1;
      if (high < 0 || low < 0) return false;
      out->push_back(char(high * 16 + low));
      i += 2;
    } else {
      out->push_back(plus_is_space && text[i] == '+' ? ' ' : text[i]);
    }
  }
  return true;
}

bool parse_query(std::string_view query, HttpTarget* out) {
  while (!query.empty()) {
    const size_t end = query.find('&');
    const std::string_view pair = query.substr(0, end);
    query = end == std::string_view::npos ? std::string_view() : query.substr(end + 1);
    if (pair.empty()) continue;
    const size_t equals = pair.find('=');
    std::string name, value;
    if (!decode(pair.substr(0, equals), true, &name)) return false;
    if (equals != std::string_view::npos && !decode(pair.substr(equals + 1), true, &value))
      return false;
    out->parameters.emplace_back(std::move(name), std::move(value));
  }
  return true;
}

}  // namespace

const std::string* HttpTarget::parameter(std::string_view name) const {
  for (auto each = parameters.rbegin(); each != parameters.rend(); ++each) {
    if (each->first == name) return &each->second;
  }
  return nullptr;
}

std::optional<HttpTarget> parse_target(std::string_view target) {
  if (!target.starts_with('/')) {
    // The absolute form (RFC 9112, 3.2.2), whose path may be empty.
    const size_t scheme_end = target.find("://");
    if (scheme_end == std::string_view::npos) return std::nullopt;
    const std::string scheme = absl::AsciiStrToLower(std::string(target.substr(0, scheme_end)));
    if (scheme != "http" && scheme != "https") return std::nullopt;
    target.remove_prefix(std::min(target.find_first_of("/?", scheme_end + 3), target.size()));
  }
  if (target.starts_with('/')) target.remove_prefix(1);
  HttpTarget parsed;
  const size_t query_start = target.find('?');
  if (query_start != std::string_view::npos &&
      !parse_query(target.substr(query_start + 1), &parsed)) {
    return std::nullopt;
  }
  std::string_view path = target.substr(0, query_start);
  for (;;) {
    const size_t slash = path.find('/');
    std::string segment;
    if (!decode(path.substr(0, slash), false, &segment)) return std::nullopt;
    parsed.segments.push_back(std::move(segment));
    if (slash == std::string_view::npos) return parsed;
    path = path.substr(slash + 1);
  }
}

}  // namespace vordb
