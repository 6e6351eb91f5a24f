// The type, value and expiration time of a Redis key, as a pure function of its entries and the
// time (R1 to R3), and the garbage among those entries (R5, R6).
//
// A key that is replaced or created again is a new instance, identified by its creation timestamp.
// Every entry names its instance, so that one write to the header can hide any number of members.
// Rule numbers refer to docs/internals/redis.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/crdt/key_state.h"
#include "core/redis/data/key_layout.h"
#include "core/redis/data/summary.h"

namespace vordb::redis {

// The value of a string or a field: either a view into its entry, or the text of a sum.
class Value {
 public:
  explicit Value(std::string_view stored) : stored_(stored) {}
  explicit Value(__int128 sum);
  std::string_view text() const { return sum_.empty() ? stored_ : sum_; }

 private:
  std::string_view stored_;
  std::string sum_;
};

class KeyView {
 public:
  // `state` must hold the whole header, and outlive the view. The view reflects the header as of
  // its construction, but the current values and members.
  KeyView(const KeyState& state, uint64_t now_ms);
  // Returns a view in which only the expiration times before `stable_time` have passed.
  static KeyView at_stable_time(const KeyState& state, Hlc stable_time) {
    return {state, std::max<uint64_t>(stable_time.ms(), 1) - 1};
  }

  Type type() const { return type_; }
  bool exists() const { return type_ != Type::kNone; }
  Hlc instance() const { return instance_; }
  // Unix time in milliseconds; 0 if the key is absent or does not expire.
  uint64_t expires_at_ms() const { return exists() ? expiry_of(type_, instance_) : 0; }
  // The number of members of a set or hash.
  uint64_t size() const;
  const Summary& summary() const { return summary_; }

  // Returns nullopt unless the key is a string.
  std::optional<Value> string() const;
  // Returns the value of a field, an empty value for a set member, or nullopt if the member is
  // absent. `member` is its subkey, and its entries must be loaded.
  std::optional<Value> member(std::string_view member) const;
  // Returns the subkeys of the loaded members that are present, from the subkey `begin` on.
  std::vector<std::string_view> members(std::string_view begin = {}) const;

  // R2. Instances before replaced_before() stay obsolete, whatever happens to the deadline.
  bool is_obsolete(Type type, Hlc instance) const;
  Hlc replaced_before() const { return std::max(string_.hlc, deadline_.cutoff); }
  // Sets and hashes are obsolete exactly if their instance is before this timestamp.
  Hlc obsolete_before() const;
  // Whether the summary counts members of `type` (kNone: any) with at least this instance.
  bool has_members_since(Type type, Hlc instance) const;
  // The cutoff of a deadline that is written now (R4).
  Hlc next_cutoff() const;
  // Whether the string entry holds a value that is not obsolete.
  bool has_string_value() const;

  // ---- garbage collection
  // Whether entries that are not obsolete have lost to the current type.
  bool has_losers() const;
  // Whether the deadline entry has a part in when the string entry becomes obsolete.
  bool is_string_under_deadline() const;
  // R6, without its conditions on replication. The time of the view must be the stable time.
  bool can_drop_string() const;
  bool can_drop_deadline() const;
  bool can_clear_cutoff() const;
  // The earliest time at which the key has garbage, or nullopt. Independent of the view's time.
  std::optional<Hlc> due_time() const;

 private:
  struct StringEntry {
    bool exists = false;
    bool has_value = false;
    Hlc hlc;
    uint64_t expires_at_ms = 0;
  };
  struct DeadlineEntry {
    bool exists = false;
    Hlc hlc;
    Hlc cutoff;
    uint64_t expires_at_ms = 0;
  };
  struct Instance {
    Type type = Type::kNone;
    Hlc created;
    bool is_string_value = false;
  };

  uint64_t expiry_of(Type type, Hlc instance) const;
  bool has_passed(uint64_t time_ms) const { return time_ms != 0 && time_ms <= now_ms_; }
  bool has_data_before(Hlc time) const;
  bool is_string_needed() const;
  std::optional<Value> add_shares(Type type, const std::string* text,
                                  std::span<const KeyEntry> shares) const;

  const KeyState& state_;
  const uint64_t now_ms_;
  const Summary summary_;
  StringEntry string_;
  DeadlineEntry deadline_;
  absl::InlinedVector<Instance, 4> instances_;  // of all stored data, obsolete or not
  Type type_ = Type::kNone;
  Hlc instance_;
};

// Returns the latest instance among the live dots of a member or share, or 0 if there are none.
Hlc latest_instance(const crdt::Entry& entry);

}  // namespace vordb::redis
