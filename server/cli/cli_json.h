// Helpers for vordb-cli's JSON output and its HTTP requests to a node.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/escaping.h"
#include "core/base/utf8.h"
#include "proto/client.pb.h"
#include "server/cli/cli.h"

namespace vordb::server {

using Json = nlohmann::ordered_json;

// Sets json[name], or json[name + "_base64"] if `bytes` is not valid UTF-8.
inline void set_bytes(Json& json, const std::string& name, const std::string& bytes) {
  if (is_utf8(bytes)) {
    json[name] = bytes;
  } else {
    json[name + "_base64"] = absl::Base64Escape(bytes);
  }
}

// Sets json["context"] to the base64 form of a nonempty causal context.
inline void set_context(Json& json, const std::string& context) {
  if (!context.empty()) json["context"] = base64(context);
}

inline int print_json(Cli& cli, const Json& json) {
  cli.out << json.dump(-1, ' ', /*ensure_ascii=*/cli.out_is_terminal,
                       Json::error_handler_t::replace)
          << '\n';
  return kCliOk;
}

Json bucket_json(const pb::BucketConfig& config);

// Formats a number of bytes, such as "1.5 MiB"; "-" for null.
std::string size_text(const Json& bytes);
// Prints "ok" or the JSON of a command's response, and then its warnings and its missing or
// unconfirmed members. Returns kCliIncomplete if there are any, and otherwise kCliOk.
int print_ok(Cli& cli, const Json& response);

// Prints the array `warnings` of a response, and the members that it lists as missing or
// unconfirmed. Returns kCliIncomplete if there are any, and otherwise kCliOk.
int report_gaps(Cli& cli, const Json& response);

// Sends one HTTP request. Returns kCliOk with the response in `json`, or prints the error and
// returns its exit status. If `no_response` is given and the node does not respond, the error is
// stored there instead of being printed.
int cli_http_call(Cli& cli, const std::string& method, const std::string& target,
                  const std::string& body, int timeout_ms, Json* json,
                  std::string* no_response = nullptr);

}  // namespace vordb::server
