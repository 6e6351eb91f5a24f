// Helpers for vordb-cli's JSON output and its HTTP requests to a node.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "core/tool/tool_json.h"
#include "server/cli/cli.h"

namespace vordb::server {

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
