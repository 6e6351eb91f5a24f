// The vordb-cli command `load`. It writes the records of a dump as new writes, so the target may
// have any size and history. A state file records its progress for --resume.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>
#include <xxhash.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <system_error>

#include "server/cli/cli_json.h"
#include "server/cli/command_error.h"
#include "server/cli/dump_file.h"
#include "server/cli/load_target.h"
#include "server/cli/record_loader.h"
#include "server/cli/staged_file.h"
#include "server/common/parse_arguments.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

// More unverified counters than this are verified before the load continues.
constexpr size_t kMaxUnverifiedCounters = 10'000;
constexpr std::chrono::seconds kStateInterval(1);
constexpr const char* kConflictRemedy =
    "--replace deletes existing data, --bucket with --into loads under another name, and "
    "--quorums W,R,N changes the quorums of new buckets.";

struct LoadArguments : TransferOptions, LoadOptions {
  std::string file = "-";
  std::vector<std::string> buckets;
  std::string into;
  std::vector<int> quorums;  // W, R, N
  std::string state_file;
  bool check = false;
  bool allow_incomplete = false;
  bool resume = false;
  bool users = false;
};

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

// The result of reading a whole dump.
struct DumpSummary {
  std::map<std::string, pb::BucketConfig> buckets;
  pb::DumpHeader header;
  pb::DumpTrailer trailer;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  std::map<std::string, RecordTotals> records;  // by bucket
};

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

int check_dump(Cli& cli, std::istream& in) {
  const DumpSummary summary = verify_dump(in);
  const std::vector<std::string> warnings = trailer_warnings(summary.trailer);
  if (cli.json) {
    Json buckets = Json::array();
    for (const auto& [name, bucket] : summary.buckets) buckets.push_back(name);
    print_json(cli, {{"ok", warnings.empty()},
                     {"created_at", summary.header.created_at()},
                     {"buckets", buckets},
                     {"keys", summary.keys},
                     {"users", summary.header.users_size()},
                     {"warnings", warnings}});
  } else {
    for (const std::string& warning : warnings)
      cli.err << "warning: " << printable(warning) << '\n';
    cli.out << fmt::format("{}: {} keys in {} buckets, {} users\n",
                           warnings.empty() ? "ok" : "incomplete", summary.keys,
                           summary.buckets.size(), summary.header.users_size());
  }
  return warnings.empty() ? kCliOk : kCliIncomplete;
}

class Loader {
 public:
  // `summary` is null for a pipe, which can be read only once. --replace needs a summary.
  Loader(Cli& cli, const LoadArguments& arguments, std::istream& in, const DumpSummary* summary)
      : cli_(cli),
        arguments_(arguments),
        summary_(summary),
        reader_(in),
        client_(cli, arguments.retry_seconds),
        progress_(cli, arguments.quiet),
        target_(cli, client_, progress_, arguments) {}

  int run() {
    if (arguments_.resume) {
      read_state();
      require_same_buckets();
    }
    check_target();
    try {
      load_frames();
      for (const auto& [name, bucket] : reader_.buckets()) {
        if (is_selected(name)) prepare_bucket(bucket);
      }
      require_selected_buckets(reader_.buckets());
      verify_unverified_counters();
      require_same_buckets();
      if (arguments_.users) target_.load_users(reader_.header());
    } catch (CommandError& error) {
      target_.report_deletions(error);
      if (state_.prepared_buckets().empty()) throw;
      error.hint += " The load is incomplete; to continue it, repeat the command with --resume.";
      throw;
    }
    std::error_code ignored;
    std::filesystem::remove(arguments_.state_file, ignored);
    return print_summary();
  }

 private:
  using Clock = std::chrono::steady_clock;

  bool is_selected(const std::string& bucket) const {
    const std::vector<std::string>& selected = arguments_.buckets;
    return selected.empty() ||
           std::find(selected.begin(), selected.end(), bucket) != selected.end();
  }

