#include "sim/world/backup_drill.h"

#include <istream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/tool/dump.h"
#include "core/tool/dump_file.h"
#include "core/tool/load.h"
#include "sim/checkers/redis_model.h"

namespace vordb::sim {

namespace {

constexpr char kSavedBucket[] = "drill-saved";
constexpr char kCopyBucket[] = "drill-copy";
constexpr char kDumpFile[] = "dump";
constexpr char kStateFile[] = "dump.load-state";
constexpr int kDrillRetrySeconds = 5;
constexpr int kMaxFinalAttempts = 2;
constexpr uint64_t kDrillPauseMs = 500;

pb::Request redis_command(const char* bucket, const RedisCommand& command) {
  pb::Request request;
  request.mutable_redis()->set_bucket(bucket);
  request.mutable_redis()->set_key(command[1]);
  request.mutable_redis()->set_commands(to_resp(command));
  return request;
}

pb::Request write_request(BucketType type, const std::string& key, uint32_t value) {
  if (type == BucketType::kRedis)
    return redis_command(kSavedBucket, {"SET", key, std::to_string(value)});
  pb::Request request;
  const auto address = [&](auto* body) {
    body->set_bucket(kSavedBucket);
    body->set_key(key);
    return body;
  };
  if (type == BucketType::kLww) {
    address(request.mutable_put())->set_value(std::to_string(value));
  } else if (type == BucketType::kOrswot) {
    address(request.mutable_set_add())->set_element(std::to_string(value));
  } else {
    address(request.mutable_counter_increment())->set_amount(value);
  }
  return request;
}

// Empty if the key does not exist.
std::string text_of(BucketType type, const pb::Response& response) {
  if (type == BucketType::kRedis)
    return RedisValue::parse(response.value().value()).value_or(RedisValue()).text;
  if (response.has_counter_value()) return std::to_string(response.counter_value().value());
  return response.value().value() + absl::StrJoin(response.set_members().members(), ",");
}

}  // namespace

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
  tool_.start([this] {
    while (!run("bucket create", [this] { return create_bucket(); })) {
      if (is_winding_down_) return;
    }
    tool_.sleep_ms(choices().below(Decision::kThinkTime, scenario_.duration_ms / 2));
    write_keys();
    if (!dump()) return;
    check_dump();
    load();
  });
}

