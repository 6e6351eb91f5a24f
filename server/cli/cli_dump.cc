// The vordb-cli command `dump`. It lists each bucket page by page and reads the keys of each page,
// both from all reachable replicas. If the listing shows that the replicas agree, one is read.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <utility>

#include "io/node/system_clock.h"
#include "server/cli/bulk_client.h"
#include "server/cli/cli_json.h"
#include "server/cli/command_error.h"
#include "server/cli/dump_file.h"
#include "server/cli/redis_records.h"
#include "server/cli/staged_file.h"
#include "server/cli/transfer_progress.h"
#include "server/common/parse_arguments.h"

namespace vordb::server {
namespace {

constexpr uint32_t kKeysPerPage = 1000;

struct DumpArguments : TransferOptions {
  std::vector<std::string> buckets;
  std::string output;
  std::string format = "binary";
  bool users = false;
  bool resume = false;
  bool yes = false;
  uint32_t r = 0;
};

class Dumper final : RedisKeyReader {
 public:
  Dumper(Cli& cli, const DumpArguments& arguments)
      : cli_(cli),
        arguments_(arguments),
        client_(cli, arguments.retry_seconds),
        progress_(cli, arguments.quiet) {
    client_.set_read_quorum(arguments.r);
  }

  int write_dump() {
    header_ = make_header();
    const bool replaces_file = has_earlier_file();
    if (replaces_file) confirm_replacement();
    if (!arguments_.output.empty()) file_.emplace(arguments_.output, arguments_.resume);
    const DumpPosition position = arguments_.resume ? find_last_checkpoint() : DumpPosition{};
    writer_.emplace(file_ ? file_->write_from(position.bytes) : cli_.out,
                    arguments_.format == "jsonl" ? DumpFormat::kJsonLines : DumpFormat::kBinary,
                    position);
    if (!arguments_.resume) writer_->write_header(header_);
    try {
      while (checkpoint_.bucket() < uint32_t(header_.buckets_size())) dump_page();
      writer_->write_trailer(totals());
    } catch (CommandError& error) {
      if (error.code == "UNAVAILABLE" && arguments_.r != 1)
        error.hint += " If too few replicas are left for the read quorum, pass --r 1.";
      if (file_ && arguments_.format != "jsonl")
        error.hint += " To continue the dump, repeat the command with --resume.";
      throw;
    }
    const std::vector<std::string> warnings = trailer_warnings(totals());
    for (const std::string& warning : warnings) progress_.warn(warning);
    if (file_ && has_earlier_file() && (!warnings.empty() || !(replaces_file || arguments_.yes))) {
      file_->sync_file();
      progress_.warn(
          fmt::format("kept the earlier {}; this dump is in {} until the next one starts",
                      arguments_.output, StagedFile::partial_path(arguments_.output)));
      return print_summary(false);
    }
    if (file_) file_->commit();
    return print_summary(warnings.empty());
  }

 private:
  pb::DumpTrailer& totals() { return *checkpoint_.mutable_totals(); }
  const pb::BucketConfig& config() const { return header_.buckets(int(checkpoint_.bucket())); }
  const std::string& bucket() const { return config().name(); }

  bool has_earlier_file() const {
    std::error_code ignored;
    return exists(std::filesystem::symlink_status(arguments_.output, ignored));
  }

  void confirm_replacement() {
    std::string token;
    try {
      std::ifstream in(arguments_.output, std::ios::binary);
      token = DumpReader(in).header().cluster_token();
    } catch (const CommandError&) {
      token.clear();  // the file is not a dump
    }
    // A node that has lost its disk may have started a new, empty cluster at the same address.
    if (!token.empty() && !client_.accepts_token(header_.buckets(0), token))
      throw CommandError(kCliRejected, "CONFLICT",
                         arguments_.output + " is a dump of another cluster",
                         "Check the cluster with `vordb-cli check`. If it is the right one, move "
                         "the file away or use another name.");
    require_confirmation(cli_, arguments_.yes,
                         fmt::format("The file {} will be replaced.", arguments_.output));
  }

  void check_read_quorum(const pb::BucketConfig& bucket) const {
    const uint32_t members = client_.initial_buckets().member_count();
    const int64_t r = arguments_.r == 0 ? bucket.read_quorum() : client_.read_quorum(bucket);
    // In a bucket with overlapping quorums, a read also writes its result to W replicas.
    const bool writes_back = arguments_.r != 1 && r >= bucket.read_quorum() &&
                             (r > 1 || members > 1) &&
                             bucket.write_quorum() + bucket.read_quorum() > bucket.replication_n();
    const int64_t needed = std::max(r, writes_back ? bucket.write_quorum() : 0);
    if (needed <= members) return;
    throw CommandError(
        kCliRejected, "UNAVAILABLE",
        fmt::format("reading the bucket {} needs {} replicas, but the cluster has {}",
                    bucket.name(), needed, members),
        "Pass --r 1 to dump the data of the remaining replicas.");
  }

