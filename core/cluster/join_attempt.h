// The state machine for one attempt of this node to join a cluster (C8): it sends join requests to
// the seeds in turn and processes the replies. A node joins at its first start, at an operator's
// request, or to rejoin its cluster after discarding its data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"
#include "core/api/node_options.h"
#include "core/base/fields.h"
#include "core/base/host_port.h"
#include "core/cluster/configuration.h"
#include "core/cluster/founding.h"
#include "core/env/membership_knobs.h"
#include "core/env/random.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

struct JoinEffects {
  std::optional<std::pair<std::string, pb::ClusterMessage>> letter;  // with destination address
  std::string warning;
  std::optional<ClientError> failure;  // ends the attempt
  // The configuration that admits this node as member `node`. It must be persisted.
  std::shared_ptr<const Configuration> admission;
  NodeNumber node = 0;
};

class JoinAttempt {
 public:
  // The node state that the attempt depends on.
  struct Node {
    const Configuration& current;
    const std::optional<Founding>& founding;
    bool stores = false;  // a membership write is not durable yet
  };
  struct Now {
    uint64_t us = 0;
    Random& random;
    const MembershipKnobs& knobs;
  };

  // For a first start: tries seed_nodes until one admits the node. `nonce` identifies the disk.
  static JoinAttempt by_seeds(const NodeOptions& options, uint64_t nonce);
  // For a node that discards its data and rejoins its cluster through these member addresses.
  static JoinAttempt without_data(const NodeOptions& options, std::vector<std::string> members,
                                  uint64_t nonce);
  // For a join that an operator has requested through `seed`. It fails after a timeout.
  JoinAttempt(const NodeOptions& options, const Seed& seed, uint64_t nonce, uint64_t request,
              uint64_t now_us);

  // Holds back join requests until every shard has reported that it is paused and empty.
  void pause();
  // Whether the attempt is waiting for this report. If so, and the shard is empty, the caller
  // passes it to count_empty().
  bool waits_for(const ShardReport& report) const {
    return phase_ == Phase::kPausing && report.paused;
  }
  void count_empty(uint16_t shard, uint64_t reports_needed);
  void forget_empty(uint16_t shard) { clean_reports_[shard] = 0; }

  JoinEffects tick(const Now& now, const Node& node);
  JoinEffects receive(const pb::JoinReply& reply, const Node& node);
  // Called when the admission is being persisted.
  void store() { phase_ = Phase::kStoring; }
  // Called when the admission is durable. The new member must still confirm its join.
  void confirm();

  uint64_t nonce() const { return nonce_; }
  // The operator's request ID; nullopt: not requested by an operator.
  std::optional<uint64_t> request() const { return request_; }
  // Explains to the operator why the node has not been admitted yet.
  const std::string& obstacle() const { return obstacle_; }
  bool is_without_data() const { return lost_disk_; }
  bool is_confirming() const { return phase_ == Phase::kConfirming; }
  // Whether the attempt can still be abandoned by restoring the service level.
  bool is_undecided() const { return phase_ == Phase::kPausing || phase_ == Phase::kAsking; }
  // Whether this is a first start that no seed has admitted yet.
  bool seeks(const Configuration& current) const {
    return !request_ && current.epoch == 0 && phase_ == Phase::kAsking;
  }

  void check() const;

 private:
  enum class Phase : uint8_t { kPausing, kAsking, kStoring, kConfirming };

  JoinAttempt(const NodeOptions& options, std::vector<std::string> seeds, uint64_t nonce);
  pb::ClusterMessage join_request(const Node& node) const;
  void ask(const Now& now, const Node& node, JoinEffects& effects);
  std::string find_obstacle(uint64_t now_us, const Node& node) const;

  NodeOptions options_;
  Phase phase_ = Phase::kAsking;
  std::optional<uint64_t> request_;
  uint64_t deadline_us_ = 0;  // 0: none
  std::vector<std::string> seeds_;
  std::string seed_name_;
  size_t next_seed_ = 0;
  uint64_t again_us_ = 0;
  uint64_t nonce_ = 0;
  std::string refusal_;  // from the last reply
  std::string obstacle_;
  uint64_t tell_us_ = 0;  // next time to log wait_reason_
  bool lost_disk_ = false;
  std::vector<uint8_t> clean_reports_;  // by shard, since the pause
  VORDB_FIELDS(JoinAttempt, options_, phase_, request_, deadline_us_, seeds_, seed_name_,
               next_seed_, again_us_, nonce_, refusal_, obstacle_, tell_us_, lost_disk_,
               clean_reports_)
};

}  // namespace vordb::cluster
