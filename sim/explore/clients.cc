#include "sim/explore/clients.h"

#include <utility>

#include "core/base/assert.h"

namespace vordb::sim::explore {

namespace {

constexpr const char* kBucket = "b";
constexpr int kReplyTimeoutTicks = 40;

std::string element(size_t index) { return std::string(1, char('a' + index)); }

size_t index_of(const std::string& element) { return size_t(element[0] - 'a'); }

}  // namespace

ClientRequest request_of(Operation operation) {
  ClientRequest request;
  request.operation = operation;
  request.bucket = kBucket;
  request.key = "k";
  return request;
}

void Clients::write(size_t node, SmallCluster& cluster, PathReport& report) {
  VORDB_ASSERT(writes_ < 32, "a model supports at most 32 writes");
  ClientRequest request = request_of(Operation::kSetAdd);
  request.elements = {element(writes_)};
  report.log("client adds '" + element(writes_) + "' via " + SmallCluster::name(node));
  const ClientId client = cluster.submit(node, std::move(request));
  waiting_.push_back({client, node, Elements{1} << writes_++, true});
}

void Clients::read(size_t node, SmallCluster& cluster, PathReport& report) {
  ++reads_;
  report.log("client reads the set via " + SmallCluster::name(node));
  const ClientId client = cluster.submit(node, request_of(Operation::kSetMembers));
  waiting_.push_back({client, node, strict_ ? known_ : 0, false});
}

void Clients::final_read(size_t node, SmallCluster& cluster, PathReport& report) {
  const PendingRequest last{cluster.submit(node, request_of(Operation::kSetMembers)), node, known_,
                            false};
  const ClientReply* reply = cluster.await(last.client, kReplyTimeoutTicks);
  if (reply && reply->kind != ClientReply::Kind::kError)
    return check_read(last, reply->items, report);
  report.fail(Property::kAuditAgrees,
              "final read via " + SmallCluster::name(node) +
                  " failed: " + (reply ? reply->error.message : std::string("no response")));
}

void Clients::poll(SmallCluster& cluster, uint64_t newest, PathReport& report) {
  for (size_t i = 0; i < waiting_.size();) {
    const ClientReply* reply = cluster.reply(waiting_[i].client);
    if (!reply) {
      ++i;
      continue;
    }
    const PendingRequest waiting = waiting_[i];
    waiting_.erase(waiting_.begin() + ptrdiff_t(i));
    check_reply(waiting, *reply, report);
    const bool read_ok = !waiting.is_write && reply->kind != ClientReply::Kind::kError;
    stale_config_reads_ +=
        read_ok && cluster.is_up(waiting.node) && cluster.config_of(waiting.node).epoch < newest;
    cluster.forget_reply(waiting.client);
  }
}

void Clients::check_reply(const PendingRequest& waiting, const ClientReply& reply,
                          PathReport& report) {
  const bool failed = reply.kind == ClientReply::Kind::kError;
  if (!waiting.is_write) {
    if (!failed) return check_read(waiting, reply.items, report);
    return report.log("read via " + SmallCluster::name(waiting.node) +
                      " failed: " + reply.error.message);
  }
  size_t index = 0;
  while (waiting.elements >> index != 1) ++index;
  report.log("'" + element(index) + "': " + (failed ? reply.error.message : "acknowledged"));
  if (!failed) {
    ++acknowledged_;
    known_ |= waiting.elements;
  } else if (reply.error.outcome == Outcome::kRejected) {
    rejected_ |= waiting.elements;
  }
}

void Clients::check_read(const PendingRequest& read, const std::vector<std::string>& items,
                         PathReport& report) {
  ++completed_reads_;
  checked_reads_ += read.elements != 0;
  Elements returned = 0;
  std::string text;
  for (const std::string& item : items) {
    returned |= Elements{1} << index_of(item);
    text += item;
  }
  report.log("read via " + SmallCluster::name(read.node) + " returns '" + text + "'");
  for (size_t index = 0; index < writes_; ++index) {
    const Elements bit = Elements{1} << index;
    if ((read.elements & ~returned & bit) != 0) {
      report.fail(
          Property::kQuorumReadSeesAck,
          "read is missing previously acknowledged or observed element '" + element(index) + "'");
    }
    if ((rejected_ & returned & bit) != 0)
      report.fail(Property::kSetMemberAdded,
                  "read returned element '" + element(index) + "', whose write was rejected");
  }
  known_ |= returned;
}

void Clients::add_to(Fingerprint& fingerprint) const {
  fingerprint.add(writes_);
  fingerprint.add(reads_);
  fingerprint.add(known_);
  fingerprint.add(rejected_);
  for (const PendingRequest& waiting : waiting_) {
    fingerprint.add(waiting.client);
    fingerprint.add(waiting.elements);
  }
}

}  // namespace vordb::sim::explore
