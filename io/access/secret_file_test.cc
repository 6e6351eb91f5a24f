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

TEST_CASE("secret file: it holds one to four secrets, and an error says what is wrong with it") {
  TempDir dir;
  const std::string path = dir.path() + "/secret";
  REQUIRE(create_file(path, "\n \n", 0600).ok());
  CHECK(problem(path) == " holds 0 secrets; it must hold 1 to 4, one a line");
  for (size_t count = 1; count <= 4; ++count) {
    std::ofstream(path, std::ios::app) << "  " << kSecret << "\r\n";
    CHECK(read_secrets(path).value() == std::vector(count, kSecret));
  }
  std::ofstream(path, std::ios::app) << new_secret();
  CHECK(problem(path).starts_with(" holds 5 secrets"));
  std::ofstream(path) << kSecret << "\nshort\n";
  CHECK(problem(path).starts_with(": line 2 has 5 characters; a secret has 32 to 1024"));
  CHECK(absl::IsAlreadyExists(create_file(path, kSecret, 0600)));
}

TEST_CASE("secret file: neither a comment nor a sentence is a secret") {
  TempDir dir;
  const std::string path = dir.path() + "/secret";
  REQUIRE(create_file(path, "#" + new_secret() + "\n" + kSecret + "\n", 0600).ok());
  CHECK(read_secrets(path).value() == std::vector{kSecret});
  std::ofstream(path) << "bash: vordb-cli: command not found\n";
  CHECK(problem(path).starts_with(": line 1 has a space"));
}

TEST_CASE("secret file: one that every user may read or write is refused") {
  TempDir dir;
  const std::string path = dir.path() + "/secret";
  CHECK(problem(path) == " cannot be read: No such file or directory");
  REQUIRE(create_file(path, kSecret, 0640).ok());
  CHECK(read_secrets(path).ok());
  for (const mode_t mode : {0644, 0602}) {
    REQUIRE(chmod(path.c_str(), mode) == 0);
    CHECK(problem(path) == " is open to every user of this machine: chmod o-rwx " + path);
  }
  CHECK(problem(dir.path()) == " cannot be read: Is a directory");
  CHECK(problem("/dev/zero") == " cannot be read: File too large");
}

}  // namespace vordb::io::secret_file_test
