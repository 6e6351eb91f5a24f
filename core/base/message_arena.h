// An arena for protobuf messages that are used one at a time. Messages are allocated from one
// block, which is reset only when it is full, because a reset costs more than allocating a small
// message.
#pragma once

#include <cstddef>
#include <vector>

#include <google/protobuf/arena.h>

namespace vordb {

class MessageArena {
 public:
  explicit MessageArena(size_t bytes) : block_(bytes), arena_(options_for(block_)) {}

  // Returns an empty message that is valid until the next call. `text_bytes` estimates the total
  // size of its strings.
  template <typename M>
  M* make(size_t text_bytes = 0) {
    if (used_bytes_ + kMessageBytes > block_.size()) {
      arena_.Reset();
      used_bytes_ = 0;
    }
    used_bytes_ += kMessageBytes + text_bytes;
    return google::protobuf::Arena::CreateMessage<M>(&arena_);
  }

 private:
  // The estimated size of a small message, excluding its strings.
  static constexpr size_t kMessageBytes = 1024;

  static google::protobuf::ArenaOptions options_for(std::vector<char>& block) {
    google::protobuf::ArenaOptions options;
    options.initial_block = block.data();
    options.initial_block_size = block.size();
    return options;
  }

  std::vector<char> block_;
  google::protobuf::Arena arena_;
  size_t used_bytes_ = 0;  // an estimate, in bytes
};

}  // namespace vordb
