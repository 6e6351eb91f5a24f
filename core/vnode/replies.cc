#include "core/vnode/replies.h"

namespace vordb::vnode {

ClientError rejected(ErrorCode code, std::string message, std::string hint) {
  return ClientError{code, Outcome::kRejected, std::move(message), std::move(hint)};
}

ClientError not_owner() {
  return rejected(ErrorCode::kNotReady, "this node does not own the partition",
                  "retry: the cluster is changing");
}

ClientError damaged() {
  return rejected(ErrorCode::kCorrupt, "this partition's data is damaged here",
                  "restore the node from its peers or a backup");
}

ClientError unreadable() {
  return rejected(ErrorCode::kUnavailable, "the disk could not be read", "retry");
}

ClientError unmet() {
  return rejected(ErrorCode::kNotReady, "this partition has not met another owner yet",
                  "retry at another node");
}

ClientError behind() {
  return rejected(ErrorCode::kUnavailable, "this replica has not seen all that the context names",
                  "retry");
}

ClientError unsure_of_token() {
  return rejected(
      ErrorCode::kUnavailable,
      "another owner may have answered this request token, and this one cannot tell yet",
      "retry with the same token");
}

ClientError clock_ahead() {
  return rejected(ErrorCode::kNotReady, "the owner's clock is too far ahead of the others'",
                  "set its clock right");
}

ClientError disk_stalled() {
  return rejected(ErrorCode::kUnavailable, "the disk of a replica is stalled",
                  "retry; /readyz identifies the affected node");
}

ClientError bucket_gone() {
  return rejected(ErrorCode::kBucketNotFound, "the bucket was deleted", "");
}

void answer_absent(const KeyMutation& mutation, NodeNumber self, std::vector<Envelope>& outbox) {
  KeyMutationReply reply;
  reply.op = mutation.op;
  reply.error = not_owner();
  outbox.push_back(to_coordinator(self, mutation, std::move(reply)));
}

void answer_absent(const KeyRead& read, NodeNumber self, std::vector<Envelope>& outbox) {
  KeyReadReply reply;
  reply.op = read.op;
  reply.moved = true;
  outbox.push_back(to_coordinator(self, read, std::move(reply)));
}

void answer_absent(const KeyList& list, NodeNumber self, std::vector<Envelope>& outbox) {
  KeyListReply reply;
  reply.op = list.op;
  reply.error = not_owner();
  outbox.push_back(to_coordinator(self, list, std::move(reply)));
}

void answer_absent(const KeyPush& push, NodeNumber self, std::vector<Envelope>& outbox) {
  KeyAck ack;
  ack.op = push.op;
  ack.source = self;
  ack.refused = true;
  outbox.push_back(to_coordinator(self, push, std::move(ack)));
}

}  // namespace vordb::vnode
