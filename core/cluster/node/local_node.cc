#include "core/cluster/node/local_node.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/cluster/node/records.h"

namespace vordb::cluster {

LocalNode::LocalNode(const NodeOptions& options, NodeNumber number, uint64_t nonce,
                     std::shared_ptr<const Configuration> configuration)
    : options_(options), number_(number), nonce_(nonce), current_(std::move(configuration)) {}

ServiceLevel LocalNode::restricted(ServiceLevel service) const {
  if (is_displaced_ && !has_no_vnodes(service)) return ServiceLevel::kDisplaced;
  if (is_quarantined_ && service == ServiceLevel::kNormal) return ServiceLevel::kQuarantined;
  return service;
}

OpId LocalNode::store(Batch batch, WriteKind kind, Disk& disk) {
  disk.commit(ActorId{ActorKind::kMembership, 0, {}}, ++last_op_, std::move(batch));
  pending_writes_.push_back({last_op_, kind});
  return last_op_;
}

WriteKind LocalNode::finish_write(OpId op) {
  VORDB_ASSERT(is_writing() && pending_writes_.front().op == op, "commits completed out of order");
  const WriteKind kind = pending_writes_.front().kind;
  pending_writes_.pop_front();
  return kind;
}

bool LocalNode::is_writing(WriteKind kind) const {
  return std::any_of(pending_writes_.begin(), pending_writes_.end(),
                     [kind](const PendingWrite& pending) { return pending.kind == kind; });
}

void LocalNode::begin_install(std::shared_ptr<const Configuration> configuration, NodeNumber number,
                              Batch batch, WriteKind kind, Disk& disk) {
  VORDB_ASSERT(!is_installing(), "another configuration is being installed");
  put_configuration(*configuration, &batch);
  installing_ = std::move(configuration);
  installing_number_ = number;
  store(std::move(batch), kind, disk);
}

void LocalNode::finish_install() {
  VORDB_ASSERT(is_installing(), "no configuration was being installed");
  current_ = std::exchange(installing_, nullptr);
  number_ = std::exchange(installing_number_, 0);
}

void LocalNode::check() const {
  VORDB_ASSERT(!has_cluster() || member(), "the configuration does not contain this node");
  VORDB_ASSERT(has_cluster() || !is_displaced_, "a node that is not in a cluster is displaced");
  VORDB_ASSERT(!is_installing() || is_writing(),
               "a configuration is being installed without a pending write");
}

}  // namespace vordb::cluster
