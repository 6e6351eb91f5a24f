#include "io/node/security_file_loader.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "io/access/secret_file.h"

namespace vordb::io {

namespace {

bool is_pipe(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_fifo(path, error);
}

}  // namespace

absl::Status SecurityFileLoader::load() {
  for (const std::string& path :
       {paths_.cluster_secret, paths_.admin_secret, paths_.tls_cert, paths_.tls_key}) {
    if (is_pipe(path))
      log_.info(fmt::format("{} is a pipe; a change of its contents needs a restart", path));
  }
  const std::vector<std::string> problems = load_all();
  return problems.empty() ? absl::OkStatus()
                          : absl::InvalidArgumentError(absl::StrJoin(problems, "; "));
}

bool SecurityFileLoader::reload() {
  for (const std::string& problem : load_all())
    log_.error(fmt::format("{}; keeping the previously loaded version", problem));
  return !changed_paths_.empty();
}

void SecurityFileLoader::log_changes() {
  for (const std::string& path : changed_paths_) {
    if (path == paths_.tls_cert) {
      log_.info(fmt::format("serving a TLS certificate for {}, valid until {}",
                            secrets_.certificate->names_text(),
                            secrets_.certificate->expiry_text()));
    }
    audit_.record({"", "", "load", path, "ok"});
  }
  changed_paths_.clear();
}

// Returns one error message per setting that could not be loaded.
std::vector<std::string> SecurityFileLoader::load_all() {
  std::vector<std::string> problems;
  const auto check = [&](const char* setting, const absl::Status& status) {
    if (!status.ok()) problems.push_back(absl::StrCat(setting, ": ", status.message()));
  };
  check("cluster_secret_file", read_secret_list(paths_.cluster_secret, &secrets_.cluster));
  check("admin_secret_file", read_secret_list(paths_.admin_secret, &secrets_.admin));
  check("tls_cert_file, tls_key_file", read_certificate());
  const absl::Status usable =
      secrets_.tls ? check_usable(certificate_and_key_.certificate) : absl::OkStatus();
  if (!usable.ok() && !has_logged_unusable_certificate_) {
    log_.error(
        fmt::format("the certificate in {} {}: clients will reject this node until it is replaced",
                    paths_.tls_cert, std::string(usable.message())));
  }
  has_logged_unusable_certificate_ = !usable.ok();
  return problems;
}

absl::Status SecurityFileLoader::read_secret_list(const std::string& path,
                                                  std::vector<std::string>* current_secrets) {
  if (path.empty() || (!current_secrets->empty() && is_pipe(path))) return absl::OkStatus();
  absl::StatusOr<std::vector<std::string>> secrets = read_secrets(path);
  if (!secrets.ok() || *secrets == *current_secrets) return secrets.status();
  *current_secrets = *std::move(secrets);
  changed_paths_.push_back(path);
  return absl::OkStatus();
}

absl::Status SecurityFileLoader::read_certificate() {
  if (paths_.tls_cert.empty()) return absl::OkStatus();
  const absl::StatusOr<std::string> certificate = secrets_.tls && is_pipe(paths_.tls_cert)
                                                      ? certificate_and_key_.certificate
                                                      : read_small_file(paths_.tls_cert);
  if (!certificate.ok()) return certificate.status();
  const absl::StatusOr<std::string> key = secrets_.tls && is_pipe(paths_.tls_key)
                                              ? certificate_and_key_.key
                                              : read_private_file(paths_.tls_key);
  if (!key.ok()) return key.status();
  CertificateAndKey pair{*certificate, *key};
  if (secrets_.tls && pair == certificate_and_key_) return absl::OkStatus();
  const absl::StatusOr<TlsContext> context = server_context(pair);
  if (!context.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(paths_.tls_cert, " with ", paths_.tls_key, ": ", context.status().message()));
  }
  const absl::Status usable = check_usable(pair.certificate);
  if (!usable.ok() && secrets_.tls && check_usable(certificate_and_key_.certificate).ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the certificate in ", paths_.tls_cert, " ", usable.message()));
  }
  certificate_and_key_ = std::move(pair);
  secrets_.tls = *context;
  secrets_.certificate = *parse_certificate(certificate_and_key_.certificate);
  has_logged_unusable_certificate_ = false;
  changed_paths_.push_back(paths_.tls_cert);
  return absl::OkStatus();
}

}  // namespace vordb::io
