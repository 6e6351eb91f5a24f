// Causal deltas: the dots and entries that must travel in one message (D3). A dot brings the
// entries that it touched, an entry the logged dots that touched it and that the receiver lacks,
// and any of these the key's deadline. A hot entry may have millions of such dots. It brings a few
// of them, the newest of each replica, and the key's purges, so that the cost of a causal delta
// does not grow with the backlog.
//
// A causal delta is collected in several reads, all from one view of the disk. The clock comes from
// the same view, so that an entry is filled by exactly the base that stripped it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/configuration.h"
#include "core/crdt/key_state.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/disk.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/body_size.h"
#include "core/vnode/state/dot_log.h"

namespace vordb::pb {
class Updates;
}

namespace vordb::vnode {

class CausalDelta {
 public:
  // The part of one key, which is never split.
  struct Key {
    BucketId bucket = 0;
    std::string key;
    std::vector<LoggedDot> dots;
    std::vector<KeyEntry> entries;
    void add_to(pb::Updates* updates) const;
    VORDB_FIELDS(Key, bucket, key, dots, entries)
  };

  // Where the data lies, and how much goes into one message.
  struct Bounds {
    PlacementId id;
    SnapshotId view = 0;
    size_t key_bytes_max = 0;  // of one key's part
    BodyLimits body;
    crdt::VnodeClock known = {};  // dots that every receiver has
    VORDB_FIELDS(Bounds, id, view, key_bytes_max, body, known)
  };

  // The causal delta of the requested dots, which are ascending. It ends early once a body is full.
  static CausalDelta of_dots(const Bounds& bounds, std::vector<crdt::Dot> dots);
  static CausalDelta of_entries(const Bounds& bounds, BucketId bucket, std::string key,
                                const std::vector<std::string>& subkeys);

  SnapshotId view() const { return bounds_.view; }

  // The next read, from the family `data` of the entries; nullopt: the causal delta is complete.
  std::optional<ReadRequest> next_read(Family data);
  // Takes the result of that read. NotFound: the vnode has no record yet; DataLoss: damage.
  absl::Status take(const ReadResult& result, const Configuration& configuration);

  const std::vector<Key>& keys() const { return done_; }
  size_t bytes() const { return size_.bytes; }  // approximate size of `keys()` in a message
  // The first requested dot that only a snapshot can bring. Either it is not in the log (deleted,
  // or never logged here), or its causal delta exceeds one message.
  const std::optional<crdt::Dot>& unlogged() const { return unlogged_; }
  // The dots that this message brings: requested ones and those that must go with them.
  const absl::btree_set<crdt::Dot>& settled() const { return settled_; }
  bool says_nothing() const { return done_.empty() && voids_.empty() && !unlogged_; }
  // Adds everything but the time.
  void add_to(pb::Updates* updates) const;

 private:
  // The search for the dots of one replica that touched one entry: first a page of the oldest,
  // then, if there are more, the newest.
  struct TouchSearch {
    std::string subkey;
    crdt::ReplicaId replica;
    uint64_t from = 0;    // the counter at which the next read starts
    uint64_t last = 0;    // no later counter touched the entry
    uint64_t newest = 0;  // the highest counter found; 0: the first page was not read yet
    uint64_t stride = 1;
    VORDB_FIELDS(TouchSearch, subkey, replica, from, last, newest, stride)
  };
  // The part of a key that is being collected.
  struct Work {
    Key key;
    absl::btree_set<std::string> subkeys;  // the causal delta so far
    absl::btree_set<crdt::Dot> found;
    std::vector<std::string> untouched;  // those of `subkeys` for which no dots were looked up yet
    std::vector<TouchSearch> searches;
    std::vector<crdt::Dot> unread;  // those of `found` with a record that was not read yet
    size_t bytes = 0;               // approximate size in a message
    bool omits_dots = false;
    bool purges_read = false;
    VORDB_FIELDS(Work, key, subkeys, found, untouched, searches, unread, bytes, omits_dots,
                 purges_read)
  };
  enum class Reading : uint8_t { kBase, kRequested, kTouches, kPurges, kRecord, kEntry };

  explicit CausalDelta(const Bounds& bounds) : bounds_(bounds) {}

  ReadRequest point(Family data, Table table, std::string_view name) const;
  ReadRequest read_requested(Family data);
  std::optional<ReadRequest> read_of_work(Family data);
  void plan_searches(Work& work) const;
  static void add_subkey(Work& work, const std::string& subkey);
  void add_found(const crdt::Dot& dot);
  absl::Status take_base(const ReadResult& result);
  absl::Status take_requested(const ReadResult& result, const Configuration& configuration);
  void take_touches(const ReadResult& result);
  absl::Status take_record(const crdt::Dot& dot, const Record& row,
                           const Configuration& configuration);
  absl::Status take_entry(const ReadResult& result);

  Bounds bounds_;
  Reading reading_ = Reading::kBase;
  std::optional<crdt::VnodeClock> clock_;
  std::vector<crdt::Dot> wanted_;  // requested dots, the next one at the back
  BodySize requested_;             // of their records that were read
  size_t run_ = 0;                 // the number of requested dots that are being read,
  crdt::Dot dot_;                  // or the dot whose record is,
  std::string subkey_;             // or the subkey whose entry is
  std::vector<Work> works_;        // the keys of the requested dots
  absl::btree_map<std::pair<BucketId, std::string>, size_t> work_of_key_;
  size_t next_work_ = 0;
  std::vector<Key> done_;
  BodySize size_;                       // of `done_`
  absl::btree_set<crdt::Dot> settled_;  // dots of `done_`, and `voids_`
  std::vector<crdt::Dot> voids_;
  std::optional<crdt::Dot> unlogged_;
  VORDB_FIELDS(CausalDelta, bounds_, reading_, clock_, wanted_, requested_, run_, dot_, subkey_,
               works_, work_of_key_, next_work_, done_, size_, settled_, voids_, unlogged_)
};

}  // namespace vordb::vnode
