// Single-node tests for expiry and causal contexts across restarts and clock changes. A key that
// was read as expired stays expired, and a TTL elapses even if the wall clock is set back. A causal
// context covers the data that its client read, regardless of restarts.
#include <doctest/doctest.h>

#include "core/cluster/configuration.h"
#include "core/shard/testing/shard_lab.h"
#include "core/storage/causal_token.h"

namespace shard_time_test {

using namespace vordb;
using vordb::sim::refused;
using vordb::sim::ShardLab;
using Kind = ClientReply::Kind;
using Names = std::vector<std::string>;

namespace {

constexpr uint64_t kHourMs = 3'600'000;

ClientRequest read_of(Operation operation, const std::string& key, const std::string& bucket) {
  ClientRequest request;
  request.operation = operation;
  request.key = key;
  request.bucket = bucket;
  return request;
}

Names keys_of(ShardLab& lab, const std::string& bucket) {
  return lab.ask(read_of(Operation::kListKeys, "", bucket)).items;
}

// A node with one key of each type, 3.1 s after they were written with a TTL of 3 s. The TTL is
// longer than the lead of the HLC upper bound.
struct Expired {
  Expired() {
    lab.create("lww", BucketType::kLww, 3);
    lab.create("set", BucketType::kOrswot, 3);
    lab.create("counter", BucketType::kPnCounter, 3);
    lab.put("k", "v", "lww");
    lab.add("k", {"e"}, "set");
    lab.count("k", 1, "counter");
    lab.advance(3'100);
  }
  ShardLab lab;
};

}  // namespace

TEST_CASE("expiry: a response that exposes an expiry waits until its timestamp is durable") {
  Expired expired;
  ShardLab& lab = expired.lab;
  const ClientId read = lab.submit(read_of(Operation::kGet, "k", "lww"));
  CHECK_FALSE(lab.answered(read));
  // The process crashes and the wall clock is set back by an hour. No client has observed the
  // expiry.
  lab.restart();
  lab.step_wall_back(kHourMs);
  CHECK(lab.get("k", "lww").kind == Kind::kValue);
}

TEST_CASE("expiry: an observed expiry survives a crash and a backward clock step") {
  Expired expired;
  ShardLab& lab = expired.lab;
  CHECK(lab.get("k", "lww").kind == Kind::kNotFound);
  CHECK(lab.members("k", "set").items.empty());
  CHECK(keys_of(lab, "counter").empty());
  lab.restart();
  lab.step_wall_back(kHourMs);
  CHECK(lab.get("k", "lww").kind == Kind::kNotFound);
  CHECK(lab.members("k", "set").items.empty());
  CHECK(keys_of(lab, "counter").empty());
  CHECK(lab.total("k", "counter").counter == 0);
}

TEST_CASE("expiry: a response that exposes no expiry causes no write") {
  Expired expired;
  ShardLab& lab = expired.lab;
  lab.put("fresh", "v", "lww");
  lab.submit(read_of(Operation::kGet, "fresh", "lww"));
  lab.submit(read_of(Operation::kGet, "never", "lww"));
  lab.flush();
  CHECK(lab.disk().pending() == 0);
  // One commit covers all expiries of the next two seconds.
  lab.get("k", "lww");
  const ClientId again = lab.submit(read_of(Operation::kGet, "k", "lww"));
  CHECK(lab.answered(again));
  // Keys that will expire within that time are still visible.
  lab.put("k", "v", "lww");
  const ClientId listed = lab.submit(read_of(Operation::kListKeys, "", "lww"));
  REQUIRE(lab.answered(listed));
  CHECK(lab.reply(listed).items.size() == 2);
}

TEST_CASE("expiry: a TTL elapses although the wall clock was set back by an hour") {
  ShardLab lab;
  lab.create("lww", BucketType::kLww, 2);
  lab.create("set", BucketType::kOrswot, 2);
  lab.put("before", "v", "lww");
  lab.step_wall_back(kHourMs);
  lab.put("k", "v", "lww");
  lab.add("k", {"e"}, "set");
  lab.run_for(1'500);
  CHECK(lab.get("k", "lww").kind == Kind::kValue);
  lab.run_for(850);
  CHECK(lab.get("k", "lww").kind == Kind::kNotFound);
  CHECK(lab.get("before", "lww").kind == Kind::kNotFound);
  CHECK(lab.members("k", "set").items.empty());
}

TEST_CASE("causal context: covers the data read but not writes made while the read was pending") {
  ShardLab lab;
  lab.add("s", {"seen"});
  lab.restart();  // empties the cache
  lab.disk().reads_wait = true;
  const ClientId read = lab.submit(read_of(Operation::kSetMembers, "s", ""));
  std::vector<DiskEvent> results = lab.disk().take_reads();
  REQUIRE(results.size() == 1);
  lab.add("s", {"unseen"});
  lab.shard().on_disk(std::move(results[0]), lab.env());
  REQUIRE(lab.answered(read));
  CHECK(lab.reply(read).items == Names{"seen"});
  const std::string context = lab.reply(read).context;
  CHECK(lab.remove("s", {"seen", "unseen"}, "", context).kind == Kind::kOk);
  CHECK(lab.members("s").items == Names{"unseen"});
}

TEST_CASE(
    "causal context: a mutation's context covers the mutation and the context of its request") {
  ShardLab lab;
  lab.add("s", {"others"});
  const std::string own = lab.add("s", {"own"}).context;
  CHECK(lab.remove("s", {"others", "own"}, "", own).kind == Kind::kOk);
  CHECK(lab.members("s").items == Names{"others"});
  ClientRequest add = read_of(Operation::kSetAdd, "s", "");
  add.elements = {"more"};
  add.context = lab.members("s").context;
  const std::string both = lab.ask(add).context;
  CHECK(lab.remove("s", {"others", "more"}, "", both).kind == Kind::kOk);
  CHECK(lab.members("s").items.empty());
}

TEST_CASE("causal context: stays small and valid after a thousand restarts") {
  ShardLab lab;
  std::string early;
  for (int life = 0; life < 1'000; ++life) {
    lab.add("s", {std::to_string(life)});
    if (life == 500) early = lab.members("s").context;
    lab.restart();
  }
  lab.add("s", {"last"});
  const ClientReply read = lab.members("s");
  CHECK(read.items.size() == 1'001);
  REQUIRE_FALSE(read.context.empty());
  CHECK(read.context.size() < 200);
  CHECK(lab.shard().figures(0).contexts_withheld == 0);
  Names all = {"0", "500", "501", "999", "last"};
  // An old context covers the elements that its client had read, and no later ones.
  CHECK(lab.remove("s", all, "", early).kind == Kind::kOk);
  CHECK(lab.members("s").items.size() == 999);
  CHECK(lab.remove("s", all, "", read.context).kind == Kind::kOk);
  CHECK(lab.members("s").items.size() == 996);
  lab.restart();
  CHECK(lab.erase("s", "__default_set__", read.context).kind == Kind::kOk);
  CHECK(lab.members("s").items.empty());
}

TEST_CASE("causal context: a forged one is rejected and expires no key (C32)") {
  ShardLab lab;
  lab.create("sessions", BucketType::kLww, 2);
  lab.put("k", "v", "sessions");
  const std::string genuine = lab.put("other", "v").context;
  CausalToken future = *verify_token(lab.shard().configuration()->cluster_id, genuine);
  future.hlc = Hlc::from_ms(future.hlc.ms() + 4'000);

  Names forgeries = {encode_token(future), encode_token(future), genuine + "x",
                     encode_token(future) + genuine.substr(genuine.size() - kTokenTagBytes)};
  sign_token("another cluster", &forgeries.front());
  for (size_t i = 0; i < genuine.size(); ++i) {
    forgeries.emplace_back(genuine)[i] ^= 1;
    if (i > 0) forgeries.push_back(genuine.substr(0, i));
  }
  for (const Operation operation : {Operation::kGet, Operation::kPut, Operation::kDelete}) {
    ClientRequest request = read_of(operation, "other", "");
    for (const std::string& forgery : forgeries) {
      request.context = forgery;
      CHECK(refused(lab.ask(request), ErrorCode::kBadRequest));
    }
    request.context = genuine;
    CHECK(lab.ask(request).kind != Kind::kError);
  }
  CHECK(lab.get("k", "sessions").value == "v");
}

TEST_CASE("expiry: background work does not use a clock that no peer has confirmed (C33)") {
  for (const bool uncompared : {true, false}) {
    ShardLab lab;
    lab.step_wall_back(kHourMs);
    lab.create("sessions", BucketType::kLww, 600);
    lab.put("k", "v", "sessions");
    lab.shard().on_message(
        {{ActorKind::kCoordinator, 0, {}}, ClockJudged{.uncompared = uncompared}}, lab.env());
    lab.step_wall_back(-kHourMs);
    lab.run_for(61'000);
    lab.step_wall_back(kHourMs);
    CHECK(lab.get("k", "sessions").kind == (uncompared ? Kind::kValue : Kind::kNotFound));
  }
}

}  // namespace shard_time_test