  pb::DumpHeader make_header() {
    pb::DumpHeader header;
    header.set_version(kDumpVersion);
    header.set_created_at(io::SystemClock().wall_ms());
    std::vector<std::string> unmatched = arguments_.buckets;
    for (const pb::BucketConfig& bucket : client_.initial_buckets().buckets()) {
      // Other permissions, such as `monitor`, also make a bucket visible.
      if (arguments_.buckets.empty() ? client_.has_permission(Permission::kRead, bucket.name())
                                     : std::erase(unmatched, bucket.name()) > 0)
        *header.add_buckets() = bucket;
    }
    if (!unmatched.empty()) {
      throw CommandError(kCliRejected, "NOT_FOUND", "no such bucket: " + unmatched[0],
                         "`vordb-cli bucket list` shows the buckets that this user can access.");
    }
    if (header.buckets().empty())
      throw CommandError(kCliRejected, "FORBIDDEN",
                         "the user lacks the permission to read any bucket", "Grant it read:*.");
    for (const pb::BucketConfig& bucket : header.buckets()) check_read_quorum(bucket);
    header.set_cluster_token(client_.cluster_token(header.buckets(0)));
    header.set_includes_users(arguments_.users);
    if (arguments_.users) {
      for (pb::DumpUser& user : client_.list_users()) *header.add_users() = std::move(user);
    }
    return header;
  }

  // Continues with the header and the last checkpoint of the partial file.
  DumpPosition find_last_checkpoint() {
    std::ifstream in(StagedFile::partial_path(arguments_.output), std::ios::binary);
    DumpReader reader(in);
    header_ = reader.header();
    if (header_.cluster_token().empty() || header_.buckets().empty() ||
        !client_.is_same_cluster(header_.buckets(0).name(), header_.cluster_token())) {
      fail_usage("the partial file is not a binary dump of this cluster",
                 "Connect to the same cluster, or start again without --resume.");
    }
    DumpPosition position = reader.position();
    try {
      for (pb::DumpFrame frame; reader.next(&frame);) {
        if (!frame.has_checkpoint()) continue;
        checkpoint_ = frame.checkpoint();
        position = reader.position();
      }
    } catch (const CommandError&) {
      progress_.inform(fmt::format("resuming after {} keys", totals().keys()));
    }
    return position;
  }

  void dump_page() {
    pb::Response page = client_.list_keys(config(), checkpoint_.after(), kKeysPerPage);
    const bool was_recreated =
        checkpoint_.after().empty()
            ? has_other_settings()
            : page.has_keys() && page.keys().bucket_id() != checkpoint_.bucket_id();
    if (was_recreated || page.error().code() == "NOT_FOUND") {
      page.clear_keys();
      totals().add_deleted_buckets(bucket());
    } else {
      require_success(page, "list the bucket " + bucket());
      record_missing_replicas(page);
      if (std::exchange(is_first_page_, false))
        progress_.restart_estimate(page.keys().progress() / 1000.0);
      if (page.keys().has_next()) fraction_ = page.keys().progress() / 1000.0;
      // In a bucket that was created again, the keys of the last page merely appear to be absent.
      if (!dump_keys(page.keys()) ||
          (!page.keys().has_next() && client_.bucket_id(config()) != page.keys().bucket_id())) {
        page.clear_keys();
        totals().add_deleted_buckets(bucket());
      }
    }
    checkpoint_.set_after(page.keys().next());
    checkpoint_.set_bucket_id(page.keys().bucket_id());
    if (!page.keys().has_next()) {
      checkpoint_.set_bucket(checkpoint_.bucket() + 1);
      is_first_page_ = true;
      fraction_ = 0;
    }
    writer_->write_checkpoint(checkpoint_);
  }

  // These settings never change, so such a bucket was deleted after the header was written.
  bool has_other_settings() {
    pb::Request request;
    request.mutable_get_bucket()->set_name(bucket());
    const pb::Response response = client_.call(request);
    if (response.buckets().buckets().empty()) return false;
    const pb::BucketConfig& now = response.buckets().buckets(0);
    return now.type() != config().type() || now.replication_n() != config().replication_n() ||
           (now.ttl_seconds() == 0) != (config().ttl_seconds() == 0);
  }

