// Discovery probes the addresses in seed_nodes to find either an existing cluster or other empty
// nodes. Empty nodes bootstrap a cluster only when a distinct empty node with the same settings has
// responded at every address (C28). A silent address could belong to an existing cluster, and a
// second one must not be created beside it.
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
struct Founder {
  std::string node_id;
  std::string address;
  std::string disk_id;
  VORDB_FIELDS(Founder, node_id, address, disk_id)
};

class Survey {
 public:
  // `settings`: the result of bootstrap_settings().
  Survey(const NodeOptions& options, std::string disk_id, std::string settings);

  // When probes are due, appends them to `messages` as pairs of address and message.
  void tick(uint64_t now_us, Random& random,
            std::vector<std::pair<std::string, pb::ClusterMessage>>* letters);
  // Handles a response, or a probe that this node has sent to itself.
  void hear(const pb::SeedCall& call, uint64_t now_us);

  // Returns the nodes at all addresses, including this one, sorted by node ID. Returns none while
  // any address is silent, belongs to a member, or has different settings.
  std::vector<Founder> founders(uint64_t now_us) const;
  // The addresses in seed_nodes, except this node's.
  std::vector<std::string> seeds() const;
  // Explains to the operator why this node can neither join nor bootstrap a cluster yet.
  std::string obstacle(uint64_t now_us) const;

 private:
  struct Answer {
    Founder from;
    std::string settings;
    uint64_t heard_us = 0;
    VORDB_FIELDS(Answer, from, settings, heard_us)
  };

  const Answer* answer(const std::string& seed, uint64_t now_us) const;

  Founder self_;
  std::string settings_;
  std::map<std::string, Answer> answers_;  // by address in seed_nodes
  uint64_t again_us_ = 0;
  VORDB_FIELDS(Survey, self_, settings_, answers_, again_us_)
};

// Returns a message for the operator of the node at `address`, naming the `silent` nodes.
std::string silence_text(const std::string& silent, const std::string& address);

// Builds the response to a probe.
pb::ClusterMessage answer_to(const pb::SeedCall& call, const Founder& by, std::string settings);

}  // namespace vordb::cluster
