// A connection's input buffer. It starts small and doubles only as data arrives, so a client cannot
// allocate memory by merely declaring a large frame. It shrinks again once a large frame has been
// consumed.
#pragma once

#include <cstddef>
#include <cstring>
#include <memory>
#include <string_view>

namespace vordb {

class FrameBuffer {
 public:
  // The initial capacity, kept until a read fills it. Most connections receive only small requests.
  static constexpr size_t kInitialBytes = 1024;
  static constexpr size_t kSmallBytes = 16384;

  std::string_view unread() const { return {bytes_.get() + begin_, end_ - begin_}; }
  void consume(size_t count) { begin_ += count; }

  // The space to read into. It is never empty after prepare().
  char* write_ptr() { return bytes_.get() + end_; }
  size_t writable_bytes() const { return capacity_ - end_; }
  void commit(size_t count) { end_ += count; }

  size_t capacity() const { return capacity_; }

  // Ensures that at least one byte is writable. `frame_bytes` is the size of the incomplete frame,
  // or 0 if unknown. Beyond kSmallBytes, the buffer grows only when it is at least half full.
  void prepare(size_t frame_bytes) {
    const size_t unread_bytes = end_ - begin_;
    if (unread_bytes == 0 && capacity_ > kSmallBytes) return resize(kSmallBytes);
    if (bytes_ == nullptr) return resize(kInitialBytes);
    if (capacity_ < kSmallBytes && (end_ == capacity_ || frame_bytes > capacity_))
      return resize(kSmallBytes);
    const size_t needed_bytes = frame_bytes > unread_bytes ? frame_bytes : unread_bytes + 1;
    if (needed_bytes > capacity_ && unread_bytes >= capacity_ / 2) {
      return resize(frame_bytes > capacity_ && frame_bytes < capacity_ * 2 ? frame_bytes
                                                                           : capacity_ * 2);
    }
    if (begin_ > 0 && capacity_ - begin_ < capacity_ / 2 + unread_bytes) compact();
  }

  // Like prepare(), but grows only when unread bytes fill the buffer, trading speed for memory.
  void prepare_minimal() {
    size_t capacity = kInitialBytes;
    while (capacity <= end_ - begin_) capacity *= 2;
    if (capacity != capacity_) return resize(capacity);
    compact();
  }

  void release() {
    bytes_.reset();
    capacity_ = begin_ = end_ = 0;
  }

 private:
  void compact() {
    const size_t unread_bytes = end_ - begin_;
    if (unread_bytes > 0) std::memmove(bytes_.get(), bytes_.get() + begin_, unread_bytes);
    begin_ = 0;
    end_ = unread_bytes;
  }

  void resize(size_t capacity) {
    std::unique_ptr<char[]> resized(new char[capacity]);  // deliberately uninitialized
    const size_t unread_bytes = end_ - begin_;
    if (unread_bytes > 0) std::memcpy(resized.get(), bytes_.get() + begin_, unread_bytes);
    bytes_ = std::move(resized);
    capacity_ = capacity;
    begin_ = 0;
    end_ = unread_bytes;
  }

  std::unique_ptr<char[]> bytes_;
  size_t capacity_ = 0;
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace vordb
