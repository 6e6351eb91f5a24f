// The connections of the simulated clients to the binary port of one machine. It logs them in,
// frames their requests, matches the responses, and checks who may log in (C31).
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/api/users.h"
#include "core/cluster/config/configuration.h"
#include "core/wire/client_codec.h"
#include "sim/checkers/findings.h"
#include "sim/machine/sim_tcp.h"

namespace vordb::sim {

// Encodes a request for the binary port.
std::string frame_of(const pb::Request& request);
std::string login_frame(const std::string& admin_secret);

struct BinaryRequest {
  uint32_t client = 0;
  uint32_t request_id = 0;
  std::string bytes;  // a serialized pb::Request
  UserId user = kAdminUser;
  // It follows the client's previous request on the same connection. Otherwise a client that has
  // abandoned a request opens another connection.
  bool is_pipelined = false;
};

class BinaryClients {
 public:
  class Host {
   public:
    virtual ~Host() = default;
    // Nullopt if the client does not log in.
    virtual std::optional<Credentials> credentials_of(UserId user) const = 0;
    // Whether the client must get the response as soon as the shard has produced it, because that
    // may start a pipelined request.
    virtual bool needs_immediate_response(uint32_t client, uint32_t request_id) const = 0;
    // `before_crash`: the process has ended since it sent the response.
    virtual void on_response(uint32_t client, std::string_view bytes, bool before_crash) = 0;
    // A shard has failed a request with kNotReady. The response does not show that code.
    virtual void on_not_ready(uint32_t node, const ClientError& error, uint64_t sent_at_us) = 0;
    virtual bool has_lane(uint32_t client) const = 0;
  };
  class Machine {
   public:
    virtual ~Machine() = default;
    virtual std::unique_ptr<ClientSocket> connect(uint32_t client, Protocol protocol,
                                                  ClientObserver observer, bool has_lane) = 0;
    virtual uint32_t number() const = 0;
    virtual uint32_t start_id() const = 0;
    virtual bool is_stopping() const = 0;
    // The configuration with which the client's shard has ended its last turn.
    virtual std::shared_ptr<const Configuration> configuration_for(uint32_t client) const = 0;
  };

  BinaryClients(Host& host, Machine& machine, Findings& findings, const uint64_t& now_us)
      : host_(host), machine_(machine), findings_(findings), now_us_(now_us) {}

  // Returns false if the connection is refused. Otherwise, unless the process ends, the client gets
  // one response. That is a rejection if the node closes the connection without reading the
  // request.
  bool send(const BinaryRequest& request);

 private:
  struct Frame {
    uint32_t request_id = 0;
    std::shared_ptr<const Configuration> configuration;  // when it was sent
    uint64_t sent_at_us = 0;
    bool is_submitted = false;
    bool is_answered = false;  // through needs_immediate_response()
  };
  struct Connection {
    uint32_t client = 0;
    uint32_t start_id = 0;
    UserId user = kNoUser;
    std::optional<Credentials> credentials;
    std::unique_ptr<ClientSocket> socket = {};
    std::deque<Frame> frames = {};  // without a response
    uint32_t answered_frames = 0;
    std::string input = {};
    uint64_t last_used_us = 0;
    bool is_reusable = true;
    bool has_ended = false;
    std::optional<ClientError> close_reason = {};
  };

  Connection* open(const BinaryRequest& request);
  void send_frame(Connection& connection, uint32_t request_id, const std::string& bytes);
  // Nullopt if the users may have changed since the frame was sent.
  std::optional<bool> has_valid_login(const Connection& connection, const Frame& frame) const;
  void on_submit(Connection& connection, const ClientRequest& request);
  void on_reply(Connection& connection, ClientId id, const ClientReply& reply);
  void on_data(Connection& connection, std::string_view bytes);
  void on_end(Connection& connection);
  void finish_frame(Connection& connection, std::string_view response, bool is_unauthenticated);
  std::string encode(uint32_t request_id, ClientReply reply);

  Host& host_;
  Machine& machine_;
  Findings& findings_;
  const uint64_t& now_us_;
  ClientCodec codec_;
  std::map<uint32_t, std::list<Connection>> connections_;  // by client; the newest is last
};

}  // namespace vordb::sim
