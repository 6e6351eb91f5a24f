// The interface to one TCP connection, which may be encrypted. It is used only on the thread of its
// event loop (core/env/event_loop.h).
//
// At most one read and one write may be in flight. A handler is called once, and never before the
// call that received it has returned. It must keep the stream and its buffers alive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace vordb {

enum class StreamResult : uint8_t {
  kOk,
  kEnd,        // the other side has shut down its sending side
  kCancelled,  // by cancel() or close()
  kFailed      // see ByteStream::error_text()
};

class ByteStream;
using StreamPtr = std::unique_ptr<ByteStream>;

class ByteStream {
 public:
  using Handler = std::move_only_function<void(StreamResult, size_t bytes)>;

  virtual ~ByteStream() = default;

  // Opens a new or closed stream. `host` is a result of EventLoop::resolve().
  virtual void connect(const std::string& host, uint16_t port, Handler handler) = 0;
  // These two transfer at least one byte, but possibly not all. `parts` is copied, its bytes are
  // not.
  virtual void read(std::span<char> buffer, Handler handler) = 0;
  virtual void write(std::span<const std::string_view> parts, Handler handler) = 0;
  // Writes as much as fits into the send buffer now, without encryption.
  virtual void try_write(std::string_view bytes) = 0;

  // Limits the unsent bytes that the kernel queues, which otherwise grow to megabytes when the
  // other side does not read. 0 restores the default.
  virtual void limit_unsent_bytes(int bytes) = 0;
  // All writes must have completed.
  virtual void shutdown_send() = 0;
  virtual void cancel() = 0;
  // Resets the connection if there is unread input, which can discard data that was already sent.
  virtual void close() = 0;
  // Shuts down the sending side, and moves the connection to a new stream without encryption. No
  // operation may be in flight.
  virtual StreamPtr release() = 0;

  // Whether the connection has been reset. Consumes neither input nor the error.
  virtual bool is_reset() = 0;
  // Describes the result of the operation that completed last.
  virtual std::string error_text() const = 0;
  // The other side's IP address, and the same as host:port. Empty if it has disconnected.
  virtual std::string remote_address() const = 0;
  virtual std::string remote_endpoint() const = 0;
  // Whether the client has connected to a loopback address.
  virtual bool is_loopback() const { return false; }

  // Announces the ClientRequest::connection of the requests that are read from this stream, by
  // which the simulator attributes them to its clients.
  virtual void set_connection_id(uint64_t /*id*/) {}

  // ---- Encryption. The defaults describe an environment without it.

  // Calls `done` once it is known whether the client has begun a TLS handshake, possibly before
  // returning. Consumes no input.
  virtual void detect_tls(std::move_only_function<void(StreamResult, bool is_tls)> done) {
    done(StreamResult::kOk, false);
  }
  virtual bool is_encrypted() const { return false; }
  // The name of the pre-shared key that the client has offered, or an empty string.
  virtual std::string key_name() const { return {}; }
  // Whether the other side has responded to the TLS handshake.
  virtual bool has_tls_response() const { return false; }
  // Estimates the memory for partly received or partly sent records, in bytes.
  virtual size_t tls_buffer_bytes(bool /*is_writing*/) const { return 0; }
};

}  // namespace vordb
