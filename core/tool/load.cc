#include "core/tool/load.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <istream>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "core/api/redis_database.h"
#include "core/tool/command_error.h"
#include "core/tool/dump_file.h"
#include "core/tool/load_target.h"
#include "core/tool/record_loader.h"

namespace vordb {
namespace {

// More unverified counters than this are verified before the load continues.
constexpr size_t kMaxUnverifiedCounters = 10'000;
constexpr uint64_t kStateIntervalMs = 1000;

// Counts keys. The records of a large set are consecutive.
class KeyCounter {
 public:
  void add(const pb::DumpData& data) {
    for (const pb::DumpRecord& record : data.records()) {
      count_ += record.key() != last_key_ || data.bucket() != last_bucket_;
      last_key_ = record.key();
      last_bucket_ = data.bucket();
    }
  }
  uint64_t count() const { return count_; }

 private:
  uint64_t count_ = 0;
  std::string last_bucket_;
  std::string last_key_;
};

class Loader {
 public:
  // `summary` is null for a pipe, which can be read only once. --replace needs a summary.
  Loader(ToolEnv& env, const LoadArguments& arguments, std::istream& in, const DumpSummary* summary)
      : env_(env),
        arguments_(arguments),
        summary_(summary),
        reader_(in),
        client_(env, arguments.retry_seconds),
        target_(client_, arguments) {}

  LoadResult run() {
    if (arguments_.resume) {
      read_state();
      require_intact_buckets();
    }
    check_target();
    try {
      advise_replacement_on_loss([&] { load_frames(); });
      for (const auto& [name, bucket] : reader_.buckets()) {
        if (is_selected(name)) prepare_bucket(bucket, /*has_records=*/false);
      }
      require_selected_buckets(reader_.buckets());
      verify_unverified_counters();
      require_intact_buckets();
      if (arguments_.users) target_.load_users(reader_.header());
    } catch (CommandError& error) {
      target_.report_deletions(error);
      // Nothing is left to resume, and the file would block the next attempt.
      if (last_save_ms_ != 0 && prepared_.empty() && !arguments_.replace && !arguments_.resume)
        env_.remove(arguments_.state_file);
      if (state_.prepared_buckets().empty()) throw;
      error.add_hint("The load is incomplete; to continue it, repeat the command with --resume.");
      throw;
    }
    env_.remove(arguments_.state_file);
    return finish();
  }

 private:
  bool is_selected(const std::string& bucket) const {
    const std::vector<std::string>& selected = arguments_.buckets;
    return selected.empty() || std::ranges::contains(selected, bucket);
  }

  const char* conflict_remedy() const {
    if (arguments_.resume) return "Repeat the options of the interrupted load, such as --replace.";
    return "--replace deletes existing data, --bucket with --into loads under another name, and "
           "--quorums W,R,N changes the quorums of new buckets.";
  }

  pb::BucketConfig target_config(pb::BucketConfig bucket) const {
    if (!arguments_.into.empty()) {
      // A bucket of another type would make every command in that database fail.
      if (const int number = redis::database_number(arguments_.into);
          number >= 0 && !is_redis(bucket))
        fail_usage(fmt::format("{} is Redis database {}, but the bucket {} has the type {}",
                               arguments_.into, number, bucket.name(), to_string(type_of(bucket))),
                   "Pass another name to --into.");
      bucket.set_name(arguments_.into);
    }
    if (arguments_.quorums.empty()) return bucket;
    bucket.clear_consistency();
    bucket.clear_write_share();
    bucket.clear_read_share();
    bucket.set_write_quorum(arguments_.quorums[0]);
    bucket.set_read_quorum(arguments_.quorums[1]);
    bucket.set_replication_n(arguments_.quorums[2]);
    return bucket;
  }

