#include "io/net/host_lookup.h"

#include <netdb.h>

#include <condition_variable>
#include <cstring>
#include <mutex>
#include <system_error>
#include <thread>

#include "absl/strings/str_cat.h"

namespace vordb::io {
namespace {

absl::Status lookup_error(const std::string& host, const char* cause) {
  return absl::UnavailableError(absl::StrCat("DNS lookup of ", host, " failed: ", cause));
}

}  // namespace

absl::StatusOr<IpAddresses> resolve_host(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0)
    return lookup_error(host, gai_strerror(error));
  IpAddresses addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    boost::asio::ip::tcp::endpoint endpoint;
    std::memcpy(endpoint.data(), each->ai_addr, each->ai_addrlen);
    addresses.push_back(endpoint.address());
  }
  freeaddrinfo(found);
  return addresses;
}

struct HostLookup::State {
  void finish(absl::StatusOr<IpAddresses> addresses) {
    const std::lock_guard<std::mutex> lock(mutex);
    result = std::move(addresses);
    finished.notify_all();
    if (on_done) on_done();
  }

  std::mutex mutex;
  std::condition_variable finished;
  std::optional<absl::StatusOr<IpAddresses>> result;
  std::function<void()> on_done;
};

HostLookup::HostLookup(const std::string& host, const Resolver& resolver,
                       std::function<void()> on_done)
    : state_(std::make_shared<State>()) {
  state_->on_done = std::move(on_done);
  boost::system::error_code not_literal;
  const auto literal = boost::asio::ip::make_address(host, not_literal);
  if (!not_literal) {
    state_->finish(IpAddresses{literal});
    return;
  }
  try {
    std::thread([state = state_, host, resolver] { state->finish(resolver(host)); }).detach();
  } catch (const std::system_error& error) {
    state_->finish(lookup_error(host, error.what()));
  }
}

HostLookup::~HostLookup() {
  const std::lock_guard<std::mutex> lock(state_->mutex);
  state_->on_done = nullptr;
}

std::optional<absl::StatusOr<IpAddresses>> HostLookup::wait_for(
    std::chrono::milliseconds timeout) const {
  std::unique_lock<std::mutex> lock(state_->mutex);
  state_->finished.wait_for(lock, timeout, [this] { return state_->result.has_value(); });
  return state_->result;
}

}  // namespace vordb::io
