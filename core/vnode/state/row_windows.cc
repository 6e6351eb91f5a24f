#include "core/vnode/state/row_windows.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace vordb {

namespace {

// Enough for both ends of a key, and for the short ranges between its gaps.
constexpr size_t kMaxWindowsPerKey = 4;
constexpr uint64_t kMaxWindowBytes = 128 << 10;
// The estimated memory of a row, a window or a key besides its strings.
constexpr uint64_t kOverheadBytes = 320;

uint64_t bytes_of(const KeyEntry& row) {
  uint64_t bytes = kOverheadBytes + row.subkey.size();
  for (const crdt::LiveDot& live : row.entry->live) bytes += live.payload.value.size();
  return bytes;
}

}  // namespace

const RowWindows::Window* RowWindows::find(const KeyName& name, std::string_view begin,
                                           std::string_view end, bool is_reverse) const {
  const auto at = keys_.find(name.hash);
  if (at == keys_.end() || at->second.bucket != name.bucket || at->second.key != name.key)
    return nullptr;
  for (const Window& window : at->second.windows) {
    const SubkeyRange& range = window.range;
    if (is_reverse ? range.begin < end && end <= range.end : range.contains(begin)) return &window;
  }
  return nullptr;
}

void RowWindows::put(const KeyName& name, const SubkeyRange& range,
                     const std::vector<KeyEntry>& rows) {
  uint64_t bytes = kOverheadBytes + range.begin.size() + range.end.size();
  for (const KeyEntry& row : rows) bytes += bytes_of(row);
  if (bytes > std::min(kMaxWindowBytes, capacity_bytes_)) return;
  const auto at = keys_.try_emplace(name.hash).first;
  Key& key = at->second;
  if (key.bucket != name.bucket || key.key != name.key)
    key = {name.bucket, std::string(name.key), /*windows=*/{}, key.bytes};
  // The window with the fewest rows saves the fewest reads.
  if (key.windows.size() == kMaxWindowsPerKey)
    key.windows.erase(std::ranges::min_element(
        key.windows, {}, [](const Window& window) { return window.rows.size(); }));
  key.windows.push_back({range, rows, bytes});
  limit_size(at);
}

void RowWindows::update(const KeyName& name, const std::string& subkey, const SharedEntry& entry) {
  const auto at = keys_.find(name.hash);
  if (at == keys_.end() || at->second.bucket != name.bucket || at->second.key != name.key) return;
  for (Window& window : at->second.windows) {
    if (!window.range.contains(subkey)) continue;
    auto row = std::ranges::lower_bound(window.rows, subkey, {}, &KeyEntry::subkey);
    if (row != window.rows.end() && row->subkey == subkey) {
      window.bytes -= bytes_of(*row);
      row = window.rows.erase(row);
    }
    if (!entry->live.empty()) window.bytes += bytes_of(*window.rows.insert(row, {subkey, entry}));
  }
  limit_size(at);
}

void RowWindows::limit_size(Keys::iterator changed) {
  Key& key = changed->second;
  std::erase_if(key.windows, [](const Window& window) { return window.bytes > kMaxWindowBytes; });
  bytes_ -= std::exchange(key.bytes, kOverheadBytes + key.key.size());
  for (const Window& window : key.windows) key.bytes += window.bytes;
  bytes_ += key.bytes;
  // The keys that follow in the order of the hashes are a random choice.
  for (auto next = std::next(changed); bytes_ > capacity_bytes_; next = keys_.erase(next)) {
    if (next == keys_.end()) next = keys_.begin();
    bytes_ -= next->second.bytes;
  }
}

}  // namespace vordb
