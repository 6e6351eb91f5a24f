// The state of this node that all features of the membership actor share: its identity, the latest
// durable configuration, and the commits in flight.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>

#include "core/api/node_options.h"
#include "core/api/service_level.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"
#include "core/env/batch.h"
#include "core/env/disk.h"

namespace vordb::cluster {

// The contents of a commit, which determine the actions to take once it is durable.
enum class WriteKind : uint8_t {
  kOther,
  kVotes,            // the Paxos acceptor state
  kInstall,          // a chosen configuration
  kAdmission,        // the configuration that admits this node
  kBootstrapRecord,  // this node's progress in creating a cluster
  kBootstrapEntry,   // the first configuration of a new cluster
  kProcessHistory,   // the state for clone detection
  kServing           // a marker that this process is about to serve requests
};

class LocalNode {
 public:
  LocalNode() = default;  // for decoding a checkpoint
  LocalNode(const NodeOptions& options, NodeNumber number, uint64_t nonce,
            std::shared_ptr<const Configuration> configuration);

  // ---- Identity

  const NodeOptions& options() const { return options_; }
  NodeNumber number() const { return number_; }  // 0: not in a cluster yet
  uint64_t nonce() const { return nonce_; }      // identifies this disk in join requests
  void set_nonce(uint64_t nonce) { nonce_ = nonce; }

  // The latest durable configuration. It has epoch 0 until the node is in a cluster.
  const std::shared_ptr<const Configuration>& configuration() const { return current_; }
  // Whether the node is in a cluster, or has left one.
  bool has_cluster() const { return current_->epoch != 0; }
  bool is_member() const { return has_cluster() && current_->is_member(number_); }
  // This node's entry in the configuration; null unless has_cluster().
  const Member* member() const { return current_->member(number_); }
  bool has_status(MemberStatus status) const { return member() && member()->status == status; }
  // Whether `member` is another node that has not been removed.
  bool is_peer(const Member& member) const {
    return member.node != number_ && member.status != MemberStatus::kRemoved;
  }

  // Whether the process is about to exit (H5).
  bool is_stopping() const { return is_stopping_; }
  void set_stopping(bool is_stopping) { is_stopping_ = is_stopping; }
  // The lowest epoch that any shard uses.
  uint64_t epoch_in_use() const { return epoch_in_use_; }
  void set_epoch_in_use(uint64_t epoch) { epoch_in_use_ = epoch; }

  // ---- Conditions that restrict the service level

  bool is_displaced() const { return is_displaced_; }  // decided by Outsiders (C37, C38)
  void set_displaced(bool is_displaced) { is_displaced_ = is_displaced; }
  bool is_quarantined() const { return is_quarantined_; }  // decided by ClockCheck (C35)
  void set_quarantined(bool is_quarantined) { is_quarantined_ = is_quarantined; }
  // Returns the level at which the shards serve if the node is otherwise at level `service`.
  ServiceLevel restricted(ServiceLevel service) const;

  // ---- Commits, which complete in order

  // Starts a commit and returns its ID.
  OpId store(Batch batch, WriteKind kind, Disk& disk);
  // Records that the oldest commit, `op`, is durable.
  WriteKind finish_write(OpId op);
  bool is_writing() const { return !pending_writes_.empty(); }
  bool is_writing(WriteKind kind) const;
  OpId last_write() const { return last_op_; }

  // Commits `batch` together with a configuration in which this node is member `number`. The node
  // keeps using the current one until finish_install() (C6). Requires !is_installing().
  void begin_install(std::shared_ptr<const Configuration> configuration, NodeNumber number,
                     Batch batch, WriteKind kind, Disk& disk);
  bool is_installing() const { return installing_ != nullptr; }
  const Configuration& installing_configuration() const { return *installing_; }
  // Switches to the new configuration and member number. Called when their commit is durable.
  void finish_install();

  void check() const;  // asserts the invariants

 private:
  struct PendingWrite {
    OpId op = 0;
    WriteKind kind = WriteKind::kOther;
    VORDB_FIELDS(PendingWrite, op, kind)
  };

  NodeOptions options_;
  NodeNumber number_ = 0;
  uint64_t nonce_ = 0;
  std::shared_ptr<const Configuration> current_;
  std::shared_ptr<const Configuration> installing_;
  NodeNumber installing_number_ = 0;  // this node's member number in `installing_`
  bool is_displaced_ = false;
  bool is_quarantined_ = false;
  bool is_stopping_ = false;
  uint64_t epoch_in_use_ = 0;
  std::deque<PendingWrite> pending_writes_;
  OpId last_op_ = 0;
  VORDB_FIELDS(LocalNode, options_, number_, nonce_, current_, installing_, installing_number_,
               is_displaced_, is_quarantined_, is_stopping_, epoch_in_use_, pending_writes_,
               last_op_)
};

}  // namespace vordb::cluster
