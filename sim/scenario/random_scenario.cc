#include "sim/scenario/random_scenario.h"

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/api/client_api.h"
#include "sim/random/chooser.h"
#include "sim/random/fault_kinds.h"
#include "sim/workload/redis_commands.h"

namespace vordb::sim {

namespace {

// Only braced lists may contain several draws, because they are evaluated in order.
class ScenarioDrawer {
 public:
  using Json = nlohmann::json;

  explicit ScenarioDrawer(uint64_t seed) : random_(seed ^ 0x5ce9a7105ce9a710) {
    json_ = {{"name", kRandomScenarioName}, {"minimum", {{"acknowledged", 0}}}};
    if (seed <= INT64_MAX) json_["seed"] = seed;
  }

  std::string draw() {
    draw_topology();
    draw_node();
    draw_clients();
    draw_buckets();
    draw_operations();
    draw_redis();
    // The largest drill spans two pages, which a throttled handoff would take too long to copy.
    const uint64_t most_keys = json_["node"].value("handoff_bytes_per_s", 0) == 0 ? 1'100 : 40;
    maybe_set(20, json_, "backup_keys",
              {10, 10, 40, std::min<uint64_t>(most_keys, 100), most_keys});
    draw_connections();
    draw_faults();
    // The checks of a low connection limit allow for only a few other clients.
    if (json_.contains("redis") && !json_["connections"].contains("max_connections"))
      maybe_set(35, json_["redis"], "job_workers", {2, 4, 8});
    return json_.dump();
  }

 private:
  uint64_t between(uint64_t low, uint64_t high) { return low + random_.next() % (high - low + 1); }
  bool chance(uint64_t percent) { return between(0, 99) < percent; }
  uint64_t pick(std::initializer_list<uint64_t> values) {
    return values.begin()[between(0, values.size() - 1)];
  }
  // Leaves the setting at its default in the other cases.
  void maybe_set(uint64_t percent, Json& object, const char* name,
                 std::initializer_list<uint64_t> values) {
    if (chance(percent)) object[name] = pick(values);
  }
  static std::string site_name(uint64_t site) { return {char('a' + site)}; }

