// The responses that describe the stored data and the activity of clients (declared in
// core/node/http/http_reply.h).
#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "core/base/utf8.h"
#include "core/cluster/access/authorization.h"
#include "core/node/http/http_json.h"
#include "core/node/http/http_reply.h"
#include "core/types/redis/data/key_layout.h"

namespace vordb {
namespace {

constexpr size_t kMaxHotKeys = 32;
constexpr uint64_t kMaxExactCountAgeMs = 1000;

std::string member_name(const Configuration& configuration, NodeNumber node) {
  const Member* member = configuration.member(node);
  return member ? member->node_id : "";
}

// The name is empty for a client that has not logged in, and for a user that was deleted.
std::string user_name(const Configuration& configuration, UserId id) {
  const User* user = configuration.user(id);
  return id == kAdminUser ? std::string(kAdminName) : user ? user->name : "";
}

// Sets `bucket` and `key`. The key is null unless the user may read the bucket.
void add_key(OrderedJson& row, const std::string& bucket, std::string_view key,
             const Configuration& configuration, UserId user) {
  row["bucket"] = bucket;
  row["key"] = nullptr;
  if (!has_permission(configuration, user, Permission::kRead, bucket)) return;
  row["key"] = key;
  if (!is_utf8(key)) row["key_base64"] = absl::Base64Escape(std::string(key));
}

void add_stored_key(OrderedJson& row, const Bucket& bucket, std::string_view key,
                    const Configuration& configuration, UserId user) {
  if (bucket.is_redis()) key = redis::client_key(key);
  add_key(row, bucket.config.name, key, configuration, user);
}

// Sorts the rows by a numeric field, the highest first.
OrderedJson sorted_by(std::vector<OrderedJson> rows, const char* field) {
  std::stable_sort(rows.begin(), rows.end(), [&](const OrderedJson& a, const OrderedJson& b) {
    return a.at(field) > b.at(field);
  });
  return rows;
}

// Adds the members that have not responded, whose part of the result is missing.
HttpResponse cluster_response(OrderedJson body, const MemberReports& members) {
  body["missing"] = OrderedJson::array();
  for (const Member& member : members.configuration->members) {
    if (member.status != MemberStatus::kRemoved && !members.reports.contains(member.node))
      body["missing"].push_back(member.node_id);
  }
  return json_response(200, body);
}

OrderedJson client_json(const pb::ClientReport& client, const Configuration& configuration) {
  return {{"id", client.id()},
          {"address", client.address()},
          {"protocol", client.protocol()},
          {"user", user_name(configuration, client.user_id())},
          {"name", client.name()},
          {"age_ms", client.age_ms()},
          {"idle_ms", client.idle_ms()},
          {"requests", client.requests()},
          {"slow_requests", client.slow_requests()},
          {"unsent_bytes", client.unsent_bytes()},
          {"received_bytes", client.received_bytes()},
          {"sent_bytes", client.sent_bytes()}};
}

using BucketShares = std::vector<std::pair<const pb::NodeReport*, const pb::BucketUsageReport*>>;

// The totals count each key once: they are the mean of all partition replicas, times the
// partitions.
OrderedJson bucket_usage_json(const Bucket& bucket, const BucketShares& shares,
                              uint32_t ring_size) {
  uint64_t keys = 0, expiring_keys = 0, bytes = 0, partitions = 0, age_ms = 0;
  bool is_exact = true;
  OrderedJson nodes = OrderedJson::array();
  for (const auto& [report, share] : shares) {
    keys += share->keys();
    expiring_keys += share->expiring_keys();
    bytes += share->bytes();
    partitions += share->partitions();
    age_ms = std::max<uint64_t>(age_ms, report->usage().age_ms());
    is_exact = is_exact && share->is_exact() && age_ms < kMaxExactCountAgeMs;
    nodes.push_back(
        {{"node_id", report->node_id()}, {"keys", share->keys()}, {"bytes", share->bytes()}});
  }
  const auto total = [&](uint64_t sum) -> OrderedJson {
    if (partitions == 0) return nullptr;
    return int64_t((sum * ring_size + partitions / 2) / partitions);
  };
  OrderedJson json = {{"name", bucket.config.name},
                      {"keys", total(keys)},
                      {"expiring_keys", total(expiring_keys)},
                      {"bytes", total(bytes)},
                      {"exact", is_exact && partitions != 0 && partitions % ring_size == 0},
                      {"age_ms", age_ms},
                      {"nodes", std::move(nodes)}};
  if (bucket.change) {
    json["pending"] = {{"write_quorum", bucket.change->to.write.of(bucket.config.replication_n)},
                       {"read_quorum", bucket.change->to.read.of(bucket.config.replication_n)}};
  }
  return json;
}

}  // namespace

HttpResponse usage_response(const MemberReports& members) {
  const Configuration& configuration = *members.configuration;
  std::map<BucketId, BucketShares> shares;
  OrderedJson nodes = OrderedJson::array(), buckets = OrderedJson::array();
  for (const auto& [node, report] : members.reports) {
    if (!report.has_usage()) continue;
    uint64_t keys = 0, bytes = 0;
    for (const pb::BucketUsageReport& share : report.usage().buckets()) {
      if (!configuration.bucket(share.bucket_id())) continue;
      shares[share.bucket_id()].emplace_back(&report, &share);
      keys += share.keys();
      bytes += share.bytes();
    }
    nodes.push_back({{"node_id", report.node_id()},
                     {"keys", keys},
                     {"bytes", bytes},
                     {"disk_bytes", report.usage().disk_bytes()},
                     {"age_ms", report.usage().age_ms()}});
  }
  for (const auto& [name, id] : configuration.bucket_names)
    buckets.push_back(
        bucket_usage_json(*configuration.bucket(id), shares[id], configuration.ring_size));
  return cluster_response({{"buckets", std::move(buckets)}, {"nodes", std::move(nodes)}}, members);
}

HttpResponse slow_log_response(const MemberReports& members, UserId user) {
  const Configuration& configuration = *members.configuration;
  std::vector<OrderedJson> rows;
  uint64_t threshold_us = 0;
  for (const auto& [node, report] : members.reports) {
    if (node == members.self) threshold_us = report.slow_threshold_us();
    for (const pb::SlowRequestReport& slow : report.slow_requests()) {
      OrderedJson& row = rows.emplace_back(
          OrderedJson{{"time_ms", slow.time_ms()},
                      {"node_id", report.node_id()},
                      {"duration_us", slow.duration_us()},
                      {"queue_us", slow.duration_us() - slow.disk_us() - slow.replicas_us()},
                      {"disk_us", slow.disk_us()},
                      {"replicas_us", slow.replicas_us()},
                      {"operation", slow.operation()},
                      {"status", slow.status()},
                      {"protocol", slow.protocol()},
                      {"client_id", slow.client_id()},
                      {"address", slow.address()},
                      {"client_name", slow.client_name()},
                      {"user", user_name(configuration, slow.user_id())}});
      add_key(row, slow.bucket(), slow.key(), configuration, user);
    }
  }
  return cluster_response(
      {{"threshold_ms", threshold_us / 1000}, {"requests", sorted_by(std::move(rows), "time_ms")}},
      members);
}

HttpResponse hot_keys_response(const MemberReports& members, UserId user) {
  struct Rates {
    uint64_t reads = 0, writes = 0;  // per 1,000 s
    std::vector<std::string> nodes;
  };
  std::map<std::pair<std::string, std::string>, Rates> keys;
  for (const auto& [node, report] : members.reports) {
    for (const pb::HotKeyReport& hot : report.hot_keys()) {
      Rates& rates = keys[{hot.bucket(), hot.key()}];
      rates.reads += hot.reads_per_1000_s();
      rates.writes += hot.writes_per_1000_s();
      rates.nodes.push_back(report.node_id());
    }
  }
  const auto rounded = [](uint64_t rate) { return json_fraction((rate + 50) / 100, 10); };
  std::vector<OrderedJson> rows;
  for (const auto& [name, rates] : keys) {
    OrderedJson& row = rows.emplace_back();
    add_key(row, name.first, name.second, *members.configuration, user);
    row["requests_per_s"] = rounded(rates.reads + rates.writes);
    row["writes_per_s"] = rounded(rates.writes);
    row["nodes"] = rates.nodes;
  }
  OrderedJson hottest = sorted_by(std::move(rows), "requests_per_s");
  while (hottest.size() > kMaxHotKeys) hottest.erase(hottest.size() - 1);
  return cluster_response({{"keys", std::move(hottest)}}, members);
}

HttpResponse slow_clients_response(const MemberReports& members) {
  std::vector<OrderedJson> rows;
  for (const auto& [node, report] : members.reports) {
    for (const pb::ClientReport& client : report.slow_clients())
      rows.emplace_back(client_json(client, *members.configuration))["node_id"] = report.node_id();
  }
  const OrderedJson by_requests = sorted_by(std::move(rows), "slow_requests");
  return cluster_response(
      {{"clients", sorted_by({by_requests.begin(), by_requests.end()}, "unsent_bytes")}}, members);
}

HttpResponse clients_response(const std::vector<pb::ClientReport>& clients,
                              const Configuration& configuration) {
  OrderedJson rows = OrderedJson::array();
  for (const pb::ClientReport& client : clients) rows.push_back(client_json(client, configuration));
  return json_response(200, {{"clients", std::move(rows)}});
}

HttpResponse to_http(const LargestKeys& largest, UserId user) {
  std::vector<OrderedJson> rows;
  for (const auto& [id, keys] : largest.by_bucket) {
    const Bucket* bucket = largest.configuration->bucket(id);
    if (!bucket) continue;
    for (const LargestKeys::Key& key : keys) {
      OrderedJson& row = rows.emplace_back();
      add_stored_key(row, *bucket, key.key, *largest.configuration, user);
      row["bytes"] = key.bytes;
      row["entries"] = key.entries;
      row["exact"] = key.is_exact;
    }
  }
  return json_response(200, {{"running", largest.is_running},
                             {"progress", json_fraction(largest.progress_per_1000, 1000)},
                             {"keys", sorted_by(std::move(rows), "bytes")}});
}

HttpResponse to_http(const ScrubInfo& scrub, UserId user) {
  constexpr const char* kStates[] = {"repaired", "repairing", "unresolved"};
  const Configuration& configuration = *scrub.configuration;
  OrderedJson partitions = OrderedJson::array(), differences = OrderedJson::array();
  for (const ScrubReport& report : scrub.partitions) {
    partitions.push_back(
        {{"partition", report.placement.partition},
         {"replication_n", report.placement.n},
         {"verified_ms", report.verified_ms == 0 ? OrderedJson() : OrderedJson(report.verified_ms)},
         {"running", report.is_running}});
    for (const ScrubFinding& finding : report.findings) {
      const Bucket* bucket = configuration.bucket(finding.bucket);
      if (!bucket) continue;
      OrderedJson row = {{"time_ms", finding.time_ms}, {"partition", report.placement.partition}};
      add_stored_key(row, *bucket, finding.key, configuration, user);
      row["state"] = kStates[int(finding.state)];
      for (const NodeNumber node : finding.nodes)
        row["nodes"].push_back(member_name(configuration, node));
      differences.push_back(std::move(row));
    }
  }
  return json_response(200, {{"time_ms", scrub.time_ms},
                             {"partitions", std::move(partitions)},
                             {"differences", std::move(differences)}});
}

HttpResponse to_http(const CompactionStatus& compaction) {
  OrderedJson json = {{"running", compaction.is_running},
                      {"compacted_families", compaction.compacted_families},
                      {"families", compaction.families},
                      {"bytes_before", compaction.bytes_before},
                      {"bytes_after", compaction.bytes_after}};
  if (!compaction.error.empty()) json["failure"] = compaction.error;
  return json_response(200, json);
}

}  // namespace vordb