bool BackupDrill::run(const std::string& name, const std::function<bool()>& command,
                      bool may_interrupt) {
  std::vector<uint32_t> machines = host_.machines_in_service();
  std::erase_if(machines, [&](uint32_t machine) {
    return machine % scenario_.workload.sites != 0 || !host_.accepts_clients(machine) ||
           !host_.machine(machine).is_up();
  });
  if (!machines.empty()) {
    tool_.select(host_.machine(machines[choices().below(Decision::kNode, machines.size())]));
    if (may_interrupt && !is_winding_down_ && choices().chance(Decision::kDisconnect, 600'000)) {
      const uint64_t waits = 1 + choices().below(Decision::kDisconnectDelay, 10 + written_.size());
      tool_.interrupt_after(waits, choices().chance(Decision::kResetConnection, 400'000));
    }
    if (tool_.try_command(name, command)) return true;
  }
  tool_.sleep_ms(kDrillPauseMs);
  return false;
}

bool BackupDrill::create_bucket() {
  pb::Request request;
  pb::BucketConfig& config = *request.mutable_create_bucket()->mutable_config();
  config.set_name(kSavedBucket);
  config.set_type(to_string(type_));
  config.set_ttl_seconds(0);
  return !BulkClient(tool_, kDrillRetrySeconds).call(request).has_error();
}

// Each key is written at most once, in batches through different nodes.
void BackupDrill::write_keys() {
  const uint32_t batch_size = scenario_.backup_keys / 4 + 1;
  while (written_.size() < scenario_.backup_keys && !is_winding_down_) {
    run("writes", [&] {
      const auto channel = tool_.connect();
      if (!channel.ok()) return false;
      const auto first = uint32_t(written_.size() + 1);
      for (uint32_t value = first; value < first + batch_size; ++value) {
        written_[absl::StrCat("k", value)] = std::to_string(value);
        (*channel)->queue(write_request(type_, absl::StrCat("k", value), value));
      }
      pb::Response response;
      absl::Status status = (*channel)->flush();
      for (uint32_t value = first; value < first + batch_size && status.ok(); ++value) {
        status = (*channel)->receive(&response);
        if (status.ok() && !response.has_error() && !response.value().value().starts_with('-'))
          acknowledged_.insert(absl::StrCat("k", value));
      }
      return status.ok();
    });
  }
}

bool BackupDrill::dump() {
  DumpArguments arguments;
  arguments.retry_seconds = kDrillRetrySeconds;
  arguments.buckets = {kSavedBucket};
  arguments.output = kDumpFile;
  const auto command = [&] {
    std::ostringstream unused;
    return dump_cluster(tool_, arguments, unused).is_complete;
  };
  while (!is_winding_down_) {
    if (run(arguments.resume ? "dump --resume" : "dump", command, /*may_interrupt=*/true))
      return true;
    tool_.remove(kDumpFile);
    arguments.resume = !arguments.resume && tool_.exists(StagedOutput::partial_path(kDumpFile));
  }
  return false;
}

void BackupDrill::check_dump() {
  const std::unique_ptr<std::istream> file = tool_.open(kDumpFile);
  DumpReader reader(*file);
  for (pb::DumpFrame frame; reader.next(&frame);) {
    for (const pb::DumpRecord& record : frame.data().records()) {
      // A repeated record makes the text too long.
      dumped_[record.key()] += record.has_counter()
                                   ? std::to_string(record.counter())
                                   : record.value() + absl::StrJoin(record.elements(), ",");
    }
  }
  if (is_excused_) return findings_.record_excuse(Property::kBackupComplete);
  findings_.record_check(Property::kBackupComplete, !acknowledged_.empty());
  for (const std::string& key : acknowledged_) {
    if (!dumped_.contains(key)) return report("a complete dump lacks the acknowledged key " + key);
  }
  for (const auto& [key, text] : dumped_) {
    if (written_[key] != text)
      return report(
          absl::StrCat("a complete dump has ", key, " = ", text, " instead of ", written_[key]));
  }
}

void BackupDrill::load() {
  LoadArguments arguments;
  arguments.retry_seconds = kDrillRetrySeconds;
  arguments.buckets = {kSavedBucket};
  arguments.into = kCopyBucket;
  arguments.state_file = kStateFile;
  const auto command = [&] {
    return load_dump(tool_, arguments, *tool_.open(kDumpFile)).is_complete;
  };
  for (int final_attempts = 0; final_attempts < kMaxFinalAttempts && !is_loaded_;) {
    final_attempts += is_winding_down_;
    is_loaded_ = run(arguments.resume    ? "load --resume"
                     : arguments.replace ? "load --replace"
                                         : "load",
                     command, /*may_interrupt=*/true);
    arguments.resume = tool_.exists(kStateFile) && choices().chance(Decision::kOperation, 750'000);
    arguments.replace = !arguments.resume;
  }
}

void BackupDrill::begin_audit() {
  if (!is_loaded_) return;
  if (is_excused_) return findings_.record_excuse(Property::kBackupComplete);
  tool_.start([this] {
    Contents copy;
    if (!run("reads", [&] { return !(copy = read_copy()).empty(); })) return;
    findings_.record_check(Property::kBackupComplete, !dumped_.empty());
    for (const auto& [key, text] : copy) {
      if (text != dumped_[key])
        return report(absl::StrCat("after a complete load, ", key, " is '", text, "' instead of '",
                                   dumped_[key], "'"));
    }
  });
}

BackupDrill::Contents BackupDrill::read_copy() {
  std::vector<std::string> keys;
  std::vector<pb::Request> requests;
  for (const auto& [key, text] : written_) {
    keys.push_back(key);
    requests.push_back(type_ == BucketType::kRedis ? redis_command(kCopyBucket, {"GET", key})
                                                   : read_all_replicas(kCopyBucket, key));
  }
  Contents copy;
  BulkClient(tool_, kDrillRetrySeconds)
      .run(requests, [&](size_t index, const pb::Response& response) {
        copy[keys[index]] =
            response.has_error() ? response.error().message() : text_of(type_, response);
      });
  return copy;
}

void BackupDrill::report(const std::string& text) {
  findings_.record_violation(Property::kBackupComplete,
                             absl::StrCat(text, " (", to_string(type_), ")"));
}

}  // namespace vordb::sim
