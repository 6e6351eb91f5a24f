// The buckets, keys, set elements and values of a simulated workload, addressed by index. Names
// sort in the order of their indices. A value identifies the client request that wrote it, and all
// its bytes are derived from that request, so corruption is detectable.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/api/client_api.h"

namespace vordb::sim {

struct WorkloadBucket {
  BucketConfig config;
  uint32_t keys = 1;
  uint32_t elements = 1;              // sets: number of distinct elements
  uint32_t max_value_bytes = 0;       // registers: maximum size, excluding the writer's ID
  bool is_default = false;            // one of the three built-in buckets
  bool recreate_during_run = false;   // deleted and recreated during the run
  bool large_set = false;             // a set that is read in pages
  bool open_loop = false;             // used only by the fixed-rate load generator
  bool is_scripted = false;           // used only by scripted steps
  bool change_quorums = false;        // used only by the BucketChangeLoad
  std::optional<uint32_t> site = {};  // the only site through which clients use it

  bool has_random_clients() const { return !open_loop && !is_scripted && !change_quorums; }
  VORDB_FIELDS(WorkloadBucket, config, keys, elements, max_value_bytes, is_default,
               recreate_during_run, large_set, open_loop, is_scripted, change_quorums, site)
};

class WorkloadKeyspace {
 public:
  explicit WorkloadKeyspace(std::vector<WorkloadBucket> buckets) : buckets_(std::move(buckets)) {}

  const std::vector<WorkloadBucket>& buckets() const { return buckets_; }
  const WorkloadBucket& bucket(uint32_t index) const { return buckets_[index]; }

  static std::string key_name(uint32_t key);
  static std::string element_name(uint32_t element);

  // Returns nullopt if `name` is not a generated name.
  static std::optional<uint32_t> key_index(std::string_view name);
  static std::optional<uint32_t> element_index(std::string_view name);

  // Returns the value that call `id` writes to this key.
  std::string value_of(uint32_t bucket, uint32_t key, uint64_t id) const;
  // The inverse of value_of(). Returns nullopt if `value` is corrupt or belongs to another key.
  std::optional<uint64_t> writer_of(uint32_t bucket, uint32_t key, std::string_view value) const;

 private:
  std::vector<WorkloadBucket> buckets_;
};

}  // namespace vordb::sim
