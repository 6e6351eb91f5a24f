#include "sim/explore/client_workload.h"

#include <utility>

#include "core/base/assert.h"
#include "core/types/redis/commands/resp.h"
#include "core/types/redis/data/key_layout.h"

namespace vordb::sim::explore {

namespace {

constexpr const char* kBucket = "b";
constexpr int kReplyTimeoutTicks = 40;

std::string element(size_t index) { return std::string(1, char('a' + index)); }

size_t index_of(const std::string& element) { return size_t(element[0] - 'a'); }

ClientRequest make_redis_request(Operation operation, const redis::ArgumentList& command) {
  ClientRequest request = make_request(operation);
  request.key = redis::stored_key(request.key);
  request.value = redis::encode_command(command);
  return request;
}

}  // namespace

ClientRequest make_request(Operation operation) {
  ClientRequest request;
  request.operation = operation;
  request.bucket = kBucket;
  request.key = "k";
  return request;
}

ClientRequest ClientWorkload::make_read() const {
  return is_redis_ ? make_redis_request(Operation::kRedisRead, {"smembers", "k"})
                   : make_request(Operation::kSetMembers);
}

std::vector<std::string> ClientWorkload::elements_of(const ClientReply& reply) const {
  if (!is_redis_) return reply.items;
  redis::ArgumentList members;
  std::string_view encoded = reply.value;
  redis::take_command(encoded, &members);
  return {members.begin(), members.end()};
}

void ClientWorkload::write(size_t node, SmallCluster& cluster, PathReport& report) {
  VORDB_ASSERT(writes_ < 32, "a model supports at most 32 writes");
  ClientRequest request = make_request(Operation::kSetAdd);
  request.elements = {element(writes_)};
  if (is_redis_)
    request = make_redis_request(Operation::kRedisWrite, {"sadd", "k", element(writes_)});
  report.log("client adds '" + element(writes_) + "' via " + SmallCluster::name(node));
  const ClientId client = cluster.submit(node, std::move(request));
  pending_.push_back({client, node, ElementMask{1} << writes_++, true});
}

void ClientWorkload::read(size_t node, SmallCluster& cluster, PathReport& report) {
  ++reads_;
  report.log("client reads the set via " + SmallCluster::name(node));
  const ClientId client = cluster.submit(node, make_read());
  pending_.push_back({client, node, is_strict_ ? required_elements_ : 0, false});
}

void ClientWorkload::final_read(size_t node, SmallCluster& cluster, PathReport& report) {
  const PendingRequest last{cluster.submit(node, make_read()), node, required_elements_, false};
  const ClientReply* reply = cluster.await(last.client, kReplyTimeoutTicks);
  if (reply && reply->kind != ClientReply::Kind::kError)
    return check_read(last, elements_of(*reply), report);
  report.fail(Property::kFinalReadAgreement,
              "final read via " + SmallCluster::name(node) +
                  " failed: " + (reply ? reply->error.message : std::string("no response")));
}

void ClientWorkload::poll(SmallCluster& cluster, uint64_t latest_epoch, PathReport& report) {
  if (cluster.fallbacks() != 0) {
    is_strict_ = false;
    for (PendingRequest& pending : pending_)
      pending.elements = pending.is_write ? pending.elements : 0;
  }
  for (size_t i = 0; i < pending_.size();) {
    const ClientReply* reply = cluster.reply(pending_[i].client);
    if (!reply) {
      ++i;
      continue;
    }
    const PendingRequest pending = pending_[i];
    pending_.erase(pending_.begin() + ptrdiff_t(i));
    check_reply(pending, *reply, report);
    const bool read_ok = !pending.is_write && reply->kind != ClientReply::Kind::kError;
    stale_config_reads_ += read_ok && cluster.is_up(pending.node) &&
                           cluster.config_of(pending.node).epoch < latest_epoch;
    cluster.forget_reply(pending.client);
  }
}

void ClientWorkload::check_reply(const PendingRequest& pending, const ClientReply& reply,
                                 PathReport& report) {
  const bool failed = reply.kind == ClientReply::Kind::kError;
  if (!pending.is_write) {
    if (!failed) return check_read(pending, elements_of(reply), report);
    return report.log("read via " + SmallCluster::name(pending.node) +
                      " failed: " + reply.error.message);
  }
  size_t index = 0;
  while (pending.elements >> index != 1) ++index;
  report.log("'" + element(index) + "': " + (failed ? reply.error.message : "acknowledged"));
  if (!failed) {
    ++acknowledged_writes_;
    required_elements_ |= pending.elements;
  } else if (reply.error.outcome == Outcome::kRejected) {
    rejected_elements_ |= pending.elements;
  }
}

void ClientWorkload::check_read(const PendingRequest& read, const std::vector<std::string>& items,
                                PathReport& report) {
  ++completed_reads_;
  checked_reads_ += read.elements != 0;
  ElementMask returned = 0;
  std::string text;
  for (const std::string& item : items) {
    returned |= ElementMask{1} << index_of(item);
    text += item;
  }
  report.log("read via " + SmallCluster::name(read.node) + " returns '" + text + "'");
  for (size_t index = 0; index < writes_; ++index) {
    const ElementMask bit = ElementMask{1} << index;
    if ((read.elements & ~returned & bit) != 0) {
      report.fail(
          Property::kQuorumReadYourWrites,
          "read is missing previously acknowledged or observed element '" + element(index) + "'");
    }
    if ((rejected_elements_ & returned & bit) != 0)
      report.fail(Property::kSetNoPhantomElements,
                  "read returned element '" + element(index) + "', whose write was rejected");
  }
  required_elements_ |= returned;
}

void ClientWorkload::add_to(Fingerprint& fingerprint) const {
  fingerprint.add(is_strict_);
  fingerprint.add(writes_);
  fingerprint.add(reads_);
  fingerprint.add(required_elements_);
  fingerprint.add(rejected_elements_);
  for (const PendingRequest& pending : pending_) {
    fingerprint.add(pending.client);
    fingerprint.add(pending.elements);
  }
}

}  // namespace vordb::sim::explore
