#include "core/node/access/secret_hash.h"

#include <openssl/sha.h>
#include <sodium.h>

#include <algorithm>
#include <array>
#include <cstdint>

namespace vordb {

std::string sha256(std::string_view bytes) {
  std::string hash(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size(),
         reinterpret_cast<uint8_t*>(hash.data()));
  return hash;
}

bool is_blank_secret_hash(std::string_view hash) {
  static const std::array<std::string, 3> blank = {sha256(""), sha256("\n"), sha256("\r\n")};
  return std::ranges::contains(blank, hash);
}

bool equal_in_constant_time(std::string_view a, std::string_view b) {
  return a.size() == b.size() && sodium_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace vordb
