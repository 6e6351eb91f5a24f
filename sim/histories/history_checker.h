// Checks the final state of a randomized vnode test against the operations of its clients. The
// checks hold for any delivery order: a removal affects only the elements that its client observed,
// and a write supersedes the values that its client read.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/ids.h"

namespace vordb::sim {

class HistoryChecker {
 public:
  using Key = std::pair<BucketId, std::string>;
  // Returns the timestamp of an operation, or 0 if it was not acknowledged.
  using AckTimestampFn = std::function<uint64_t(OpId)>;

  // Returns a new logical time, greater than all earlier ones. Use it to timestamp a read.
  uint64_t next_time() { return ++time_; }

  void record_put(const Key& key, const std::string& value, OpId op);
  void record_delete(const Key& key, OpId op);
  // Records that the put or delete `op` was issued by a client that had read `observed`.
  void record_overwrite(const Key& key, OpId op, const std::string& observed);
  void record_add(const Key& key, const std::string& element, OpId op);
  // Records that a client removed an element after reading the set at `read_time`.
  void record_remove(const Key& key, const std::string& element, uint64_t read_time);
  // Records that a client deleted the whole set after reading it at `read_time`.
  void record_set_delete(const Key& key, uint64_t read_time);
  // Records that `op` removes the element `observed`, which its client had read.
  void record_observed_removal(const Key& key, OpId op, const std::string& observed);
  void record_increment(const Key& key, int64_t delta, OpId op);
  // Records that `op` deletes a counter whose value its client had read as `observed`. Each
  // increment of this counter must be a distinct bit, so that a total identifies its increments.
  void record_reset(const Key& key, OpId op, int64_t observed);
  // Records that `element` was added to an expired set that had contained `expired`.
  void record_renewal(const std::string& element, std::vector<std::string> expired);

  // Checks that no expired element coexists with the element that renewed its set.
  // `stored_elements` is the set on one replica, including hidden elements. All check_*() methods
  // return a description of the violation, or an empty string.
  std::string check_expiry(const std::set<std::string>& stored_elements) const;

  // The following checks detect data that was never written. check_register() and check_set() also
  // detect lost or resurrected data if `disks_intact` is true (no disk lost data). The counter
  // checks require intact disks.
  std::string check_register(const Key& key, const std::string* value, bool disks_intact,
                             const AckTimestampFn& ack_timestamp) const;
  std::string check_set(const Key& key, const std::set<std::string>& elements, bool disks_intact,
                        const AckTimestampFn& ack_timestamp) const;
  std::string check_counter(const Key& key, int64_t total,
                            const AckTimestampFn& ack_timestamp) const;
  std::string check_bit_counter(const Key& key, int64_t total,
                                const AckTimestampFn& ack_timestamp) const;

 private:
  struct Write {
    OpId op = 0;
    uint64_t time = 0;
    int64_t delta = 0;
  };
  struct Register {
    std::map<std::string, OpId> puts;
    std::vector<OpId> deletions;
    std::vector<std::pair<OpId, std::string>> overwrites;
  };
  struct Set {
    std::map<std::string, std::vector<Write>> additions;
    std::map<std::string, uint64_t> removal_times;  // time of the latest removal
    std::vector<std::pair<OpId, std::string>> observed_removals;
    uint64_t delete_time = 0;
  };
  struct Counter {
    std::vector<Write> increments;
    std::vector<Write> resets;  // `delta` is the observed total
  };
  struct Renewal {
    std::string element;
    std::vector<std::string> expired;
  };

  std::map<Key, Register> registers_;
  std::map<Key, Set> sets_;
  std::map<Key, Counter> counters_;
  std::vector<Renewal> renewals_;
  uint64_t time_ = 0;
};

}  // namespace vordb::sim
