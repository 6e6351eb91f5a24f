// Loads the entries of a key of any type, for reads and for all tasks that change keys: first its
// header, and then the selected members (core/types/layout.h). The data type plans the reads of the
// members, and may omit those that the header shows to be unnecessary. Entries come from the
// uncommitted writes or the cache if possible.
//
// A *fetch* is a planned read of one entry or a range, and may take several disk reads. An entry's
// *live* dots are its writes that are still in effect.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/vnode/common/component.h"
#include "core/vnode/state/entry_load.h"
#include "core/vnode/state/row_windows.h"

namespace vordb::vnode {

class EntryLoader : Component {
 public:
  // References to the fields of the task that loads the key.
  struct Target {
    BucketId bucket;
    uint64_t hash;
    std::string_view key;
    EntryLoad& load;
    KeyState& state;
    // Set for a client's read, which sees a snapshot of the durable state, to the value of
    // DurableState::durable_commit_count() at its start. Other tasks see uncommitted writes too.
    std::optional<uint64_t> commit_count = {};
  };

  EntryLoader(const Component& component, const types::DataType& type, const Target& target)
      : Component(component), type_(type), target_(target), load_(target.load) {}

  // Loads as much as possible from memory. While it returns true, the caller must issue
  // next_read() and pass the result to consume().
  bool needs_read();
  ReadRequest next_read();
  void consume(const ReadResult& result);

  // Adds a member to a finished load. Returns false if that takes a range read, which always waits.
  bool try_select_member(const std::string& member);
  // Avoids disk reads by reusing the entries that the previous task on the key loaded and updated.
  void reuse(const EntryLoad& previous, KeyState&& entries);

  static EntryLoad make_load(types::LoadPlan&& plan);
  // Returns the result of a load in the form that a data type takes. It refers into the arguments.
  static types::LoadedKey loaded_key(const EntryLoad& load, KeyState& state);

 private:
  bool is_read() const { return target_.commit_count.has_value(); }
  // Returns the cached entries, or null if there are none that this load may use.
  const KeyState* find_cached();
  void cache_state(bool has_all_members);
  bool is_cached_without_members();

  // Moves to the next EntryLoad::Stage and plans its fetches.
  void advance();
  void begin_header();
  bool is_blind_write_of_cached_key();
  void fetch_rest_of_header();
  void begin_members();
  types::MemberPlan plan_members(const Selection& selection);

  bool try_fetch_from_memory();
  uint32_t record_limit() const;
  // Records the range of a disk read that has stopped at `last_subkey`, unless that is empty.
  void record_range(std::string_view last_subkey);
  // Adds the result of one read. `is_truncated` means that the fetch's range has more entries.
  void add_entries(std::vector<KeyEntry>&& stored, bool is_truncated);
  // Plans the rest of a range after a read that found `members` members. `last_subkey` is empty if
  // the read reached the end of the range.
  void continue_range(uint64_t members, const std::string& last_subkey);

  // ---- runs: one range read in place of the point reads of all fetches (Fetch::is_in_run)
  bool reads_run() const { return load_.fetches.back().is_in_run && !is_read(); }
  ReadRequest read_run();
  void add_run(std::vector<KeyEntry>&& stored, bool is_truncated);

  // ---- ordered rows. Each call covers a part of the fetch, from the end at which it starts.
  bool try_fetch_rows_from_memory();
  // Whether the next read gets more rows than the fetch needs, to fill a window (RowWindows).
  bool reads_ahead() const;
  // Returns the part of the fetch that a read has covered, and its live rows in ascending order.
  // `stored` is in the order of the fetch. `is_truncated` means that its range has more.
  RowWindows::Window merge_uncommitted_rows(std::vector<KeyEntry>&& stored, bool is_truncated);
  // Adds that part to the state, and shortens or ends the fetch.
  void add_rows(RowWindows::Window&& part);
  RowWindows::KeyName key_name() const { return {target_.hash, target_.bucket, target_.key}; }

  const types::DataType& type_;
  const Target target_;
  EntryLoad& load_;
  std::optional<std::shared_ptr<const KeyState>> cached_;  // set by the first lookup
};

}  // namespace vordb::vnode
