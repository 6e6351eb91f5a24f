#include "io/access/secret_file.h"

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <fstream>

#include "io/testing/files.h"

namespace vordb::io::secret_file_test {
namespace {

const std::string kSecret(32, 's');

std::string problem(const std::string& path) {
  return std::string(read_secrets(path).status().message()).substr(path.size());
}

}  // namespace

TEST_CASE("secret file: one to four secrets are accepted, and errors describe the problem") {
  TempDir dir;
  const std::string path = dir.path() + "/secret";
  REQUIRE(create_file(path, "\n \n", 0600).ok());
  CHECK(problem(path) == " contains 0 secrets; expected 1 to 4, one per line");
  for (size_t count = 1; count <= 4; ++count) {
    std::ofstream(path, std::ios::app) << "  " << kSecret << "\r\n";
    CHECK(read_secrets(path).value() == std::vector(count, kSecret));
  }
  std::ofstream(path, std::ios::app) << new_secret();
  CHECK(problem(path).starts_with(" contains 5 secrets"));
  std::ofstream(path) << kSecret << "\nshort\n";
  CHECK(problem(path).starts_with(": line 2 has 5 characters; a secret must have 32 to 1024"));
  CHECK(absl::IsAlreadyExists(create_file(path, kSecret, 0600)));
}

TEST_CASE("secret file: comments are skipped and lines with white space are rejected") {
  TempDir dir;
  const std::string path = dir.path() + "/secret";
  REQUIRE(create_file(path, "#" + new_secret() + "\n" + kSecret + "\n", 0600).ok());
  CHECK(read_secrets(path).value() == std::vector{kSecret});
  std::ofstream(path) << "bash: vordb-cli: command not found\n";
  CHECK(problem(path).starts_with(": line 1 contains white space"));
}

TEST_CASE("secret file: an invisible character neither changes a secret nor makes one") {
  TempDir dir;
  const std::string path = dir.path() + "/secret", mark = "\xef\xbb\xbf", comment(40, '#');
  REQUIRE(create_file(path, mark + comment + "\r\n" + mark + kSecret + "\r\n", 0600).ok());
  CHECK(read_secrets(path).value() == std::vector{kSecret});
  for (const char* start : {"\xff\xfe", "\xc2\xa0", "\xe2\x80\x8b", "\x1b"}) {
    std::ofstream(path) << start << comment << "\n" << kSecret;
    CHECK(problem(path).starts_with(": line 1 has a control character"));
  }
}

TEST_CASE("secret file: an unreadable, world-readable or world-writable file is rejected") {
  TempDir dir;
  const std::string path = dir.path() + "/secret";
  CHECK(problem(path) == " cannot be read: No such file or directory");
  REQUIRE(create_file(path, kSecret, 0640).ok());
  CHECK(read_secrets(path).ok());
  for (const mode_t mode : {0644, 0602}) {
    REQUIRE(chmod(path.c_str(), mode) == 0);
    CHECK(problem(path) == " is world-readable or world-writable; run chmod o-rwx " + path);
  }
  CHECK(problem(dir.path()) == " cannot be read: Is a directory");
  CHECK(problem("/dev/zero") == " cannot be read: File too large");
}

}  // namespace vordb::io::secret_file_test
