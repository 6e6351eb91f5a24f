// The facts about Redis requests that code outside core/types needs besides DataType. redis_type.cc
// also implements the DataType of Redis keys.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/api/client_api.h"

namespace vordb::types {

// `commands` is the RESP encoding of one command, or of a transaction on one key.
bool redis_commands_write(std::string_view commands);
bool redis_commands_run_script(std::string_view commands);
// Whether the replies contain stored data, so that the request needs the permission `read`.
bool redis_commands_return_data(std::string_view commands);

// Moves the errors for unsupported commands that a script has caught from `replies` to `errors`.
void redis_take_caught_errors(std::string& replies, std::vector<std::string>& errors);

// The error for a request that would load or return too much data.
ClientError redis_too_large_error();

}  // namespace vordb::types