  pb::BucketConfig target_config(pb::BucketConfig bucket) const {
    const bool is_default = bucket.name() == row_of(type_of(bucket)).default_bucket;
    if (!arguments_.into.empty()) bucket.set_name(arguments_.into);
    if (arguments_.quorums.empty() || (is_default && arguments_.into.empty())) return bucket;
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
      const pb::BucketConfig config = target_config(bucket);
      if (!is_selected(name) || prepared_.contains(config.name())) continue;
      const bool is_known = summary_ && summary_->records.contains(name);
      unprepared.push_back({config, is_known ? summary_->records.at(name) : RecordTotals{}});
      checked_.insert(config.name());
    }
    target_.check_buckets(unprepared, kConflictRemedy);
    if (arguments_.users && !reader_.header().includes_users())
      fail_usage("the dump does not include users",
                 "Omit --users, or use a dump that was made with --users.");
    std::vector<std::string> replaced_users;
    if (arguments_.users) replaced_users = target_.check_users(reader_.header());
    if (arguments_.replace)
      target_.confirm_replacement(unprepared, replaced_users,
                                  fmt::format("The dump has {} keys.", summary_->keys));
  }

  void prepare_bucket(const pb::BucketConfig& source) {
    const pb::BucketConfig config = target_config(source);
    if (prepared_.contains(config.name())) return;
    if (!checked_.contains(config.name())) target_.check_buckets({{config, {}}}, kConflictRemedy);
    if (prepared_.empty()) save_state();  // fails early if the file cannot be written
    const uint64_t id = target_.prepare_bucket(config);
    if (prepared_.empty()) state_.set_cluster_token(client_.cluster_token(config));
    prepared_.insert(config.name());
    state_.add_prepared_buckets(config.name());
    state_.add_bucket_ids(id);
    save_state();
  }

  void require_same_buckets() {
    try {
      for (int i = 0; i < std::min(state_.bucket_ids_size(), state_.prepared_buckets_size()); ++i)
        target_.require_same_bucket(state_.prepared_buckets(i), state_.bucket_ids(i));
    } catch (CommandError& error) {
      if (error.exit_status != kCliIncomplete) throw;
      state_.clear_prepared_buckets();  // --resume would not help
      error.hint += " Then start again with --replace instead of --resume.";
      throw;
    }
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
        progress_.restart_estimate(fraction());
        continue;
      }
      BucketLoad load{target_config(source), {}};
      load.records.add(data);
      target_.check_ttl(load);  // the records of a pipe were not known earlier
      prepare_bucket(source);
      load_frame(type_of(source), std::move(data));
      state_.set_frames(frames);
      state_.set_hash(hash);
      if (counter_count(state_.unverified_counters()) > kMaxUnverifiedCounters)
        verify_unverified_counters();
      if (Clock::now() - last_save_ >= kStateInterval) save_state();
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
      if (has_counters) save_state();
      load_records(client_, type, std::move(data), *state_.mutable_unverified_counters());
    }
    state_.set_has_counters_in_flight(false);
    progress_.advance(bucket, items, fraction());
  }

  void drop_expired_records(pb::DumpData& data) {
    auto& records = *data.mutable_records();
    const auto end = std::remove_if(records.begin(), records.end(), has_expired);
    expired_records_ += uint64_t(records.end() - end);
    records.erase(end, records.end());
    if (target_.has_ttl(data.bucket())) return;
    for (pb::DumpRecord& record : records) {
      if (record.expires_at() != 0 && warned_.insert(data.bucket()).second)
        progress_.warn("the bucket " + data.bucket() + " has no TTL, so its keys will not expire");
      record.clear_expires_at();
    }
  }

  void verify_unverified_counters() {
    if (state_.unverified_counters().empty()) return;
    save_state();
    verify_counters(client_, *state_.mutable_unverified_counters(), arguments_.retry_seconds,
                    progress_);
    save_state();
    if (state_.unverified_counters().empty()) return;
    for (const pb::DumpData& data : state_.unverified_counters()) {
      for (const pb::DumpRecord& record : data.records())
        progress_.warn(
            fmt::format("unverified counter: bucket {}, key {}", data.bucket(), record.key()));
    }
    throw CommandError(
        kCliUnknown, "UNVERIFIED",
        fmt::format("{} counters may have wrong values, because a replica is unreachable",
                    counter_count(state_.unverified_counters())),
        "Restart or remove the node that `vordb-cli cluster members` shows as down.");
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
    std::ifstream file(arguments_.state_file, std::ios::binary);
    if (!file || !state_.ParseFromIstream(&file)) {
      fail_usage(
          "cannot read the state of the interrupted load from " + arguments_.state_file,
          "Run the command in the same directory or pass --state, or start again with --replace.");
    }
    prepared_.insert(state_.prepared_buckets().begin(), state_.prepared_buckets().end());
    if (prepared_.empty() ||
        client_.is_same_cluster(state_.prepared_buckets(0), state_.cluster_token()))
      return;
    fail_usage(arguments_.state_file + " belongs to a load into another cluster",
               "Connect to the same cluster, or delete the state file and start again.");
  }

  void save_state() {
    StagedFile file(arguments_.state_file);
    state_.SerializeToOstream(&file.write_from(0));
    file.commit();
    last_save_ = Clock::now();
  }

  double fraction() const {
    return summary_ ? double(reader_.position().bytes) / double(summary_->bytes) : 0;
  }

  int print_summary() {
    const std::vector<std::string> warnings = dump_warnings(reader_.trailer());
    for (const std::string& warning : warnings) progress_.warn(warning);
    // Only a pipe gets this far with an incomplete dump that the user has not accepted.
    const int status = warnings.empty() || arguments_.allow_incomplete ? kCliOk : kCliIncomplete;
    const int users = arguments_.users ? reader_.header().users_size() : 0;
    if (!arguments_.users && !reader_.header().users().empty())
      progress_.inform("the users in the dump were skipped; --users loads them");
    if (cli_.json) {
      print_json(cli_, {{"ok", status == kCliOk},
                        {"buckets", prepared_.size()},
                        {"keys", keys_.count()},
                        {"users", users},
                        {"expired_records", expired_records_}});
      return status;
    }
    progress_.inform(fmt::format(
        "loaded {} keys into {} buckets in {:.1f} s{}", keys_.count(), prepared_.size(),
        progress_.elapsed_seconds(),
        expired_records_ == 0 ? ""
                              : fmt::format("; skipped {} expired records", expired_records_)));
    return status;
  }

  Cli& cli_;
  const LoadArguments& arguments_;
  const DumpSummary* summary_;
  DumpReader reader_;
  BulkClient client_;
  TransferProgress progress_;
  LoadTarget target_;
  pb::LoadState state_;
  Clock::time_point last_save_;
  // Names in the target cluster.
  std::set<std::string> checked_;
  std::set<std::string> prepared_;
  std::set<std::string> warned_;
  KeyCounter keys_;
  uint64_t expired_records_ = 0;
};

