// The argument of SELECT.
#pragma once

#include <string>
#include <string_view>

#include "core/redis/session_host.h"

namespace vordb::redis {

struct DatabaseChoice {
  std::string bucket = {};
  std::string_view error = {};  // empty if the host's user can select the database
};

// `argument` is the number of a database or the name of a bucket.
DatabaseChoice choose_database(const SessionHost& host, std::string_view argument);

}  // namespace vordb::redis
