#include "core/node/http/http_routes_data.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "core/node/http/http_json.h"
#include "core/node/http/json.h"
#include "core/wire/request_body.h"

namespace vordb {
namespace {

// A validation error message; empty if there is no error.
using Problem = std::string;

constexpr size_t kMaxIdempotencyKeyBytes = 64;

// Parses a decimal integer in [1, max].
template <typename Number>
bool parse_number(const std::string& text, uint64_t max, Number* out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *out);
  return error == std::errc() && end == text.data() + text.size() && *out >= 1 && *out <= max;
}

// The common query parameters. They are validated even if the operation does not use them.
struct Parameters {
  uint32_t w = 0;
  uint32_t r = 0;
  uint32_t limit = 0;
  uint64_t expires_at_ms = 0;
  std::optional<std::string> after;

  Problem read(const HttpTarget& target) {
    const std::string* text = target.parameter("w");
    if (text != nullptr && !parse_number(*text, 255, &w))
      return "w must be an integer from 1 to 255";
    text = target.parameter("r");
    if (text != nullptr && !parse_number(*text, 255, &r))
      return "r must be an integer from 1 to 255";
    text = target.parameter("limit");
    if (text != nullptr && !parse_number(*text, std::numeric_limits<uint32_t>::max(), &limit)) {
      return "limit must be a positive 32-bit integer";
    }
    text = target.parameter("expires_at");
    if (text != nullptr && !parse_number(*text, UINT64_MAX, &expires_at_ms))
      return "expires_at must be a positive integer, in milliseconds since the Unix epoch";
    text = target.parameter("after");
    if (text != nullptr) after = *text;
    return {};
  }
};

// Accepts either alphabet, with or without padding. Abseil also accepts white space and nonzero
// trailing bits, so the result is encoded again and compared.
bool decode_base64(const JsonFieldParser::Field& field, std::string* out) {
  if (field.kind != JsonFieldParser::Kind::kString) return false;
  const auto unpadded = [](std::string_view text) {
    return text.substr(0, text.find_last_not_of('=') + 1);
  };
  if (absl::Base64Unescape(field.text, out))
    return unpadded(field.text) == unpadded(absl::Base64Escape(*out));
  return absl::WebSafeBase64Unescape(field.text, out) &&
         unpadded(field.text) == absl::WebSafeBase64Escape(*out);
}

// Accepts the response to a GET, and the output of `vordb-cli --json get`.
Problem read_value(const HttpRequest& request, pb::PutRequest* put) {
  JsonFieldParser fields({"value", "value_base64", "key", "context"});
  if (auto problem = fields.parse_strict(request.body)) return *problem;
  if (const JsonFieldParser::Field* context = fields.find("context")) {
    if (!put->context().empty()) return "send either context or X-Vordb-Context, not both";
    if (!decode_base64(*context, put->mutable_context()))
      return "invalid context; send the value from an earlier response unchanged";
  }
  JsonFieldParser::Field* value = fields.find("value");
  const JsonFieldParser::Field* encoded = fields.find("value_base64");
  if (value != nullptr ? value->kind != JsonFieldParser::Kind::kString : encoded == nullptr)
    return "value must be a string";
  if (encoded == nullptr) {
    put->set_value(std::move(value->text));
    return {};
  }
  if (!decode_base64(*encoded, put->mutable_value()))
    return "value_base64 must be a base64 string (RFC 4648) without white space or nonzero "
           "trailing bits";
  // Otherwise a client that edits only one of the two fields could lose its edit.
  if (value != nullptr && to_text(value->text) != to_text(put->value()))
    return "value and value_base64 differ; send only one of them";
  return {};
}

template <typename Body>
Problem read_elements(const HttpRequest& request, Body* body) {
  JsonFieldParser fields({"element", "elements", "key"});
  if (auto problem = fields.parse_strict(request.body)) return *problem;
  JsonFieldParser::Field* one = fields.find("element");
  JsonFieldParser::Field* many = fields.find("elements");
  if ((one == nullptr) == (many == nullptr))
    return "exactly one of the fields 'element' and 'elements' is required";
  if (one != nullptr) {
    if (one->kind != JsonFieldParser::Kind::kString) return "element must be a string";
    body->set_element(std::move(one->text));
    return {};
  }
  if (many->kind != JsonFieldParser::Kind::kStringArray || many->strings.empty()) {
    return "elements must be a nonempty array of strings";
  }
  for (std::string& element : many->strings) body->add_elements(std::move(element));
  return {};
}

template <typename Body>
Problem read_amount(const HttpRequest& request, Body* body) {
  body->set_amount(1);
  if (request.body.empty()) return {};
  JsonFieldParser fields({"amount", "key"});
  if (auto problem = fields.parse_strict(request.body)) return *problem;
  JsonFieldParser::Field* amount = fields.find("amount");
  if (amount == nullptr) return {};
  if (amount->kind != JsonFieldParser::Kind::kInteger || amount->integer < 1) {
    return "amount must be an integer from 1 to 9223372036854775807";
  }
  body->set_amount(amount->integer);
  return {};
}

template <typename Body>
std::vector<std::string_view> accepted_parameters(const Body* body) {
  std::vector<std::string_view> names;
  // Both quorums are accepted on every key request, so that clients can always send the pair.
  if constexpr (requires { body->key(); }) names = {"w", "r"};
  if constexpr (requires { body->limit(); }) names.insert(names.end(), {"limit", "after"});
  if constexpr (requires { body->expires_at(); }) names.emplace_back("expires_at");
  if constexpr (std::is_same_v<Body, pb::SetContainsRequest>) names.emplace_back("element");
  return names;
}

// Fills the operation's protobuf message from the path, query parameters, headers and body.
template <typename Body>
Problem fill(DataTarget& target, HttpRequest& request, const Parameters& parameters, Body* body) {
  if (!request.target.parameters.empty()) {
    Problem problem = check_parameters(request.target, accepted_parameters(body));
    if (!problem.empty()) return problem;
  }
  constexpr bool kHasKey = requires { body->set_key(""); };
  if constexpr (requires { body->set_name(""); }) body->set_name(target.bucket);
  if constexpr (requires { body->set_bucket(""); }) body->set_bucket(target.bucket);
  if constexpr (kHasKey) {
    body->set_key(target.key);
    if (!request.context.empty()) body->set_context(std::move(request.context));
  }
  if constexpr (requires { body->set_request_token(""); }) {
    if (!request.idempotency_key.empty())
      body->set_request_token(std::move(request.idempotency_key));
  } else if (row_of(target.operation).is_mutation) {
    if (Problem problem = check_no_idempotency_key(request); !problem.empty()) return problem;
  }
  if constexpr (requires { body->set_w(0); }) body->set_w(parameters.w);
  if constexpr (requires { body->set_r(0); }) body->set_r(parameters.r);
  if constexpr (requires { body->expires_at(); }) body->set_expires_at(parameters.expires_at_ms);
  if constexpr (requires { body->set_limit(0); }) body->set_limit(parameters.limit);
  if constexpr (requires { body->set_after(""); }) {
    if (parameters.after && kHasKey) body->set_after(*parameters.after);
    // The cursor for listing keys is binary, so it is base64-encoded.
    if (parameters.after && !kHasKey &&
        !absl::WebSafeBase64Unescape(*parameters.after, body->mutable_after()))
      return "invalid query parameter 'after'; pass the 'next' field of the previous page "
             "unchanged";
  }
  if constexpr (requires { body->set_value(""); }) {
    return read_value(request, body);
  } else if constexpr (requires { body->elements(); }) {
    return read_elements(request, body);
  } else if constexpr (requires { body->set_element(""); }) {
    const std::string* element = request.target.parameter("element");
    if (element == nullptr) return "the query parameter 'element' is required";
    body->set_element(*element);
  } else if constexpr (requires { body->set_amount(0); }) {
    return read_amount(request, body);
  }
  return check_no_fields(request.body);
}

// The last step of every data route: validates `message` against the schema and returns the
// ClientRequest or an error response.
HttpRoute finish_data_route(HttpEcho echo, const Problem& problem, pb::Request* message,
                            ClientCodec& codec) {
  HttpRoute routed;
  routed.count_in_metrics = true;
  routed.echo = std::move(echo);
  if (!problem.empty()) {
    routed.response = http_error(400, http_error_code(ErrorCode::kBadRequest), problem);
    return routed;
  }
  ClientRequest request;
  if (auto error = codec.convert(message, &request)) {
    // HTTP clients do not know the message type in "GetRequest.key: must be valid UTF-8".
    if (const size_t dot = error->message.find('.'); dot < error->message.find(' '))
      error->message.erase(0, dot + 1);
    routed.response = to_http(routed.echo, ClientReply::from_error(std::move(*error)));
    return routed;
  }
  request.is_generic_get = routed.echo.by_bucket_type;
  routed.data = std::move(request);
  return routed;
}

// Passes the integer field `name` to `set`. Does nothing if the field is absent.
template <typename Setter>
Problem set_integer(JsonFieldParser& fields, const char* name, Setter set) {
  JsonFieldParser::Field* field = fields.find(name);
  if (field == nullptr) return {};
  if (field->kind != JsonFieldParser::Kind::kInteger)
    return std::string(name) + " must be a 64-bit integer";
  set(field->integer);
  return {};
}

template <typename Setter>
Problem set_text(JsonFieldParser& fields, const char* name, Setter set) {
  JsonFieldParser::Field* field = fields.find(name);
  if (field == nullptr) return {};
  if (field->kind != JsonFieldParser::Kind::kString) return std::string(name) + " must be a string";
  set(std::move(field->text));
  return {};
}

Problem read_bucket(const HttpRequest& request, pb::BucketConfig* config) {
  JsonFieldParser fields({"name", "type", "ttl_seconds", "replication_n", "consistency",
                          "write_quorum", "read_quorum"});
  if (auto problem = fields.parse_strict(request.body)) return *problem;
  if (fields.find("name") == nullptr) return "name is required";
  Problem problem =
      set_text(fields, "name", [&](std::string text) { config->set_name(std::move(text)); });
  if (problem.empty()) {
    problem = set_text(fields, "type", [&](std::string text) {
      // An absent type means lww, but an empty string must fail validation.
      config->set_type(text.empty() ? std::string("?") : std::move(text));
    });
  }
  if (problem.empty()) {
    problem = set_text(fields, "consistency", [&](std::string text) {
      config->set_consistency(text.empty() ? std::string("?") : std::move(text));
    });
  }
  if (problem.empty())
    problem = set_integer(fields, "ttl_seconds", [&](int64_t n) { config->set_ttl_seconds(n); });
  if (problem.empty())
    problem =
        set_integer(fields, "replication_n", [&](int64_t n) { config->set_replication_n(n); });
  if (problem.empty())
    problem = set_integer(fields, "write_quorum", [&](int64_t n) { config->set_write_quorum(n); });
  if (problem.empty())
    problem = set_integer(fields, "read_quorum", [&](int64_t n) { config->set_read_quorum(n); });
  return problem;
}

}  // namespace

