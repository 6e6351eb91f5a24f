// Computes the type, value and expiration time of a Redis key from its stored entries and the time
// (R1 to R3), and determines which entries can be garbage-collected (R5, R6). A member is an
// element or a hash field, and the header is the rest of the key (key_layout.h), including the
// summary that counts the members. A subtotal holds one replica's increments of a value.
//
// Overwriting or expiring a large set does not rewrite its members. Instead, each lifetime of a key
// is an instance, identified by its creation timestamp. Members and subtotals record their
// instance. Each SET starts a new one, at the timestamp of the string entry that it writes. An
// instance that was overwritten or has expired is obsolete, and its entries are invisible.
//
// Replicas that create a key concurrently start different instances. The newest one that is not
// obsolete determines the type and the expiration time; ties go to the higher Type. The
// other instances of that type are visible too unless obsolete, and those of other types are
// hidden.
//
// EXPIRE and PERSIST write the expiry entry. Besides the expiration time, it stores a cutoff
// timestamp. Instances before the cutoff stay obsolete, so a later EXPIRE cannot revive them.
//
// An expiration time applies to all instances before its horizon, which is that time or an earlier
// deletion of the key. A replica that knows the time creates no instance before the horizon, except
// by a SET, which replaces the time. Any other such instance is thus concurrent, and expires with
// the rest of the key. The expiration time in the string entry applies only to strings.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/crdt/key_state.h"
#include "core/types/redis/data/key_layout.h"
#include "core/types/redis/data/summary.h"

namespace vordb::redis {

// The value of a string or hash field. It points into the stored entry, unless increments were
// added to the value. It then owns the sum as a decimal string.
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
  // `state` must hold the whole header, and outlive the view. The type, instance, size and expiry
  // are fixed at construction, but values and members are read from `state` on each call.
  KeyView(const KeyState& state, uint64_t now_ms);
  // Returns a view in which only expiration times before `stable_time` have passed. The stable time
  // is the timestamp up to which this replica has merged the mutations of all owners.
  static KeyView at_stable_time(const KeyState& state, Hlc stable_time) {
    return {state, std::max<uint64_t>(stable_time.ms(), 1) - 1};
  }

  Type type() const { return type_; }
  bool exists() const { return type_ != Type::kNone; }
  // The newest instance that is not obsolete, which new members and subtotals join; 0 if the key is
  // absent.
  Hlc instance() const { return instance_; }
  // Unix time in milliseconds; 0 if the key is absent or does not expire.
  uint64_t expires_at_ms() const { return exists() ? expiry_of(type_, instance_) : 0; }
  // Whether expires_at_ms() is the database's default, because no command has set one.
  bool has_default_expiry() const { return instance_ < expiry_.horizon && expiry_.is_default; }
  // The number of members.
  uint64_t size() const;
  const Summary& summary() const { return summary_; }
  const KeyState& state() const { return state_; }

  // Returns nullopt unless the key is a string.
  std::optional<Value> string() const;
  // Returns the value or encoded score of a member (empty in a set), or nullopt if the member
  // is absent. `member` is a member_subkey(), and the member's entries must be loaded. The caller
  // must check the type of the key.
  std::optional<Value> member(std::string_view member) const;
  // Returns the write in a member's entry that is in effect, or null if all are obsolete.
  const crdt::Payload* latest_write(Type type, const crdt::Entry& entry) const;
  // Returns the time at which a hash field was added, or nullopt if it is absent. The fields of a
  // small hash are listed in this order (R10).
  std::optional<Hlc> added_at(std::string_view field) const;
  // Returns the subkeys of the loaded, visible members that have names, starting at the subkey
  // `begin`.
  std::vector<std::string_view> members(std::string_view begin = {}) const;

  // Whether the instance has been overwritten or has expired (R2).
  bool is_obsolete(Type type, Hlc instance) const;
  // Instances before this timestamp are permanently obsolete, even if the expiration time changes.
  Hlc replaced_before() const { return std::max(string_.hlc, expiry_.cutoff); }
  // Returns the timestamp before which all instances with members are obsolete. Unlike
  // replaced_before(), it also accounts for an expiration time that has passed.
  Hlc obsolete_before() const;
  // Whether the key stores members of `type` (kNone: any type) from `instance` or a later one.
  bool has_members_since(Type type, Hlc instance) const;
  // Returns the cutoff to store in a new expiry entry. It is above all obsolete instances (R4).
  Hlc next_cutoff() const;
  // Whether the string entry, which SET writes, holds a value that is not obsolete.
  bool has_string_value() const;

  // ---- garbage collection
  // Whether the key has entries that are not obsolete, but hidden because another type won (R3).
  bool has_type_conflict() const;
  // Whether the expiry entry or its cutoff is newer than the string entry, and so applies to it.
  bool expiry_applies_to_string() const;
  // Whether the string entry or the expiry entry is no longer needed (R6). Call these on a view
  // from at_stable_time(). The caller must check that no older entry can still arrive.
  bool can_drop_string() const;
  bool can_drop_expiry() const;
  // Whether the expiry entry is in effect and has not passed, so that no owner may drop it.
  bool has_pending_expiry() const { return expiry_.is_open && !has_passed(expiry_.expires_at_ms); }
  // Like can_drop_expiry(), for only the cutoff.
  bool can_clear_cutoff() const;
  // Whether no stored instance is before the expiry entry's horizon, but its time is still pending
  // and would apply to a new instance, as after the removal of a set's last member. A mutation must
  // delete the entry before it can be dropped (R5). Use at_stable_time() here too.
  bool is_expiry_abandoned() const;
  // Returns the earliest time at which one of the key's entries can be garbage-collected, or
  // nullopt. Subtotals whose increments were all canceled (reset), as by DEL or HSET, are collected
  // individually and do not count. The result does not depend on the view's time.
  std::optional<Hlc> due_time() const;

 private:
  struct StringEntry {
    bool exists = false;
    bool has_value = false;  // false for a tombstone
    Hlc hlc;
    Hlc horizon;  // `expires_at_ms` applies to the string instances in [hlc, horizon)
    uint64_t expires_at_ms = 0;
  };
  struct ExpiryEntry {
    bool exists = false;
    bool is_open = false;  // has a time, passed or not, that no later SET or deletion has ended
    Hlc hlc;
    Hlc horizon;  // `expires_at_ms` applies to the instances before this one
    Hlc cutoff;
    uint64_t expires_at_ms = 0;
    bool is_default = false;
  };
  struct Instance {
    Type type = Type::kNone;
    Hlc created;
    bool is_string_value = false;  // from the string entry, not from a subtotal
  };

  uint64_t expiry_of(Type type, Hlc instance) const;
  bool has_passed(uint64_t time_ms) const { return time_ms != 0 && time_ms <= now_ms_; }
  bool has_data_before(Hlc time) const;
  bool is_string_needed() const;
  bool is_expiry_unused() const { return expiry_.exists && !has_data_before(expiry_.horizon); }
  // Adds all replicas' subtotals to the stored value `text`.
  std::optional<Value> add_subtotals(Type type, const std::string* text,
                                     std::span<const KeyEntry> subtotals) const;

  const KeyState& state_;
  const uint64_t now_ms_;
  const Summary summary_;
  StringEntry string_;
  ExpiryEntry expiry_;
  absl::InlinedVector<Instance, 4> instances_;  // all stored instances, even obsolete ones
  Type type_ = Type::kNone;
  Hlc instance_;
};

}  // namespace vordb::redis
