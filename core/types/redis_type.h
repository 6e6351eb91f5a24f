// The facts about Redis requests that code outside core/types needs besides DataType.
// redis/redis_type.cc also implements the DataType of Redis keys.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/api/client_api.h"

namespace vordb::types {

// Whether the commands are sent as a mutation: one writes, checks a watch, or is any script.
// `commands` is the RESP encoding of one command, or of a transaction on one key.
bool redis_commands_write(std::string_view commands);
// Sets `returns_data` and `runs_script` from the request's commands. They make a write also require
// the permissions `read` and `script`.
void set_redis_permissions(ClientRequest& request);

}  // namespace vordb::types
