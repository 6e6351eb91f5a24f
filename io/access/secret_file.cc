#include "io/access/secret_file.h"

#include <fcntl.h>
#include <openssl/rand.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "core/base/assert.h"

namespace vordb::io {
namespace {

constexpr size_t kMaxSmallFileBytes = 1u << 20;
constexpr size_t kMaxSecrets = 4;
constexpr size_t kMinSecretCharacters = 32;
constexpr size_t kMaxSecretCharacters = 1024;

absl::Status unreadable_file(const std::string& path, int error) {
  return absl::NotFoundError(
      absl::StrCat(path, " cannot be read: ", std::generic_category().message(error)));
}

// Stores the file's permissions in `mode`.
absl::StatusOr<std::string> read_with_mode(const std::string& path, mode_t* mode) {
  // O_NONBLOCK keeps open() from blocking on a pipe without a writer. It is cleared before reading.
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return unreadable_file(path, errno);
  struct stat status{};
  ssize_t bytes_read = ::fstat(fd, &status) == 0 && ::fcntl(fd, F_SETFL, 0) == 0 ? 1 : -1;
  std::string bytes;
  while (bytes_read > 0 && bytes.size() <= kMaxSmallFileBytes) {
    char chunk[4096];
    bytes_read = ::read(fd, chunk, sizeof chunk);
    if (bytes_read > 0) bytes.append(chunk, size_t(bytes_read));
  }
  const int error = bytes_read < 0 ? errno : EFBIG;
  ::close(fd);
  if (bytes_read != 0) return unreadable_file(path, error);
  *mode = status.st_mode;
  return bytes;
}

}  // namespace

std::string new_secret() {
  std::string bytes(32, '\0');
  const int result = RAND_bytes(reinterpret_cast<uint8_t*>(bytes.data()), int(bytes.size()));
  VORDB_ASSERT(result == 1, "RAND_bytes() failed");
  return absl::BytesToHexString(bytes);
}

absl::StatusOr<std::string> read_small_file(const std::string& path) {
  mode_t ignored = 0;
  return read_with_mode(path, &ignored);
}

absl::StatusOr<std::string> read_private_file(const std::string& path) {
  mode_t mode = 0;
  absl::StatusOr<std::string> bytes = read_with_mode(path, &mode);
  if ((mode & (S_IROTH | S_IWOTH)) == 0) return bytes;
  return absl::PermissionDeniedError(
      absl::StrCat(path, " is world-readable or world-writable; run chmod o-rwx ", path));
}

absl::StatusOr<std::vector<std::string>> read_secrets(const std::string& path) {
  const absl::StatusOr<std::string> text = read_private_file(path);
  if (!text.ok()) return text.status();
  std::vector<std::string> secrets;
  size_t line_number = 0;
  for (const absl::string_view line : absl::StrSplit(*text, '\n')) {
    ++line_number;
    const absl::string_view secret =
        absl::StripAsciiWhitespace(absl::StripPrefix(line, "\xef\xbb\xbf"));
    if (secret.empty() || secret.front() == '#') continue;
    // An invisible character would turn a comment into a secret.
    const auto is_control = [](char c) { return absl::ascii_iscntrl(uint8_t(c)) && c != '\t'; };
    if (!absl::ascii_isascii(uint8_t(secret.front())) || std::ranges::any_of(secret, is_control)) {
      return absl::InvalidArgumentError(
          absl::StrCat(path, ": line ", line_number,
                       " has a control character, or begins with one that is not ASCII; save the "
                       "file as UTF-8, not UTF-16, with one secret or comment per line"));
    }
    // Prose or the output of a failed command must not become a valid secret.
    if (secret.find_first_of(" \t") != absl::string_view::npos) {
      return absl::InvalidArgumentError(absl::StrCat(
          path, ": line ", line_number,
          " contains white space, which is not allowed in a secret; comments must begin with #"));
    }
    if (secret.size() < kMinSecretCharacters || secret.size() > kMaxSecretCharacters) {
      return absl::InvalidArgumentError(
          absl::StrCat(path, ": line ", line_number, " has ", secret.size(),
                       " characters; a secret must have ", kMinSecretCharacters, " to ",
                       kMaxSecretCharacters, "; generate one with `vordb-cli secret`"));
    }
    secrets.emplace_back(secret);
  }
  if (secrets.empty() || secrets.size() > kMaxSecrets) {
    return absl::InvalidArgumentError(absl::StrCat(path, " contains ", secrets.size(),
                                                   " secrets; expected 1 to ", kMaxSecrets,
                                                   ", one per line"));
  }
  return secrets;
}

absl::Status create_file(const std::string& path, std::string_view bytes, mode_t mode) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (fd < 0 && errno == EEXIST) return absl::AlreadyExistsError(path + " already exists");
  const bool written = fd >= 0 &&
                       ::write(fd, bytes.data(), bytes.size()) == ssize_t(bytes.size()) &&
                       ::fsync(fd) == 0;
  const int error = errno;
  if (fd >= 0) ::close(fd);
  if (written) return absl::OkStatus();
  if (fd >= 0) ::unlink(path.c_str());
  return absl::InternalError(
      absl::StrCat(path, " cannot be written: ", std::generic_category().message(error)));
}

}  // namespace vordb::io
