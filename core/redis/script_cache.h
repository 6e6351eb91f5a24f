// The Lua scripts that EVALSHA can run on one node (L3 in docs/internals/scripts.md). The least
// recently used ones are evicted.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace vordb::redis {

class ScriptCache {
 public:
  static constexpr size_t kMaxBytes = 16 << 20;

  // `hash` is the sha1_hex() of `source`.
  void add(const std::string& hash, std::string_view source);
  // Returns null for an unknown script. `hash` may be in either case.
  std::shared_ptr<const std::string> find(std::string_view hash);

 private:
  struct Script {
    std::string hash;
    std::shared_ptr<const std::string> source;
  };

  std::list<Script> scripts_;  // the most recently used first
  std::map<std::string, std::list<Script>::iterator> by_hash_;
  size_t bytes_ = 0;
};

}  // namespace vordb::redis
