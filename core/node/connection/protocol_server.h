// The base class of the HTTP, binary and Redis servers of one shard (event loop thread). It
// handles TLS handshakes, the connection limit, reply routing, timeout checks and shutdown. Except
// for the constructor, used by the loop's thread only.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "core/node/connection/server_connection.h"

namespace vordb {

class ProtocolServer {
 public:
  // Must run on the loop's thread, or after the loop has stopped.
  virtual ~ProtocolServer();
  ProtocolServer(const ProtocolServer&) = delete;
  ProtocolServer& operator=(const ProtocolServer&) = delete;

  // Serves a socket that was accepted for this loop. If all slots are in use,
  // a connection in the UnauthenticatedPool is evicted; if there is none, the client is rejected.
  void adopt(StreamPtr socket);

  // Routes a reply to its connection. Returns false if no request with this id is in flight here.
  bool deliver(ClientId client, ClientReply&& reply);

  // Stops reading. Each connection closes after responding to its in-flight requests.
  // With `keeps_serving_probes`, the HTTP server answers readiness probes on new connections until
  // the next call.
  void stop(bool keeps_serving_probes = false);

  // Like stop(), but only for connections that logged in with a secret that has been revoked.
  void finish_revoked_connections();

  size_t connection_count() const { return shared_->table.count(); }
  // The connections that count towards the limit, including TLS handshakes. Thread-safe.
  size_t occupied_slots() const { return connection_count() + pending_accepts_; }
  size_t admitted_count() const { return shared_->admitted_connections; }
  uint64_t held_bytes() const { return shared_->budget.held_bytes(); }
  // Whether all connections are closed, including those in a lingering close. While the
  // server serves probes, it only considers the connections from before stop().
  bool is_drained() const;
  // Whether any request has yet to get its response. Visits every connection.
  bool has_in_flight() const;

 protected:
  enum class Rejection : uint8_t { kTooManyConnections, kStopping, kTlsRequired };

  explicit ProtocolServer(std::shared_ptr<SharedServerState> shared);

  virtual std::shared_ptr<ServerConnection> make_connection(StreamPtr socket,
                                                            ConnectionSlotId slot_id) = 0;
  // Returns the bytes to send to a rejected client before its socket is closed.
  virtual std::string encode_rejection(Rejection reason) = 0;

  const std::shared_ptr<SharedServerState> shared_;

 private:
  void serve(StreamPtr socket);
  void reject(StreamPtr socket, Rejection reason);
  void schedule_timeout_check();
  void finish_connections(uint64_t deadline_us);

  Timer timeout_timer_;
  Timer finish_timer_;
  std::atomic<size_t> pending_accepts_ = 0;  // clients in their TLS handshake
  bool is_stopping_ = false;
};

}  // namespace vordb
