// Makes this node a member of an existing cluster. A node joins at its first start if it has seeds,
// at an operator's request, and after it has discarded a stale or corrupt disk. A join has these
// steps (see JoinAttempt):
//
// 1. A node that is already in a cluster pauses until its shards report that they hold no data.
// 2. It sends requests until a member admits it (core/cluster/join/admission.h).
// 3. It erases its store, in the batch that persists the configuration that admits it. Nothing
//    changes before that batch.
// 4. It confirms its join, and only then votes and owns partitions (C8).
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/cluster/join/join_attempt.h"
#include "core/cluster/node/context.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

class JoinDriver {
 public:
  JoinDriver() = default;
  // Starts the first join if the node is not in a cluster and has no initial_members.
  explicit JoinDriver(const LocalNode& node);

  // Starts the join that an operator has requested. The response follows when the join ends.
  void begin(const ClusterChange& change, Context& ctx);
  // Gives up this disk's data and rejoins as a new member (C23). `reason` is logged.
  void discard_disk(std::string_view reason, Context& ctx);

  // Starts a rejoin if the disk is stale, and advances the attempt in progress.
  void tick(Context& ctx);
  void receive_shard_report(const ShardReport& report, Context& ctx);
  void receive_reply(const pb::JoinReply& reply, Context& ctx);
  // Called when the commit of WriteKind::kAdmission is durable.
  void on_admitted(LocalNode& node);

  // The attempt in progress, which includes the confirmation.
  const std::optional<JoinAttempt>& attempt() const { return attempt_; }
  // Whether the node is trying to join or rejoin a cluster and has not been admitted yet.
  bool is_joining() const { return attempt_ && !attempt_->is_confirming(); }

 private:
  void begin_rejoin(Context& ctx);
  void apply(JoinEffects effects, Context& ctx);
  void store_admission(std::shared_ptr<const Configuration> admission, NodeNumber number,
                       Context& ctx);
  void finish(std::optional<ClientError> error, Context& ctx);

  std::optional<JoinAttempt> attempt_;
  VORDB_FIELDS(JoinDriver, attempt_)
};

}  // namespace vordb::cluster
