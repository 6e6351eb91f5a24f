#include "sim/world/backup_drill.h"

#include <algorithm>
#include <istream>
#include <sstream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "core/tool/command_error.h"
#include "core/tool/dump.h"
#include "core/tool/dump_file.h"
#include "core/tool/load.h"
#include "sim/checkers/redis_model.h"

namespace vordb::sim {

namespace {

constexpr char kSavedBucket[] = "drill-saved";
constexpr char kCopyBucket[] = "drill-copy";
constexpr char kSecondBucket[] = "drill-other";  // is dumped, but not loaded
constexpr char kDumpFile[] = "dump";
constexpr char kStateFile[] = "dump.load-state";
constexpr int kDrillRetrySeconds = 5;
constexpr int kMaxFinalAttempts = 2;
constexpr uint64_t kDrillPauseMs = 500;
constexpr uint32_t kDrillTtlSeconds = 86'400;
constexpr uint32_t kItemsPerRequest = 550;  // two requests exceed a page of the dump
// A list has one request, because two could be applied in either order. The dump still splits it.
constexpr uint32_t kLargeListItems = 999;

pb::Request redis_request(const char* bucket, const std::vector<RedisCommand>& commands) {
  pb::Request request;
  request.mutable_redis()->set_bucket(bucket);
  request.mutable_redis()->set_key(commands[0][1]);
  for (const RedisCommand& command : commands)
    *request.mutable_redis()->mutable_commands() += to_resp(command);
  return request;
}

pb::Request native_write(const char* bucket, BucketType type, const std::string& key,
                         const std::vector<std::string>& items, uint64_t expires_at) {
  pb::Request request;
  const auto address = [&](auto* body) {
    body->set_bucket(bucket);
    body->set_key(key);
    body->set_expires_at(expires_at);
    return body;
  };
  if (type == BucketType::kLww) {
    address(request.mutable_put())->set_value(items[0]);
  } else if (type == BucketType::kOrswot) {
    address(request.mutable_set_add())->mutable_elements()->Add(items.begin(), items.end());
  } else {
    address(request.mutable_counter_increment())->set_amount(std::stoi(items[0]));
  }
  return request;
}

// The number of a Redis key determines its type.
enum DrillType : uint8_t { kDrillString, kDrillSet, kDrillHash, kDrillSortedSet, kDrillList };
constexpr const char* kDrillWrites[] = {"SET", "SADD", "HSET", "ZADD", "RPUSH"};
DrillType redis_type_of(const std::string& key) {
  return DrillType(std::stoul(key.substr(1)) % std::size(kDrillWrites));
}

RedisCommand redis_read(const std::string& key) {
  const RedisCommand reads[] = {{"GET", key},
                                {"SMEMBERS", key},
                                {"HGETALL", key},
                                {"ZRANGE", key, "0", "-1", "WITHSCORES"},
                                {"LRANGE", key, "0", "-1"}};
  return reads[redis_type_of(key)];
}

pb::Request redis_write(const std::string& key, const std::vector<std::string>& items,
                        uint64_t expires_at) {
  std::vector<RedisCommand> commands = {{kDrillWrites[redis_type_of(key)], key}};
  for (const std::string& item : items) {
    std::vector<std::string> parts = absl::StrSplit(item, '=');
    if (redis_type_of(key) == kDrillSortedSet) std::swap(parts[0], parts[1]);
    commands[0].insert(commands[0].end(), parts.begin() + (redis_type_of(key) == kDrillList),
                       parts.end());
  }
  if (expires_at != 0) commands.push_back({"PEXPIREAT", key, std::to_string(expires_at)});
  return redis_request(kSavedBucket, commands);
}

// A dump of all buckets would take too long with the data of more clients.
bool may_dump_all_buckets(const Scenario& scenario) {
  return scenario.workload.clients == 1 && scenario.redis.clients == 0;
}

}  // namespace

std::string BackupDrill::Value::describe() const {
  return absl::StrCat(items.size() > 3 ? absl::StrCat(items.size(), " items")
                                       : "'" + absl::StrJoin(items, ",") + "'",
                      expires_at == 0 ? "" : absl::StrCat(" until ", expires_at));
}

BackupDrill::BackupDrill(const Scenario& scenario, FaultHost& host, Chooser& chooser,
                         Findings& findings, Trace& trace, const uint64_t& now_us)
    : scenario_(scenario),
      host_(host),
      chooser_(chooser),
      findings_(findings),
      tool_(trace, now_us) {}

void BackupDrill::start() {
  if (scenario_.backup_keys == 0) return;
  // Counters are the hardest to load.
  constexpr BucketType kTypes[] = {BucketType::kLww, BucketType::kOrswot, BucketType::kRedis,
                                   BucketType::kPnCounter, BucketType::kPnCounter};
  type_ = kTypes[choices().below(Decision::kBucket, std::size(kTypes))];
  has_ttl_ = choices().chance(Decision::kOperation, 500'000);
  has_old_keys_ = choices().chance(Decision::kBucket, 500'000);
  tool_.start([this] {
    while (!run("bucket create", [this] { return create_bucket(kSavedBucket, type_); })) {
      if (is_winding_down_) return;
    }
    // Keys that are written during a partition differ between the replicas when the dump begins.
    if (!may_await_partition())
      tool_.sleep_ms(choices().below(Decision::kThinkTime, scenario_.duration_ms / 2));
    write_keys();
    has_second_bucket_ = choices().chance(Decision::kBucket, 500'000) &&
                         write_recent_key(kSecondBucket, BucketType::kLww, "k0");
    for (bool resumes = false; !is_winding_down_ && !dump(resumes);)
      resumes = !resumes && is_resumable_ && tool_.exists(StagedOutput::partial_path(kDumpFile));
    for (int final_attempts = 0; is_dumped_ && !is_loaded_ && final_attempts < kMaxFinalAttempts;) {
      final_attempts += is_winding_down_;
      load(tool_.exists(kStateFile) && choices().chance(Decision::kOperation, 750'000));
    }
  });
}

void BackupDrill::record_key_loss(std::string_view bucket) {
  is_excused_ |= bucket == kSavedBucket || bucket == kCopyBucket || bucket == kSecondBucket;
}

bool BackupDrill::run(const std::string& name, const std::function<bool()>& command,
                      Activity activity) {
  std::vector<uint32_t> machines = host_.machines_in_service();
  const bool uses_any_site =
      activity == Activity::kWrite || (activity == Activity::kTransfer && !is_winding_down_);
  std::erase_if(machines, [&](uint32_t machine) {
    return (!uses_any_site && machine % scenario_.workload.sites != site_) ||
           !host_.accepts_clients(machine) || !host_.machine(machine).is_up();
  });
  if (!machines.empty()) {
    tool_.select(host_.machine(machines[choices().below(Decision::kNode, machines.size())]));
    if (activity == Activity::kTransfer && !is_winding_down_ &&
        choices().chance(Decision::kDisconnect, 600'000)) {
      const uint64_t waits = 1 + choices().below(Decision::kDisconnectDelay, 10 + written_.size());
      tool_.interrupt_after(waits, choices().chance(Decision::kResetConnection, 400'000));
    }
    if (tool_.try_command(name, command)) return true;
  }
  tool_.sleep_ms(kDrillPauseMs);
  return false;
}

bool BackupDrill::is_partitioned() const {
  for (uint32_t from = 0; from < host_.links().machine_count(); ++from) {
    for (uint32_t to = 0; to < host_.links().machine_count(); ++to) {
      if (!host_.links().is_connected(from, to)) return true;
    }
  }
  return false;
}

bool BackupDrill::may_await_partition() {
  if (!choices().chance(Decision::kOperation, 500'000)) return false;
  tool_.await(scenario_.duration_ms * 3 / 4, [&] { return is_winding_down_ || is_partitioned(); });
  return true;
}

bool BackupDrill::create_bucket(const char* name, BucketType type) {
  pb::Request request;
  pb::BucketConfig& config = *request.mutable_create_bucket()->mutable_config();
  config.set_name(name);
  config.set_type(to_string(type));
  config.set_ttl_seconds(has_ttl_ && type != BucketType::kRedis ? kDrillTtlSeconds : 0);
  return !BulkClient(tool_, kDrillRetrySeconds).call(request).has_error();
}

// The node of the next command may know neither the key nor its bucket. A write whose outcome is
// unknown may be applied at any later time, so callers check only acknowledged ones.
bool BackupDrill::write_recent_key(const char* bucket, BucketType type, const std::string& key) {
  may_await_partition();
  const pb::Request request = type == BucketType::kRedis
                                  ? redis_request(bucket, {{"SET", key, "1"}})
                                  : native_write(bucket, type, key, {"1"}, 0);
  const auto write = [&] {
    const auto buckets = BulkClient(tool_, kDrillRetrySeconds).initial_buckets().buckets();
    if (!std::ranges::contains(buckets, bucket, &pb::BucketConfig::name))
      create_bucket(bucket, type);
    return !tool_.call(request).value().value().starts_with('-');
  };
  return run(absl::StrCat("a write to ", bucket), write, Activity::kWrite);
}

// In a larger drill, the first key of each type with items is large.
std::vector<pb::Request> BackupDrill::plan_key(uint32_t number) {
  const std::string key = absl::StrCat("k", number);
  const bool is_redis = type_ == BucketType::kRedis;
  const DrillType redis_type = is_redis ? redis_type_of(key) : kDrillString;
  const bool is_list = redis_type == kDrillList;
  const bool has_items = type_ == BucketType::kOrswot || redis_type != kDrillString;
  // A script loads a list. With `script_step_us`, each item would count as a slow step of it.
  const bool is_large = has_items && scenario_.backup_keys >= 100 && number <= (is_redis ? 4 : 1) &&
                        (!is_list || scenario_.cost.script_step_us == 0);
  Value& value = written_[key];
  if (has_ttl_ && (!is_redis || number % 2 == 1))
    value.expires_at = tool_.wall_ms() + 500 * kDrillTtlSeconds + number;
  std::vector<pb::Request> requests;
  while (requests.size() < 1u + (is_large && !is_list)) {
    std::vector<std::string> items(!is_large ? 1 + has_items
                                   : is_list ? kLargeListItems
                                             : kItemsPerRequest);
    for (std::string& item : items) {
      const size_t index = value.items.size();
      item = redis_type >= kDrillHash ? absl::StrCat(index, "=", number + index)
                                      : absl::StrCat(number + index);
      value.items.insert(item);
    }
    requests.push_back(is_redis ? redis_write(key, items, value.expires_at)
                                : native_write(kSavedBucket, type_, key, items, value.expires_at));
  }
  return requests;
}

// Each key is written at most once, in batches through different nodes.
void BackupDrill::write_keys() {
  while (written_.size() < scenario_.backup_keys && !is_winding_down_) {
    const auto write_batch = [&] {
      const auto channel = tool_.connect();
      if (!channel.ok()) return false;
      std::vector<std::pair<std::string, size_t>> batch;  // each key and its number of requests
      while (batch.size() <= scenario_.backup_keys / 4) {
        const std::vector<pb::Request> requests = plan_key(uint32_t(written_.size() + 1));
        for (const pb::Request& request : requests) (*channel)->queue(request);
        batch.emplace_back(absl::StrCat("k", written_.size()), requests.size());
      }
      if (!(*channel)->flush().ok()) return false;
      for (auto [key, unacknowledged] : batch) {
        for (size_t left = unacknowledged; left > 0; --left) {
          pb::Response response;
          if (!(*channel)->receive(&response).ok()) return false;
          unacknowledged -= !response.has_error() && !response.value().value().starts_with('-');
        }
        if (unacknowledged == 0) acknowledged_.insert(key);
      }
      return true;
    };
    run("writes", write_batch, Activity::kWrite);
  }
}

// The machines of the first site that are down and own a partition, each with its start ID.
std::set<std::pair<uint32_t, uint32_t>> BackupDrill::stopped_owners() {
  std::set<std::pair<uint32_t, uint32_t>> owners;
  if (!tool_.node().is_up()) return owners;
  const Shard& shard = tool_.node().shards()[0];
  const Configuration& configuration = *shard.configuration();
  for (uint32_t partition = 0; partition < configuration.ring_size; ++partition) {
    for (const NodeNumber owner :
         configuration.owners({scenario_.node.replication_n, uint16_t(partition)},
                              configuration.site_of(shard.node()))) {
      // A removed member stays an owner until its partitions have moved (C13).
      const Member& member = *configuration.member(owner);
      if (member.status == MemberStatus::kRemoved) continue;
      const SimNode& machine = host_.machine(uint32_t(std::stoul(member.node_id.substr(1))));
      if (!machine.is_up()) owners.emplace(machine.number(), machine.start_id());
    }
  }
  return owners;
}

bool BackupDrill::dump(bool resumes) {
  DumpArguments arguments;
  arguments.retry_seconds = kDrillRetrySeconds;
  arguments.buckets = {kSavedBucket};
  if (has_second_bucket_) arguments.buckets.emplace_back(kSecondBucket);
  if (may_dump_all_buckets(scenario_) && !is_winding_down_) arguments.buckets.clear();
  arguments.output = kDumpFile;
  arguments.resume = resumes;
  if (!resumes && choices().chance(Decision::kOperation, has_old_keys_ ? 600'000 : 200'000))
    arguments.format = "jsonl";
  is_resumable_ = arguments.format != "jsonl";
  tool_.remove(kDumpFile);
  const auto command = [&] {
    const auto stopped = stopped_owners();
    std::ostringstream unused;
    if (!dump_cluster(tool_, arguments, unused).is_complete) return false;
    if (!resumes && !is_excused_ && !stopped.empty() && stopped == stopped_owners())
      report(absl::StrCat("a dump is complete without n", stopped.begin()->first));
    return true;
  };
  is_dumped_ = run(resumes ? "dump --resume" : "dump", command, Activity::kTransfer);
  if (is_dumped_) check_dump();
  return is_dumped_;
}

void BackupDrill::check_dump() {
  const std::unique_ptr<std::istream> file = tool_.open(kDumpFile);
  DumpReader reader(*file);
  bool has_second_bucket = false;
  for (pb::DumpFrame frame; reader.next(&frame);) {
    for (const pb::DumpRecord& record : frame.data().records()) {
      const std::string& bucket = frame.data().bucket();
      has_second_bucket |= bucket == kSecondBucket;
      const bool is_selected =
          bucket == kSavedBucket || (bucket == kSecondBucket && has_second_bucket_);
      if (!is_selected && !may_dump_all_buckets(scenario_))
        return report("a dump has the unselected bucket " + bucket);
      if (bucket != kSavedBucket) continue;
      Value& value = dumped_[record.key()];
      if (record.has_counter()) value.items.insert(std::to_string(record.counter()));
      if (record.has_value()) value.items.insert(record.value());
      value.items.insert(record.elements().begin(), record.elements().end());
      for (const pb::DumpField& field : record.fields())
        value.items.insert(field.name() + "=" + field.value());
      for (const pb::DumpField& member : record.scores())
        value.items.insert(member.name() + "=" + member.value());
      for (const std::string& element : record.list())
        value.items.insert(absl::StrCat(value.items.size(), "=", element));
      value.expires_at = record.expires_at();
    }
  }
  if (is_excused_) return findings_.record_excuse(Property::kBackupComplete);
  findings_.record_check(Property::kBackupComplete, !acknowledged_.empty());
  if (has_second_bucket_ && !has_second_bucket) return report("a complete dump lacks a bucket");
  for (const auto& [key, value] : dumped_) {
    const Value& written = written_[key];
    if (value.expires_at == written.expires_at && std::ranges::includes(written.items, value.items))
      continue;
    return report(absl::StrCat("a complete dump has ", key, " = ", value.describe(), " instead of ",
                               written.describe()));
  }
  for (const std::string& key : acknowledged_) {
    if (!dumped_.contains(key) || dumped_[key] != written_[key])
      return report("a complete dump lacks acknowledged data of the key " + key);
  }
}

bool BackupDrill::load(bool resumes) {
  LoadArguments arguments;
  arguments.retry_seconds = kDrillRetrySeconds;
  arguments.buckets = {kSavedBucket};
  arguments.into = kCopyBucket;
  arguments.state_file = kStateFile;
  arguments.resume = resumes;
  arguments.replace = has_old_keys_ || (!resumes && load_attempts_ != 0);
  ++load_attempts_;
  if (has_old_keys_ && !resumes) {
    tool_.remove(kStateFile);  // a load that began before this write need not delete it
    const std::string key = absl::StrCat("o", load_attempts_ * std::size(kDrillWrites));
    if (write_recent_key(kCopyBucket, type_, key)) {
      old_keys_.push_back(key);
      // The key may be in a bucket that an earlier, confirmed load has already deleted.
      tool_.was_confirmed &=
          type_ != BucketType::kRedis &&
          std::ranges::any_of(host_.machines_in_service(), [&](uint32_t index) {
            const SimNode& node = host_.machine(index);
            return node.is_up() && !node.shards()[0].configuration()->bucket(kCopyBucket);
          });
    }
    // In a recovered cluster, the load must succeed, so its node must know the bucket.
    if (is_winding_down_) tool_.sleep_ms(4 * kDrillPauseMs);
  }
  std::string bytes = tool_.file(kDumpFile);
  // A dump without the bucket's settings empties it key by key, like a default bucket.
  if (has_old_keys_ && !is_resumable_) {
    const size_t at = bytes.find("\"ttl_seconds\"", bytes.find(kSavedBucket));
    bytes.erase(at, bytes.find(',', at) + 1 - at);
  }
  const auto command = [&] {
    std::istringstream input(bytes);
    return load_dump(tool_, arguments, input).is_complete;
  };
  is_loaded_ = run(resumes             ? "load --resume"
                   : arguments.replace ? "load --replace"
                                       : "load",
                   command, Activity::kTransfer);
  if (is_loaded_ && !old_keys_.empty() && !is_excused_ && !tool_.was_confirmed)
    report("a load has replaced keys without confirmation");
  // A replacement does not know which requests of earlier attempts are still in flight.
  has_replaced_ |= arguments.replace;
  if (!has_replaced_ && !is_excused_ && tool_.last_outcome().contains("another client"))
    report("a load without competitors failed with " + tool_.last_outcome());
  return is_loaded_;
}

void BackupDrill::begin_audit(bool is_healthy) {
  site_ = host_.machines_in_service()[0] % scenario_.workload.sites;
  if (written_.empty()) return;
  if (is_excused_) return findings_.record_excuse(Property::kBackupComplete);
  const bool has_quorum =
      std::max(scenario_.node.default_quorums.read.count,
               scenario_.node.default_quorums.write.count) <=
      std::ranges::count(host_.machines_in_service(), site_,
                         [&](uint32_t machine) { return machine % scenario_.workload.sites; });
  tool_.start([this, is_healthy, has_quorum] {
    if (is_healthy && has_quorum && !((is_dumped_ || dump(false)) && (is_loaded_ || load(false))))
      return report("in a recovered cluster, a dump or load failed with " + tool_.last_outcome());
    if (is_healthy && has_quorum && !dumped_.empty()) check_rejected_loads();
    Contents copy;
    if (!is_loaded_ || !run("reads", [&] { return !(copy = read_copy()).empty(); })) return;
    findings_.record_check(Property::kBackupComplete, !dumped_.empty());
    for (const auto& [key, value] : copy) {
      if (value != dumped_[key])
        return report(absl::StrCat("after a complete load, ", key, " is ", value.describe(),
                                   " instead of ", dumped_[key].describe()));
    }
  });
}

// These loads must fail, and leave the copy as it is.
void BackupDrill::check_rejected_loads() {
  LoadArguments arguments;
  arguments.buckets = {kSavedBucket};
  arguments.into = kCopyBucket;
  arguments.state_file = kStateFile;
  std::string bytes = tool_.file(kDumpFile);
  const uint64_t form = choices().below(Decision::kMisbehavior, is_resumable_ ? 3 : 1);
  const size_t position = choices().below(Decision::kElement, bytes.size());
  if (form == 1) bytes.resize(position);
  if (form == 2) bytes[position] ^= 1;
  arguments.replace = form != 0;
  std::istringstream input(bytes);
  if (run("a faulty load", [&] { return load_dump(tool_, arguments, input).is_complete; }))
    report(form == 0 ? "a load merges into a bucket that has keys" : "a damaged dump is loaded");
}

BackupDrill::Contents BackupDrill::read_copy() {
  std::vector<std::string> keys = old_keys_;
  for (const auto& [key, value] : written_) keys.push_back(key);
  std::vector<pb::Request> requests;
  requests.reserve(keys.size());
  for (const std::string& key : keys) {
    requests.push_back(type_ != BucketType::kRedis
                           ? read_all_replicas(kCopyBucket, key)
                           : redis_request(kCopyBucket, {redis_read(key), {"PEXPIRETIME", key}}));
  }
  Contents copy;
  const auto take = [&](size_t index, const pb::Response& response) {
    Value& value = copy[keys[index]];
    if (response.has_error()) return void(value.items.insert(response.error().message()));
    std::string text = response.value().value();
    if (type_ == BucketType::kRedis) {
      const RedisValue reply = RedisValue::take(&text).value_or(RedisValue());
      if (!reply.text.empty()) value.items.insert(reply.text);
      const DrillType type = redis_type_of(keys[index]);
      const bool has_pairs = type == kDrillHash || type == kDrillSortedSet;
      for (size_t i = 0; i + has_pairs < reply.items.size(); i += 1 + has_pairs) {
        value.items.insert((type == kDrillList ? absl::StrCat(i, "=") : "") + reply.items[i].text +
                           (has_pairs ? "=" + reply.items[i + 1].text : ""));
      }
      if (!absl::SimpleAtoi(RedisValue::take(&text).value_or(RedisValue()).text, &value.expires_at))
        value.expires_at = 0;
      return;
    }
    if (response.has_counter_value()) text = std::to_string(response.counter_value().value());
    if (!text.empty()) value.items.insert(text);
    value.items.insert(response.set_members().members().begin(),
                       response.set_members().members().end());
    value.expires_at = response.value().expires_at() + response.counter_value().expires_at() +
                       response.set_members().expires_at();
  };
  BulkClient(tool_, kDrillRetrySeconds).run(requests, take);
  return copy;
}

void BackupDrill::report(const std::string& text) {
  findings_.record_violation(Property::kBackupComplete,
                             absl::StrCat(text, " (", to_string(type_), ")"));
}

}  // namespace vordb::sim
