#include "sim/cli/common/commit.h"

#include <charconv>
#include <filesystem>

#include "server/common/read_bytes.h"
#include "sim/cli/common/process.h"

namespace vordb::sim::cli {

std::string head_commit(const std::string& source, const std::string& dir) {
  constexpr size_t kMaxHash = 100;
  std::error_code error;
  std::filesystem::create_directories(dir, error);
  const std::string out = dir + "/commit";
  const CommandResult end =
      execute({{"git", "-C", source, "rev-parse", "HEAD"}, out, dir + "/git.log"});
  std::string hash;
  if (end.code != 0 || server::read_bytes(out, kMaxHash, &hash) != 0) return "";
  return hash.substr(0, hash.find('\n'));
}

uint64_t seed_from_commit(const std::string& hash) {
  constexpr size_t kDigits = 8;
  uint64_t seed = 0;
  if (hash.size() < kDigits) return 1;
  const auto [stop, failed] = std::from_chars(hash.data(), hash.data() + kDigits, seed, 16);
  return failed == std::errc() && stop == hash.data() + kDigits ? seed : 1;
}

}  // namespace vordb::sim::cli
