// The responses to admin requests (declared in core/node/http/http_reply.h).

#include "absl/strings/escaping.h"
#include "core/node/http/http_json.h"
#include "core/node/http/http_reply.h"

namespace vordb {
namespace {

void append_stats(OrderedJson& json, const std::vector<std::pair<std::string, uint64_t>>& stats) {
  for (const auto& [name, value] : stats) json[name] = value;
}

OrderedJson member_json(const MemberHealth& health) {
  const MemberObservation& seen = health.observation;
  const char* const state_without_report =
      seen.is_in_other_cluster ? "other_cluster" : "unreachable";
  OrderedJson json = {{"node_id", health.member.node_id},
                      {"address", health.member.address},
                      {"site", health.member.site},
                      {"zone", health.member.zone},
                      {"state", seen.report ? seen.report->state() : state_without_report},
                      {"partitions", health.partitions},
                      {"voter", health.is_voter}};
  if (seen.is_reachable() && seen.clock_offset_ms) json["clock_offset_ms"] = *seen.clock_offset_ms;
  if (!seen.report) return json;
  json["version"] = seen.report->version();
  json["uptime_ms"] = seen.report->uptime_ms();
  json["replication_lag_ms"] = seen.report->replication_lag_ms();
  json["disk_free_bytes"] = seen.report->disk_free_bytes();
  json["disk_reserve_bytes"] = seen.report->disk_reserve_bytes();
  if (seen.report->has_certificate_seconds_left())
    json["certificate_expires_seconds"] = seen.report->certificate_seconds_left();
  return json;
}

}  // namespace

HttpResponse to_http(const ClusterHealth& health) {
  OrderedJson checks, problems = OrderedJson::array(), members = OrderedJson::array();
  for (const char* check : kHealthChecks) checks[check] = "ok";
  for (const HealthProblem& problem : health.problems) {
    // The worst problem comes first.
    if (checks[problem.check] == "ok") checks[problem.check] = to_string(problem.severity);
    problems.push_back({{"severity", to_string(problem.severity)},
                        {"check", problem.check},
                        {"message", problem.message},
                        {"remedy", problem.remedy},
                        {"blocks_restart", problem.blocks_restart}});
    if (!problem.node_id.empty()) problems.back()["node_id"] = problem.node_id;
  }
  for (const MemberHealth& member : health.members) members.push_back(member_json(member));
  OrderedJson links = OrderedJson::array();
  for (const SiteLinkHealth& link : health.site_links) {
    links.push_back({{"site", link.site},
                     {"from_site", link.from.site},
                     {"reachable", link.from.is_reachable},
                     {"lag_ms", link.from.lag_ms},
                     {"round_trip_ms", link.from.round_trip_us / 1000}});
  }
  std::vector<uint32_t> replicas, available;
  for (const PartitionHealth& partition : health.partitions) {
    replicas.push_back(partition.replicas);
    available.push_back(partition.available);
  }
  return json_response(200, {{"status", to_string(health.severity)},
                             {"summary", health.summary},
                             {"node_id", health.node_id},
                             {"has_left", health.has_left},
                             {"safe_to_restart", health.is_safe_to_restart},
                             {"buckets_without_spare", health.buckets_without_spare},
                             {"checks", std::move(checks)},
                             {"problems", std::move(problems)},
                             {"members", std::move(members)},
                             {"site_links", std::move(links)},
                             {"replicas", replicas},
                             {"available_replicas", available}});
}

HttpResponse to_http(const ClientError& error) {
  return to_http(HttpEcho{}, ClientReply::from_error(error));
}

HttpResponse to_http(const std::vector<User>& users) {
  OrderedJson list = OrderedJson::array();
  for (const User& user : users) {
    std::vector<std::string> grants, hashes;
    for (const Grant& grant : user.grants) grants.push_back(to_string(grant));
    for (const std::string& hash : user.secret_hashes)
      hashes.push_back(absl::BytesToHexString(hash));
    list.push_back(
        {{"name", user.name}, {"id", user.id}, {"grants", grants}, {"secrets_sha256", hashes}});
  }
  return json_response(200, {{"users", std::move(list)}});
}

HttpResponse to_http(const NodeStatus& status) {
  OrderedJson body = {{"status", status.state},
                      {"num_vnodes", status.num_vnodes},
                      {"node_id", status.node_id},
                      {"site", status.site},
                      {"ring_version", status.ring_version},
                      {"alone", status.is_isolated}};
  if (status.redis_port != 0) body["redis_port"] = status.redis_port;
  if (!status.missing_protections.empty()) body["insecure"] = status.missing_protections;
  return json_response(200, body);
}

HttpResponse readiness_response(const NodeStatus& status, uint64_t max_lag_ms,
                                int draining_status) {
  if (status.is_draining && status.is_serving) {
    return json_response(draining_status, {{"ready", false},
                                           {"status", status.state},
                                           {"alone", status.is_isolated},
                                           {"reason", status.reason}});
  }
  const SiteLag* other = find_excessive_lag(status.other_sites, max_lag_ms);
  if (status.is_serving && other) {
    return json_response(503, {{"ready", false},
                               {"status", "lagging"},
                               {"alone", false},
                               {"reason", "this node is " + std::to_string(other->lag_ms / 1000) +
                                              " s behind site " + other->site}});
  }
  const bool is_ready = status.is_serving && !status.is_cut_off;
  OrderedJson body = {{"ready", is_ready}, {"status", status.state}, {"alone", status.is_isolated}};
  if (!is_ready) body["reason"] = status.reason;
  return json_response(is_ready ? 200 : 503, body);
}

HttpResponse to_http(const MembersInfo& info) {
  OrderedJson list = OrderedJson::array();
  for (const MemberInfo& member : info.members) {
    list.push_back({{"node_id", member.node_id},
                    {"address", member.address},
                    {"status", member.status},
                    {"site", member.site},
                    {"zone", member.zone},
                    {"partitions", member.partitions_owned},
                    {"connected", member.is_connected},
                    {"encrypted", member.is_encrypted},
                    {"node", member.node},
                    {"incarnation", member.incarnation},
                    {"features", member.features},
                    {"voter", member.is_voter}});
  }
  return json_response(200, {{"members", std::move(list)},
                             {"plain_links", info.plaintext_peer_connections},
                             {"plain_clients", info.plaintext_client_connections}});
}

HttpResponse to_http(const RingInfo& ring) {
  OrderedJson owners = OrderedJson::array(), versions = OrderedJson::array(),
              moves = OrderedJson::array();
  for (size_t p = 0; p < ring.partitions.size(); ++p) {
    const RingInfo::Partition& partition = ring.partitions[p];
    owners.push_back(partition.owners);
    versions.push_back(partition.version);
    if (!partition.pending_owners.empty())
      moves.push_back({{"partition", p}, {"next", partition.pending_owners}});
  }
  return json_response(200, {{"version", ring.version},
                             {"ring_size", ring.partitions.size()},
                             {"partitions_owned", ring.partitions_owned},
                             {"owners", std::move(owners)},
                             {"partition_versions", std::move(versions)},
                             {"moves", std::move(moves)},
                             {"features", ring.features}});
}

HttpResponse to_http(const HandoffInfo& handoff) {
  OrderedJson moves = OrderedJson::array();
  for (const HandoffInfo::Move& move : handoff.moves) {
    moves.push_back({{"partition", move.partition},
                     {"begun", move.start_epoch},
                     {"from", move.old_owners},
                     {"to", move.new_owners}});
  }
  OrderedJson json = {{"version", handoff.version},
                      {"moving", handoff.moves.size()},
                      {"draining", handoff.draining_partitions},
                      {"draining_here", handoff.local_draining_partitions},
                      {"joining", handoff.joining_nodes},
                      {"waits_for", handoff.unresponsive_members}};
  append_stats(json, handoff.stats);
  json["moves"] = std::move(moves);
  return json_response(200, json);
}

HttpResponse to_http(const RepairInfo& repair) {
  OrderedJson json = OrderedJson::object();
  append_stats(json, repair.stats);
  return json_response(200, json);
}

HttpResponse to_http(const PlanInfo& plan) {
  if (plan.error) return to_http(*plan.error);
  OrderedJson loads = OrderedJson::array();
  for (const PlanInfo::Load& load : plan.loads) {
    loads.push_back({{"node_id", load.node_id},
                     {"before", load.partitions_before},
                     {"after", load.partitions_after}});
  }
  return json_response(200, {{"change", plan.change},
                             {"node_id", plan.node_id},
                             {"partitions_moved", plan.partitions_moved},
                             {"replicas_moved", plan.replicas_moved},
                             {"members", std::move(loads)},
                             {"warnings", plan.warnings},
                             {"obstacles", plan.obstacles}});
}

HttpResponse to_http(const AdminOutcome& outcome, const std::string& action) {
  if (outcome.error) return to_http(*outcome.error);
  OrderedJson json = {{"ok", true}};
  if (!action.empty()) json["action"] = action;
  if (outcome.unconfirmed_members) json["unconfirmed"] = *outcome.unconfirmed_members;
  if (!outcome.directory.empty()) json["directory"] = outcome.directory;
  if (!outcome.warnings.empty()) json["warnings"] = outcome.warnings;
  return json_response(200, json);
}

}  // namespace vordb
