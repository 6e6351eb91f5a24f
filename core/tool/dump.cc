#include "core/tool/dump.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <istream>
#include <memory>
#include <optional>
#include <utility>

#include "core/tool/bulk_client.h"
#include "core/tool/command_error.h"
#include "core/tool/dump_file.h"
#include "core/tool/redis_records.h"
#include "core/tool/tool_json.h"
#include "core/wire/client_convert.h"

namespace vordb {
namespace {

constexpr uint32_t kKeysPerPage = 1000;

class Dumper final : RedisKeyReader {
 public:
  Dumper(ToolEnv& env, const DumpArguments& arguments)
      : env_(env), arguments_(arguments), client_(env, arguments.retry_seconds) {
    client_.set_read_quorum(arguments.r);
  }

  DumpResult write_dump(std::ostream& out) {
    header_ = make_header();
    const bool replaces_file = has_earlier_file();
    if (replaces_file) confirm_replacement();
    if (!arguments_.output.empty()) file_ = env_.stage(arguments_.output, arguments_.resume);
    const DumpPosition position = arguments_.resume ? find_last_checkpoint() : DumpPosition{};
    writer_.emplace(file_ ? file_->write_from(position.bytes) : out,
                    arguments_.format == "jsonl" ? DumpFormat::kJsonLines : DumpFormat::kBinary,
                    position);
    bool has_header = arguments_.resume;
    try {
      if (!has_header) write_header();
      has_header = true;
      while (checkpoint_.bucket() < uint32_t(header_.buckets_size())) dump_page();
      writer_->write_trailer(totals());
    } catch (CommandError& error) {
      if (error.code == "UNAVAILABLE" && arguments_.r != 1)
        error.add_hint("If too few replicas are left for the read quorum, pass --r 1.");
      if (file_ && has_header && arguments_.format != "jsonl")
        error.add_hint("To continue the dump, repeat the command with --resume.");
      throw;
    }
    std::vector<std::string> warnings = trailer_warnings(totals());
    // No bucket has this name, so only a grant on all buckets covers it.
    if (!header_.has_selection() && !client_.has_permission(Permission::kRead, ""))
      warnings.emplace_back(
          "the dump omits the buckets that this user cannot read; grant it read:*, or name the "
          "buckets");
    if (!arguments_.users && !header_.has_selection() && client_.initial_buckets().has_users())
      env_.inform("the dump does not contain the cluster's users; pass --users to include them");
    for (const std::string& warning : warnings) env_.warn(warning);
    if (file_ && has_earlier_file() && (!warnings.empty() || !(replaces_file || arguments_.yes))) {
      file_->sync_file();
      env_.warn(fmt::format("kept the earlier {}; this dump is in {} until the next one starts",
                            arguments_.output, StagedOutput::partial_path(arguments_.output)));
      return result(false);
    }
    if (file_) file_->commit();
    return result(warnings.empty());
  }

 private:
  pb::DumpTrailer& totals() { return *checkpoint_.mutable_totals(); }
  const pb::BucketConfig& config() const { return header_.buckets(int(checkpoint_.bucket())); }
  const std::string& bucket() const { return config().name(); }

  bool has_earlier_file() const { return env_.exists(arguments_.output); }

  void confirm_replacement() {
    std::string token;
    try {
      token = DumpReader(*env_.open(arguments_.output)).header().cluster_token();
    } catch (const CommandError&) {
      token.clear();  // the file is not a dump
    }
    // A node that has lost its disk may have started a new, empty cluster at the same address.
    if (!token.empty() && !client_.accepts_token(header_.buckets(0), token))
      throw CommandError(kCliRejected, "CONFLICT",
                         arguments_.output + " is a dump of another cluster",
                         "Check the cluster with `vordb-cli check`. If it is the right one, move "
                         "the file away or use another name.");
    env_.require_confirmation(arguments_.yes,
                              fmt::format("The file {} will be replaced.", arguments_.output));
  }

  void check_read_quorum(const pb::BucketConfig& bucket) const {
    const uint32_t members = client_.initial_buckets().member_count();
    const BucketQuorums quorums = quorums_of(bucket);
    const uint32_t r = client_.read_quorum(bucket);
    // In a bucket with overlapping quorums, a read also writes its result to W replicas.
    const bool writes_back = r != 1 && (r == 0 || r >= bucket.read_quorum()) &&
                             (r > 1 || quorums.read.count > 1 || members > 1) &&
                             bucket.write_quorum() + bucket.read_quorum() > bucket.replication_n();
    const uint32_t needed =
        std::max<uint32_t>(r == 0 ? quorums.read.count : r, writes_back ? quorums.write.count : 0);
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
    header.set_created_at(env_.wall_ms());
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
    header.set_has_selection(!arguments_.buckets.empty());
    header.set_includes_users(arguments_.users);
    if (arguments_.users) {
      for (pb::DumpUser& user : client_.list_users()) *header.add_users() = std::move(user);
    }
    return header;
  }

  // The node may not know the buckets that were created during a partition. They are therefore
  // listed again once other replicas have responded, or have made the dump incomplete.
  void write_header() {
    client_.wait_for_other_sites();
    record_missing_replicas(client_.list_keys(config(), "", 1));
    client_.reload_buckets();
    header_ = make_header();
    writer_->write_header(header_);
    writer_->write_checkpoint(checkpoint_);  // a resumed dump must know the missing replicas
  }

