// The pending events of a simulation, ordered by virtual time, then by scheduling order. Events are
// small plain values in a flat 4-ary heap; their payloads are stored separately, in pools.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/assert.h"

namespace vordb::sim {

enum class EventKind : uint8_t {
  kBoot,          // a node starts
  kTick,          // a timer of a node is due
  kEndTurn,       // an event loop runs its own queued tasks, such as the commit of its writes
  kLocalMessage,  // an event loop runs a task from another one, such as a message
  kPeerMessage,   // a shard handles a message that it has read from another node
  kDisk,          // a disk operation is due
  kCompletion,    // a disk completion reaches its shard
  kRequest,       // the bytes of a client reach a node
  kReply,         // a response reaches a client
  kDisconnect,    // a client detects that its connection is closed
  kThink,         // a client's think time ends
  kFault,         // a fault starts or ends
  kCheck,         // periodic invariant checks
  kOperator,      // the response to an administrative request arrives
  kCpuFree,       // a busy node takes the next event from its run queue
  kOpenLoop,      // the open-loop load sends the requests that are due
  kScriptedStep,  // a scripted scenario step is due
  kRedisLoad,     // the Redis clients send their next requests
  kExit,          // a node exits after its shutdown
  kBucketChange,  // the next step of the BucketChangeLoad
  kSegment,       // any other TCP segment arrives, or a timer of a connection is due
};
inline constexpr int kEventKinds = int(EventKind::kSegment) + 1;

const char* to_string(EventKind kind);

// True if Event::actor is a client number, false if it is a node number.
constexpr bool is_client_event(EventKind kind) {
  return kind == EventKind::kReply || kind == EventKind::kDisconnect || kind == EventKind::kThink;
}

struct Event {
  uint64_t time_us = 0;
  uint64_t sequence = 0;  // the scheduling order, which breaks ties in `time_us`
  uint64_t digest = 0;    // hash of the payload, which is mixed into the trace hash
  uint64_t payload = 0;   // a pool slot or a plain number, depending on the kind
  uint64_t cause = 0;     // the event that scheduled this event; 0: the start of the run
  uint32_t actor = 0;     // a node or client number; see is_client_event()
  uint32_t start_id = 0;  // identifies the node's process; events for earlier processes are dropped
  uint16_t shard = 0;
  EventKind kind = EventKind::kTick;
  bool is_segment = false;  // the payload belongs to SimTcp
};

class EventQueue {
 public:
  // Sets Event::cause for the events that are pushed from now on.
  void set_cause(uint64_t event) { cause_ = event; }

  // A `cause` other than 0 replaces the current one.
  void push(Event event, uint64_t cause = 0) {
    event.sequence = next_sequence_++;
    event.cause = cause != 0 ? cause : cause_;
    heap_.push_back(event);
    size_t at = heap_.size() - 1;
    while (at > 0) {
      const size_t parent = (at - 1) / 4;
      if (!is_earlier(event, heap_[parent])) break;
      heap_[at] = heap_[parent];
      at = parent;
    }
    heap_[at] = event;
  }

  Event pop() {
    VORDB_ASSERT(!heap_.empty(), "pop() on an empty event queue");
    const Event first = heap_[0];
    const Event last = heap_.back();
    heap_.pop_back();
    if (heap_.empty()) return first;
    size_t at = 0;
    for (;;) {
      const size_t child = at * 4 + 1;
      if (child >= heap_.size()) break;
      size_t least = child;
      for (size_t other = child + 1; other < child + 4 && other < heap_.size(); ++other) {
        if (is_earlier(heap_[other], heap_[least])) least = other;
      }
      if (!is_earlier(heap_[least], last)) break;
      heap_[at] = heap_[least];
      at = least;
    }
    heap_[at] = last;
    return first;
  }

  bool empty() const { return heap_.empty(); }
  size_t size() const { return heap_.size(); }
  uint64_t next_time_us() const { return heap_[0].time_us; }
  // Null if the queue is empty.
  const Event* next() const { return heap_.empty() ? nullptr : &heap_[0]; }
  // All pending events, in delivery order.
  std::vector<Event> pending() const {
    std::vector<Event> events = heap_;
    std::sort(events.begin(), events.end(), is_earlier);
    return events;
  }

 private:
  static bool is_earlier(const Event& a, const Event& b) {
    return a.time_us != b.time_us ? a.time_us < b.time_us : a.sequence < b.sequence;
  }

  std::vector<Event> heap_;
  uint64_t next_sequence_ = 0;
  uint64_t cause_ = 0;
};

// Stores values in numbered slots. A slot is reused after take().
template <typename T>
class Pool {
 public:
  uint64_t put(T value) {
    if (free_.empty()) {
      values_.push_back(std::move(value));
      return values_.size() - 1;
    }
    const uint64_t slot = free_.back();
    free_.pop_back();
    values_[slot] = std::move(value);
    return slot;
  }

  bool empty() const { return values_.size() == free_.size(); }
  const T& peek(uint64_t slot) const { return values_[slot]; }

  T take(uint64_t slot) {
    free_.push_back(slot);
    return std::move(values_[slot]);
  }

 private:
  std::vector<T> values_;
  std::vector<uint64_t> free_;
};

}  // namespace vordb::sim
