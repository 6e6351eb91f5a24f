// One connection of the frame protocol: bytes in, requests to the backend, answers out in order
// (io/tcp/frame_server.h says what it promises). It lives while a handler of its socket is under
// way or a request of it waits for its answer.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "core/wire/client_codec.h"
#include "io/net/connection_table.h"
#include "io/net/frame_buffer.h"
#include "io/net/gentle_closer.h"
#include "io/net/reply_ring.h"
#include "io/net/resume_queue.h"
#include "io/tcp/frame_server.h"

namespace vordb::io {

class FrameConnection;

// What the connections of one server share.
struct FrameShared {
  FrameShared(boost::asio::io_context& io, Backend& to, FrameServerOptions with,
              ShardMetrics& counts, ClientAccess& checks)
      : loop(io),
        backend(to),
        options(with),
        metrics(counts),
        access(checks),
        codec(with.max_frame_bytes),
        closer(closing_max(with.max_connections)),
        ready(io) {
    codec.observe([this](std::string_view constraint) { backend.violated(constraint); });
  }

  boost::asio::io_context& loop;
  Backend& backend;
  FrameServerOptions options;
  ShardMetrics& metrics;
  ClientAccess& access;
  ClientCodec codec;
  GentleCloser closer;
  UnauthenticatedPool unauthenticated;
  ConnectionTable<FrameConnection> table;
  ResumeQueue<FrameConnection> ready;
  uint64_t held_bytes = 0;  // by all connections, towards options.max_held_bytes
  bool stopped = false;     // the server is gone: handlers that still run do nothing
};

struct FrameRequest : WaitingRequest {
  uint32_t request_id = 0;
  Operation operation = Operation::kPing;
  bool by_bucket_type = false;
  UserId user = kNoUser;
  bool counted = true;  // in the metrics: what was asked is known
  uint32_t bytes = 0;   // of the request
  uint64_t start_us = 0;
  std::string key;     // echoed in the answer
  std::string bucket;  // for the audit log

  void forget() {
    answered = false;
    counted = true;
    clear_for_reuse(key);
    clear_for_reuse(answer);
  }
};

class FrameConnection : public Resumable, public std::enable_shared_from_this<FrameConnection> {
 public:
  FrameConnection(Socket socket, std::shared_ptr<FrameShared> shared,
                  ConnectionTable<FrameConnection>::Place place);
  ~FrameConnection();

  void start();

  // The answer to request `number`. False if it does not wait.
  bool complete(uint32_t number, ClientReply&& reply);

  // Writes what is ready, goes on with what it had stopped for.
  void resume();

  // Answers what was asked, then closes.
  void finish();
  void end_if_revoked() {
    if (!closed_ && login_.revoke_if_withdrawn()) finish();
  }
  void close();

  // Closes if nothing has moved for the idle timeout.
  void check_idle(uint64_t now_us);

 private:
  void read();
  void on_read(boost::system::error_code error, size_t bytes);
  void handle_frames();
  bool has_frame() const;
  uint32_t frame_bytes_max() const;
  void refuse_long_frame();
  bool log_in(uint32_t request_id, const Credentials& credentials);
  void handle_frame(std::string_view frame);
  void refuse(uint32_t request_id, ClientError error, uint32_t bytes, Operation operation,
              bool counted);
  void refuse_and_close(ErrorCode code, std::string message, std::string hint);
  void write_answer(const FrameRequest& waiting, ClientReply&& reply, std::string* out);
  bool too_much_for_now(const ClientReply& reply) const;
  bool paused() const;
  void flush();
  void on_written(boost::system::error_code error);
  void go_on();
  void hold(int64_t bytes);
  void update_pool_entry();
  void release_if_unused();

  Socket socket_;
  const bool plain_ = !socket_.is_encrypted();
  std::shared_ptr<FrameShared> shared_;
  ConnectionTable<FrameConnection>::Place place_;
  Login login_{shared_->access.users, shared_->access.audit, socket_.remote_address()};
  UnauthenticatedPool::Id pool_id_ = 0;  // 0: not in the pool
  FrameBuffer in_;
  ReplyRing<FrameRequest> ring_;
  std::string out_;      // answers to write
  std::string writing_;  // answers being written
  uint64_t held_bytes_ = 0;
  uint64_t charged_bytes_ = 0;   // the part of held_bytes_ that counts in FrameShared
  uint64_t requests_bytes_ = 0;  // of unanswered requests
  uint64_t last_active_us_;
  uint64_t buffer_held_ = 0;
  bool reading_ = false;
  bool write_active_ = false;
  bool handling_ = false;       // frames: answers are written when the loop over them ends
  bool no_more_input_ = false;  // the client has shut its side, or we take no more
  bool finishing_ = false;      // the server stops: nothing more is taken from what was read
  bool gently_ = false;         // close only after the client has read the last answer
  bool closed_ = false;
  bool released_ = false;
};

}  // namespace vordb::io
