// What the servers of both client protocols on one shard ask before they serve a client.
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
  Authenticator users;
};

}  // namespace vordb::io
