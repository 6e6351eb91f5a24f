// An outbound connection to one peer. Messages flow in this direction only.
//
// Sending never blocks. Messages are sent in order, and as many as possible are combined into one
// write. Messages that do not fit into the queue, or are queued when the connection fails, are
// dropped and counted. The link connects on demand, retries with jittered exponential backoff, and
// closes the connection if the peer stops responding to pings.
//
// If the queue grows old, the link reports congestion, and its senders apply the rules of
// core/wire/traffic_class.h.
//
// A host name is resolved for each connection attempt, with at most one lookup in flight per link.
// While DNS is slow or failing, the link uses the last addresses that it resolved.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "core/base/host_port.h"
#include "core/node/base/frame_buffer.h"
#include "core/node/peer/shared_peer_state.h"
#include "core/node/peer/stream_compression.h"
#include "core/wire/traffic_class.h"
#include "proto/node_report.pb.h"
#include "proto/peer.pb.h"

namespace vordb {

enum class LinkRole : uint8_t {
  kPrimary,      // carries everything to a nearby peer, and membership messages to a distant one
  kDistantData,  // carries the other messages to a distant peer, compressed
};

class PeerLink : public std::enable_shared_from_this<PeerLink> {
 public:
  // `address` is host:port. `loop` must outlive the link.
  PeerLink(EventLoop& loop, std::string address, std::shared_ptr<SharedPeerState> shared,
           LinkRole role = LinkRole::kPrimary);
  ~PeerLink();

  // The methods below are thread-safe, except for stop().
  //
  // Whether the send queue can take `bytes` more. Callers must check this before send().
  bool has_capacity(size_t bytes) const;
  // Queues `payload`, which holds `message_count` encoded messages (core/node/peer/peer_frames.h).
  // `to` is the destination member, or 0 for any node at this address. An urgent payload overtakes
  // the others.
  void send(NodeNumber to, std::string payload, uint32_t message_count, bool is_urgent = false);
  Congestion congestion() const { return congestion_.load(std::memory_order_relaxed); }
  bool is_connected() const { return is_connected_.load(std::memory_order_relaxed); }
  bool is_encrypted() const { return is_encrypted_.load(std::memory_order_relaxed); }
  uint64_t queued_bytes() const { return queued_bytes_.load(std::memory_order_relaxed); }
  // Counts a message dropped because the send queue was full.
  void record_queue_full_drop() { queue_full_drops_.fetch_add(1, std::memory_order_relaxed); }
  uint64_t queue_full_drops() const { return queue_full_drops_.load(std::memory_order_relaxed); }
  // Connects if necessary. Calls `done` once, on the loop's thread, with the peer's identity, or
  // with null and the reason why the connection failed or was rejected.
  using ConnectCallback = std::function<void(const pb::PeerHello* peer, const std::string& reason)>;
  void ensure_connected(ConnectCallback done);
  // Requests the peer's health report. The request bypasses the send queue. Does nothing while
  // disconnected.
  void request_report();
  // Returns the last report if it arrived at `since_us` (steady_us()) or later.
  std::optional<pb::NodeReport> report_since(uint64_t since_us) const;
  // Reconnects if the connection was authenticated with a secret that has been revoked.
  void reconnect_if_revoked();

  // Closes the link permanently. Call it on the loop's thread, or while the loop is not running.
  void stop();

 private:
  enum class State : uint8_t {
    kIdle,
    kResolving,
    kConnecting,
    kHandshaking,
    kOpen,
    kBackoff,
    kStopped
  };
  // The arguments of one send() call, queued for writing.
  struct Chunk {
    NodeNumber to = 0;
    uint32_t message_count = 0;
    std::string payload;
    bool is_urgent = false;
    uint64_t queued_us = 0;
  };

  uint64_t steady_us() const { return shared_->system.steady_us(); }

  void enqueue(Chunk chunk);
  void connect();
  void start_lookup();
  void on_slow_lookup();
  void on_lookup_done(const EventLoop::Addresses& found);
  void open_socket();
  void connect_address(size_t index);
  void start_handshake();
  void on_handshake_error();
  void read();
  void on_read(size_t bytes);
  bool handle_batch(std::string_view payload);
  bool store_report(std::string_view payload);
  void drop_member_messages();
  void update_congestion();
  // Moves the next batch from the queues to write_buffers_, and returns its destination.
  NodeNumber take_batch();
  void write();
  // Writes all of unwritten_, and then calls on_written().
  void write_rest();
  void on_written(bool has_failed);
  void fail(const std::string& reason);
  void notify_waiters(const pb::PeerHello* peer, const std::string& reason);
  void close_socket();
  void count_dropped(const Chunk& chunk);
  void drop_queue();
  void schedule_keepalive();
  void on_keepalive_timer();

  EventLoop& loop_;
  const std::string address_;
  const std::optional<HostPort> target_;  // nullopt: address_ is malformed
  const std::shared_ptr<SharedPeerState> shared_;

  const LinkRole role_;

  std::atomic<Congestion> congestion_{Congestion::kNone};
  std::atomic<uint64_t> queued_bytes_{0};
  std::atomic<uint64_t> queue_full_drops_{0};
  std::atomic<bool> is_connected_{false};
  std::atomic<bool> is_encrypted_{false};

  mutable std::mutex report_mutex_;
  pb::NodeReport report_;
  uint64_t report_us_ = 0;  // when report_ arrived

  // Used only on the loop's thread.
  State state_ = State::kIdle;
  std::shared_ptr<void> lookup_;        // the DNS lookup in flight, if any
  std::vector<std::string> addresses_;  // from the last successful lookup
  size_t first_address_ = 0;            // the index in addresses_ to try first
  bool last_lookup_failed_ = false;
  bool slow_lookup_logged_ = false;
  StreamPtr socket_;
  Timer timer_;
  uint64_t attempt_ = 0;  // incremented to invalidate pending handlers
  uint64_t retry_ms_ = 0;
  bool try_plaintext_ = false;  // the peer appears not to use TLS
  bool is_self_ = false;        // the peer is this node
  pb::PeerHello peer_hello_;
  std::vector<ConnectCallback> waiters_;
  std::string last_failure_;  // kept so that a repeated failure is logged only once
  std::deque<Chunk> queue_;   // begins with the `urgent_count_` urgent chunks
  size_t urgent_count_ = 0;
  std::optional<StreamCompressor> compressor_;  // for the current connection
  size_t write_limit_ = 0;                      // the bytes that the next write may take
  uint64_t write_start_us_ = 0;
  uint64_t writing_queued_us_ =
      0;  // when the oldest chunk of the write was queued; 0: it is urgent
  std::vector<std::string> write_buffers_;
  std::string header_;
  std::string ping_;
  std::vector<std::string_view> unwritten_;  // points into the three buffers above
  uint64_t writing_bytes_ = 0;
  uint32_t writing_messages_ = 0;
  bool is_writing_ = false;
  bool ping_due_ = false;    // the next write must include a ping
  bool report_due_ = false;  // that ping must request a health report
  FrameBuffer in_;
  uint64_t last_received_us_ = 0;
  uint64_t last_used_us_ = 0;  // for the idle timeout; pings do not count as use
};

}  // namespace vordb
