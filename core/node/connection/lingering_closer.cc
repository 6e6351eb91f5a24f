#include "core/node/connection/lingering_closer.h"

namespace vordb {
namespace {

struct LingeringSocket : std::enable_shared_from_this<LingeringSocket> {
  LingeringSocket(EventLoop& loop, StreamPtr from, std::shared_ptr<size_t> counter)
      : socket(std::move(from)), deadline(loop), open(std::move(counter)) {
    ++*open;
  }
  ~LingeringSocket() { --*open; }

  void start(uint64_t timeout_ms) {
    socket->shutdown_send();
    deadline.start(timeout_ms, [this] { socket->close(); });
    read();
  }

  void read() {
    socket->read(sink, [self = shared_from_this()](StreamResult result, size_t) {
      if (result == StreamResult::kOk) return self->read();
      self->socket->close();
    });
  }

  const StreamPtr socket;
  Timer deadline;
  std::shared_ptr<size_t> open;
  char sink[4096];
};

}  // namespace

void LingeringCloser::close(StreamPtr socket) {
  if (*lingering_count_ >= max_lingering_) return socket->close();
  std::make_shared<LingeringSocket>(loop_, std::move(socket), lingering_count_)->start(timeout_ms_);
}

void LingeringCloser::write_and_close(std::string_view response, StreamPtr socket) {
  socket->try_write(response);
  close(std::move(socket));
}

}  // namespace vordb
