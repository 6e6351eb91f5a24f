// The access control state of one shard (event loop thread), shared by its protocol
// servers: TLS, authentication and the audit log.
#pragma once

#include "io/access/audit_log.h"
#include "io/access/authenticator.h"
#include "io/access/tls_acceptor.h"

namespace vordb::io {

struct ClientAccess {
  ClientAccess(boost::asio::io_context& loop, TlsAcceptorOptions options, AuditLog& log)
      : audit(log), tls(loop, options, log) {}

  AuditLog& audit;
  TlsAcceptor tls;
  Authenticator authenticator;
};

}  // namespace vordb::io
