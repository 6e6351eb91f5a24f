#include "core/node/connection/reply_ring.h"

#include <doctest/doctest.h>

#include <string>

#include "core/node/base/frame_buffer.h"

namespace vordb::reply_ring_test {
namespace {

struct Request : PendingRequest {
  std::string name;
  void reset() {
    completed = false;
    clear_for_reuse(name);
    clear_for_reuse(encoded_response);
  }
};

void respond(ReplyRing<Request>& ring, uint32_t number, std::string* out) {
  ring.respond(number, out,
               [](const Request& request, std::string* to) { *to += request.name + ";"; });
}

void receive(FrameBuffer& buffer, const std::string& bytes) {
  for (size_t at = 0; at < bytes.size();) {
    buffer.prepare(0);
    const size_t count = std::min(buffer.writable_bytes(), bytes.size() - at);
    REQUIRE(count > 0);
    std::memcpy(buffer.write_ptr(), bytes.data() + at, count);
    buffer.commit(count);
    at += count;
  }
}

}  // namespace

TEST_CASE("reply ring: responses are emitted in request order, whatever the completion order") {
  ReplyRing<Request> ring;
  const uint32_t count = 1000;
  std::string expected, out;
  for (uint32_t i = 0; i < count; ++i) {
    CHECK(ring.push() == i);
    ring.at(i).name = std::to_string(i);
    expected += std::to_string(i) + ";";
  }
  CHECK(ring.size() == count);
  CHECK(ring.newest_number() == count - 1);
  CHECK(!ring.is_pending(count));
  for (uint32_t i = 0; i < count; ++i) {
    const uint32_t number = i * 7 % count;  // 7 and 1000 are coprime
    CHECK(ring.is_pending(number));
    respond(ring, number, &out);
    CHECK(!ring.is_pending(number));
    CHECK(expected.starts_with(out));
  }
  CHECK(out == expected);
  CHECK(ring.empty());
  CHECK(ring.held_bytes() == 0);
}

TEST_CASE("reply ring: a reused entry is empty") {
  ReplyRing<Request> ring;
  std::string out;
  for (int i = 0; i < 40; ++i) {
    const uint32_t older = ring.push(), number = ring.push();
    CHECK(ring.at(number).name.empty());
    CHECK(ring.at(number).encoded_response.empty());
    ring.at(number).name = std::string(size_t(i) * 100, 'x');
    respond(ring, number, &out);
    CHECK(ring.held_bytes() == size_t(i) * 100 + 1);
    respond(ring, older, &out);
    CHECK(ring.held_bytes() == 0);
  }
}

TEST_CASE("reply ring: the window adapts to recent response sizes") {
  ReplyRing<Request> ring;
  std::string out;
  const auto respond_with = [&](size_t bytes) {
    const uint32_t number = ring.push();
    ring.at(number).name = std::string(bytes - 1, 'x');
    respond(ring, number, &out);
  };
  CHECK(ring.window(1 << 20) == 2);
  for (int i = 0; i < 200; ++i) respond_with(100);
  CHECK(ring.window(1 << 20) > 9000);
  respond_with(1 << 21);
  CHECK(ring.window(1 << 20) == 1);
}

TEST_CASE("frame buffer: contents are preserved across growth and compaction") {
  FrameBuffer buffer;
  std::string sent, got;
  for (int i = 0; i < 2000; ++i) {
    const std::string piece(size_t(i % 97 * 31 + 1), char('a' + i % 26));
    receive(buffer, piece);
    sent += piece;
    const size_t consumed = i % 5 == 4 ? buffer.unread().size() : buffer.unread().size() / 2;
    got += buffer.unread().substr(0, consumed);
    buffer.consume(consumed);
  }
  got += buffer.unread();
  CHECK(got == sent);
}

TEST_CASE("frame buffer: input of unknown length needs few reads") {
  FrameBuffer buffer;
  int reads = 0;
  for (size_t received = 0; received < 1u << 20; ++reads) {
    buffer.prepare(0);
    const size_t count = buffer.writable_bytes();
    std::memset(buffer.write_ptr(), 'x', count);
    buffer.commit(count);
    received += count;
  }
  CHECK(reads < 10);
}

TEST_CASE("frame buffer: a declared length allocates nothing until the data arrives") {
  FrameBuffer buffer;
  const size_t claimed = 16u << 20;
  buffer.prepare(claimed);
  CHECK(buffer.capacity() == FrameBuffer::kInitialBytes);
  size_t received = 0;
  while (received < claimed) {
    buffer.prepare(claimed);
    REQUIRE(buffer.writable_bytes() > 0);
    CHECK(buffer.capacity() <= std::max<size_t>(FrameBuffer::kSmallBytes, 2 * received + 2));
    const size_t count = std::min(buffer.writable_bytes(), claimed - received);
    std::memset(buffer.write_ptr(), 'x', count);
    buffer.commit(count);
    received += count;
  }
  CHECK(buffer.capacity() == claimed);
  buffer.consume(claimed);
  buffer.prepare(0);
  CHECK(buffer.capacity() == FrameBuffer::kSmallBytes);
}

}  // namespace vordb::reply_ring_test
