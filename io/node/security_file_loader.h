// Loads a node's secrets and TLS certificate from their files, and reloads them while the node
// runs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/node/access/audit_log.h"
#include "io/net/certificate.h"

namespace spdlog {
class logger;
}

namespace vordb::io {

// An empty path disables the corresponding feature.
struct SecurityPaths {
  std::string cluster_secret;
  std::string tls_cert;
  std::string tls_key;
  std::string admin_secret;
};

// The loaded contents. A field is empty if its file is not configured.
struct NodeSecrets {
  std::vector<std::string> cluster;
  std::vector<std::string> admin;
  TlsContext tls;
  std::optional<CertificateInfo> certificate;
};

class SecurityFileLoader {
 public:
  // `log` and `audit` must outlive this object.
  SecurityFileLoader(SecurityPaths paths, spdlog::logger& log, AuditLog& audit)
      : paths_(std::move(paths)), log_(log), audit_(audit) {}

  // Loads the files at startup. Returns InvalidArgument, naming the setting and the file, on
  // failure.
  absl::Status load();
  // Reloads the files, and returns whether secrets() has changed. An invalid file is logged and its
  // previous content stays in use; the other files are still reloaded. Pipes are not read again.
  bool reload();
  // Logs the files that have changed. Call it only once the new contents are in effect, since
  // operators take the log line as confirmation that a revoked secret no longer works.
  void log_changes();

  const NodeSecrets& secrets() const { return secrets_; }

 private:
  std::vector<std::string> load_all();
  absl::Status read_secret_list(const std::string& path, std::vector<std::string>* current_secrets);
  absl::Status read_certificate();

  const SecurityPaths paths_;
  spdlog::logger& log_;
  AuditLog& audit_;
  NodeSecrets secrets_;
  CertificateAndKey certificate_and_key_;   // the source of secrets_.tls
  std::vector<std::string> changed_paths_;  // not yet reported by log_changes()
  bool has_logged_unusable_certificate_ = false;
};

}  // namespace vordb::io
