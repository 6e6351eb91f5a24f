// The soak test's model accepts every legal final value and detects lost and rejected writes.
#include "server/bench/soak_model.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace vordb::server::soak_model_test {
namespace {

pb::Response acknowledged(int64_t timestamp_ms = 1) {
  pb::Response response;
  response.mutable_ok()->set_timestamp(timestamp_ms);
  response.mutable_ok()->set_context("context");
  return response;
}

pb::Response failed(pb::Outcome outcome) {
  pb::Response response;
  response.mutable_error()->set_outcome(outcome);
  return response;
}

struct ModelKey {
  pb::Request write(const pb::Response& response) {
    const SoakWrite write = model.begin_write(key).value();
    model.end_write(write, response);
    return write.request;
  }
  // Whether the model accepts the result of applying exactly these writes, in this order.
  bool accepts(const std::vector<pb::Request>& writes) {
    pb::Response read;
    read.mutable_not_found();
    for (const pb::Request& write : writes) {
      if (write.has_put()) read.mutable_value()->set_value(write.put().value());
      if (write.has_set_add()) read.mutable_set_members()->add_members(write.set_add().element());
      if (write.has_counter_increment())
        read.mutable_counter_value()->set_value(read.counter_value().value() +
                                                write.counter_increment().amount());
    }
    if (read.has_set_members()) {
      auto& members = *read.mutable_set_members()->mutable_members();
      std::sort(members.begin(), members.end());
    }
    return model.ledger().check(key.ledger_key(), read).empty();
  }

  SoakKey key;
  SoakModel model{1};
};

}  // namespace

TEST_CASE("soak model: a register has its newest acknowledged value or an unknown one") {
  ModelKey k{{BucketType::kLww}};
  const auto old = k.write(acknowledged(1)), newest = k.write(acknowledged(3));
  const auto tied = k.write(acknowledged(3)), late = k.write(acknowledged(2));
  const auto unknown = k.write(failed(pb::UNKNOWN)), rejected = k.write(failed(pb::REJECTED));
  for (const pb::Request& legal : {newest, tied, unknown}) CHECK(k.accepts({legal}));
  for (const pb::Request& illegal : {old, late, rejected}) CHECK_FALSE(k.accepts({illegal}));
  CHECK_FALSE(k.accepts({}));
}

TEST_CASE("soak model: an unknown write hides neither a lost nor a rejected one") {
  for (const BucketType type : {BucketType::kPnCounter, BucketType::kOrswot}) {
    ModelKey k{{type}};
    const auto acked = k.write(acknowledged()), rejected = k.write(failed(pb::REJECTED));
    const auto unknown1 = k.write(failed(pb::UNKNOWN)), unknown2 = k.write(failed(pb::UNKNOWN));
    CHECK(k.accepts({acked}));
    CHECK(k.accepts({acked, unknown2}));
    CHECK(k.accepts({acked, unknown1, unknown2}));
    CHECK_FALSE(k.accepts({unknown1, unknown2}));
    CHECK_FALSE(k.accepts({acked, rejected}));
  }
}

TEST_CASE("soak model: a full set loses its oldest element, unless the removal is rejected") {
  for (const pb::Response& outcome : {acknowledged(), failed(pb::REJECTED), failed(pb::UNKNOWN)}) {
    ModelKey k{{BucketType::kOrswot}};
    std::vector<pb::Request> adds;
    adds.reserve(SoakModel::kSetSize);
    for (size_t i = 0; i < SoakModel::kSetSize; ++i) adds.push_back(k.write(acknowledged()));
    const pb::Request removal = k.write(outcome);
    CHECK(removal.set_remove().element() == adds[0].set_add().element());
    CHECK(removal.set_remove().context() == "context");
    CHECK(k.accepts(adds) == !outcome.has_ok());
    adds.erase(adds.begin());
    CHECK(k.accepts(adds) == (outcome.error().outcome() != pb::REJECTED));
  }
}

}  // namespace vordb::server::soak_model_test
