// The access control state of one shard (event loop thread), shared by its protocol servers:
// encryption, authentication and the audit log.
#pragma once

#include <functional>
#include <utility>

#include "core/env/byte_stream.h"
#include "core/node/access/audit_log.h"
#include "core/node/access/authenticator.h"
#include "core/node/access/unauthenticated_pool.h"
#include "core/node/activity/node_activity.h"

namespace vordb {

// Performs the TLS handshakes of a shard's new client connections. This base class has no
// certificate.
class ClientEncryption {
 public:
  virtual ~ClientEncryption() = default;
  virtual bool is_enabled() const { return false; }

  // Calls `done` once, possibly before returning, with the stream or with null if the connection
  // was dropped. Plaintext connections are passed on too; see should_reject(). Until `done` is
  // called, the connection is tracked in `pool`, which must live as long as `done`.
  using DoneCallback = std::function<void(StreamPtr)>;
  virtual void accept(StreamPtr stream, UnauthenticatedPool& /*pool*/, const DoneCallback& done) {
    done(std::move(stream));
  }
  // Whether `stream` is a plaintext connection although TLS is required.
  virtual bool should_reject(const ByteStream& /*stream*/) const { return false; }
};

struct ClientAccess {
  AuditLog& audit;
  ClientEncryption& tls;
  NodeActivity& activity;  // shared by all shards
  Authenticator authenticator = {};
  RequestSampler key_sampler = {};
};

}  // namespace vordb
