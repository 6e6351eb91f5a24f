// Protection against cross-site request forgery (CSRF) and DNS rebinding. Any web page can make a
// browser send requests to any address, including localhost. A page could thus send commands to a
// developer's node and, by resolving its own host name to 127.0.0.1, read its data.
//
// Browsers identify the requesting page in Origin (RFC 6454) and Sec-Fetch-Site (W3C Fetch
// Metadata). Other clients send neither header and pass the cross-site check.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/node/http/http_head.h"

namespace vordb {

struct HostNames {
  // This node's own names, accepted in Host. They are not trusted as origins, because other
  // programs on the same machine serve pages under the same names.
  std::vector<std::string> own_names;
  // The allowed_hosts setting, as name or name:port. Accepted in Host and trusted as origins.
  std::vector<std::string> allowed_hosts;
};

// Returns 403 `cross_site` or `wrong_host` if the request must be rejected, and 400 for a repeated
// Host header. The host name is checked only if the request arrived on a loopback address
// (`is_loopback`), which is the target of DNS rebinding.
std::optional<HeadError> check_browser_request(const HttpHead& head, bool is_loopback,
                                               const HostNames& names);

}  // namespace vordb
