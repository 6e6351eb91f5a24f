#include "core/cluster/identity/address_prober.h"

#include "core/base/host_port.h"

namespace vordb::cluster {

namespace {

// Lifetime of a nonce, in heartbeat intervals. Each nonce is reused for one interval.
constexpr uint64_t kNonceLifetimeIntervals = 10;
constexpr size_t kMaxReportedAddresses = 1024;

}  // namespace

AddressProber::AddressProber(const NodeOptions& options)
    : heartbeat_us_(options.heartbeat_us()),
      configured_addresses_(seed_addresses(options.seed_nodes)) {
  for (const std::string& text : options.initial_members) {
    if (const auto member = parse_initial_member(text))
      configured_addresses_.insert(member->address);
  }
}

uint64_t AddressProber::nonce_for(const std::string& address, uint64_t now_us, Random& random) {
  for (auto& [probed, issued] : nonces_) {
    std::erase_if(issued, [&](const Nonce& nonce) {
      return now_us >= nonce.sent_us + kNonceLifetimeIntervals * heartbeat_us_;
    });
  }
  std::erase_if(nonces_, [](const auto& at) { return at.second.empty(); });
  std::vector<Nonce>& issued = nonces_[address];
  if (issued.empty() || now_us >= issued.back().sent_us + heartbeat_us_)
    issued.push_back({random.next() | 1, now_us});
  return issued.back().value;
}

std::optional<uint64_t> AddressProber::nonce_sent_us(const std::string& address, uint64_t nonce,
                                                     uint64_t now_us) const {
  const auto at = nonces_.find(address);
  if (at == nonces_.end()) return std::nullopt;
  for (const Nonce& issued : at->second) {
    const bool is_valid = now_us < issued.sent_us + kNonceLifetimeIntervals * heartbeat_us_;
    if (issued.value == nonce && is_valid) return issued.sent_us;
  }
  return std::nullopt;
}

void AddressProber::add_hint(const std::string& address) {
  if (reported_addresses_.size() < kMaxReportedAddresses) reported_addresses_.insert(address);
}

std::set<std::string> AddressProber::hints() const {
  std::set<std::string> addresses = configured_addresses_;
  addresses.insert(reported_addresses_.begin(), reported_addresses_.end());
  return addresses;
}

}  // namespace vordb::cluster
