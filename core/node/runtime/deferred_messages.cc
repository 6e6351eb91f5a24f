#include "core/node/runtime/deferred_messages.h"

#include <utility>

#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb {
namespace {

// The shard's clients wait while a batch is merged.
constexpr size_t kMaxDeferredMessages = 64;
constexpr size_t kMaxDeferredBytes = 32 << 10;

}  // namespace

bool DeferredMessages::is_full() const {
  return messages_.size() >= kMaxDeferredMessages || bytes_ >= kMaxDeferredBytes;
}

bool DeferredMessages::try_add(ReceivedMessage& received) {
  const pb::PeerMessage& message = *received.message;
  if (!message.delta().is_deferrable()) return false;
  partitions_.set(message.partition() % partitions_.size());
  bytes_ += received.bytes;
  messages_.push_back(std::exchange(received, ReceivedMessage{received.addressing}));
  if (spare_arenas_.empty()) return true;
  received.arena = std::move(spare_arenas_.back());
  spare_arenas_.pop_back();
  return true;
}

bool DeferredMessages::precedes(const pb::PeerMessage& message) const {
  return partitions_.test(message.partition() % partitions_.size()) &&
         peer_target(message) == ActorKind::kVnode;
}

void DeferredMessages::release(absl::FunctionRef<void(ReceivedMessage&)> handle) {
  constexpr size_t kMaxSpareArenaBytes = 1024;  // an arena keeps the memory of its last message
  partitions_.reset();
  bytes_ = 0;
  for (ReceivedMessage& received : messages_) {
    handle(received);
    if (received.arena && received.bytes <= kMaxSpareArenaBytes &&
        spare_arenas_.size() < kMaxDeferredMessages)
      spare_arenas_.push_back(std::move(received.arena));
  }
  messages_.clear();
}

}  // namespace vordb
