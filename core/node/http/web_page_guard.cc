#include "core/node/http/web_page_guard.h"

#include <algorithm>

namespace vordb {
namespace {

namespace http = boost::beast::http;
using boost::beast::iequals;
using boost::beast::string_view;

// Strips the port, and the brackets of an IPv6 address.
string_view without_port(string_view host) {
  if (host.starts_with('[')) return host.substr(1, host.find(']') - 1);
  return host.substr(0, host.rfind(':'));
}

bool is_one_of(const std::vector<std::string>& names, string_view host) {
  return std::any_of(names.begin(), names.end(),
                     [host](const std::string& name) { return iequals(host, name); });
}

// An attacker can control only public DNS names, which contain a dot and do not end in a number or
// in "localhost".
bool is_private_name(string_view name) {
  if (name.ends_with('.')) name.remove_suffix(1);
  const size_t dot = name.rfind('.');
  if (dot == string_view::npos) return true;
  const string_view last = name.substr(dot + 1);
  return iequals(last, "localhost") || last.find_first_not_of("0123456789") == string_view::npos;
}

// A followed link or a typed address. The referring page cannot read the response.
bool is_navigation(const HttpHead& head) {
  return (head.method() == http::verb::get || head.method() == http::verb::head) &&
         head["Sec-Fetch-Mode"] == "navigate";
}

// Strips the default port of `scheme`.
string_view without_default_port(string_view host, string_view scheme) {
  const string_view port = scheme == "https" ? ":443" : ":80";
  if (host.ends_with(port)) host.remove_suffix(port.size());
  return host;
}

// Whether the request is same-origin, comes from an allowed host, or does not come from a web page.
bool is_trusted_origin(const HttpHead& head, const HostNames& names) {
  const string_view site = head["Sec-Fetch-Site"];
  if (site == "same-origin" || site == "none") return true;
  const string_view origin = head[http::field::origin];
  const size_t scheme_end = origin.find("://");
  // Without Origin, the request is not from a page unless Sec-Fetch-Site is set. The origin
  // "null" is opaque and not trusted.
  if (scheme_end == string_view::npos) return site.empty() && origin.empty();
  const string_view scheme = origin.substr(0, scheme_end);
  const string_view host = without_default_port(origin.substr(scheme_end + 3), scheme);
  const bool same = iequals(host, without_default_port(head[http::field::host], scheme));
  return (site.empty() && same) || is_one_of(names.allowed_hosts, host);
}

}  // namespace

std::optional<HeadError> check_browser_request(const HttpHead& head, bool is_loopback,
                                               const HostNames& names) {
  if (head.count(http::field::host) > 1)
    return HeadError{400, "duplicate Host header", "bad_request"};
  if (!is_navigation(head) && !is_trusted_origin(head, names)) {
    const std::string origin(head[http::field::origin]);
    return HeadError{403, "cross-site request rejected" + (origin.empty() ? "" : ": " + origin),
                     "cross_site"};
  }
  const string_view host = head[http::field::host];
  const string_view name = without_port(host);
  if (!is_loopback || host.empty() || is_private_name(name) || is_one_of(names.own_names, name) ||
      is_one_of(names.allowed_hosts, name) || is_one_of(names.allowed_hosts, host))
    return std::nullopt;
  return HeadError{403,
                   "unrecognized host name " + std::string(name) +
                       "; if it refers to this node, add it to the allowed_hosts setting",
                   "wrong_host"};
}

}  // namespace vordb
