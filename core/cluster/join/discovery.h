// Discovery probes the addresses in seed_nodes to find either an existing cluster or other empty
// nodes. Empty nodes bootstrap a cluster only when a distinct empty node with the same settings has
// responded at every address (C28). An unresponsive address could belong to an existing cluster,
// and a second cluster must not be created.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/api/node_options.h"
#include "core/base/fields.h"
#include "core/env/random.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

// A node that responded to a probe. `disk_id` is empty if it is already a member of a cluster.
struct DiscoveredNode {
  std::string node_id;
  std::string address;
  std::string disk_id;
  VORDB_FIELDS(DiscoveredNode, node_id, address, disk_id)
};

class Discovery {
 public:
  Discovery() = default;  // for decoding a checkpoint
  // `settings`: the result of bootstrap_settings().
  Discovery(const NodeOptions& options, std::string disk_id, std::string settings);

  // When probes are due, appends them to `messages` as pairs of address and message.
  void tick(uint64_t now_us, Random& random,
            std::vector<std::pair<std::string, pb::ClusterMessage>>* messages);
  // Handles a response, or a probe that this node has sent to itself.
  void receive(const pb::DiscoveryProbe& probe, uint64_t now_us);

  // Returns the nodes at all addresses, including this one, sorted by node ID. Returns an empty
  // list while any address is unresponsive, belongs to a member, or has different settings.
  std::vector<DiscoveredNode> initial_members(uint64_t now_us) const;
  // The addresses in seed_nodes, except this node's.
  std::vector<std::string> seeds() const;
  // Explains to the operator why this node can neither join nor bootstrap a cluster yet.
  std::string wait_reason(uint64_t now_us) const;

 private:
  struct Response {
    DiscoveredNode from;
    std::string settings;
    uint64_t received_us = 0;
    VORDB_FIELDS(Response, from, settings, received_us)
  };

  const Response* find_response(const std::string& seed, uint64_t now_us) const;

  DiscoveredNode self_;
  std::string settings_;
  std::map<std::string, Response> responses_;  // by address in seed_nodes
  uint64_t retry_us_ = 0;
  VORDB_FIELDS(Discovery, self_, settings_, responses_, retry_us_)
};

// Returns a message for the operator of the node at `address`, naming `unresponsive_nodes`.
std::string no_response_message(const std::string& unresponsive_nodes, const std::string& address);

// Builds the response to a probe.
pb::ClusterMessage make_probe_response(const pb::DiscoveryProbe& probe,
                                       const DiscoveredNode& sender, std::string settings);

}  // namespace vordb::cluster
