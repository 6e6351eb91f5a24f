// Test helpers: an event loop on its own thread, and a blocking TCP client. The client's reads time
// out after 20 s instead of hanging.
#pragma once

#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <cstdint>
#include <functional>
#include <future>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "io/net/asio_loop.h"
#include "io/testing/memory_log.h"

namespace vordb::io::testing {

class LoopThread {
 public:
  LoopThread() : thread_([this] { loop.context.run(); }) {}
  ~LoopThread() { stop(); }

  // Runs `task` on the loop's thread and waits for it.
  void run(std::function<void()> task) {
    std::promise<void> done;
    loop.post([&] {
      task();
      done.set_value();
    });
    done.get_future().get();
  }

  template <typename T>
  T evaluate(std::function<T()> task) {
    T result{};
    run([&] { result = task(); });
    return result;
  }

  void stop() {
    loop.context.stop();
    if (thread_.joinable()) thread_.join();
  }

  MemoryLog log;
  AsioLoop loop{log.system};

 private:
  std::thread thread_;
};

class RawClient {
 public:
  // `source` is the client's own address, in 127.0.0.0/8.
  explicit RawClient(uint16_t port, const char* source = nullptr) : socket_(loop_) {
    socket_.open(boost::asio::ip::tcp::v4());
    if (source != nullptr) socket_.bind({boost::asio::ip::make_address(source), 0});
    socket_.connect({boost::asio::ip::make_address("127.0.0.1"), port});
    socket_.set_option(boost::asio::ip::tcp::no_delay(true));
    const timeval timeout{20, 0};
    setsockopt(socket_.native_handle(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    setsockopt(socket_.native_handle(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  }

  void send(std::string_view bytes) { boost::asio::write(socket_, boost::asio::buffer(bytes)); }

  // Like send(), but returns false if the server has already closed the connection.
  bool try_send(std::string_view bytes) {
    boost::system::error_code error;
    boost::asio::write(socket_, boost::asio::buffer(bytes), error);
    return !error;
  }

  // Sends `bytes` repeatedly until the server stops reading for 200 ms or closes the connection.
  void flood(std::string_view bytes) {
    pollfd writable{socket_.native_handle(), POLLOUT, 0};
    for (size_t at = 0; poll(&writable, 1, 200) > 0; at %= bytes.size()) {
      const ssize_t sent =
          ::send(writable.fd, bytes.data() + at, bytes.size() - at, MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent < 0) return;
      at += size_t(sent);
    }
  }

  void shutdown_write() { socket_.shutdown(boost::asio::ip::tcp::socket::shutdown_send); }
  void close() { socket_.close(); }

  // Reads exactly `count` bytes. Throws if the connection closes first.
  std::string read(size_t count) {
    while (received_.size() < count) {
      if (!read_more())
        throw std::runtime_error("the server closed the connection after sending: " + received_);
    }
    return take(count);
  }

  // Reads up to and including `end`. Throws if the connection closes first.
  std::string read_through(std::string_view end) {
    size_t found;
    while ((found = received_.find(end)) == std::string::npos) {
      if (!read_more())
        throw std::runtime_error("the server closed the connection after sending: " + received_);
    }
    return take(found + end.size());
  }

  // Reads until the server closes the connection.
  std::string read_to_end() {
    while (read_more()) {
    }
    return take(received_.size());
  }

 private:
  bool read_more() {
    char bytes[65536];
    const ssize_t count = ::recv(socket_.native_handle(), bytes, sizeof bytes, 0);
    if (count < 0 && errno != ECONNRESET)
      throw std::runtime_error("reading from the server failed or timed out");
    if (count <= 0) return false;
    received_.append(bytes, size_t(count));
    return true;
  }

  std::string take(size_t count) {
    std::string bytes = received_.substr(0, count);
    received_.erase(0, count);
    return bytes;
  }

  boost::asio::io_context loop_;
  boost::asio::ip::tcp::socket socket_;
  std::string received_;
};

}  // namespace vordb::io::testing
