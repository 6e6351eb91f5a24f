#include "core/api/users.h"

#include <doctest/doctest.h>

#include <utility>

namespace vordb::users_test {
namespace {

TEST_CASE("grants: parsing and formatting round-trip") {
  for (const char* text : {"read,write:cart*", "read:catalogue", "buckets:tmp*", "read:*",
                           "monitor", "admin", "monitor,admin", "write:a:b,c"})
    CHECK(to_string(parse_grant(text).value()) == text);
  CHECK(to_string(parse_grant("write,read,read:a").value()) == "read,write:a");
}

TEST_CASE("grants: parse errors explain the valid syntax") {
  const std::pair<std::string, const char*> cases[] = {
      {"", "must be read, write, script, buckets, monitor or admin"},
      {"reed:a", "'reed' is not a permission"},
      {"none", "'none' is not a permission"},
      {"read,:a", "'' is not a permission"},
      {"read", "read:cart*"},
      {"buckets:", "requires a bucket"},
      {"read,admin:a", "admin does not take a bucket"},
      {"admin:", "must not be followed by a colon"},
      {"read:a*b", "only at the end"},
      {"read:\xff", "UTF-8"},
      {"read:" + std::string(65, 'a'), "64 bytes"}};
  for (const auto& test : cases) {
    const std::string message(parse_grant(test.first).status().message());
    CHECK_MESSAGE(message.contains(test.second), test.first << ": " << message);
  }
  for (const uint32_t permissions : {0u, 1u, 3u, 130u})
    CHECK_FALSE(check_grant({permissions, "a"}).ok());
}

TEST_CASE("grants: only a trailing star makes a pattern a prefix") {
  CHECK(parse_grant("read:cart")->covers("cart"));
  CHECK_FALSE(parse_grant("read:cart")->covers("carts"));
  CHECK(parse_grant("read:cart*")->covers("cart"));
  CHECK(parse_grant("read:cart*")->covers("carts"));
  CHECK_FALSE(parse_grant("read:cart*")->covers("car"));
}

}  // namespace
}  // namespace vordb::users_test
