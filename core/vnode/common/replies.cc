#include "core/vnode/common/replies.h"

namespace vordb::vnode {

namespace {

ClientError replica_failure(ErrorCode code, const char* message, const char* hint) {
  ClientError error = rejected(code, message, hint);
  error.problem = ReplicaProblem::kFailed;
  return error;
}

}  // namespace

ClientError not_owner() {
  return rejected(ErrorCode::kNotReady, "this node does not own the partition",
                  "retry; cluster membership is changing");
}

ClientError corrupt_partition() {
  return replica_failure(ErrorCode::kCorrupt, "the partition's data is corrupt on this node",
                         "restore the node from its peers or a backup");
}

ClientError disputed_copy() {
  return replica_failure(ErrorCode::kCorrupt, "the replicas of the key differ",
                         "run `vordb-cli scrub status`");
}

ClientError read_failed() {
  return replica_failure(ErrorCode::kUnavailable, "a disk read failed on the replica", "retry");
}

ClientError not_synced() {
  return rejected(ErrorCode::kNotReady,
                  "this replica has not synchronized with the partition's other owners yet",
                  "retry on another node");
}

ClientError disk_full(const char* message, const char* hint) {
  return replica_failure(ErrorCode::kDiskFull, message, hint);
}

ClientError idempotency_not_ready() {
  return rejected(
      ErrorCode::kUnavailable,
      "this owner cannot determine yet whether a previous owner handled this idempotency key",
      "retry with the same request_token");
}

ClientError clock_ahead() {
  return replica_failure(ErrorCode::kNotReady,
                         "the owner's clock is too far ahead of the other nodes' clocks",
                         "correct the clock on that node");
}

ClientError disk_stalled() {
  return replica_failure(ErrorCode::kUnavailable, "a replica's disk is stalled",
                         "retry; /readyz identifies the affected node");
}

void reject_without_vnode(const KeyMutation& mutation, NodeNumber self,
                          std::vector<Envelope>& outbox) {
  KeyMutationReply reply;
  reply.op = mutation.op;
  reply.error = not_owner();
  outbox.push_back(to_coordinator(self, mutation, std::move(reply)));
}

void reject_without_vnode(const KeyRead& read, NodeNumber self, std::vector<Envelope>& outbox) {
  KeyReadReply reply;
  reply.op = read.op;
  reply.has_version_changed = true;  // so the coordinator reads another owner
  outbox.push_back(to_coordinator(self, read, std::move(reply)));
}

void reject_without_vnode(const KeyList& list, NodeNumber self, std::vector<Envelope>& outbox) {
  KeyListReply reply;
  reply.op = list.op;
  reply.error = not_owner();
  outbox.push_back(to_coordinator(self, list, std::move(reply)));
}

void reject_without_vnode(const KeyPush& push, NodeNumber self, std::vector<Envelope>& outbox) {
  KeyAck ack;
  ack.op = push.op;
  ack.source = self;
  ack.is_rejected = true;
  outbox.push_back(to_coordinator(self, push, ack));
}

void reject_without_vnode(const HomeProbe& probe, NodeNumber, std::vector<Envelope>& outbox) {
  if (probe.is_for_quorum) return;
  outbox.push_back(Envelope{ActorId{ActorKind::kVnode, 0, probe.placement},
                            HomeStatus{.placement = probe.placement, .id = probe.id}, probe.from});
}

}  // namespace vordb::vnode
