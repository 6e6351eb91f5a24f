// The files with a node's secrets and its certificate, which may change while the node runs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "io/access/audit_log.h"
#include "io/net/certificate.h"

namespace vordb::io {

// Paths; an empty one switches its part off.
struct SecurityPaths {
  std::string cluster_secret;
  std::string tls_cert;
  std::string tls_key;
  std::string admin_secret;
};

// What the files hold; empty where no file is set.
struct NodeSecrets {
  std::vector<std::string> cluster;
  std::vector<std::string> admin;
  TlsContext tls;
  std::optional<CertificateInfo> certificate;
};

class SecurityFiles {
 public:
  // Both logs outlive the object.
  SecurityFiles(SecurityPaths paths, spdlog::logger& log, AuditLog& audit)
      : paths_(std::move(paths)), log_(log), audit_(audit) {}

  // At the start. The error names the setting and the file.
  absl::Status read();
  // Later: whether secrets() has changed. A file that is no good is logged, and what it held
  // before stays in use; the other files count all the same.
  bool reread();
  // Logs the files that have changed. Called once the node uses their content, since an operator
  // takes the line to mean that a withdrawn secret lets nobody in.
  void log_changes();

  const NodeSecrets& secrets() const { return secrets_; }

 private:
  std::vector<std::string> read_all();
  absl::Status read_secret_list(const std::string& path, std::vector<std::string>* in_use);
  absl::Status read_certificate();

  const SecurityPaths paths_;
  spdlog::logger& log_;
  AuditLog& audit_;
  NodeSecrets secrets_;
  CertifiedKey pair_;                 // of secrets_.tls
  std::vector<std::string> changed_;  // paths, until log_changes()
  bool unusable_logged_ = false;
};

}  // namespace vordb::io
