// A reorder buffer for a connection's pipelined requests. Requests complete in any order, and their
// responses are emitted in request order. Request numbers are consecutive and wrap at 2^32; at most
// 2^31 requests may be pending.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"

namespace vordb {

// The ring's state for one request. Each protocol extends it with the data needed to build the
// response.
struct PendingRequest {
  bool completed = false;
  std::string encoded_response;  // buffered until earlier requests complete
};

// Request must derive from PendingRequest and provide reset(), which is called when a request
// leaves the ring. reset() may keep string capacity, so that a busy connection does not allocate.
template <typename Request>
class ReplyRing {
 public:
  // Adds an empty request and returns its number.
  uint32_t push() {
    if (size() == slots_.size()) grow();
    return tail_++;
  }

  bool is_pending(uint32_t number) const {
    return number - head_ < size() && !slots_[number & mask()].completed;
  }
  Request& at(uint32_t number) { return slots_[number & mask()]; }

  uint32_t size() const { return tail_ - head_; }
  bool empty() const { return head_ == tail_; }
  uint32_t newest_number() const { return tail_ - 1; }

  // Completes the pending request `number`. `write(Request&, std::string* to)` must append its
  // response to `to`. The response is appended to `out` once all earlier requests have completed.
  template <typename Write>
  void respond(uint32_t number, std::string* out, Write&& write) {
    VORDB_ASSERT(is_pending(number), "a request must be completed exactly once");
    Request& request = at(number);
    std::string* to = number == head_ ? out : &request.encoded_response;
    const size_t before = to->size();
    write(request, to);
    const uint64_t bytes = to->size() - before;
    response_bytes_estimate_ =
        std::max(bytes, response_bytes_estimate_ - response_bytes_estimate_ / 8);
    request.completed = true;
    held_bytes_ += request.encoded_response.size();
    for (; !empty() && at(head_).completed; ++head_) {
      Request& oldest = at(head_);
      held_bytes_ -= oldest.encoded_response.size();
      *out += oldest.encoded_response;
      oldest.reset();
    }
  }

  // The total size of the responses that wait for earlier requests to complete.
  uint64_t held_bytes() const { return held_bytes_; }

  // Returns the number of requests, at least one, whose responses are expected to fit into `bytes`.
  // The estimate is based on recent response sizes.
  uint64_t window(uint64_t bytes) const {
    return std::max<uint64_t>(bytes / std::max<uint64_t>(response_bytes_estimate_, 1), 1);
  }

 private:
  uint32_t mask() const { return uint32_t(slots_.size()) - 1; }

  void grow() {
    std::vector<Request> larger(std::max<size_t>(slots_.size() * 2, 1));
    for (uint32_t number = head_; number != tail_; ++number) {
      larger[number & (larger.size() - 1)] = std::move(at(number));
    }
    slots_ = std::move(larger);
  }

  std::vector<Request> slots_;  // the size is a power of two
  uint32_t head_ = 0;
  uint32_t tail_ = 0;
  uint64_t held_bytes_ = 0;
  // A slowly decaying maximum of the response size. It starts large, so a client may pipeline many
  // requests only after its responses have proved to be small.
  uint64_t response_bytes_estimate_ = 512u << 10;
};

// Clears `text`, keeping its capacity unless it is unusually large.
inline void clear_for_reuse(std::string& text) {
  constexpr size_t kMaxRetainedBytes = 1024;
  if (text.capacity() > kMaxRetainedBytes) {
    std::string().swap(text);
  } else {
    text.clear();
  }
}

}  // namespace vordb
