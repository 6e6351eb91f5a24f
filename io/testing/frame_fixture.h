// Fixture for tests of the binary protocol: a FrameServer on a loopback port with a fake backend,
// and helpers that build and read frames.
#pragma once

#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "core/base/big_endian.h"
#include "core/node/tcp/frame_server.h"
#include "io/access/tls_acceptor.h"
#include "io/net/listener.h"
#include "io/testing/fake_backend.h"
#include "io/testing/loopback.h"
#include "proto/client.pb.h"

namespace vordb::io::testing {

class FrameFixture {
 public:
  explicit FrameFixture(const FrameServerOptions& options = {}, TlsAcceptorOptions tls_options = {})
      : tls(thread.loop.context, tls_options, audit) {
    server = std::make_unique<FrameServer>(thread.loop, backend, options, metrics, access);
    backend.deliver = [this](ClientId client, ClientReply reply) {
      return server->deliver(client, std::move(reply));
    };
    thread.run([this] {
      listener = std::make_unique<Listener>(
          thread.loop.context,
          std::vector<Listener::Target>{
              {&thread.loop.context, [this](StreamPtr s) { server->adopt(std::move(s)); }}});
      REQUIRE(listener->listen("127.0.0.1", 0).ok());
      port = listener->port();
    });
  }
  ~FrameFixture() {
    thread.run([this] {
      listener.reset();
      server.reset();
    });
    thread.stop();
  }

  // Blocks until `condition`, evaluated on the loop's thread, is true.
  void wait_for(const std::function<bool()>& condition) {
    while (!thread.evaluate<bool>(condition)) std::this_thread::yield();
  }
  void wait_for_requests(size_t count) {
    wait_for([&] { return backend.requests.size() >= count; });
  }

  FakeBackend backend;
  ShardMetrics metrics;
  LoopThread thread;
  MemoryLog& log = thread.log;
  AuditLog audit{log.system};
  TlsAcceptor tls;
  NodeActivity activity{log.system};
  ClientAccess access{audit, tls, activity};
  std::unique_ptr<FrameServer> server;
  std::unique_ptr<Listener> listener;
  uint16_t port = 0;
};

inline std::string frame(const std::string& bytes) {
  std::string framed;
  append_big_endian(framed, uint32_t(bytes.size()));
  return framed + bytes;
}

inline std::string put_frame(uint32_t id, const std::string& key, const std::string& value) {
  pb::Request request;
  request.set_request_id(id);
  request.mutable_put()->set_key(key);
  request.mutable_put()->set_value(value);
  return frame(request.SerializeAsString());
}

inline std::string get_frame(uint32_t id, const std::string& key) {
  pb::Request request;
  request.set_request_id(id);
  request.mutable_get()->set_key(key);
  return frame(request.SerializeAsString());
}

inline pb::Response read_response(RawClient& client) {
  pb::Response response;
  const auto length = read_big_endian<uint32_t>(client.read(4));
  if (!response.ParseFromString(client.read(length))) FAIL("the response is malformed");
  return response;
}

}  // namespace vordb::io::testing
