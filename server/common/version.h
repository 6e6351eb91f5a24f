// The version of this build.
#pragma once

namespace vordb::server {

// Returns, for example, "0.2.0 (commit 0123456789ab)". The commit has the suffix "-dirty" if the
// checkout had uncommitted changes, and is "unknown" outside a Git checkout.
const char* version();

}  // namespace vordb::server
