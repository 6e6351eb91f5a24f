// Loads a Redis key: first its header, then the selected members. A member is a set element or hash
// field. The header consists of all other entries: the string value, the expiration time and the
// summary (member counts). It comes from the cache if possible, and the summary determines which
// further reads are necessary.
#pragma once

#include <string_view>
#include <vector>

#include "core/types/redis/data/key_view.h"
#include "core/vnode/common/component.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class RedisLoader : Component {
 public:
  explicit RedisLoader(const Component& component) : Component(component) {}

  // Both overloads continue with `read_result` if the task was waiting for one, and return false if
  // the task was suspended to wait for the disk. A KeyTask sees uncommitted writes. A ReadTask sees
  // a consistent snapshot of the durable state.
  bool load(KeyTask& task, ReadResult* read_result);
  bool load(ReadTask& task, ReadResult* read_result);

  // Avoids disk reads by reusing the entries that the previous task on the key loaded and updated.
  static void reuse(KeyLoadState& load, KeyLoadState&& previous);

 private:
  // References to the fields of a KeyTask or ReadTask that the loader uses.
  struct Target {
    BucketId bucket;
    uint64_t hash;
    std::string_view key;
    RedisLoad& load;
    KeyState& state;
    const ReadTask* reader;  // the task if it is a client read; null for a KeyTask
  };

  template <typename AnyTask>
  bool run(AnyTask& task, const Target& target, ReadResult* read_result);
  // Moves to the next RedisLoad::Stage and plans its reads.
  void advance(const Target& target);
  void begin_header(const Target& target);
  void end_header(const Target& target);
  void plan_scan(RedisLoad& load, const redis::KeyView& key, bool is_write) const;
  void plan_purge(RedisLoad& load, const KeyState& header, const redis::KeyView& key) const;
  bool try_fetch_from_uncommitted(const Target& target);
  ReadRequest next_read(const Target& target);
  std::vector<KeyEntry> decode_entries(RedisLoad& load, const ReadResult& result);
  void consume(const Target& target, const ReadResult& result);
  // Plans the rest of a range after a read that found `members` members. `last_subkey` is empty if
  // the read reached the end of the range.
  static void continue_range(RedisLoad& load, uint64_t members, const std::string& last_subkey);
};

}  // namespace vordb::vnode
