#include "io/metrics/metrics_text.h"

#include <doctest/doctest.h>

#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <vector>

namespace vordb::io::metrics_test {
namespace {

ShardSample sample() {
  ShardSample result;
  result.metrics.record_request(Operation::kPut, Protocol::kTcp, RequestStatus::kOk, 10);
  result.metrics.record_request(Operation::kPut, Protocol::kTcp, RequestStatus::kOk, 11);
  result.metrics.record_request(Operation::kPut, Protocol::kTcp, RequestStatus::kError, 99000000);
  result.stats.cache_hits = 5;
  return result;
}

bool has_line(const std::string& text, const std::string& line) {
  return ("\n" + text).contains("\n" + line + "\n");
}

}  // namespace

TEST_CASE("metrics: shards are summed, buckets are cumulative and end at +Inf = count") {
  const std::string text = render_metrics({sample(), sample()}, {.ring_version = 9});
  CHECK(
      has_line(text, R"(vordb_request_count_total{operation="put",protocol="tcp",status="ok"} 4)"));
  CHECK(has_line(text,
                 R"(vordb_request_count_total{operation="put",protocol="tcp",status="error"} 2)"));
  CHECK(has_line(text, R"(vordb_request_count_total{operation="counter_value",protocol="http",)"
                       R"(status="not_found"} 0)"));
  CHECK(has_line(
      text,
      R"(vordb_request_duration_seconds_bucket{operation="put",protocol="tcp",le="1e-05"} 2)"));
  CHECK(has_line(
      text,
      R"(vordb_request_duration_seconds_bucket{operation="put",protocol="tcp",le="2.5e-05"} 4)"));
  CHECK(has_line(
      text, R"(vordb_request_duration_seconds_bucket{operation="put",protocol="tcp",le="10"} 4)"));
  CHECK(has_line(
      text,
      R"(vordb_request_duration_seconds_bucket{operation="put",protocol="tcp",le="+Inf"} 6)"));
  CHECK(
      has_line(text, R"(vordb_request_duration_seconds_count{operation="put",protocol="tcp"} 6)"));
  CHECK(has_line(
      text, R"(vordb_request_duration_seconds_sum{operation="put",protocol="tcp"} 198.000042)"));
  CHECK(has_line(text, "vordb_cache_hit_total 10"));
  CHECK(has_line(text, "vordb_ring_version 9"));
}

TEST_CASE(
    "metrics: each family starts with one HELP and one TYPE line, and no series is repeated") {
  const std::string text = render_metrics({sample()}, {});
  CHECK(text.back() == '\n');
  std::istringstream lines(text);
  std::set<std::string> families, series;
  std::string line, family;
  while (std::getline(lines, line)) {
    if (line.rfind("# HELP ", 0) == 0) {
      family = line.substr(7, line.find(' ', 7) - 7);
      CHECK(families.insert(family).second);
      // Prometheus conventions require base units.
      for (const char* unit : {"_ms", "_us", "_ns", "_milliseconds", "_microseconds", "_kb"})
        CHECK_MESSAGE(!(family + "_").contains(std::string(unit) + "_"), family);
      CHECK(line.size() > 8 + family.size());
      REQUIRE(std::getline(lines, line));
      CHECK(line.rfind("# TYPE " + family + " ", 0) == 0);
      continue;
    }
    CHECK(line.rfind(family, 0) == 0);
    CHECK(series.insert(line.substr(0, line.rfind(' '))).second);
  }
  CHECK(families.count("vordb_request_count_total") == 1);
  CHECK(families.count("vordb_cluster_connected") == 1);
}

TEST_CASE("metrics: a read that uses the bucket's type is counted as the resolved operation") {
  ClientReply reply;
  reply.kind = ClientReply::Kind::kCounter;
  CHECK(operation_for_metrics(Operation::kGet, true, reply) == Operation::kCounterValue);
  CHECK(operation_for_metrics(Operation::kGet, false, reply) == Operation::kGet);
  reply.kind = ClientReply::Kind::kNotFound;
  CHECK(operation_for_metrics(Operation::kGet, true, reply) == Operation::kGet);
  reply.operation = Operation::kSetMembers;
  CHECK(operation_for_metrics(Operation::kGet, true, reply) == Operation::kSetMembers);
  CHECK(classify_reply(reply) == RequestStatus::kNotFound);
}

TEST_CASE("metrics: the counts of all shards are added") {
  ShardSample shard;
  shard.metrics.record_request(Operation::kGet, Protocol::kHttp, RequestStatus::kOk, 1);
  shard.telemetry.events_received[size_t(ActorKind::kVnode)][5] = 4;
  shard.telemetry.constraint_violations = 1;
  const std::string text = render_metrics({shard, shard, shard}, {});
  CHECK(has_line(text,
                 R"(vordb_request_count_total{operation="get",protocol="http",status="ok"} 3)"));
  CHECK(has_line(text, R"(vordb_events_received_total{actor="vnode",kind="key_mutation"} 12)"));
  CHECK(has_line(text, "vordb_constraints_violated_total 3"));
}

TEST_CASE("metrics: write stalls and compactions of the store") {
  const std::string text = render_metrics({sample()}, {.store = {1'500'000, 4096, 3}});
  CHECK(has_line(text, "vordb_store_write_stall_seconds_total 1.5"));
  CHECK(has_line(text, "vordb_store_compaction_debt_bytes 4096"));
  CHECK(has_line(text, "vordb_store_compactions_aborted_total 3"));
}

TEST_CASE("metrics: process CPU time, memory and file descriptors") {
  const std::string text = render_metrics({sample()}, {});
  for (const char* name :
       {"process_cpu_seconds_total", "process_resident_memory_bytes", "process_open_fds"}) {
    const size_t at = text.find("\n" + std::string(name) + " ");
    REQUIRE(at != std::string::npos);
    CHECK(std::stod(text.substr(at + std::string(name).size() + 2)) > 0);
  }
}

TEST_CASE("metrics: peer traffic, replication lag and clock offsets") {
  PeerCounters peers;
  peers.bytes_sent = 7;
  peers.dropped_queue_full = 2;
  // Every shard reports its own unacknowledged dots, but only shard 0 reports clock offsets.
  ShardSample first = sample();
  ShardSample second = sample();
  first.stats.peers[2] = {5, -30};
  second.stats.peers[2] = {4, std::nullopt};
  first.stats.rejected_messages[ReceiverState::kWrongCluster] = 2;
  second.stats.rejected_messages[ReceiverState::kWrongCluster] = 1;
  first.stats.stable_lag_ms = 1500;
  first.stats.convergence.record(7);
  second.stats.convergence.record(8);
  const std::string text = render_metrics(
      {first, second},
      {.other_members = {{2, "node2", true, 100, 3}, {4, "node4", false, 0, 0}}, .peers = &peers});
  CHECK(has_line(text, R"(vordb_peer_up{peer="node2"} 1)"));
  CHECK(has_line(text, R"(vordb_peer_up{peer="node4"} 0)"));
  CHECK(has_line(text, R"(vordb_peer_unacknowledged_dots{peer="node2"} 9)"));
  CHECK(has_line(text, R"(vordb_peer_clock_ahead_seconds{peer="node2"} -0.03)"));
  CHECK(!text.contains(R"(vordb_peer_clock_ahead_seconds{peer="node4"})"));
  CHECK(has_line(text, R"(vordb_peer_messages_turned_away_total{reason="foreign"} 3)"));
  CHECK(has_line(text, R"(vordb_peer_queue_bytes{peer="node2"} 100)"));
  CHECK(has_line(text, R"(vordb_peer_queue_shed_total{peer="node2"} 3)"));
  CHECK(has_line(text, "vordb_convergence_lag_seconds 1.5"));
  CHECK(has_line(text, R"(vordb_convergence_seconds_bucket{le="0.005"} 0)"));
  CHECK(has_line(text, R"(vordb_convergence_seconds_bucket{le="0.01"} 2)"));
  CHECK(has_line(text, "vordb_convergence_seconds_sum 0.015"));
  CHECK(has_line(text, "vordb_cluster_other_members 2"));
  CHECK(has_line(text, "vordb_cluster_connected 1"));
  CHECK(has_line(text, "vordb_peer_bytes_sent_total 7"));
  CHECK(has_line(text, R"(vordb_peer_messages_dropped_total{reason="queue_full"} 2)"));
}

}  // namespace vordb::io::metrics_test
