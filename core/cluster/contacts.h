// Tracks the candidate addresses of missing members and verifies them with nonces (C27).
//
// A member that restarts at a new address cannot record it in the configuration until other members
// can reach it. So, while any member is missing, a node probes every candidate address. An address
// is verified when a response echoes a random nonce that was sent only to that address.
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

class Contacts {
 public:
  // Starts with the addresses in seed_nodes and initial_members.
  explicit Contacts(const NodeOptions& options);

  // Returns the nonce to send to `address`. It is never 0.
  uint64_t question(const std::string& address, uint64_t now_us, Random& random);
  // Returns the time at which `nonce` was first sent to `address`; nullopt if it is unknown or has
  // expired.
  std::optional<uint64_t> asked_us(const std::string& address, uint64_t question,
                                   uint64_t now_us) const;
  // Invalidates all responses in flight.
  void forget_questions() { questions_.clear(); }

  // Adds an address at which another member has seen a member.
  void hear_of(const std::string& address);
  // Drops the reported addresses. Called when no member is missing.
  void all_are_here() { heard_of_.clear(); }
  // Returns the configured and the reported addresses.
  std::set<std::string> hints() const;

 private:
  struct Question {
    uint64_t number = 0;
    uint64_t asked_us = 0;
    VORDB_FIELDS(Question, number, asked_us)
  };
  uint64_t heartbeat_us_;
  std::set<std::string> listed_;
  std::set<std::string> heard_of_;
  std::map<std::string, std::vector<Question>> questions_;  // by address, oldest first
  VORDB_FIELDS(Contacts, heartbeat_us_, listed_, heard_of_, questions_)
};

}  // namespace vordb::cluster
