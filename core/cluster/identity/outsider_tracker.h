// Tracks outsiders: nodes that treat this node as a member of their cluster, but are not members in
// this node's configuration. An outsider may be
//
// - a new member, whose admission this node has missed,
// - a node that joined after the backup from which this cluster was restored (C38), or
// - a member of another cluster (C37).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb::cluster {

struct Outsider {
  std::string address;
  uint64_t first_seen_us = 0;
  uint64_t last_seen_us = 0;
  bool has_handshake = false;      // a handshake has determined `saw_newer_disk`
  bool saw_newer_disk = false;     // it knows a state of this node's disk that the disk lacks (C24)
  bool has_configuration = false;  // it has sent its configuration
  std::string problem;             // for the operator; empty while it may be a new member
  VORDB_FIELDS(Outsider, address, first_seen_us, last_seen_us, has_handshake, saw_newer_disk,
               has_configuration, problem)
};

class OutsiderTracker {
 public:
  // Records a message from member `node` of the cluster with the hash `cluster`. If too many
  // outsiders are known, another one is forgotten.
  Outsider& record(uint64_t cluster, NodeNumber node, uint64_t now_us);
  // Forgets the outsiders that have been silent for `timeout_us`.
  void expire(uint64_t now_us, uint64_t timeout_us);

  // The outsiders in `cluster` that have sent their configuration.
  std::vector<NodeNumber> configuration_senders(uint64_t cluster) const;
  // Whether an outsider in `cluster` has seen a newer state of this node's disk, or may have.
  bool doubts_disk(uint64_t cluster) const;
  // Whether outsiders in another cluster than `cluster` are known, but none of their
  // configurations.
  bool awaits_foreign_configuration(uint64_t cluster) const;
  std::vector<std::string> problems() const;

  void check() const;  // asserts the invariants

 private:
  std::map<std::pair<uint64_t, NodeNumber>, Outsider> outsiders_;
  VORDB_FIELDS(OutsiderTracker, outsiders_)
};

}  // namespace vordb::cluster
