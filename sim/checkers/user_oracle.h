// Checks that user accounts change only as administrators request (C30). Each entry of the
// configuration log either leaves the accounts unchanged or applies one pending change, and a node
// applies a change before it acknowledges it.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/api/messages.h"
#include "core/cluster/config/configuration.h"
#include "sim/checkers/findings.h"

namespace vordb::sim {

class UserOracle {
 public:
  // Records that `change` was sent to a node that uses `node_config`.
  void on_request(const ClusterChange& change, const Configuration& node_config);
  // Records that some shard has switched to `configuration`.
  void on_configuration(const Configuration& configuration, Findings& findings);
  // `applied_epoch` is the lowest configuration epoch that any shard of the responding node uses.
  void on_response(const ClusterChangeReply& reply, uint64_t applied_epoch, Findings& findings);

 private:
  struct Account {
    UserId id = 0;
    std::vector<std::string> secret_hashes;
    std::set<std::pair<std::string, uint32_t>> permissions;  // bucket pattern, permission bit
    bool operator==(const Account&) const = default;
  };
  using Accounts = std::map<std::string, Account>;
  struct PendingChange {
    UserChange change;
    uint64_t epoch = 0;
  };

  // Whether the log entry at `epoch` equals its predecessor with the change applied.
  bool is_applied_at(const PendingChange& pending, uint64_t cluster, uint64_t epoch) const;

  std::map<std::pair<uint64_t, uint64_t>, Accounts> log_;  // by cluster and epoch
  std::map<uint64_t, PendingChange> pending_changes_;  // by request; kept if the outcome is unknown
};

}  // namespace vordb::sim