void check_arguments(const Cli& cli, const LoadArguments& arguments) {
  if (arguments.file == "-" && cli.in_is_terminal)
    fail_usage("no dump was given", "Pass a file name, or redirect standard input.");
  if (!arguments.into.empty() && arguments.buckets.size() != 1)
    fail_usage("--into needs exactly one --bucket", "Load each bucket separately.");
  if (!arguments.quorums.empty() &&
      std::max(arguments.quorums[0], arguments.quorums[1]) > arguments.quorums[2])
    fail_usage("--quorums W,R,N: W and R must be at most N", "For example, use --quorums 2,2,3.");
  std::error_code ignored;
  if (!arguments.check && !arguments.resume && !arguments.replace &&
      std::filesystem::exists(arguments.state_file, ignored)) {
    fail_usage(
        "another load is running or was interrupted: " + arguments.state_file + " exists",
        "Continue it with --resume, start again with --replace, or pass another --state file.");
  }
  // The load would overwrite this file and then delete it.
  pb::LoadState state;
  if (std::ifstream file(arguments.state_file, std::ios::binary);
      file && !arguments.check &&
      (!state.ParseFromIstream(&file) ||
       !pb::LoadState::GetReflection()->GetUnknownFields(state).empty()))
    fail_usage(arguments.state_file + " is not the state file of a load",
               "Pass another --state file.");
}

