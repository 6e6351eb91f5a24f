// An operator who fills a bucket, dumps it, and loads the dump into another bucket, with the real
// procedures of vordb-cli. A command that fails or is interrupted is resumed or repeated through
// another node. A dump that succeeds must have every key that any site has acknowledged, and after
// a load that succeeds, the bucket must equal the dump, even if it had other keys. In a recovered
// cluster, both must succeed.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "sim/machine/sim_tool.h"
#include "sim/scenario/scenario.h"
#include "sim/world/fault_injector.h"

namespace vordb::sim {

class BackupDrill {
 public:
  BackupDrill(const Scenario& scenario, FaultHost& host, Chooser& chooser, Findings& findings,
              Trace& trace, const uint64_t& now_us);

  void start();
  void poll() { tool_.poll(); }
  // Starts no further commands, except to complete a load.
  void wind_down() { is_winding_down_ = true; }
  // Call once the cluster has converged. With `is_healthy`, nothing keeps a command from
  // succeeding.
  void begin_audit(bool is_healthy);
  bool is_idle() const { return !tool_.is_running(); }
  void stop() { tool_.stop(); }
  // Ends the checks, because the drill's buckets may have been lost.
  void excuse() { is_excused_ = true; }
  // Ends them if a key of `bucket` may have been lost, and that is one of the drill's buckets.
  void record_key_loss(std::string_view bucket);

 private:
  struct Value {
    // One value or count, the members, or each "field=value", "member=score" or "index=element".
    std::multiset<std::string> items;
    uint64_t expires_at = 0;
    bool operator==(const Value&) const = default;
    std::string describe() const;
  };
  using Contents = std::map<std::string, Value>;

  ChoiceStream choices() { return chooser_.stream(StreamKind::kBackup); }
  // Runs the command through a random node. Only a write, or a transfer amid faults, can use
  // another site than `site_`. Only a transfer is interrupted.
  enum class Activity : uint8_t { kWrite, kTransfer, kOther };
  bool run(const std::string& name, const std::function<bool()>& command,
           Activity activity = Activity::kOther);
  bool is_partitioned() const;
  // Waits for a partition in half of the cases, and otherwise returns false.
  bool may_await_partition();
  bool create_bucket(const char* name, BucketType type);
  std::vector<pb::Request> plan_key(uint32_t number);
  void write_keys();
  // Creates the bucket if necessary. Returns whether the write was acknowledged.
  bool write_recent_key(const char* bucket, BucketType type, const std::string& key);
  bool dump(bool resumes);
  std::set<std::pair<uint32_t, uint32_t>> stopped_owners();
  void check_dump();
  bool load(bool resumes);
  void check_rejected_loads();
  Contents read_copy();
  void report(const std::string& text);

  const Scenario& scenario_;
  FaultHost& host_;
  Chooser& chooser_;
  Findings& findings_;
  BucketType type_ = BucketType::kLww;
  Contents written_;  // including the keys whose outcome is unknown
  std::set<std::string> acknowledged_;
  Contents dumped_;
  bool has_ttl_ = false;
  bool has_second_bucket_ = false;
  bool has_old_keys_ = false;  // the copy gets another key before each load, which must replace it
  std::vector<std::string> old_keys_;  // the acknowledged ones
  bool is_resumable_ = true;           // the latest dump has the binary format
  bool is_dumped_ = false;
  uint32_t load_attempts_ = 0;
  bool has_replaced_ = false;
  bool is_loaded_ = false;
  bool is_winding_down_ = false;
  uint32_t site_ = 0;  // another one in the audit, if that has been removed
  bool is_excused_ = false;
  SimTool tool_;
};

}  // namespace vordb::sim
