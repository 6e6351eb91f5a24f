// The received deltas that no request waits for (H10). A shard merges them in batches, because most
// of the cost of a single one is the wake-up, the cold CPU caches and the commit.
#pragma once

#include <bitset>
#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "core/node/peer/peer_receiver.h"

namespace vordb {

class DeferredMessages {
 public:
  bool empty() const { return messages_.empty(); }
  // Whether the batch should be released now, to bound its memory and the time that it takes.
  bool is_full() const;

  // Takes the message if it is a deferrable delta.
  bool try_add(ReceivedMessage& received);
  // Whether a deferred delta is for the same vnode as `message`, which must then not overtake it.
  bool precedes(const pb::PeerMessage& message) const;
  // Removes all messages, and passes them to `handle` in their order of arrival.
  void release(absl::FunctionRef<void(ReceivedMessage&)> handle);

 private:
  std::vector<ReceivedMessage> messages_;
  std::vector<std::unique_ptr<MessageArena>> spare_arenas_;
  std::bitset<1024> partitions_;  // those of `messages_`, modulo the size
  size_t bytes_ = 0;
};

}  // namespace vordb
