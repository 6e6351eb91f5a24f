#include "io/http/http_client.h"

#include <utility>  // before Asio: Boost 1.74 forgets it

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/base/host_port.h"

namespace vordb::io {
namespace {

namespace http = boost::beast::http;

constexpr uint64_t kMaxBodyBytes = 128ull << 20;

absl::StatusOr<HttpClientResponse> exchange_http(ClientStream& stream, const std::string& request) {
  std::string in;
  if (absl::Status status = stream.send(request, &in); !status.ok() && in.empty()) return status;
  http::response_parser<http::string_body> parser;
  parser.body_limit(kMaxBodyBytes);
  while (!parser.is_done()) {
    boost::beast::error_code error = http::error::need_more;
    if (!in.empty()) in.erase(0, parser.put(boost::asio::buffer(in), error));
    if (!error) continue;
    if (error != http::error::need_more) return absl::DataLossError(error.message());
    if (absl::Status status = stream.receive(&in); !status.ok()) return status;
  }
  return HttpClientResponse{int(parser.get().result_int()), std::move(parser.get().body())};
}

}  // namespace

absl::StatusOr<HttpClientResponse> http_call(const std::string& host, uint16_t port,
                                             const std::string& method, const std::string& target,
                                             const std::string& body, int timeout_ms,
                                             const ClientOptions& options) {
  const auto stream =
      ClientStream::connect(host, port, timeout_ms, options.tls, options.destination);
  if (!stream.ok()) return stream.status();
  const std::string endpoint = format_address(without_brackets(host), port);
  std::string request = absl::StrCat(method, " ", target, " HTTP/1.1\r\nHost: ", endpoint,
                                     "\r\nConnection: close\r\n");
  if (const std::optional<Credentials>& credentials = options.credentials)
    absl::StrAppend(&request, "Authorization: Basic ",
                    absl::Base64Escape(credentials->user + ":" + credentials->secret), "\r\n");
  if (!body.empty()) request += "Content-Type: application/json\r\n";
  absl::StrAppend(&request, "Content-Length: ", body.size(), "\r\n\r\n", body);
  absl::StatusOr<HttpClientResponse> response = exchange_http(**stream, request);
  if (response.ok()) return response;
  const std::string message = absl::StrCat(endpoint, ": ", response.status().message());
  return absl::IsDeadlineExceeded(response.status()) ? absl::DeadlineExceededError(message)
                                                     : absl::AbortedError(message);
}

}  // namespace vordb::io
