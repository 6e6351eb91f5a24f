// Loads a Redis key: first its header, then the selected members. A member is a set element or hash
// field. The header consists of all other entries: the string value, the expiration time and the
// summary (member counts). It comes from the cache if possible, and the summary determines which
// further reads are necessary.
//
// A key that is replaced or created again is a new *instance*, identified by its creation time.
// Entries of replaced or expired instances are *obsolete*: invisible, but stored until a *purge*
// removes them. A *subtotal* is one replica's increments of a string or hash field. An entry's
// *live* dots are its writes that are still in effect.
//
// A *fetch* is a planned read of one entry or a range, and may take several disk reads. Fetches
// form a stack, so they are pushed in reverse order. A *sample* is a fetch of members for a command
// such as SPOP to choose from. Rules such as R5 are in docs/internals/redis.md.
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

  // References to the fields of the task that loads the key.
  struct Target {
    BucketId bucket;
    uint64_t hash;
    std::string_view key;
    RedisLoad& load;
    KeyState& state;
    // A client's read sees a snapshot of the durable state. Other tasks see uncommitted writes too.
    bool is_read = false;
    uint64_t commit_count_at_start = 0;  // for a read: DurableState::durable_commit_count()
  };

  // Loads as much as possible from memory. While it returns true, the caller must issue
  // next_read() and pass the result to consume().
  bool needs_read(const Target& target);
  ReadRequest next_read(const Target& target);
  void consume(const Target& target, const ReadResult& result);

  // Adds a member to a finished load. Returns false if that takes a range read, which always waits.
  static bool try_select_member(const Target& target, const std::string& member);

  // Avoids disk reads by reusing the entries that the previous task on the key loaded and updated.
  static void reuse(KeyLoadState& load, KeyLoadState&& previous);

 private:
  // Moves to the next RedisLoad::Stage and plans its reads.
  void advance(const Target& target);
  void begin_header(const Target& target);
  void end_header(const Target& target);
  // Plans the range fetches for Selection::scan. A fetch is omitted if the summary shows that it
  // would find nothing.
  void plan_scan(RedisLoad& load, const redis::KeyView& key, bool is_write) const;
  void plan_purge(RedisLoad& load, const KeyState& header, const redis::KeyView& key) const;
  bool try_fetch_from_uncommitted(const Target& target);
  std::vector<KeyEntry> decode_entries(RedisLoad& load, const ReadResult& result);
  void add_entries(const Target& target, const ReadResult& result);
  // Plans the rest of a range after a read that found `members` members. `last_subkey` is empty if
  // the read reached the end of the range.
  static void continue_range(RedisLoad& load, uint64_t members, const std::string& last_subkey);
};

}  // namespace vordb::vnode
