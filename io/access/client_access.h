// What the servers of both client protocols on one shard ask before they serve a client.
#pragma once

#include "io/access/audit_log.h"
#include "io/access/tls_acceptor.h"

namespace vordb::io {

struct ClientAccess {
  ClientAccess(boost::asio::io_context& loop, TlsAcceptorOptions options, AuditLog& audit)
      : tls(loop, options, audit) {}

  TlsAcceptor tls;
};

}  // namespace vordb::io
