#include "sim/machine/http_clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kFirstHttpClient = 1 << 22;

}  // namespace

std::string encode_http_request(const std::string& method, const std::string& target,
                                const std::string& secret, const std::string& body,
                                std::string_view user) {
  std::string request = method + " " + target + " HTTP/1.1\r\nHost: localhost\r\n";
  if (!secret.empty()) {
    absl::StrAppend(&request, "Authorization: Basic ",
                    absl::Base64Escape(std::string(user) + ":" + secret), "\r\n");
  }
  if (!body.empty())
    absl::StrAppend(&request, "Content-Type: application/json\r\nContent-Length: ", body.size(),
                    "\r\n");
  return request + "\r\n" + body;
}

std::optional<HttpResult> take_http_response(std::string* input) {
  constexpr std::string_view kLength = "\r\nContent-Length: ";
  const size_t head_end = input->find("\r\n\r\n");
  const size_t field = input->find(kLength);
  if (head_end == std::string::npos || field > head_end) return std::nullopt;
  const size_t digits = field + kLength.size();
  HttpResult result;
  size_t length = 0;
  if (!absl::SimpleAtoi(input->substr(digits, input->find('\r', digits) - digits), &length) ||
      !absl::SimpleAtoi(input->substr(sizeof "HTTP/1.1", 3), &result.status) ||
      input->size() < head_end + 4 + length)
    return std::nullopt;
  result.body = input->substr(head_end + 4, length);
  input->erase(0, head_end + 4 + length);
  return result;
}

void HttpClients::send(SimNode& node, const std::string& method, std::string_view target,
                       const std::string& body, Done done) {
  Request& request = requests_.emplace_back(Request{&node, node.start_id(), std::string(target)});
  const auto on_data = [&request, done = std::move(done)](std::string_view bytes) {
    const std::optional<HttpResult> result = take_http_response(&(request.input += bytes));
    if (!result) return;
    request.is_done = true;
    request.socket->close();
    if (request.node->start_id() == request.start_id) done(*result);
  };
  const auto on_end = [this, &request](bool) {
    request.is_done = true;
    const SimNode& server = *request.node;
    if (server.start_id() != request.start_id || server.is_stopping() ||
        server.process_options().connections.attack_per_million != 0)
      return;
    findings_.record_violation(
        Property::kExactlyOneResponse,
        absl::StrCat("n", server.number(), " closed the connection of ", request.target));
  };
  request.socket = node.connect(kFirstHttpClient + count_++ % 16, Protocol::kHttp,
                                {on_data, on_end}, /*has_lane=*/false);
  if (!request.socket) return requests_.pop_back();
  request.socket->send(encode_http_request(method, request.target, node.admin_secret(), body));
}

void HttpClients::collect() {
  requests_.remove_if([](const Request& request) {
    return request.is_done || request.node->start_id() != request.start_id;
  });
}

bool HttpClients::is_waiting_for(const SimNode& node, std::string_view target) const {
  return std::ranges::any_of(requests_, [&](const Request& request) {
    return request.node == &node && request.target == target && !request.is_done;
  });
}

}  // namespace vordb::sim