  void require_selected_buckets(const std::map<std::string, pb::BucketConfig>& buckets) const {
    for (const std::string& name : arguments_.buckets) {
      if (!buckets.contains(name))
        fail_usage("the dump has no bucket " + name,
                   "`vordb-cli --json load --check` lists its buckets.");
    }
  }

  // Describes the ways in which the selected buckets may be incomplete in the dump.
  std::vector<std::string> dump_warnings(pb::DumpTrailer trailer) const {
    auto& deleted = *trailer.mutable_deleted_buckets();
    deleted.erase(std::remove_if(deleted.begin(), deleted.end(),
                                 [&](const std::string& name) { return !is_selected(name); }),
                  deleted.end());
    return trailer_warnings(trailer);
  }

  void check_target() {
    const auto& buckets = summary_ ? summary_->buckets : reader_.buckets();
    if (summary_ || reader_.format() == DumpFormat::kBinary) require_selected_buckets(buckets);
    const std::vector<std::string> warnings =
        summary_ ? dump_warnings(summary_->trailer) : std::vector<std::string>();
    if (!warnings.empty() && !arguments_.allow_incomplete)
      throw CommandError(kCliDumpError, "INCOMPLETE_DUMP",
                         fmt::format("the dump is incomplete: {}", fmt::join(warnings, "; ")),
                         "Use another dump, or pass --allow-incomplete.");
    std::vector<BucketLoad> unprepared;
    for (const auto& [name, bucket] : buckets) {
      if (!is_selected(name)) continue;
      const pb::BucketConfig config = target_config(bucket);
      if (prepared_.contains(config.name())) continue;
      const bool is_known = summary_ && summary_->records.contains(name);
      unprepared.push_back(
          {config, is_known ? summary_->records.at(name) : RecordTotals{}, is_known});
    }
    target_.check_buckets(unprepared, conflict_remedy());
    if (arguments_.users && !reader_.header().includes_users())
      fail_usage("the dump does not include users",
                 "Omit --users, or use a dump that was made with --users.");
    std::vector<std::string> replaced_users;
    if (arguments_.users) replaced_users = target_.check_users(reader_.header());
    if (arguments_.replace)
      target_.confirm_replacement(unprepared, replaced_users,
                                  fmt::format("The dump has {} keys.", summary_->keys));
  }

  void prepare_bucket(const pb::BucketConfig& source, bool has_records) {
    const pb::BucketConfig config = target_config(source);
    if (prepared_.contains(config.name())) return;
    if (!summary_) target_.check_buckets({{config, {}, has_records}}, conflict_remedy());
    if (prepared_.empty()) {
      state_.set_site(client_.initial_buckets().site());
      state_.set_lost_members(client_.initial_buckets().lost_members());
      save_state();  // fails early if the file cannot be written
    }
    const uint64_t id = target_.prepare_bucket(config);
    if (prepared_.empty()) state_.set_cluster_token(client_.cluster_token(config));
    prepared_.insert(config.name());
    state_.add_prepared_buckets(config.name());
    state_.add_bucket_ids(id);
    save_state();
  }

  void require_intact_buckets() {
    advise_replacement_on_loss([&] {
      for (int i = 0; i < std::min(state_.bucket_ids_size(), state_.prepared_buckets_size()); ++i)
        target_.require_same_bucket(state_.prepared_buckets(i), state_.bucket_ids(i));
      if (state_.write_quorum() != 0)
        target_.require_no_loss(state_.lost_members(), state_.write_quorum());
    });
  }

  void advise_replacement_on_loss(const std::function<void()>& step) {
    try {
      step();
    } catch (CommandError& error) {
      if (error.exit_status != kCliIncomplete) throw;
      state_.clear_prepared_buckets();  // --resume would not help
      error.add_hint("Then start again with --replace instead of --resume.");
      throw;
    }
  }