  // Returns false if the bucket has been deleted.
  bool dump_keys(const pb::KeysResponse& page) {
    // With R = 1 and W = N, a read that does not ask for all replicas would fail without one.
    reads_one_replica_ =
        page.replicas_agree() &&
        (config().read_quorum() > 1 || config().write_quorum() < config().replication_n());
    if (is_redis(config())) {
      is_bucket_deleted_ = false;
      totals().set_keys(totals().keys() + read({page.keys().begin(), page.keys().end()}));
      return !is_bucket_deleted_;
    }
    const bool has_sets = type_of(config()) == BucketType::kOrswot;
    std::vector<pb::Request> requests;
    for (const std::string& key : page.keys()) {
      requests.push_back(read_all_replicas(bucket(), key, has_sets ? kMaxFrameItems : 0));
      choose_replicas(*requests.back().mutable_get());
    }
    std::vector<size_t> large_sets;
    bool is_deleted = false;
    client_.run(requests, [&](size_t index, pb::Response& response) {
      if (response.error().code() == "NOT_FOUND") {
        is_deleted = true;
      } else if (response.set_members().has_next()) {
        large_sets.push_back(index);  // read again below, so that its records are consecutive
      } else if (write_record(page.keys(int(index)), response)) {
        totals().set_keys(totals().keys() + 1);
      }
    });
    return !is_deleted && std::all_of(large_sets.begin(), large_sets.end(), [&](size_t index) {
      return dump_large_set(requests[index]);
    });
  }

  template <typename Read>
  void choose_replicas(Read& read) const {
    read.set_all_replicas(!reads_one_replica_);
    read.set_r(reads_one_replica_ ? 1 : client_.read_quorum(config()));
  }

  bool dump_large_set(pb::Request& request) {
    bool has_elements = false;
    for (;;) {
      pb::Response response = client_.call(request);
      if (response.error().code() == "NOT_FOUND") return false;
      has_elements = write_record(request.get().key(), response) || has_elements;
      if (!response.set_members().has_next()) break;
      request.mutable_get()->set_after(response.set_members().next());
    }
    totals().set_keys(totals().keys() + has_elements);
    return true;
  }

  // Returns false if the key has been deleted or has expired since it was listed.
  bool write_record(const std::string& key, pb::Response& response) {
    if (response.has_error())
      require_success(response, fmt::format("read the key {} in the bucket {}", key, bucket()));
    record_missing_replicas(response);
    pb::DumpRecord record;
    record.set_key(key);
    if (response.has_value()) {
      record.set_value(std::move(*response.mutable_value()->mutable_value()));
      record.set_expires_at(response.value().expires_at());
    } else if (response.has_counter_value()) {
      record.set_counter(response.counter_value().value());
      record.set_expires_at(response.counter_value().expires_at());
      if (response.counter_value().saturated())
        progress_.warn(
            fmt::format("the counter {} in the bucket {} has overflowed and is saved as {}", key,
                        bucket(), record.counter()));
    } else if (!response.set_members().members().empty()) {
      record.mutable_elements()->Swap(response.mutable_set_members()->mutable_members());
      record.set_expires_at(response.set_members().expires_at());
    } else {
      return false;
    }
    consume_record(std::move(record));
    return true;
  }

  void consume_record(pb::DumpRecord&& record) override {
    progress_.advance(bucket(), item_count(record), fraction_);
    writer_->add(bucket(), std::move(record));
  }

  void run(const std::vector<RedisCall>& calls, const ReplyCallback& take) override {
    std::vector<pb::Request> requests;
    for (const RedisCall& call : calls) {
      pb::RedisRequest& read =
          *requests.emplace_back(redis_request(bucket(), call)).mutable_redis();
      choose_replicas(read);
      read.set_any_replica(true);
    }
    client_.run(requests, [&](size_t index, const pb::Response& response) {
      if (response.error().code() == "NOT_FOUND") {
        is_bucket_deleted_ = true;
        return;
      }
      if (response.has_error())
        require_success(
            response, fmt::format("read the key {} in the bucket {}", calls[index].key, bucket()));
      record_missing_replicas(response);
      RedisReplyParser parser;
      parser.feed(response.value().value());
      std::vector<RedisReply> replies;
      while (RedisReply reply = parser.next()) replies.push_back(std::move(reply));
      if (replies.size() != calls[index].count) throw std::runtime_error("a reply is missing");
      take(index, replies);
    });
  }

