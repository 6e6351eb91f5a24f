#include "server/cli/redis_url.h"

#include <regex>

#include "absl/strings/ascii.h"
#include "core/base/host_port.h"
#include "core/tool/command_error.h"

namespace vordb::server {
namespace {

std::string percent_decode(const std::string& text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '%' && i + 2 < text.size() &&
                           absl::ascii_isxdigit(uint8_t(text[i + 1])) &&
                           absl::ascii_isxdigit(uint8_t(text[i + 2]));
    decoded += is_escape ? char(std::stoi(text.substr(i + 1, 2), nullptr, 16)) : text[i];
    if (is_escape) i += 2;
  }
  return decoded;
}

}  // namespace

RedisUrl parse_redis_url(const std::string& text) {
  const std::regex pattern(
      R"(redis(s?)://(?:(?:([^:@]*):)?(.*)@)?(\[[^\]]+\]|[^:/@]+)(?::(\d{1,5}))?(?:/(\d{0,6}))?)");
  std::smatch parts;
  if (text.size() > 4096 || !std::regex_match(text, parts, pattern) ||
      (parts[5].matched && std::stoi(parts[5]) > 65535)) {
    fail_usage("the URL is invalid",
               "Use redis://[[USER:]PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS.");
  }
  RedisUrl url;
  url.uses_tls = parts[1].length() > 0;
  url.user = percent_decode(parts[2]);
  if (parts[3].matched) url.password = percent_decode(parts[3]);
  url.host = without_brackets(parts[4].str());
  if (parts[5].matched) url.port = uint16_t(std::stoi(parts[5]));
  if (parts[6].length() > 0) url.database = std::stoi(parts[6]);
  return url;
}

}  // namespace vordb::server
