// Host name resolution that never blocks an event loop, another lookup, or shutdown.
//
// getaddrinfo() cannot be cancelled. Asio's resolver runs all lookups of a loop on one thread and
// joins it on destruction, so each lookup here gets its own detached thread instead.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "io/net/asio.h"

namespace vordb::io {

using IpAddresses = std::vector<boost::asio::ip::address>;
using Resolver = std::function<absl::StatusOr<IpAddresses>(const std::string& host)>;

// Blocks on the system resolver. Returns at least one address, or Unavailable with the cause.
absl::StatusOr<IpAddresses> resolve_host(const std::string& host);

class HostLookup {
 public:
  // Starts the lookup. `on_done` runs once the result is available, on any thread, and must not
  // call this object.
  explicit HostLookup(const std::string& host, const Resolver& resolver = resolve_host,
                      std::function<void()> on_done = {});
  // Abandons the lookup without waiting for it. `on_done` does not run afterwards.
  ~HostLookup();
  HostLookup(const HostLookup&) = delete;
  HostLookup& operator=(const HostLookup&) = delete;

  // Returns the result, or nullopt if the lookup is still running after `timeout`.
  std::optional<absl::StatusOr<IpAddresses>> wait_for(std::chrono::milliseconds timeout) const;

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

}  // namespace vordb::io
