// An arena for protobuf messages that are local to one function call. Its first block is on the
// stack, so small messages need no heap allocation.
#pragma once

#include <cstddef>

#include <google/protobuf/arena.h>

namespace vordb {

template <size_t kBytes>
class StackArena {
 public:
  StackArena() : arena_(block_, sizeof block_) {}

  // Returns an empty message that is valid for the lifetime of the arena.
  template <typename M>
  M* make() {
    return google::protobuf::Arena::CreateMessage<M>(&arena_);
  }

 private:
  alignas(16) char block_[kBytes];
  google::protobuf::Arena arena_;
};

}  // namespace vordb
