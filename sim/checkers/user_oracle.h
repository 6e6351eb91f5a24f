// The users of the chain are what operators have made of them (C30): an entry leaves them as they
// were or applies one change that is under way, and a change that is answered with success is in
// use at the node that answered.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/api/messages.h"
#include "core/cluster/configuration.h"
#include "sim/checkers/findings.h"

namespace vordb::sim {

class UserOracle {
 public:
  // A node that uses `known` is asked for the change.
  void asked(const ClusterChange& change, const Configuration& known);
  // Some shard uses this configuration from now on.
  void used(const Configuration& configuration, Findings& findings);
  // `in_use`: the lowest epoch that a shard of the node uses.
  void answered(const ClusterChangeReply& reply, uint64_t in_use, Findings& findings);

 private:
  struct Account {
    UserId id = 0;
    std::vector<std::string> hashes;
    std::set<std::pair<std::string, uint32_t>> rights;  // a pattern and one bit
    bool operator==(const Account&) const = default;
  };
  using Accounts = std::map<std::string, Account>;
  struct Asked {
    UserChange change;
    uint64_t cluster = 0;
    uint64_t epoch = 0;
  };

  // Whether the entry of this epoch is the one before with the change applied.
  bool made(const Asked& asked, uint64_t epoch) const;

  std::map<std::pair<uint64_t, uint64_t>, Accounts> chain_;  // by cluster and epoch
  std::map<uint64_t, Asked> open_;  // by request; one of unknown outcome stays
};

}  // namespace vordb::sim