  void draw_topology() {
    is_planned_ = chance(12);
    const uint64_t regions = pick({1, 1, 1, 1, 2, 2, 2, 3});
    const bool are_zones = regions > 1 && chance(15);
    sites_ = are_zones ? 1 : regions;
    count_ = regions == 1 ? pick({1, 2, 2, 2, 3, 3, 3, 3, 4, 5, 6}) : regions + between(0, 4);
    spares_ = count_ == 1 ? pick({0, 0, 2}) : pick({0, 1, 2, 2, 3});
    min_serving_ = between(1, count_ / sites_);
    if (chance(65)) min_serving_ = std::min<uint64_t>(count_ / sites_, 3);
    Json& nodes = json_["nodes"];
    nodes = {{"count", count_}, {"spare", spares_}, {"min_serving", min_serving_}};
    if (!are_zones) maybe_set(25, nodes, "zones", {2, 3});
    if (count_ > 1 && chance(20)) nodes["bootstrap"] = chance(50) ? "members" : "seeds";
    if (regions == 1) return;
    Json& sites = json_["sites"];
    for (uint64_t site = 0; site < regions; ++site) sites["names"].push_back(site_name(site));
    if (are_zones) sites["as_zones"] = true;
    round_trip_ms_ = pick({2, 20, 80, 200});
    sites["round_trip_ms"] = round_trip_ms_;
    maybe_set(25, sites, "kbit_per_s", {2'000, 10'000});
    maybe_set(25, sites, "loss_per_million", {1'000, 20'000});
    pinned_site_ = between(0, sites_ - 1);
    has_slow_site_ = sites_ > 1 && !is_planned_ && chance(6 * sites_);
    if (!has_slow_site_) return;
    sites["throttled_kbit_per_s"] = pick({300, 1'000});
    maybe_set(60, sites, "proxy_buffer_bytes", {1'000'000});
  }

  // W and R are rarely above the number of nodes, where no request could succeed.
  // `prefix` is that of the settings' names.
  void draw_quorums(Json& object, const std::string& prefix) {
    const uint64_t n = pick({1, 2, 3, 3, 3, 3, 4, 5});
    const uint64_t available = std::min(n, min_serving_);
    uint64_t w = between(1, available), r = between(1, available);
    // Unlike a number, a level may exceed the members of a cluster that has shrunk.
    const bool prefers_level = (w + r) % 2 == 0;
    const char* level = w == 2 && r == 1 ? "session" : nullptr;
    if (chance(30)) {
      w = r = 1;
      level = nullptr;
    }
    if (chance(45)) {
      w = r = std::min(n / 2 + 1, available);
      level = prefers_level ? "consistent" : nullptr;
    }
    if (chance(3)) {
      w = n;
      level = prefers_level ? "paranoid" : nullptr;
    }
    object["replication_n"] = n;
    if (level) object[prefix + "consistency"] = level;
    if (!level) object.update({{prefix + "write_quorum", w}, {prefix + "read_quorum", r}});
  }

  void draw_node() {
    Json& node = json_["node"];
    node = {{"shards", pick({1, 1, 1, 2, 2, 3, 5})},
            {"ring_size", pick({1, 2, 3, 4, 4, 8, 8, 16})},
            {"column_families", pick({1, 2, 4})}};
    if (count_ <= 3 && chance(1)) node["ring_size"] = 256;
    draw_quorums(node, "default_");
    maybe_set(60, node, "cache_bytes", {0, 2'048, 65'536});
    maybe_set(80, node, "sync_interval_ms", {100, 200, 200, 500});
    maybe_set(80, node, "ring_gossip_interval_ms", {500, 500, 1'000, 2'500});
    // Distant zones would suspect each other after every restart.
    if (sites_ == 1 && node.value("ring_gossip_interval_ms", 0u) < 12 * round_trip_ms_)
      node.erase("ring_gossip_interval_ms");
    maybe_set(60, node, "scrub_interval_ms", {0, 1'000, 5'000});
    maybe_set(92, node, "ttl_sweep_interval_ms", {100, 500, 2'000});
    if (chance(60)) {
      const uint64_t round_trip_ms = sites_ == 1 ? round_trip_ms_ : 0;
      node["write_quorum_timeout_ms"] = pick({1'000, 2'000}) + 10 * round_trip_ms;
      node["read_quorum_timeout_ms"] = pick({800, 1'500}) + 10 * round_trip_ms;
    }
    maybe_set(15, node, "max_requests_in_flight", {2, 16});
    maybe_set(15, node, "max_bytes_in_flight", {4'096, 100'000});
    maybe_set(50, node, "handoff_bytes_per_s", {0, 3'000, 3'000, 20'000});
    maybe_set(is_planned_ ? 50 : 0, node, "handoff_bytes_per_s", {1'000});
    maybe_set(50, node, "max_clock_drift_ms", {500, 500, 60'000});
    is_buffered_ = chance(30);
    if (is_buffered_) node["durability"] = "buffered";
    if (chance(8)) json_["cost"] = {{"event_us", pick({5, 20})}, {"record_us", pick({0, 5})}};
    if (chance(8)) json_["cost"]["message_us"] = pick({20, 100});
    if (chance(8)) json_["cost"]["script_step_us"] = pick({100, 2'000});
  }

  // A longer run has fewer requests per second, which keeps its cost about the same.
  void draw_clients() {
    duration_ms_ = pick({3'000, 6'000, 6'000, 12'000, 12'000, 24'000});
    if (json_["node"]["ring_size"] == 256) duration_ms_ = 3'000;
    json_["duration_ms"] = duration_ms_;
    const uint64_t clients = pick({1, 2, 4, 8});
    const uint64_t requests = has_slow_site_ ? 1'000 : pick({10, 100, 500, 500, 2'000});
    Json& json = json_["clients"];
    json = {{"count", clients}, {"max_think_us", 2'000 * duration_ms_ * clients / requests}};
    json["max_think_us"] = std::min<uint64_t>(json["max_think_us"].get<uint64_t>(), 5'000'000);
    maybe_set(50, json, "hot_keys", {1, 10});
    for (const char* name :
         {"hot_key", "idempotency_key", "causal_context", "pipeline", "sticky", "switch_node"})
      maybe_set(40, json, absl::StrCat(name, "_per_million").c_str(), {0, 0, 900'000});
    for (const char* name :
         {"quorum", "all_replicas", "expires_at", "disconnect", "resend", "timeout"})
      maybe_set(40, json, absl::StrCat(name, "_per_million").c_str(), {0, 200'000});
    maybe_set(12, json, "users", {1, 3});
    maybe_set(10, json, "malicious_clients", {1});
  }

  void draw_buckets() {
    // A cache: many large values that expire soon. They can exceed the capacity of a disk.
    if (has_slow_site_ || chance(is_planned_ ? 30 : 12)) {
      add_bucket(BucketType::kLww, false)
          .update({{"keys", 150}, {"max_value_bytes", 4'000}, {"ttl_seconds", pick({1, 3})}});
      json_["clients"]["hot_key_per_million"] = 0;
      maybe_set(is_planned_ ? 0 : 60, json_["node"], "disk_capacity_bytes", {150'000, 400'000});
    }
    for (uint64_t left = pick({1, 1, 2, 3, 5}); left > 0; --left) {
      const BucketType type = kNativeBucketTypes[between(0, 2)].type;
      const bool is_default = chance(25) && !has_bucket(row_of(type).default_bucket);
      Json& bucket = add_bucket(type, is_default);
      if (is_default) continue;
      if (chance(30)) {
        bucket["ttl_seconds"] = pick({1, 1, 3, 3'600});
      } else if (chance(15)) {
        bucket["recreate_during_run"] = true;
      }
    }
    if (!chance(8)) return;
    Json& changing = add_bucket(BucketType::kOrswot, false);
    changing["change_quorums"] = true;
    if (sites_ > 1) changing["site"] = site_name(pinned_site_);
  }

  bool has_bucket(const char* name) {
    const Json& buckets = json_["buckets"];
    return std::any_of(buckets.begin(), buckets.end(),
                       [&](const Json& bucket) { return bucket["name"] == name; });
  }

  Json& add_bucket(BucketType type, bool is_default) {
    Json bucket = {{"name", absl::StrCat("b", json_["buckets"].size())},
                   {"type", row_of(type).name},
                   {"keys", pick({1, 4, 4, 12, 40})}};
    if (is_default) {
      bucket.update({{"name", row_of(type).default_bucket}, {"default", true}});
    } else {
      draw_quorums(bucket, "");
    }
    if (type == BucketType::kLww) bucket["max_value_bytes"] = pick({0, 20, 20, 1'000});
    if (type == BucketType::kOrswot) bucket["elements"] = pick({1, 5, 5, 40});
    if (type == BucketType::kOrswot && chance(10)) bucket["large_set"] = true;
    if (sites_ > 1 && chance(40)) bucket["site"] = site_name(pinned_site_);
    json_["buckets"].push_back(std::move(bucket));
    return json_["buckets"].back();
  }

  // In other buckets, a damaged record excuses its key.
  void add_majority_bucket() {
    const bool is_set = chance(50);
    Json& bucket = add_bucket(is_set ? BucketType::kOrswot : BucketType::kLww, false);
    bucket.erase("consistency");
    bucket.update({{"replication_n", 3}, {"write_quorum", 2}, {"read_quorum", 2}});
    json_["operations"].update(
        {{is_set ? "set_add" : "put", 30}, {is_set ? "set_members" : "get", 100}});
  }

  // With no operation at all, the clients only send pings.
  void draw_operations() {
    const uint64_t percent = pick({0, 30, 30, 60, 60, 60, 90, 90, 100, 100});
    Json& operations = json_["operations"] = Json::object();
    for (const OperationRow& row : kNativeOperations) {
      if (row.operation == Operation::kPing || !chance(percent)) continue;
      const bool is_frequent = row.is_key_op && row.operation != Operation::kDelete;
      operations[row.name] = is_frequent ? pick({10, 30, 100}) : pick({1, 5, 10});
    }
    if (has_slow_site_) operations["put"] = 300;
  }

  void draw_redis() {
    if (!is_planned_ && !chance(55)) return;
    const uint64_t clients = pick({1, 3, 3, 6});
    const uint64_t connections = pick({30, 200, 600, 600});
    Json& redis = json_["redis"];
    redis = {{"clients", clients},
             {"activity_per_million", 5'000'000 * connections / (clients * duration_ms_)},
             {"flush_every_ms", pick({0, 1'000, duration_ms_ / 2, duration_ms_ / 2})}};
    if (sites_ > 1) redis["site"] = site_name(pinned_site_);
    maybe_set(8, redis, "large_key_per_million", {20'000});
    if (!chance(30)) return;
    for (const std::string& name : redis_data_commands()) {
      if (chance(15)) redis["commands"].push_back(name);
    }
  }

  void draw_connections() {
    Json& json = json_["connections"] = Json::object();
    maybe_set(30, json, "shutdown_delay_ms", {300, 1'500});
    if (is_planned_ || !chance(json_["clients"].contains("users") ? 60 : 20)) return;
    json["attack_per_million"] = pick({100'000, 500'000});
    maybe_set(50, json, "max_connections", {40 * json_["node"]["shards"].get<uint64_t>()});
    maybe_set(60, json, "max_held_bytes", {300'000});
    maybe_set(50, json, "idle_timeout_ms", {2'000});
    json_["cost"]["match_step_ns"] = 25;
    maybe_set(50, json_["cost"], "preemption_per_million", {2'000, 10'000});
  }

  bool is_possible(FaultKind kind) const {
    if (kind == FaultKind::kTargetedCrash || (is_planned_ && !is_planned_change(kind)))
      return false;
    if (kind == FaultKind::kPowerLoss) return !is_buffered_;
    if (kind == FaultKind::kIsolateSite) return json_.contains("sites");
    if (removes_site(kind)) return sites_ > 1;
    if (kind == FaultKind::kJoin || kind == FaultKind::kReplace) return spares_ > 0;
    return kind < FaultKind::kCrashAll || count_ + spares_ > 1;
  }

  static bool is_lasting(FaultKind kind) {
    return kind >= FaultKind::kWipe || kind == FaultKind::kBitRot;
  }
  static bool is_common(FaultKind kind) {
    return kind == FaultKind::kJoin || kind == FaultKind::kIsolateSite ||
           kind == FaultKind::kPause || kind == FaultKind::kCrash;
  }

  // Disk losses and operator actions get their own share, or the many other kinds would hide them.
  std::set<FaultKind> draw_many_kinds() {
    const uint64_t transient_percent = pick({0, 5, 10, 10, 20, 40});
    const uint64_t lasting_percent = is_planned_ ? 60 : pick({0, 10, 20, 20, 35});
    std::set<FaultKind> kinds;
    for (int number = 0; number < kFaultKinds; ++number) {
      const auto kind = FaultKind(number);
      const uint64_t percent = is_lasting(kind) ? lasting_percent : transient_percent;
      if (is_possible(kind) && chance(percent + 20 * is_common(kind))) kinds.insert(kind);
    }
    return kinds;
  }

  std::set<FaultKind> draw_few_kinds() {
    std::vector<FaultKind> candidates;
    for (int number = 0; number < kFaultKinds; ++number) {
      const auto kind = FaultKind(number);
      const bool is_silent = kind == FaultKind::kWrongClock || damages_record(kind);
      const size_t weight = is_common(kind) || is_silent ? 8 : is_lasting(kind) ? 2 : 1;
      if (is_possible(kind)) candidates.insert(candidates.end(), weight, kind);
    }
    std::set<FaultKind> kinds;
    for (uint64_t left = pick({1, 2, 2, 3}); left > 0; --left)
      kinds.insert(candidates[between(0, candidates.size() - 1)]);
    // New replicas must withstand each fault too.
    if (spares_ > 0 && chance(35)) kinds.insert(FaultKind::kJoin);
    return kinds;
  }

  // Many kinds of faults reach rare states, but also explain most errors. With few kinds, the
  // oracles are strict.
  void draw_faults() {
    Json& faults = json_["faults"] = {{"swarm", false}};
    if (has_slow_site_ && chance(50)) return;
    const bool has_few_kinds = !is_planned_ && chance(45);
    const std::set<FaultKind> kinds = has_few_kinds ? draw_few_kinds() : draw_many_kinds();
    if (std::ranges::any_of(kinds, damages_record) && min_serving_ >= 2) add_majority_bucket();
    for (const FaultKind kind : kinds) {
      faults[fault_setting_name(kind)] =
          duration_ms_ /
          (is_lasting(kind) || has_few_kinds ? pick({1, 2, 2, 3, 6}) : pick({2, 3, 6, 12}));
    }
    if (chance(has_few_kinds ? 70 : 40)) {
      faults["long_fault_per_million"] = pick({200'000, 700'000, 700'000});
      faults["long_fault_ms"] = duration_ms_;
    }
    if (has_few_kinds && chance(75)) return;
    if (is_planned_) return;
    maybe_set(20, faults, "targeted_crash_per_million", {100, 500});
    maybe_set(40, faults, "max_random_knobs", {2, 6});
    maybe_set(35, faults, "fault_points_per_million", {100'000, 300'000});
    if (count_ < 3 || !chance(4)) return;
    json_["permanent_faults_ms"] = 20'000;
    // Low limits would excuse most checks of quorum_available.
    json_["node"].erase("max_requests_in_flight");
    json_["node"].erase("max_bytes_in_flight");
  }

  Generator random_;
  Json json_;
  bool is_planned_ = false;  // nothing fails
  bool is_buffered_ = false;
  bool has_slow_site_ = false;  // its links carry less than the clients may write
  uint64_t sites_ = 1;
  uint64_t pinned_site_ = 0;  // serves the keys whose order is checked
  uint64_t round_trip_ms_ = 0;
  uint64_t count_ = 1;
  uint64_t spares_ = 0;
  uint64_t min_serving_ = 1;
  uint64_t duration_ms_ = 0;
};

}  // namespace

std::string draw_scenario(uint64_t seed) { return ScenarioDrawer(seed).draw(); }

}  // namespace vordb::sim
