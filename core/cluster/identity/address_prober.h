// Tracks the candidate addresses of unreachable members and verifies them with nonces (C27).
//
// A member that restarts at a new address cannot record it in the configuration until other members
// can reach it. So, while any member is unreachable, a node probes every candidate address. An
// address is verified when a response echoes a random nonce that was sent only to that address.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/api/node_options.h"
#include "core/base/fields.h"
#include "core/env/random.h"

namespace vordb::cluster {

class AddressProber {
 public:
  AddressProber() = default;  // for decoding a checkpoint
  // Starts with the addresses in seed_nodes and initial_members.
  explicit AddressProber(const NodeOptions& options);

  // Returns the nonce to send to `address`. It is never 0.
  uint64_t nonce_for(const std::string& address, uint64_t now_us, Random& random);
  // Returns the time at which `nonce` was first sent to `address`; nullopt if it is unknown or has
  // expired.
  std::optional<uint64_t> nonce_sent_us(const std::string& address, uint64_t nonce,
                                        uint64_t now_us) const;
  // Invalidates all responses in flight.
  void invalidate_nonces() { nonces_.clear(); }

  // Adds a candidate address that another node has reported.
  void add_hint(const std::string& address);
  // Drops the reported addresses. Called when all members are reachable.
  void clear_hints() { reported_addresses_.clear(); }
  // Returns the configured and the reported addresses.
  std::set<std::string> hints() const;

 private:
  struct Nonce {
    uint64_t value = 0;
    uint64_t sent_us = 0;
    VORDB_FIELDS(Nonce, value, sent_us)
  };
  uint64_t heartbeat_us_;
  std::set<std::string> configured_addresses_;
  std::set<std::string> reported_addresses_;
  std::map<std::string, std::vector<Nonce>> nonces_;  // by address, oldest first
  VORDB_FIELDS(AddressProber, heartbeat_us_, configured_addresses_, reported_addresses_, nonces_)
};

}  // namespace vordb::cluster