  void skip_key(const std::string& key, const std::string& reason) override {
    totals().set_skipped_keys(totals().skipped_keys() + 1);
    progress_.warn(fmt::format("the key {} in the bucket {} {}, so it is incomplete or missing",
                               key, bucket(), reason));
  }

  void record_missing_replicas(const pb::Response& response) {
    const auto& known = totals().missing_replicas();
    for (const std::string& node : response.missing_replicas()) {
      if (std::find(known.begin(), known.end(), node) == known.end())
        totals().add_missing_replicas(node);
    }
  }

  int print_summary(bool is_complete) {
    if (cli_.json) {
      print_json(cli_, {{"ok", is_complete},
                        {"buckets", header_.buckets_size()},
                        {"keys", totals().keys()},
                        {"bytes", writer_->bytes()},
                        {"missing_replicas", totals().missing_replicas()},
                        {"deleted_buckets", totals().deleted_buckets()},
                        {"skipped_keys", totals().skipped_keys()}});
    } else {
      progress_.inform(fmt::format("dumped {} keys from {} buckets ({:.1f} MB) in {:.1f} s{}",
                                   totals().keys(), header_.buckets_size(),
                                   double(writer_->bytes()) / 1e6, progress_.elapsed_seconds(),
                                   is_complete ? "" : "; the dump is incomplete, so repeat it"));
    }
    return is_complete ? kCliOk : kCliIncomplete;
  }

  Cli& cli_;
  const DumpArguments& arguments_;
  BulkClient client_;
  TransferProgress progress_;
  std::optional<StagedFile> file_;
  std::optional<DumpWriter> writer_;
  pb::DumpHeader header_;
  pb::DumpCheckpoint checkpoint_;   // the next page
  bool is_first_page_ = true;       // of the current bucket in this process
  bool reads_one_replica_ = false;  // for the keys of the current page
  bool is_bucket_deleted_ = false;  // noticed by run()
  double fraction_ = 0;             // of the current bucket
};

int dump(Cli& cli, DumpArguments arguments) {
  if (arguments.output == "-") arguments.output.clear();
  std::error_code ignored;
  const auto existing = std::filesystem::symlink_status(arguments.output, ignored);
  if (exists(existing) && !is_regular_file(existing))
    fail_usage(arguments.output + " is not a regular file",
               "Pass a file name, or redirect standard output instead.");
  if (arguments.output.empty() && cli.json)
    fail_usage("--json would mix messages into the dump",
               "Pass --output FILE, or use --format jsonl for a dump in JSON.");
  if (arguments.output.empty() && cli.out_is_terminal && arguments.format != "jsonl")
    fail_usage("a binary dump cannot be written to a terminal",
               "Pass --output FILE, or redirect standard output.");
  if (arguments.resume && (arguments.output.empty() || arguments.format == "jsonl"))
    fail_usage("only a binary dump to a file can be resumed", "Start again without --resume.");
  if (const std::string partial = StagedFile::partial_path(arguments.output);
      arguments.resume && !std::filesystem::exists(partial, ignored))
    fail_usage("there is no interrupted dump: " + partial + " does not exist",
               "Start again without --resume.");
  return Dumper(cli, arguments).write_dump();
}

}  // namespace

void declare_dump_command(CLI::App& app, Cli& cli) {
  const auto arguments = std::make_shared<DumpArguments>();
  CLI::App* const command = app.add_subcommand("dump", "Write a backup of a running cluster");
  command->add_option("bucket", arguments->buckets, "Buckets to dump; default: all");
  command
      ->add_option("-o,--output", arguments->output,
                   "Write to this file instead of standard output")
      ->check(reject_empty);
  command
      ->add_option("--format", arguments->format,
                   "Write the checksummed binary format, or JSON Lines")
      ->check(CLI::IsMember({"binary", "jsonl"}))
      ->capture_default_str();
  command->add_flag("--users", arguments->users,
                    "Include users, their grants and the hashes of their secrets");
  command->add_flag("--resume", arguments->resume,
                    "Continue an interrupted dump to the --output file");
  command->add_option("--r", arguments->r, "Override the read quorum of all buckets")
      ->check(CLI::Range(1, 9));
  declare_yes_flag(*command, arguments->yes);
  declare_transfer_options(*command, *arguments);
  command->callback(
      [&cli, arguments] { cli.action = [&cli, arguments] { return dump(cli, *arguments); }; });
}

}  // namespace vordb::server
