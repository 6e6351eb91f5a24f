// Parser for the target of an HTTP request line. For example, "/bucket/a%2Fb/k?w=2" has the
// segments "bucket", "a/b" and "k", and the parameter w. Segments are split at literal slashes
// before they are percent-decoded, so a key can contain any byte.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace vordb {

struct HttpTarget {
  std::vector<std::string> segments;
  std::vector<std::pair<std::string, std::string>> parameters;

  // Returns null if the parameter is absent, and the last value if it is repeated.
  const std::string* parameter(std::string_view name) const;
};

// Returns nullopt if `target` is neither a path nor an absolute URL, or has an invalid percent
// escape. `+` decodes to a space in parameters, but not in segments.
std::optional<HttpTarget> parse_target(std::string_view target);

}  // namespace vordb
