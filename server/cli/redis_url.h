// The URL that names the source of `import-redis`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace vordb::server {

struct RedisUrl {
  bool uses_tls = false;
  std::string user;
  std::optional<std::string> password;
  std::string host;
  uint16_t port = 6379;
  int database = 0;
};

// Throws CommandError. The error does not repeat the URL, which may contain a password.
RedisUrl parse_redis_url(const std::string& text);

}  // namespace vordb::server
