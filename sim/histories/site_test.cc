// The failures that the rules in docs/internals/sites.md prevent.
#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "proto/peer.pb.h"
#include "sim/histories/sites_harness_test.h"

namespace vordb::sim::site_test {

using namespace sites_harness;  // NOLINT(google-build-using-namespace)

TEST_CASE("S1: a tombstone stays until the older write of another site has arrived") {
  Sites c("ab");
  c.cut_wan();
  c.write_keys(1);
  c.run_for(1'000);
  c.write_keys(0);
  CHECK(c.count(0, Operation::kDelete, ClientReply::Kind::kOk) == kKeys);
  c.run_for(60'000);
  c.heal();
  CHECK(c.present_keys(0) + c.present_keys(1) == 0);
}

TEST_CASE("S1: a node leaves only once the other sites have its writes") {
  Sites c("aaab");
  c.cut_wan();
  c.write_keys(2);
  c.change_cluster(2, {.kind = Kind::kLeave, .node = "n3", .accept_loss = true});
  c.run_for(30'000);
  REQUIRE(c.configuration(0).member(3)->status == MemberStatus::kLeaving);
  c.heal();
  CHECK_FALSE(c.configuration(0).is_member(3));
  CHECK(c.present_keys(3) == kKeys);
}

TEST_CASE("S1: a node without a site does not join named sites") {
  Sites c("a");
  c.options.site = kDefaultSite;
  c.add_node();
  c.run_for(5'000);
  CHECK(c.configuration(0).members.size() == 1);
  CHECK(c.shard(1).stats(0).joining_reason.contains("has no site"));
}

TEST_CASE("S2: quorums count within a site, and one that is too small rejects at once") {
  Sites c("aaab");
  c.create_bucket({"strict", BucketType::kLww, 0, 3, 2, 2});
  c.cut_wan();
  const uint64_t start_ms = c.now_ms();
  c.write_keys(0, "strict");
  CHECK(c.present_keys(1, "strict") == kKeys);
  const ClientError error = c.run(3, make_request(Operation::kPut, "k", "strict")).error;
  CHECK(error.outcome == Outcome::kRejected);
  CHECK(error.code == ErrorCode::kUnavailable);
  CHECK(c.now_ms() == start_ms);
}

TEST_CASE("S3: a request never falls back to another site") {
  Sites c("aab");
  c.create_bucket({"single", BucketType::kLww, 0, 1, 1, 1});
  c.stop(1);
  c.run_for(10'000);
  const int accepted = c.count(0, Operation::kPut, ClientReply::Kind::kOk, "single");
  CHECK((accepted > 0 && accepted < kKeys));
}

TEST_CASE("S3: a context from another site is unavailable until its writes have arrived") {
  Sites c("ab");
  c.cut_wan();
  ClientRequest read = make_request(Operation::kGet, "k");
  read.context = c.run(0, make_request(Operation::kPut, "k")).context;
  CHECK(c.run(1, read).error.code == ErrorCode::kUnavailable);
  c.heal();
  CHECK(c.run(1, read).value == "value");
}

TEST_CASE("D9: a context of a removed site becomes usable, even if only one node remains") {
  for (const auto& [layout, restarts] : {std::pair{"aab", false}, {"ab", false}, {"ab", true}}) {
    Sites c(layout);
    CAPTURE(c.nodes());
    c.cut_wan();
    ClientRequest read = make_request(Operation::kGet, "k");
    read.context = c.run(c.nodes() - 1, make_request(Operation::kPut, "k")).context;
    c.destroy('b');
    c.run_for(10'000);
    REQUIRE(c.change(0, {.kind = Kind::kRemove, .accept_loss = true, .site = "b"}) == "");
    if (restarts) REQUIRE(c.restart(0).ok());
    c.run_for(10'000);
    CHECK(c.run(0, read).error.message == "");
  }
}

TEST_CASE("S3, D19: a removal needs no other site while the replica that showed the data has it") {
  for (const bool restores_backup : {false, true}) {
    CAPTURE(restores_backup);
    Sites c("abb");
    const auto backup = c.disk(2).records();
    ClientRequest increment = make_request(Operation::kCounterIncrement, "k");
    increment.amount = 1;
    const auto drop_data = [](size_t, size_t, const pb::PeerMessage& m) { return carries_data(m); };
    c.link_filter = drop_data;
    REQUIRE(c.succeeds(0, increment));
    // Only node 2 receives the second increment, so its clock has a gap.
    c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
      return carries_data(m) && !(to == 2 && m.has_delta());
    };
    REQUIRE(c.succeeds(0, increment));
    c.link_filter = drop_data;
    ClientRequest read = make_request(Operation::kCounterValue, "k");
    read.r = 2;
    REQUIRE(c.run(1, read).counter == 2);
    if (restores_backup) {
      c.stop(2);
      c.disk(2).records() = backup;
      c.drop_wan_data();
      REQUIRE(c.restart(2).ok());
      c.run_for(40'000);
      REQUIRE(c.run(1, read).kind == ClientReply::Kind::kNotFound);
    }
    c.cut_wan();
    ClientRequest deletion = make_request(Operation::kDelete, "k");
    deletion.bucket = c.configuration(1).bucket(kDefaultCounter)->config.name;
    CHECK(c.succeeds(1, deletion) == !restores_backup);
    c.heal();
    for (const size_t node : {0, 1, 2}) {
      const ClientReply reply = c.run(node, make_request(Operation::kCounterValue, "k"));
      CHECK(reply.error.message == "");
      CHECK(reply.counter == 2 * restores_backup);
    }
  }
}

TEST_CASE("S4: a join that is stuck in one site does not block one in another") {
  Sites c("aaab");
  c.write_keys(0);
  c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
    return to == 4 && carries_data(m);
  };
  c.add('b');
  c.add('a');
  c.run_for(30'000);
  for (const Partition& partition : c.configuration(0).partitions)
    CHECK(partition.sites[0].move_epoch == 0);
  CHECK(c.configuration(0).partitions[0].sites[1].move_epoch != 0);
  CHECK(c.present_keys(5) == kKeys);
}

TEST_CASE("D9: a site that has missed a join does not seal the new member's writes as lost") {
  Sites c("baa");
  c.cut_wan();
  c.add('a');
  c.run_for(20'000);
  c.write_keys(3);
  // The deltas name the new member's dots in their base, but its admission does not arrive.
  c.link_filter = [](size_t from, size_t to, const pb::PeerMessage& m) {
    return to == 0 && (from == 3 || !(m.has_delta() || m.has_announcement()));
  };
  c.run_for(3'000);
  for (int key = 0; key < kKeys; ++key) {
    ClientRequest addition = make_request(Operation::kSetAdd, std::to_string(key));
    addition.elements = {"x"};
    REQUIRE(c.succeeds(1, addition));
  }
  c.run_for(5'000);
  REQUIRE(c.configuration(0).member(4) == nullptr);
  c.heal();
  CHECK(c.present_keys(0) == kKeys);
}

TEST_CASE("H7: a former owner returns the mutations that were waiting for its quorum") {
  Sites c("aaa", [](NodeOptions& o) { o.write_quorum_timeout_ms = 60'000; });
  c.create_database(/*quorum=*/2);
  for (int key = 0; key < kKeys; ++key) c.redis(0, "INCR " + std::to_string(key));
  c.drop_filter = [](const pb::PeerMessage& m) { return m.home_status().for_quorum(); };
  std::vector<ClientId> clients;
  clients.reserve(kKeys);
  for (int key = 0; key < kKeys; ++key)
    clients.push_back(c.submit(0, Sites::redis_request("INCR " + std::to_string(key))));
  for (const char site : {'a', 'a'}) c.add(site);
  c.run_for(5'000);
  c.drop_filter = nullptr;
  c.run_for(10'000);
  CHECK(std::ranges::count_if(clients, [&](ClientId client) {
          return c.reply(client) && c.reply(client)->value == ":2\r\n";
        }) == kKeys);
}

TEST_CASE("S5: a site without data does not report keys as absent") {
  Sites c("aaa");
  c.write_keys(0);
  SUBCASE("it is new") {
    c.drop_wan_data();
    c.add('b');
  }
  SUBCASE("its only disk was replaced") {
    c.add('b');
    c.run_for(20'000);
    c.drop_wan_data();
    c.stop(3);
    c.disk(3).wipe();
    REQUIRE(c.restart(3).ok());
  }
  c.run_for(40'000);
  CHECK(c.count(3, Operation::kGet, ClientReply::Kind::kNotFound) == 0);
  c.heal();
  CHECK(c.present_keys(3) == kKeys);
}

TEST_CASE("S5: a site without data of its removed owners cuts over only with that of another") {
  Sites c("aaabbb");
  const auto is_moving = [&] {
    return std::ranges::any_of(c.configuration(2).partitions, &Partition::is_moving);
  };
  c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
    return to == 2 && carries_data(m);
  };
  c.write_keys(0);
  c.run_for(3'000);
  for (const size_t node : {0, 1}) c.stop(node);
  c.run_for(10'000);
  for (const char* node : {"n1", "n2"})
    REQUIRE(c.change(2, {.kind = Kind::kRemove, .node = node, .accept_loss = true}) == "");
  c.run_for(20'000);
  CHECK(is_moving());
  c.heal();
  CHECK_FALSE(is_moving());
  CHECK(c.present_keys(2) == kKeys);
}

TEST_CASE("S5: a site that leaves hands over the writes that only it has") {
  Sites c("aab");
  c.drop_wan_data();
  c.write_keys(2);
  c.change_cluster(0, {.kind = Kind::kLeave, .site = "b"});
  c.run_for(30'000);
  CHECK(c.configuration(0).is_member(3));
  c.heal();
  CHECK_FALSE(c.configuration(0).is_member(3));
  CHECK(c.present_keys(0) == kKeys);
}

TEST_CASE("S5: the leave of a site fails if the site is removed before its handoff") {
  Sites c("aab");
  c.drop_wan_data();
  c.write_keys(2);
  c.change_cluster(0, {.kind = Kind::kLeave, .site = "b"});
  c.run_for(3'000);
  c.destroy('b');
  REQUIRE(c.change(1, {.kind = Kind::kRemove, .accept_loss = true, .site = "b"}) == "");
  c.run_for(1'000);
  CHECK(c.change_replies.at(0));
}

TEST_CASE("S5: the only complete site cannot leave") {
  Sites c("aa");
  c.write_keys(0);
  c.drop_wan_data();
  c.add('b');
  CHECK(c.change(2, {.kind = Kind::kLeave, .site = "a"}).starts_with("no other site has a copy"));
}

TEST_CASE("S6: a new idempotency owner does not wait for an unreachable site") {
  Sites c("aaaab");
  c.write_keys(0);
  c.run_for(5'000);
  c.cut_wan();
  c.stop(3);
  c.run_for(10'000);
  REQUIRE(c.change(0, {.kind = Kind::kRemove, .node = "n4", .accept_loss = true}) == "");
  c.run_for(20'000);
  for (int key = 0; key < kKeys; ++key) {
    ClientRequest increment = make_request(Operation::kCounterIncrement, std::to_string(key));
    increment.request_token = increment.key;
    CHECK(c.run(0, increment).error.message == "");
  }
}

TEST_CASE("S7: an isolated site does not purge a set that another site keeps renewing") {
  Sites c("ab");
  c.create_bucket({"sessions", BucketType::kOrswot, 10, 3, 1, 1});
  ClientRequest add = make_request(Operation::kSetAdd, "k", "sessions");
  for (int i = 0; i < 20; ++i) {
    add.elements = {std::to_string(i)};
    REQUIRE(c.succeeds(0, add));
    c.run_for(4'000);
    if (i == 0) c.cut_wan();
    if (i == 15) c.link_filter = nullptr;
  }
  for (const size_t node : {0, 1})
    CHECK(c.run(node, make_request(Operation::kSetMembers, "k", "sessions")).items.size() == 20);
}

TEST_CASE("S8: a write sends one message to each replica of another site, and gets none back") {
  Sites c("aaabbb");
  c.sent_messages.clear();
  ClientRequest put = make_request(Operation::kPut, "k");
  put.w = 2;
  REQUIRE(c.succeeds(0, put));
  int crossings = 0;
  for (const auto& message : c.sent_messages)
    crossings += c.sites[message.from] != c.sites[message.to];
  CHECK(crossings == 3);
}

TEST_CASE("S9: a site that lags behind another one still reads a single replica") {
  Sites c("abbb");
  c.drop_wan_data();
  for (int round = 0; round < 40; ++round) c.write_keys(0);
  c.run_for(5'000);
  REQUIRE(c.shard(1).stats(c.now_ms()).peers[1].lag_ms >= 3'000);
  c.sent_messages.clear();
  CHECK(c.count(1, Operation::kGet, ClientReply::Kind::kNotFound) == kKeys);
  CHECK(c.sent_messages.empty());
}

TEST_CASE("S10: lag is reported while only membership messages arrive, and not while all is idle") {
  Sites c("ab");
  c.write_keys(0);
  const auto lag_ms = [&] { return c.shard(1).stats(c.now_ms()).peers[1].lag_ms; };
  for (int step = 0; step < 300; ++step) {
    c.run_for(kTickMs);
    REQUIRE(lag_ms() == 0);
  }
  c.drop_filter = [](const pb::PeerMessage& m) { return !m.has_cluster_message(); };
  c.write_keys(0);
  c.run_for(20'000);
  CHECK(lag_ms() >= 20'000);
}

TEST_CASE("S10: the lag includes the time that the data spends in a buffer") {
  Sites c("ab");
  c.set_clock_error(0, 2'000);
  std::deque<std::pair<uint64_t, pb::PeerMessage>> buffer;
  uint64_t delay_ms = 0;
  c.link_filter = [&](size_t from, size_t, const pb::PeerMessage& m) {
    if (from == 0 && !m.has_cluster_message()) buffer.emplace_back(c.now_ms(), m);
    return from == 0 && !m.has_cluster_message();
  };
  const auto run_ticks = [&](int ticks, uint64_t growth_ms) {
    for (int tick = 0; tick < ticks; ++tick, delay_ms += growth_ms) {
      if (tick % 10 == 0) c.write_keys(0);
      c.run_for(kTickMs);
      for (; !buffer.empty() && buffer.front().first + delay_ms <= c.now_ms(); buffer.pop_front())
        c.inject(1, buffer.front().second);
    }
    return c.shard(1).stats(c.now_ms()).peers[1].lag_ms;
  };
  CHECK(run_ticks(20, 0) == 0);
  const uint64_t lag_ms = run_ticks(160, kTickMs / 2);
  CHECK(c.shard(0).stats(c.now_ms()).peers[2].reverse_lag_ms > 3'000);
  CHECK((lag_ms >= 3'900 && lag_ms < 5'000));
  ClientRequest list = make_request(Operation::kListKeys, "", "__default_lww__");
  list.all_replicas = true;
  CHECK(c.run(1, list).missing_replicas == std::vector<std::string>{"n1"});
  delay_ms = 0;
  CHECK(run_ticks(20, 0) == 0);
}

TEST_CASE("S10: the lag of a restarted node includes the time for which it was down") {
  Sites c("ab");
  SUBCASE("it was down") { c.stop(1); }
  SUBCASE("it already lagged") { c.drop_wan_data(); }
  int64_t clock_error_ms = 0;
  SUBCASE("it already lagged, and its clock is set back while it reaches no peer") {
    c.drop_wan_data();
    clock_error_ms = -40'000;
  }
  c.write_keys(0);
  c.run_for(60'000);
  if (c.is_up(1)) c.write_keys(1);
  c.drop_wan_data();
  if (clock_error_ms != 0) c.cut_wan();
  c.set_clock_error(1, clock_error_ms);
  REQUIRE(c.restart(1).ok());
  for (int second = 0; second < 5; ++second) {
    c.run_for(1'000);
    CHECK(c.shard(1).stats(c.now_ms() + clock_error_ms).peers[1].lag_ms > 55'000);
  }
  c.set_clock_error(1, 0);
  c.heal();
  CHECK(c.shard(1).stats(c.now_ms()).peers[1].lag_ms == 0);
}

TEST_CASE("S10: a second crash does not reset the lag") {
  struct Cluster : Sites {
    using Sites::Sites;
    // The vnodes commit, but the shards' reports do not reach the membership actor.
    void commit_without_reports(size_t node) {
      advance(kTickMs);
      tick(node);
      end_turn(node);
      while (disk(node).pending_batches() > 0) disk(node).make_durable();
    }
  };
  for (uint64_t uptime_ms = 0; uptime_ms <= 8 * kTickMs; uptime_ms += kTickMs) {
    CAPTURE(uptime_ms);
    Cluster c("ab");
    c.stop(1);
    c.write_keys(0);
    c.run_for(20'000);
    c.drop_wan_data();
    REQUIRE(c.restart(1).ok());
    c.run_for(uptime_ms);
    c.commit_without_reports(1);
    REQUIRE(c.restart(1).ok());
    c.run_for(1'000);
    CHECK(c.shard(1).stats(c.now_ms()).peers[1].lag_ms > 15'000);
  }
}

TEST_CASE("S10: a wrong clock changes neither the stored lag nor its continuation") {
  Sites c("aaab");
  int64_t error_before_ms = 0;
  int64_t error_after_ms = 0;
  SUBCASE("it is behind after the restart") { error_after_ms = -30'000; }
  SUBCASE("it is ahead after the restart") { error_after_ms = 30'000; }
  SUBCASE("it is behind before the restart") { error_before_ms = -30'000; }
  SUBCASE("it is ahead before the restart") { error_before_ms = 30'000; }
  c.write_keys(3);
  c.set_clock_error(0, error_before_ms);
  c.cut_wan();
  c.run_for(60'000);  // without writes, which would advance the bound on the timestamps
  c.set_clock_error(0, error_after_ms);
  REQUIRE(c.restart(0).ok());
  c.run_for(10'000);
  const uint64_t lag_ms = c.shard(0).stats(c.now_ms() + error_after_ms).peers[4].lag_ms;
  CHECK(lag_ms > 64'000);
  CHECK(lag_ms < 76'000);
}

TEST_CASE("S10: a listing on all replicas names the remote owners whose writes are overdue") {
  Sites c("ab");
  ClientRequest list = make_request(Operation::kListKeys, "", "__default_lww__");
  list.all_replicas = true;
  CHECK(c.run(1, list).missing_replicas.empty());
  SUBCASE("the site is unreachable") { c.cut_wan(); }
  SUBCASE("the site lags") { c.drop_wan_data(); }
  c.write_keys(0);
  c.run_for(8'000);
  CHECK(c.run(1, list).missing_replicas == std::vector<std::string>{"n1"});
  c.heal();
  CHECK(c.run(1, list).missing_replicas.empty());
}

TEST_CASE("S11: a minority site restarts and serves while the majority is unreachable") {
  Sites c("aaabb");
  c.cut_wan();
  for (const size_t node : {3, 4}) REQUIRE(c.restart(node).ok());
  c.run_for(12'000);
  c.write_keys(3);
  c.heal();
  CHECK(c.present_keys(0) == kKeys);
}

TEST_CASE("S12: a site that returns with a wrong clock does not expire the keys of the others") {
  Sites c("aabb");
  c.create_bucket({"hour", BucketType::kLww, 3600, 3, 1, 1});
  c.write_keys(0, "hour");
  c.cut_wan();
  for (const size_t node : {2, 3}) {
    c.set_clock_error(node, 86'400'000);
    REQUIRE(c.restart(node).ok());
  }
  c.run_for(30'000);
  c.write_keys(2);
  c.heal();
  CHECK(c.present_keys(0, "hour") == kKeys);
  CHECK(c.run(0, make_request(Operation::kPut, "k")).timestamp_ms < c.now_ms() + 60'000);
}

TEST_CASE("S12: a new node does not adopt the time of a site whose clocks were ahead") {
  Sites c("bbaaa");  // the nodes of b announce first
  c.create_bucket({"short", BucketType::kLww, 1800, 3, 1, 1});
  c.write_keys(2, "short");
  c.cut_wan();
  c.run_for(15'000);
  for (const int64_t error_ms : {3'600'000, 0}) {
    for (const size_t node : {0, 1}) c.set_clock_error(node, error_ms);
    c.run_for(5'000);
    c.write_keys(0);
  }
  c.heal();
  CHECK(c.shard(0).stats(c.now_ms()).hlc_lead_ms > 3'000'000);
  c.add('a');
  c.run_for(30'000);
  for (const size_t node : {2, 5}) {
    CHECK(c.present_keys(node, "short") == kKeys);
    CHECK(c.shard(node).stats(c.now_ms()).hlc_lead_ms < 1'000);
  }
}

TEST_CASE("S12: a site does not follow a wrong clock in steps that are each within the tolerance") {
  Sites c("bbaaa");
  for (const int64_t error_ms : {9'000, 17'000, 25'000}) {
    c.cut_wan();
    c.run_for(15'000);
    for (const size_t node : {0, 1}) c.set_clock_error(node, error_ms);
    c.run_for(2'000);
    c.write_keys(0);
    c.heal();
  }
  CHECK(c.shard(2).stats(c.now_ms()).hlc_lead_ms < 13'000);
}

TEST_CASE("S12: a new site adopts the time of a cluster whose clocks were all ahead") {
  Sites c("a");
  c.set_clock_error(0, 3'600'000);
  c.run_for(1'000);
  c.write_keys(0);
  c.set_clock_error(0, 0);
  c.add('b');
  c.run_for(30'000);
  CHECK(c.present_keys(1) == kKeys);
}

TEST_CASE("R9: an isolated site removes only the data that it has seen expire") {
  Sites c("ab");
  c.create_database();
  for (const char* command : {"HSET h old 1", "EXPIRE h 20", "INCR n", "EXPIRE n 20"})
    c.redis(0, command);
  c.run_for(1'000);
  c.cut_wan();
  for (const char* command : {"HSET h early 1", "EXPIRE h 100", "INCRBY n 10", "EXPIRE n 100"})
    c.redis(0, command);
  c.run_for(25'000);
  for (const char* command : {"HSET h west 1", "EXPIRE h 100", "INCRBY n 100", "EXPIRE n 100"})
    c.redis(1, command);
  CHECK(c.redis(1, "HLEN h") == ":1\r\n");
  CHECK(c.redis(1, "GET n") == "$3\r\n100\r\n");
  c.run_for(1'000);
  for (const char* command : {"HSET h late 1", "EXPIRE h 100", "INCRBY n 1000", "EXPIRE n 100"})
    c.redis(0, command);
  c.heal();
  for (const size_t node : {0, 1}) {
    CHECK(c.redis(node, "HMGET h old early west late") ==
          "*4\r\n$-1\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n1\r\n");
    CHECK(c.redis(node, "GET n") == "$4\r\n1110\r\n");
  }
}

TEST_CASE("R9: a new TTL does not revive the expired value of an incremented field") {
  Sites c("ab");
  c.create_database();
  c.cut_wan();
  for (const char* command : {"HSET h f 3", "EXPIRE h 1"}) c.redis(0, command);
  c.run_for(2'000);
  for (const char* command : {"HINCRBY h f 1", "EXPIRE h 100"}) c.redis(0, command);
  CHECK(c.redis(0, "HGET h f") == "$1\r\n1\r\n");
}

TEST_CASE("C41: a database is not replaced while a site is away") {
  Sites c("aab");
  c.create_database();
  const ClientRequest flush = make_request(Operation::kRedisFlush, "", "redis-0");
  c.cut_wan();
  SUBCASE("the failure has not been detected yet") { c.run_for(kTickMs); }
  SUBCASE("it has") { c.run_for(10'000); }
  CHECK(c.run(0, flush).error.message.ends_with("do not respond: n3"));
  c.run_for(1'000);
  c.redis(2, "SET k v");
  c.heal();
  CHECK(c.redis(0, "EXISTS k") == ":1\r\n");
  CHECK(c.succeeds(0, flush));
  CHECK(c.redis(2, "EXISTS k") == ":0\r\n");
}

TEST_CASE("C41: a flush that a member has not confirmed has an unknown outcome") {
  Sites c("aab");
  c.create_database();
  c.link_filter = [&](size_t, size_t to, const pb::PeerMessage& m) {
    return to == 2 && m.has_cluster_message() && !m.cluster_message().has_heartbeat();
  };
  const ClientError error = c.run(0, make_request(Operation::kRedisFlush, "", "redis-0")).error;
  CHECK(error.outcome == Outcome::kUnknown);
  CHECK(error.message.ends_with(": n3"));
}

TEST_CASE("C41: a database is not replaced while a member may exit before it confirms that") {
  Sites c("aaa");
  c.create_database();
  c.change_cluster(2, {ClusterChange::Kind::kStop, 2, ""});
  c.run_for(1'000);
  const ClientRequest flush = make_request(Operation::kRedisFlush, "", "redis-0");
  for (const size_t node : {0, 2})
    CHECK(c.run(node, flush).error.message.ends_with("do not respond: n3"));
}

TEST_CASE("B1: a flush makes the blocked clients of its database renew their waiters") {
  Sites c("aaa");
  c.create_database();
  const auto suspend = [&](const char* database, uint64_t id) {
    ClientRequest request = make_request(Operation::kRedisWait, "", database);
    request.amount = id * (kWaiterIndexMask + 1);
    request.limit = 1000;
    return c.submit(1, request);
  };
  for (const ClientId until_renewal = suspend("redis-0", 1); !c.reply(until_renewal);)
    c.run_for(kTickMs);
  const ClientId flushed = suspend("redis-0", 2), other = suspend("redis-1", 3);
  CHECK(c.succeeds(0, make_request(Operation::kRedisFlush, "", "redis-0")));
  c.run_for(kTickMs);
  CHECK(c.reply(flushed));
  CHECK_FALSE(c.reply(other));
}

TEST_CASE("C41: the commands that overlap a flush succeed") {
  for (const auto& [layout, quorum] : {std::pair{"a", 1}, {"aaa", 1}, {"aaa", 2}}) {
    Sites c(layout);
    c.create_database(uint8_t(quorum));
    // One node learns of the flush late, and is the coordinator or the home of some commands.
    const size_t last = c.nodes() - 1;
    c.link_filter = [&](size_t, size_t to, const pb::PeerMessage& m) {
      return to == last && m.has_cluster_message() && !m.cluster_message().has_heartbeat();
    };
    std::vector<ClientId> clients = {
        c.submit(0, make_request(Operation::kRedisFlush, "", "redis-0"))};
    for (int round = 0; round < 10; ++round) {
      for (size_t i = 0; i < kKeys; ++i) {
        clients.push_back(
            c.submit(i % c.nodes(), Sites::redis_request("INCR " + std::to_string(i)), i % 2));
      }
      clients.push_back(c.submit(last, make_request(Operation::kRedisScan, "", "redis-0")));
      c.run_for(kTickMs);
    }
    c.heal();
    for (const ClientId client : clients) CHECK(c.reply(client)->error.message == "");
  }
}

TEST_CASE("F1: a forced recovery keeps the data of all survivors") {
  Sites c("aaabbb");
  c.create_bucket({"single", BucketType::kLww, 0, 1, 1, 1});
  CHECK(c.force(3, "b") != "");  // the other site responds
  c.destroy('a');
  c.write_keys(3, "single");
  const std::string old_id = c.configuration(3).cluster_id;
  CHECK(c.force(3, "b", false) != "");
  CHECK(c.configuration(3).cluster_id == old_id);
  CHECK(c.force(3, "b") == "");
  c.add('c');
  c.run_for(30'000);
  for (const size_t node : {3, 4, 5, 6}) CHECK(c.present_keys(node, "single") == kKeys);
}

TEST_CASE("F1: survivors that have the majority remove the lost site instead") {
  Sites c("aaabb");
  c.destroy('b');
  CHECK(c.force(0, "a") != "");
  CHECK(c.change(0, {.kind = Kind::kRemove, .site = "b"}) != "");
  CHECK(c.change(0, {.kind = Kind::kRemove, .accept_loss = true, .site = "b"}) == "");
  CHECK_FALSE(c.configuration(0).has_several_sites());
}

TEST_CASE("C25: the removal of a site that has not handed off its writes requires accept_loss") {
  Sites c("aaabb");
  c.drop_wan_data();
  c.write_keys(3);
  c.change_cluster(0, {.kind = Kind::kLeave, .site = "b"});
  c.run_for(2'000);
  REQUIRE(c.configuration(0).member(4)->status == MemberStatus::kLeaving);
  c.destroy('b');
  CHECK(c.change(0, {.kind = Kind::kRemove, .site = "b"}).contains("accept_loss"));
  CHECK(c.change(0, {.kind = Kind::kRemove, .node = "n4"}).contains("accept_loss"));
  CHECK(c.change(0, {.kind = Kind::kRemove, .accept_loss = true, .site = "b"}) == "");
}

TEST_CASE("F2: an interrupted recovery can be repeated through any survivor") {
  Sites c("aaabbb");
  c.destroy('a');
  c.write_keys(5);
  c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
    return to == 5 && m.cluster_message().force_request().has_configuration();
  };
  CHECK(c.force(3, "b") != "");
  REQUIRE(c.configuration(3).cluster_id != c.configuration(5).cluster_id);
  size_t contact = 3;
  SUBCASE("one that has installed the result") {}
  SUBCASE("one that has not") { contact = 5; }
  SUBCASE("although the other one has moved") { c.move_node(5, "moved:7001"); }
  SUBCASE("although one that has installed the result has moved") {
    c.move_node(3, "moved:7001");
    contact = 5;
  }
  c.heal();
  CHECK(c.force(contact, "b") == "");
  c.run_for(20'000);
  for (const size_t node : {3, 4, 5}) {
    CHECK(c.configuration(node).cluster_id == c.configuration(3).cluster_id);
    CHECK(c.present_keys(node) == kKeys);
  }
}

// Node 6 misses the first recovery, and admits node 7 together with the returning majority.
TEST_CASE("F2: a survivor accepts a new member with the number of one from an abandoned history") {
  Sites c("aaaabbb");
  c.destroy('a');
  c.write_keys(6);
  c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
    return to == 6 && m.cluster_message().force_request().has_configuration();
  };
  REQUIRE(c.force(4, "b") != "");
  c.stop(4);
  c.stop(5);
  for (const size_t node : {0, 1, 2, 3}) REQUIRE(c.restart(node).ok());
  c.heal();
  c.add('a');
  c.run_for(20'000);
  REQUIRE(c.configuration(6).is_member(c.shard(7).node()));
  const NodeNumber number = c.shard(7).node();
  c.destroy('a');
  c.stop(6);
  for (const size_t node : {4, 5}) REQUIRE(c.restart(node).ok());
  c.run_for(20'000);

  const auto add_member = [&] {
    c.options.seed_nodes = {c.configuration(4).member(c.shard(4).node())->address};
    c.add('b');
    c.run_for(20'000);
    REQUIRE(c.shard(8).node() == number);
  };
  const auto repeat_recovery = [&] {
    REQUIRE(c.restart(6).ok());
    c.run_for(20'000);
    REQUIRE(c.force(4, "b") == "");
  };
  SUBCASE("admitted after the repetition") {
    repeat_recovery();
    add_member();
  }
  SUBCASE("admitted after a restart of the survivor") {
    repeat_recovery();
    c.stop(6);
    REQUIRE(c.restart(6).ok());
    add_member();
  }
  SUBCASE("admitted before the repetition") {
    add_member();
    repeat_recovery();
  }
  c.run_for(30'000);
  for (const size_t node : {4, 5, 6, 8}) {
    CAPTURE(node);
    CHECK(c.shard(node).service() == ServiceLevel::kNormal);
    CHECK(c.present_keys(node) == kKeys);
  }
  CHECK(c.count(8, Operation::kDelete, ClientReply::Kind::kOk) == kKeys);
  c.run_for(10'000);
  CHECK(c.present_keys(6) == 0);
}

TEST_CASE("F3: a survivor with only part of a snapshot completes that partition") {
  Sites c("aaa");
  c.write_keys(0);
  c.run_for(10'000);
  c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
    return to >= 3 && carries_data(m) && !m.has_delta();
  };
  c.add('b');
  c.add('b');
  c.run_for(10'000);
  REQUIRE(c.count(0, Operation::kCounterIncrement, ClientReply::Kind::kOk) == kKeys);
  c.destroy('a');
  CHECK(c.force(3, "b", false).contains("8 of 8 partitions"));
  CHECK(c.force(3, "b") == "");
  c.heal();
  c.write_keys(3);
  c.run_for(10'000);
  // Only a complete replica can send a snapshot.
  c.add('c');
  c.run_for(30'000);
  for (const size_t node : {4, 5}) CHECK(c.present_keys(node) == kKeys);
}

TEST_CASE("F4: the lost majority stops acknowledging writes when it returns") {
  Sites c("aaabb");
  c.destroy('a');
  REQUIRE(c.force(3, "b") == "");
  for (const size_t node : {0, 1, 2}) REQUIRE(c.restart(node).ok());
  c.run_for(20'000);
  c.cut_wan();
  REQUIRE(c.restart(0).ok());
  c.run_for(20'000);
  for (const size_t node : {0, 1, 2})
    CHECK_FALSE(c.succeeds(node, make_request(Operation::kPut, "k")));
  c.write_keys(3);
}

TEST_CASE("F4: a member that only the lost majority has admitted stops too") {
  Sites c("bbaaa");
  c.cut_wan();
  c.run_for(10'000);
  c.add('a');
  c.run_for(20'000);
  REQUIRE(c.count(5, Operation::kPut, ClientReply::Kind::kOk) == kKeys);
  REQUIRE(c.force(0, "b") == "");
  SUBCASE("its member number is unused") {}
  SUBCASE("the survivors have assigned its member number again") {
    c.options.seed_nodes = {c.configuration(0).member(1)->address};
    c.add('b');
    REQUIRE(c.shard(6).node() == c.shard(5).node());
  }
  c.heal();
  CHECK(c.count(5, Operation::kPut, ClientReply::Kind::kOk) == 0);
  c.write_keys(0);
}

TEST_CASE("F4: a removed node can be forced to export its data, and the cluster continues") {
  Sites c("aab");
  c.cut_wan();
  c.write_keys(2);
  c.run_for(2'000);
  REQUIRE(c.change(0, {.kind = Kind::kRemove, .accept_loss = true, .site = "b"}) == "");
  c.heal();
  REQUIRE_FALSE(c.configuration(2).is_member(3));
  REQUIRE(c.restart(2).ok());
  c.run_for(2'000);
  REQUIRE(c.force(2, "") == "");
  CHECK(c.configuration(2).former_clusters.empty());
  c.run_for(2'000);
  CHECK(c.present_keys(2) == kKeys);
  c.write_keys(0);
}

}  // namespace vordb::sim::site_test
