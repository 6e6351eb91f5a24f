// The state machine for one attempt of this node to join a cluster (C8): it sends join requests to
// the seeds in turn and processes the replies. A node joins when it first starts, at an operator's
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
#include "core/cluster/config/configuration.h"
#include "core/cluster/join/bootstrap.h"
#include "core/env/membership_knobs.h"
#include "core/env/random.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

struct JoinEffects {
  std::optional<std::pair<std::string, pb::ClusterMessage>> outgoing;  // with destination address
  std::string warning;
  std::optional<ClientError> failure;  // ends the attempt
  // The configuration that admits this node as member `node`. It must be persisted.
  std::shared_ptr<const Configuration> admission;
  NodeNumber node = 0;
};

class JoinAttempt {
 public:
  // The node state that the attempt depends on.
  struct NodeState {
    const Configuration& current;
    const std::optional<Bootstrap>& bootstrap;
    bool is_writing = false;  // a membership write is not durable yet
  };
  struct Inputs {
    uint64_t now_us = 0;
    Random& random;
    const MembershipKnobs& knobs;
  };

  // For a new node: tries seed_nodes until one admits the node. `nonce` identifies the disk.
  static JoinAttempt for_first_start(const NodeOptions& options, uint64_t nonce);
  // For a node that discards its data and rejoins its cluster through these member addresses.
  static JoinAttempt for_rejoin(const NodeOptions& options, std::vector<std::string> members,
                                uint64_t nonce);
  JoinAttempt() = default;  // for decoding a checkpoint
  // For a join that an operator has requested through `seed`. It fails after a timeout.
  JoinAttempt(const NodeOptions& options, const Seed& seed, uint64_t nonce, uint64_t request,
              uint64_t now_us);

  // Holds back join requests until every shard has reported that it rejects writes and has no data,
  // because joining discards the data of this node.
  void pause();
  // Whether the report counts toward ending pause(). If it does and the shard has no data, the
  // caller must call record_empty_report().
  bool is_waiting_for(const ShardReport& report) const {
    return phase_ == Phase::kPausing && report.is_paused;
  }
  // Counts a report. The pause ends when every shard has sent `reports_needed` of them.
  void record_empty_report(uint16_t shard, uint64_t reports_needed);
  void reset_empty_reports(uint16_t shard) { empty_reports_[shard] = 0; }

  JoinEffects tick(const Inputs& inputs, const NodeState& node);
  JoinEffects receive(const pb::JoinReply& reply, const NodeState& node);
  // Called when the admission is being persisted.
  void begin_storing() { phase_ = Phase::kStoring; }
  // Called when the admission is durable. The new member must still confirm its join.
  void confirm();

  uint64_t nonce() const { return nonce_; }
  // The operator's request ID; nullopt: not requested by an operator.
  std::optional<uint64_t> request() const { return request_; }
  // Explains to the operator why the node has not been admitted yet.
  const std::string& wait_reason() const { return wait_reason_; }
  bool is_rejoin() const { return is_rejoin_; }
  bool is_confirming() const { return phase_ == Phase::kConfirming; }
  // Whether the node has not been admitted yet, so that it can still abandon the attempt and resume
  // serving.
  bool is_awaiting_admission() const {
    return phase_ == Phase::kPausing || phase_ == Phase::kRequesting;
  }
  // Whether this is a new node that no seed has admitted yet.
  bool is_first_join(const Configuration& current) const {
    return !request_ && current.epoch == 0 && phase_ == Phase::kRequesting;
  }

  void check() const;  // asserts the invariants

 private:
  enum class Phase : uint8_t { kPausing, kRequesting, kStoring, kConfirming };

  JoinAttempt(const NodeOptions& options, std::vector<std::string> seeds, uint64_t nonce);
  pb::ClusterMessage join_request(const NodeState& node) const;
  void send_request(const Inputs& inputs, const NodeState& node, JoinEffects& effects);
  std::string find_wait_reason(uint64_t now_us, const NodeState& node) const;

  NodeOptions options_;
  Phase phase_ = Phase::kRequesting;
  std::optional<uint64_t> request_;
  uint64_t deadline_us_ = 0;  // 0: none
  std::vector<std::string> seeds_;
  std::string seed_name_;
  size_t next_seed_ = 0;
  uint64_t retry_us_ = 0;
  uint64_t nonce_ = 0;
  std::string rejection_;  // the rejection reason in the last reply
  std::string wait_reason_;
  uint64_t next_log_us_ = 0;  // next time to log wait_reason_
  bool is_rejoin_ = false;
  std::vector<uint8_t> empty_reports_;  // for each shard, the reports counted since pause()
  VORDB_FIELDS(JoinAttempt, options_, phase_, request_, deadline_us_, seeds_, seed_name_,
               next_seed_, retry_us_, nonce_, rejection_, wait_reason_, next_log_us_, is_rejoin_,
               empty_reports_)
};

}  // namespace vordb::cluster