  // Continues with the header and the last checkpoint of the partial file.
  DumpPosition find_last_checkpoint() {
    const std::unique_ptr<std::istream> in =
        env_.open(StagedOutput::partial_path(arguments_.output));
    DumpReader reader(*in);
    const pb::DumpHeader requested = std::exchange(header_, reader.header());
    if (header_.cluster_token().empty() || header_.buckets().empty() ||
        !client_.is_same_cluster(header_.buckets(0).name(), header_.cluster_token())) {
      fail_usage("the partial file is not a binary dump of this cluster",
                 "Connect to the same cluster, or start again without --resume.");
    }
    if (requested.includes_users() != header_.includes_users() ||
        requested.has_selection() != header_.has_selection() ||
        (requested.has_selection() &&
         !std::ranges::equal(requested.buckets(), header_.buckets(), {}, &pb::BucketConfig::name,
                             &pb::BucketConfig::name)))
      fail_usage("the partial file has another selection of buckets or users",
                 "Repeat the arguments of the interrupted dump, or start again without --resume.");
    DumpPosition position = reader.position();
    try {
      for (pb::DumpFrame frame; reader.next(&frame);) {
        if (!frame.has_checkpoint()) continue;
        checkpoint_ = frame.checkpoint();
        position = reader.position();
      }
    } catch (const CommandError&) {
      env_.inform(fmt::format("resuming after {} keys", totals().keys()));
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
        env_.restart_estimate(page.keys().progress() * 1000);
      if (page.keys().has_next()) done_per_million_ = page.keys().progress() * 1000;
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
      done_per_million_ = 0;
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
           (!is_redis(now) && (now.ttl_seconds() == 0) != (config().ttl_seconds() == 0));
  }

  // Reads all replicas even if their clocks agree, because a disk may have lost a record (D24).
  // Returns false if the bucket has been deleted.
  bool dump_keys(const pb::KeysResponse& page) {
    if (is_redis(config())) {
      is_bucket_deleted_ = false;
      totals().set_keys(totals().keys() + read({page.keys().begin(), page.keys().end()}));
      return !is_bucket_deleted_;
    }
    const bool has_sets = type_of(config()) == BucketType::kOrswot;
    std::vector<pb::Request> requests;
    for (const std::string& key : page.keys()) {
      requests.push_back(read_all_replicas(bucket(), key, has_sets ? kMaxFrameItems : 0));
      requests.back().mutable_get()->set_r(client_.read_quorum(config()));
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
    if (!accept_response(key, response)) return false;
    pb::DumpRecord record;
    record.set_key(key);
    if (response.has_value()) {
      record.set_value(std::move(*response.mutable_value()->mutable_value()));
      record.set_expires_at(response.value().expires_at());
    } else if (response.has_counter_value()) {
      record.set_counter(response.counter_value().value());
      record.set_expires_at(response.counter_value().expires_at());
      if (response.counter_value().saturated())
        env_.warn(fmt::format("the counter {} in the bucket {} has overflowed and is saved as {}",
                              key, bucket(), record.counter()));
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
    env_.advance(bucket(), item_count(record), done_per_million_);
    writer_->add(bucket(), std::move(record));
  }

  void run(const std::vector<RedisCall>& calls, const ReplyCallback& take) override {
    std::vector<pb::Request> requests;
    for (const RedisCall& call : calls) {
      pb::RedisRequest& read =
          *requests.emplace_back(redis_request(bucket(), call)).mutable_redis();
      read.set_all_replicas(true);
      read.set_r(client_.read_quorum(config()));
      read.set_any_replica(true);
    }
    client_.run(requests, [&](size_t index, const pb::Response& response) {
      if (response.error().code() == "NOT_FOUND") {
        is_bucket_deleted_ = true;
        return;
      }
      if (!accept_response(calls[index].key, response)) return;
      RedisReplyParser parser;
      parser.feed(response.value().value());
      std::vector<RedisReply> replies;
      while (RedisReply reply = parser.next()) replies.push_back(std::move(reply));
      if (replies.size() < calls[index].count) throw std::runtime_error("a reply is missing");
      take(index, replies);
    });
  }

  void skip_key(const std::string& key, const std::string& reason) override {
    totals().set_skipped_keys(totals().skipped_keys() + 1);
    env_.warn(fmt::format("the key {} in the bucket {} {}, so it is incomplete or missing", key,
                          bucket(), reason));
  }

  // Returns false if the key is skipped. An operator needs a dump most when keys are damaged.
  bool accept_response(const std::string& key, const pb::Response& response) {
    if (response.error().code() == "CORRUPT") {
      skip_key(key, "differs between its replicas or is corrupt");
      return false;
    }
    if (response.has_error())
      require_success(response, fmt::format("read the key {} in the bucket {}", key, bucket()));
    record_missing_replicas(response);
    return true;
  }

  void record_missing_replicas(const pb::Response& response) {
    const auto& known = totals().missing_replicas();
    for (const std::string& node : response.missing_replicas()) {
      if (!std::ranges::contains(known, node)) totals().add_missing_replicas(node);
    }
  }

  DumpResult result(bool is_complete) {
    return {is_complete, header_.buckets_size(), writer_->bytes(), totals()};
  }

  ToolEnv& env_;
  const DumpArguments& arguments_;
  BulkClient client_;
  std::unique_ptr<StagedOutput> file_;
  std::optional<DumpWriter> writer_;
  pb::DumpHeader header_;
  pb::DumpCheckpoint checkpoint_;   // the next page
  bool is_first_page_ = true;       // of the current bucket in this process
  bool is_bucket_deleted_ = false;  // noticed by run()
  uint64_t done_per_million_ = 0;   // of the current bucket
};

}  // namespace

DumpResult dump_cluster(ToolEnv& env, const DumpArguments& arguments, std::ostream& out) {
  return Dumper(env, arguments).write_dump(out);
}

}  // namespace vordb