  // Reads do not show the writes that another site has yet to replicate, so counter updates and
  // list elements would be repeated.
  void require_same_site() const {
    const std::string& site = client_.initial_buckets().site();
    if (site == state_.site()) return;
    fail_usage(fmt::format("the interrupted load wrote to the site {}, but this node is in {}",
                           state_.site(), site),
               fmt::format("Resume through a member of {}, or start again with --replace.",
                           state_.site()));
  }

  void load_frames() {
    uint64_t frames = 0;
    uint64_t hash = 0;
    for (pb::DumpFrame frame; reader_.next(&frame);) {
      if (frame.data().records().empty() || !is_selected(frame.data().bucket())) continue;
      pb::DumpData& data = *frame.mutable_data();
      const pb::BucketConfig& source = reader_.buckets().at(data.bucket());
      if (!arguments_.into.empty()) data.set_bucket(arguments_.into);
      hash = hash_of(data, hash);
      if (++frames <= state_.frames()) {
        if (frames == state_.frames() && hash != state_.hash()) fail_other_input();
        erase_expired(data, env_.wall_ms());
        keys_.add(data);
        env_.restart_estimate(done_per_million());
        continue;
      }
      BucketLoad load{target_config(source), {}};
      load.records.add(data);
      if (!summary_) target_.check_ttl(load);  // the records of a pipe were not known earlier
      prepare_bucket(source, /*has_records=*/true);
      const uint32_t w = target_.write_quorum(data.bucket());
      if (state_.write_quorum() == 0 || w < state_.write_quorum()) state_.set_write_quorum(w);
      load_frame(type_of(source), std::move(data));
      state_.set_frames(frames);
      state_.set_hash(hash);
      if (counter_count(state_.unverified_counters()) > kMaxUnverifiedCounters)
        verify_unverified_counters();
      if (env_.steady_ms() - last_save_ms_ >= kStateIntervalMs) save_state();
    }
    if (frames < state_.frames()) fail_other_input();
  }

  void load_frame(BucketType type, pb::DumpData&& data) {
    const bool has_counters = data.records(0).has_counter();
    drop_expired_records(data);
    keys_.add(data);
    size_t items = 0;
    for (const pb::DumpRecord& record : data.records()) items += item_count(record);
    const std::string bucket = data.bucket();
    if (has_counters && state_.has_counters_in_flight()) {
      *state_.add_unverified_counters() =
          std::move(data);  // the interrupted run may have sent them
    } else {
      state_.set_has_counters_in_flight(has_counters);
      const bool may_have_lists = state_.has_lists_in_flight();
      state_.set_has_lists_in_flight(
          std::ranges::any_of(data.records(), &pb::DumpRecord::list_size));
      if (has_counters || state_.has_lists_in_flight()) save_state();
      load_records(client_, type, std::move(data), *state_.mutable_unverified_counters(),
                   may_have_lists);
    }
    state_.set_has_lists_in_flight(false);
    state_.set_has_counters_in_flight(false);
    env_.advance(bucket, items, done_per_million());
  }

  void drop_expired_records(pb::DumpData& data) {
    expired_records_ += erase_expired(data, env_.wall_ms());
    if (target_.has_ttl(data.bucket())) return;
    for (pb::DumpRecord& record : *data.mutable_records()) {
      if (record.expires_at() != 0 && warned_.insert(data.bucket()).second)
        env_.warn("the bucket " + data.bucket() + " has no TTL, so its keys will not expire");
      record.clear_expires_at();
    }
  }

  void verify_unverified_counters() {
    if (state_.unverified_counters().empty()) return;
    save_state();
    verify_counters(client_, *state_.mutable_unverified_counters(), arguments_.retry_seconds);
    save_state();
    if (state_.unverified_counters().empty()) return;
    for (const pb::DumpData& data : state_.unverified_counters()) {
      for (const pb::DumpRecord& record : data.records())
        env_.warn(
            fmt::format("unverified counter: bucket {}, key {}", data.bucket(), record.key()));
    }
    throw CommandError(
        kCliUnknown, "UNVERIFIED",
        fmt::format("{} counters may have wrong values, because a replica is unreachable",
                    counter_count(state_.unverified_counters())),
        "Restart the node that `vordb-cli cluster members` shows as not connected. If it is lost, "
        "remove it; with W=1, the load must then start again with --replace.");
  }