// Copies a pipe to a file without a name, next to the state file, so that it can be read twice.
std::fstream copy_to_file(std::istream& in, const std::string& state_file) {
  std::string path = state_file + ".XXXXXX";
  std::fstream copy;
  if (const int fd = ::mkstemp(path.data()); fd >= 0) {
    copy.open(path, std::ios::in | std::ios::out | std::ios::binary);
    ::unlink(path.c_str());
    ::close(fd);
  }
  for (char buffer[1 << 16]; in && copy.is_open() && copy;)
    copy.write(buffer, in.read(buffer, sizeof buffer).gcount());
  if (!in.bad() && copy.is_open() && copy.flush() && copy.seekg(0)) return copy;
  throw CommandError(
      kCliDumpError, "IO_ERROR",
      fmt::format("cannot copy the dump to {}: {}", path, std::generic_category().message(errno)),
      "--replace verifies the whole dump first. Pass a file instead of a pipe, or a "
      "--state file in a directory with enough space.");
}

int load(Cli& cli, LoadArguments arguments) {
  const bool is_stdin = arguments.file == "-";
  if (arguments.state_file.empty())
    arguments.state_file =
        (is_stdin ? "stdin" : std::filesystem::path(arguments.file).filename().string()) +
        ".load-state";
  check_arguments(cli, arguments);
  std::ifstream file;
  if (!is_stdin) file.open(arguments.file, std::ios::binary);
  if (!is_stdin && !file) {
    const std::string reason = std::generic_category().message(errno);
    fail_usage(fmt::format("cannot open {}: {}", arguments.file, reason));
  }
  std::istream& input = is_stdin ? cli.in : file;
  if (arguments.check) return check_dump(cli, input);
  std::fstream copy;
  if (arguments.replace && input.tellg() == std::streampos(-1))
    copy = copy_to_file(input, arguments.state_file);
  std::istream& in = copy.is_open() ? copy : input;
  std::optional<DumpSummary> summary;
  if (const std::streampos start = in.tellg(); start != std::streampos(-1)) {
    summary = verify_dump(in);
    in.clear();
    in.seekg(start);
  }
  return Loader(cli, arguments, in, summary ? &*summary : nullptr).run();
}

}  // namespace

void declare_load_command(CLI::App& app, Cli& cli) {
  const auto arguments = std::make_shared<LoadArguments>();
  CLI::App* const command = app.add_subcommand("load", "Restore a dump into a running cluster");
  command->add_option("file", arguments->file, "Dump file, or - for standard input")
      ->check(reject_empty);
  command->add_option("--bucket", arguments->buckets, "Load only this bucket; may be repeated")
      ->allow_extra_args(false);
  command->add_option("--into", arguments->into, "Load the bucket under this name")
      ->check(reject_empty);
  command
      ->add_option("--quorums", arguments->quorums,
                   "Create buckets with these quorums and replicas: W,R,N")
      ->delimiter(',')
      ->expected(3)
      ->allow_extra_args(false)
      ->check(CLI::Range(1, 9));
  command->add_flag("--replace", arguments->replace,
                    "Delete the existing contents of the loaded buckets");
  declare_yes_flag(*command, arguments->yes);
  command->add_flag("--allow-incomplete", arguments->allow_incomplete,
                    "Load a dump that is marked as incomplete");
  command->add_flag("--use-bucket-ttl", arguments->use_bucket_ttl,
                    "Proceed even if the TTL of a bucket changes when its keys expire");
  command->add_flag("--users", arguments->users, "Also load the users");
  command->add_flag("--resume", arguments->resume, "Continue an interrupted load");
  command
      ->add_option("--state", arguments->state_file,
                   "Record the progress in this file; default: NAME.load-state")
      ->check(reject_empty);
  declare_transfer_options(*command, *arguments);
  command->add_flag("--check", arguments->check, "Only verify the dump, without a cluster");
  command->callback(
      [&cli, arguments] { cli.action = [&cli, arguments] { return load(cli, *arguments); }; });
}

}  // namespace vordb::server
