// Recognizes the errors for features of Redis that VorDB lacks. Applications often ignore them, so
// the node reports them to the operator.
#pragma once

#include <string>
#include <string_view>

namespace vordb::redis {

inline constexpr std::string_view kNoNotificationsReason = "VorDB has no keyspace notifications";

// Returns the name of the command or feature that an encoded error reports as unsupported, or an
// empty string. `command` is the name of the request's known command. The result is safe to print.
std::string unsupported_feature(std::string_view command, std::string_view error);

}  // namespace vordb::redis