  static uint64_t hash_of(const pb::DumpData& data, uint64_t previous) {
    const std::string bytes = data.SerializeAsString();
    return XXH3_64bits_withSeed(bytes.data(), bytes.size(), previous);
  }

  [[noreturn]] void fail_other_input() {
    state_.clear_prepared_buckets();
    fail_usage(arguments_.state_file + " belongs to another dump or selection of buckets",
               "Resume with the same dump, --bucket and --into, or start again with --replace.");
  }

  void read_state() {
    const std::unique_ptr<std::istream> file = env_.open(arguments_.state_file);
    if (!*file || !state_.ParseFromIstream(file.get())) {
      fail_usage(
          "cannot read the state of the interrupted load from " + arguments_.state_file,
          "Run the command in the same directory or pass --state, or start again with --replace.");
    }
    prepared_.insert(state_.prepared_buckets().begin(), state_.prepared_buckets().end());
    if (prepared_.empty()) return;
    require_same_site();
    if (client_.is_same_cluster(state_.prepared_buckets(0), state_.cluster_token())) return;
    fail_usage(
        arguments_.state_file + " belongs to a load into another cluster, or into a deleted bucket",
        "Connect to the same cluster, or delete the state file and start again.");
  }

  void save_state() {
    const std::unique_ptr<StagedOutput> file = env_.stage(arguments_.state_file, /*resume=*/false);
    state_.SerializeToOstream(&file->write_from(0));
    file->commit();
    last_save_ms_ = env_.steady_ms();
  }

  uint64_t done_per_million() const {
    return summary_ ? reader_.position().bytes * 1000 / summary_->bytes * 1000 : 0;
  }

  LoadResult finish() {
    const std::vector<std::string> warnings = dump_warnings(reader_.trailer());
    for (const std::string& warning : warnings) env_.warn(warning);
    if (!arguments_.users && !reader_.header().users().empty())
      env_.inform("the users in the dump were skipped, because --users was not given");
    // Only a pipe gets this far with an incomplete dump that the user has not accepted.
    return {warnings.empty() || arguments_.allow_incomplete, prepared_.size(), keys_.count(),
            arguments_.users ? reader_.header().users_size() : 0, expired_records_};
  }

  ToolEnv& env_;
  const LoadArguments& arguments_;
  const DumpSummary* summary_;
  DumpReader reader_;
  BulkClient client_;
  LoadTarget target_;
  pb::LoadState state_;
  uint64_t last_save_ms_ = 0;
  // Names in the target cluster.
  std::set<std::string> prepared_;
  std::set<std::string> warned_;
  KeyCounter keys_;
  uint64_t expired_records_ = 0;
};

}  // namespace

DumpSummary verify_dump(std::istream& in) {
  DumpReader reader(in);
  KeyCounter keys;
  std::map<std::string, RecordTotals> records;
  for (pb::DumpFrame frame; reader.next(&frame);) {
    keys.add(frame.data());
    records[frame.data().bucket()].add(frame.data());
  }
  return {reader.buckets(), reader.header(),         reader.trailer(),
          keys.count(),     reader.position().bytes, std::move(records)};
}

LoadResult load_dump(ToolEnv& env, const LoadArguments& arguments, std::istream& in) {
  std::optional<DumpSummary> summary;
  if (const std::streampos start = in.tellg(); start != std::streampos(-1)) {
    summary = verify_dump(in);
    in.clear();
    in.seekg(start);
  }
  return Loader(env, arguments, in, summary ? &*summary : nullptr).run();
}

}  // namespace vordb
