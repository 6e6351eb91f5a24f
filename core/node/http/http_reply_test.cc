#include "core/node/http/http_reply.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>
#include <string>

namespace vordb::http_reply_test {
namespace {

HttpEcho echo_of(Operation operation) { return {operation, false, "k\"\x01", "b"}; }

HttpResponse reply_with(ErrorCode code, Operation operation, Outcome outcome = Outcome::kRejected) {
  return to_http(
      echo_of(operation),
      ClientReply::from_error(
          {.code = code, .outcome = outcome, .message = "m", .hint = "h", .expected_type = "lww"}));
}

nlohmann::json body_of(const HttpResponse& response) {
  return nlohmann::json::parse(response.body);
}

}  // namespace

TEST_CASE("http reply: bodies of successful operations") {
  ClientReply reply;
  reply.timestamp_ms = 123;
  CHECK(to_http({Operation::kPut, false, "k", ""}, reply).body ==
        R"({"ok":true,"key":"k","timestamp":123})");
  CHECK(to_http({Operation::kDelete, false, "k", ""}, reply).body ==
        R"({"deleted":true,"key":"k","timestamp":123})");
  CHECK(to_http({Operation::kSetAdd, false, "k", ""}, reply).body == R"({"ok":true,"key":"k"})");
  CHECK(to_http({Operation::kCreateBucket, false, "", "b"}, reply).body ==
        R"({"ok":true,"bucket":"b"})");
  CHECK(to_http({Operation::kCreateBucket, false, "", "b"}, reply).status == 201);
  CHECK(to_http({Operation::kDeleteBucket, false, "", "b"}, reply).body ==
        R"({"ok":true,"deleted":"b"})");
  reply.kind = ClientReply::Kind::kCounter;
  reply.counter = INT64_MIN;
  CHECK(to_http({Operation::kGet, true, "k", "b"}, reply).body ==
        R"({"key":"k","value":-9223372036854775808})");
  reply.kind = ClientReply::Kind::kMembers;
  CHECK(to_http({Operation::kGet, true, "k", "b"}, reply).body == R"({"key":"k","members":[]})");
  reply.items = {"a", "b"};
  reply.next = "b";
  CHECK(to_http({Operation::kGet, true, "k", "b"}, reply).body ==
        R"({"key":"k","members":["a","b"],"next":"b"})");
  reply.next = "";
  CHECK(to_http({Operation::kGet, true, "k", "b"}, reply).body ==
        R"({"key":"k","members":["a","b"],"next":""})");
  reply.kind = ClientReply::Kind::kKeys;
  reply.next = "\xff";
  CHECK(to_http({Operation::kListKeys, false, "", "b"}, reply).body ==
        R"({"bucket":"b","keys":["a","b"],"next":"_w"})");
  reply.kind = ClientReply::Kind::kNotFound;
  CHECK(to_http({Operation::kGet, true, "k", "b"}, reply).body ==
        R"({"error":"not_found","key":"k"})");
  CHECK(to_http({Operation::kGet, true, "k", "b"}, reply).status == 404);
}

TEST_CASE("http reply: arbitrary bytes in keys and values produce valid JSON") {
  ClientReply reply;
  reply.kind = ClientReply::Kind::kValue;
  reply.value = std::string("a\0\"\\\n\xf4\x8f\xbf\xbf", 9);
  CHECK(body_of(to_http(echo_of(Operation::kGet), reply))["value"] == reply.value);
  CHECK(body_of(to_http(echo_of(Operation::kGet), reply))["key"] == "k\"\x01");
  CHECK(!body_of(to_http(echo_of(Operation::kGet), reply)).contains("value_base64"));
  reply.value = "ok\xff";
  const auto body = body_of(to_http(echo_of(Operation::kGet), reply));
  CHECK(body["value"] == "ok\xef\xbf\xbd");
  CHECK(body["value_base64"] == "b2v/");
}

TEST_CASE("http reply: each error maps to its HTTP status and error code") {
  struct Row {
    ErrorCode code;
    Operation operation;
    int status;
    const char* name;
  };
  for (const Row& row : std::initializer_list<Row>{
           {ErrorCode::kBadRequest, Operation::kPut, 400, "bad_request"},
           {ErrorCode::kBucketNotFound, Operation::kGet, 404, "bucket_not_found"},
           {ErrorCode::kBucketNotFound, Operation::kListKeys, 404, "bucket_not_found"},
           {ErrorCode::kBucketNotFound, Operation::kDeleteBucket, 404, "bucket_not_found"},
           {ErrorCode::kBucketNotFound, Operation::kPut, 400, "bucket_not_found"},
           {ErrorCode::kBucketNotFound, Operation::kSetAdd, 400, "bucket_not_found"},
           {ErrorCode::kBucketExists, Operation::kCreateBucket, 409, "bucket_already_exists"},
           {ErrorCode::kOverflow, Operation::kCounterIncrement, 400, "overflow"},
           {ErrorCode::kIdempotencyKeyReused, Operation::kPut, 400, "token_reused"},
           {ErrorCode::kTooLarge, Operation::kSetMembers, 400, "too_large"},
           {ErrorCode::kForbidden, Operation::kDeleteBucket, 403, "forbidden"},
           {ErrorCode::kUnavailable, Operation::kGet, 503, "unavailable"},
           {ErrorCode::kDiskFull, Operation::kPut, 503, "disk_full"},
           {ErrorCode::kCorrupt, Operation::kGet, 503, "corrupt"},
           {ErrorCode::kPurging, Operation::kSetAdd, 503, "purging"},
           {ErrorCode::kNotReady, Operation::kGet, 503, "not_ready"},
           {ErrorCode::kLeftCluster, Operation::kPut, 503, "left"},
           {ErrorCode::kConflict, Operation::kPut, 409, "conflict"}}) {
    CAPTURE(row.name);
    const HttpResponse response = reply_with(row.code, row.operation);
    CHECK(response.status == row.status);
    CHECK(body_of(response)["error"] == row.name);
    CHECK(body_of(response)["outcome"] == "rejected");
    CHECK(body_of(response)["hint"] == "h");
  }
}

TEST_CASE("http reply: a type mismatch names both types, and an unknown outcome is never a 4xx") {
  const auto body = body_of(reply_with(ErrorCode::kTypeMismatch, Operation::kSetAdd));
  CHECK(body["error"] == "type_mismatch");
  CHECK(body["expected"] == "lww");
  CHECK(body["got"] == "set_add");
  CHECK(reply_with(ErrorCode::kBadRequest, Operation::kPut, Outcome::kUnknown).status == 503);
  CHECK(body_of(reply_with(ErrorCode::kUnavailable, Operation::kPut,
                           Outcome::kUnknown))["outcome"] == "unknown");
}

TEST_CASE("http reply: bucket, readiness and admin responses") {
  ClientReply reply;
  reply.kind = ClientReply::Kind::kBuckets;
  reply.buckets = {{"b", BucketType::kPnCounter, 60, 3, 2, 1}};
  const std::string bucket = R"({"name":"b","type":"pn_counter","ttl_seconds":60,)"
                             R"("replication_n":3,"write_quorum":2,"read_quorum":1})";
  CHECK(to_http(echo_of(Operation::kGetBucket), reply).body == bucket);
  CHECK(to_http(echo_of(Operation::kListBuckets), reply).body == "[" + bucket + "]");
  const HttpResponse not_ready =
      readiness_response({.state = "starting", .is_serving = false, .reason = "waiting for n2"});
  CHECK(not_ready.status == 503);
  CHECK(not_ready.body ==
        R"({"ready":false,"status":"starting","alone":false,"reason":"waiting for n2"})");
  CHECK(readiness_response({.is_serving = true}).status == 200);
}

TEST_CASE("http reply: one slow site does not make all other sites unready") {
  const auto status_with = [](std::vector<SiteLag> others) {
    NodeStatus status;
    status.other_sites = std::move(others);
    return readiness_response(status, /*max_lag_ms=*/1000).status;
  };
  const SiteLag current{"a", true, 0}, ahead{"b", true, 9000}, away{"c", false, 9000};
  CHECK(status_with({current, ahead}) == 200);
  CHECK(status_with({away, ahead}) == 200);
  CHECK(status_with({ahead, ahead}) == 503);
  CHECK(status_with({ahead}) == 503);
  CHECK(status_with(
            {{.site = "b", .is_reachable = true, .lag_ms = 9000, .reverse_lag_ms = 9000}}) == 200);
  const HttpResponse rejected =
      to_http(AdminOutcome{ClientError{ErrorCode::kNotEmpty, Outcome::kRejected, "", ""}}, "");
  CHECK(rejected.status == 409);
  CHECK(rejected.body == R"({"error":"not_empty","outcome":"rejected"})");
  CHECK(to_http(AdminOutcome{}, "full_sync_triggered").body ==
        R"({"ok":true,"action":"full_sync_triggered"})");
}

TEST_CASE("http reply: a key count is exact only if all nodes have counted in the last second") {
  const auto usage_with_ages = [](uint64_t first_age_ms, uint64_t second_age_ms) {
    Member member;
    member.node = 1;
    member.node_id = "n1";
    MemberReports members{std::make_shared<Configuration>(
        initial_configuration(std::string(16, 'c'), 8, {member}, BucketConfig{}))};
    for (const NodeNumber node : {1u, 2u}) {
      pb::UsageReport* usage = members.reports[node].mutable_usage();
      usage->set_age_ms(node == 1 ? first_age_ms : second_age_ms);
      pb::BucketUsageReport* share = usage->add_buckets();
      share->set_bucket_id(members.configuration->bucket_names.begin()->second);
      share->set_partitions(8);
      share->set_is_exact(true);
    }
    return body_of(usage_response(members))["buckets"][0];
  };
  CHECK(usage_with_ages(999, 0)["exact"] == true);
  CHECK(usage_with_ages(1000, 0)["exact"] == false);
  CHECK(usage_with_ages(0, 6000)["exact"] == false);
  CHECK(usage_with_ages(6000, 0)["age_ms"] == 6000);
}

}  // namespace vordb::http_reply_test
