// The access control state of one shard (event loop thread), shared by its protocol
// servers: TLS, authentication and the audit log.
#pragma once

#include <memory>
#include <utility>

#include "io/access/audit_log.h"
#include "io/access/authenticator.h"
#include "io/access/tls_acceptor.h"
#include "io/activity/node_activity.h"

namespace vordb::io {

struct ClientAccess {
  ClientAccess(boost::asio::io_context& loop, TlsAcceptorOptions options, AuditLog& log,
               std::shared_ptr<NodeActivity> node_activity = std::make_shared<NodeActivity>())
      : audit(log), tls(loop, options, log), activity(std::move(node_activity)) {}

  AuditLog& audit;
  TlsAcceptor tls;
  Authenticator authenticator;
  const std::shared_ptr<NodeActivity> activity;  // shared by all shards
  RequestSampler key_sampler;
};

}  // namespace vordb::io
