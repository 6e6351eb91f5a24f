// The records of a simulated disk, by column family. Families are copy-on-write: a copy costs one
// pointer per family, plus one per record at the first write. This keeps snapshots, backups and
// simulation checkpoints cheap. The digest depends only on the contents, not the write order.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "core/env/disk.h"

namespace vordb::sim {

enum class RecordCorruption : uint8_t {
  kNone,
  kDetectable,  // the disk's checksum detects it
  kSilent,      // flipped bits that the disk's checksum misses
};

// Immutable once stored, because copies share it.
struct SimRecord {
  std::string key;
  std::string value;
  RecordCorruption corruption = RecordCorruption::kNone;
  bool operator==(const SimRecord&) const = default;
};

// Returns the half-open range of keys that a read has covered. It stops at a limit, if any.
inline std::pair<std::string, std::string> covered_range(const ReadRequest& request,
                                                         const ReadResult& result) {
  if (request.is_point()) return {request.begin, request.begin + '\0'};
  if (!result.more || result.records.empty()) return {request.begin, request.end};
  if (request.is_reverse) return {result.records.back().key, request.end};
  return {request.begin, result.records.back().key + '\0'};
}

class SimRecordStore {
 public:
  using RecordPtr = std::shared_ptr<const SimRecord>;
  struct KeyLess {
    using is_transparent = void;
    static std::string_view key(std::string_view key) { return key; }
    static std::string_view key(const RecordPtr& record) { return record->key; }
    template <typename A, typename B>
    bool operator()(const A& a, const B& b) const {
      return key(a) < key(b);
    }
  };
  using RecordSet = absl::btree_set<RecordPtr, KeyLess>;

  // The state of one key before a write.
  struct Undo {
    vordb::Family family;
    std::string key;
    RecordPtr before;  // null: the key was absent
  };

  // `family_count` includes the meta family.
  explicit SimRecordStore(uint16_t family_count);

  // If `undo` is not null, appends the entries that undo() needs to roll the write back.
  void apply(const Batch::Write& write, std::vector<Undo>* undo);
  // Marks the end of one atomic write (a commit group).
  void end_group() { ++group_count_; }
  uint64_t group_count() const { return group_count_; }
  // Rolls back the last group. `undo` must contain the entries of all its writes.
  void undo(const std::vector<Undo>& undo);

  // Ignores `request.snapshot`. The status is DataLoss if a record that is read fails its checksum.
  ReadResult read(const ReadRequest& request) const;

  // Null when the key is absent. Valid until the next change.
  const SimRecord* find(vordb::Family family, std::string_view key) const;
  void set(vordb::Family family, SimRecord record);

  const RecordSet& family(vordb::Family family) const;
  uint16_t family_count() const { return uint16_t(families_.size()); }
  uint64_t size() const;
  uint64_t bytes() const { return bytes_; }  // of all keys and values

  // A 128-bit sum of the hashes of all records, maintained incrementally.
  std::pair<uint64_t, uint64_t> digest() const { return digest_; }

 private:
  RecordSet& mutable_family(vordb::Family family);
  // `times` is 1 to add the record to the digest, or uint64_t(-1) to subtract it.
  void update_digest(vordb::Family family, const SimRecord& record, uint64_t times);
  void put(vordb::Family family, RecordPtr record, std::vector<Undo>* undo);
  void erase(vordb::Family family, RecordSet::iterator at, std::vector<Undo>* undo);

  std::vector<std::shared_ptr<RecordSet>> families_;
  std::pair<uint64_t, uint64_t> digest_{0, 0};
  uint64_t bytes_ = 0;
  uint64_t group_count_ = 0;
};

}  // namespace vordb::sim