std::string check_parameters(const HttpTarget& target,
                             const std::vector<std::string_view>& accepted) {
  for (const auto& [name, value] : target.parameters) {
    if (name == "_") continue;
    if (!std::ranges::contains(accepted, name))
      return unsupported_name_error("query parameter", name, accepted);
    if (target.parameter(name) != &value) return repeated_name_error("query parameter", name);
  }
  return {};
}

std::string check_no_idempotency_key(const HttpRequest& request) {
  if (request.idempotency_key.empty()) return {};
  return "unsupported header Idempotency-Key: only writes to a key are deduplicated; omit the "
         "header, and check the result before you retry this request";
}

std::string check_no_fields(const std::string& body) {
  if (body.empty()) return {};
  const auto problem = JsonFieldParser(std::vector<std::string_view>{}).parse_strict(body);
  return problem ? *problem + "; send this request without a body" : "";
}

HttpRoute immediate_response(HttpResponse response) {
  HttpRoute routed;
  routed.response = std::move(response);
  return routed;
}

HttpRoute route_data(DataTarget target, HttpRequest& request, ClientCodec& codec) {
  HttpEcho echo{target.operation, target.by_bucket_type, target.key, target.bucket};
  if (target.bucket.size() > kMaxBucketNameBytes) {
    // No bucket can have such a name.
    HttpRoute routed = immediate_response(to_http(
        echo,
        ClientReply::from_error({.code = ErrorCode::kBucketNotFound,
                                 .outcome = Outcome::kRejected,
                                 .message = "bucket not found: the name is longer than 64 bytes",
                                 .hint = {}})));
    routed.count_in_metrics = true;
    routed.echo = std::move(echo);
    return routed;
  }
  pb::Request* message = codec.new_request();
  Parameters parameters;
  Problem problem = parameters.read(request.target);
  if (problem.empty() && request.idempotency_key.size() > kMaxIdempotencyKeyBytes) {
    problem = "Idempotency-Key must be 1 to 64 bytes long";
  }
  if (problem.empty()) {
    problem = with_body(target.operation, message,
                        [&](auto* body) { return fill(target, request, parameters, body); });
  }
  return finish_data_route(std::move(echo), problem, message, codec);
}

HttpRoute route_create_bucket(HttpRequest& request, ClientCodec& codec) {
  pb::Request* message = codec.new_request();
  pb::BucketConfig* config = message->mutable_create_bucket()->mutable_config();
  Problem problem = read_bucket(request, config);
  if (problem.empty()) problem = check_parameters(request.target, {});
  if (problem.empty()) problem = check_no_idempotency_key(request);
  HttpEcho echo{Operation::kCreateBucket, false, {}, config->name()};
  return finish_data_route(std::move(echo), problem, message, codec);
}

}  // namespace vordb
