#include "core/redis/script_cache.h"

#include "core/types/redis/commands/text.h"

namespace vordb::redis {

namespace {

constexpr size_t kScriptOverheadBytes = 320;
constexpr size_t kScriptHashDigits = 40;

}  // namespace

void ScriptCache::add(const std::string& hash, std::string_view source) {
  if (find(hash)) return;
  scripts_.push_front({hash, std::make_shared<const std::string>(source)});
  by_hash_[hash] = scripts_.begin();
  for (bytes_ += source.size() + kScriptOverheadBytes; bytes_ > kMaxBytes; scripts_.pop_back()) {
    bytes_ -= scripts_.back().source->size() + kScriptOverheadBytes;
    by_hash_.erase(scripts_.back().hash);
  }
}

std::shared_ptr<const std::string> ScriptCache::find(std::string_view hash) {
  if (hash.size() != kScriptHashDigits) return nullptr;
  const auto found = by_hash_.find(to_lower(hash));
  if (found == by_hash_.end()) return nullptr;
  scripts_.splice(scripts_.begin(), scripts_, found->second);
  return found->second->source;
}

}  // namespace vordb::redis
