// An in-memory reference model of core/env/batch.h and core/env/disk.h, and generators of random
// batches and reads for comparing a Disk implementation with it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/env/disk.h"
#include "sim/random/chooser.h"

namespace vordb::properties {

class DiskModel {
 public:
  explicit DiskModel(uint16_t families) : families_(families) {}

  void apply(const Batch& batch);
  ReadResult read(const ReadRequest& request) const;
  std::vector<Record> all_records(Family family) const;

  bool operator==(const DiskModel&) const = default;

 private:
  std::vector<std::map<std::string, std::string>> families_;
};

// Compares the status, the records and `more`.
bool equal(const ReadResult& a, const ReadResult& b);

// Returns 1 to 6 puts, erases and range erases over a small set of keys that start with `prefix`.
Batch random_batch(sim::Chooser& chooser, uint16_t families, const std::string& prefix);
// Returns a point or range read, possibly with limits, over keys that start with `prefix`.
ReadRequest random_read(sim::Chooser& chooser, uint16_t families, const std::string& prefix);

// Returns batch `n` (from 1) of the sequence used by the crash tests. It depends only on the
// arguments, so the crashing process and the verifying process generate the same batches. Batch n
// stores n under the key "n" of the meta family.
Batch numbered_batch(uint64_t seed, uint64_t n, uint16_t families);
// Returns the batch number stored under the key "n" in `records`, or 0 if there is none.
uint64_t last_batch_number(const std::vector<Record>& records);
// Returns the expected state after the first `count` numbered batches.
DiskModel model_after_batches(uint64_t seed, uint64_t count, uint16_t families);

}  // namespace vordb::properties
